//! DescribeLogDirs (key 35): log directories with the sizes of the replicas in them (KIP-113,
//! KIP-827, KIP-1066).

use crate::{ApiKey, ErrorCode, Message, Request};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-5", flexible = "2+")]
pub struct DescribeLogDirsRequest {
    pub topics: Option<Vec<DescribableLogDirTopic>>,
}

impl Request for DescribeLogDirsRequest {
    const KEY: ApiKey = ApiKey::DescribeLogDirs;
    type Response = DescribeLogDirsResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DescribableLogDirTopic {
    pub topic: String,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-5", flexible = "2+")]
pub struct DescribeLogDirsResponse {
    pub throttle_time_ms: i32,
    #[field(versions = "3+", ignorable)]
    pub error_code: ErrorCode,
    pub results: Vec<DescribeLogDirsResult>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DescribeLogDirsResult {
    pub error_code: ErrorCode,
    pub log_dir: String,
    pub topics: Vec<DescribeLogDirsTopic>,
    #[field(versions = "4+", default = -1, ignorable)]
    pub total_bytes: i64,
    #[field(versions = "4+", default = -1, ignorable)]
    pub usable_bytes: i64,
    #[field(versions = "5+", ignorable)]
    pub is_cordoned: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DescribeLogDirsTopic {
    pub name: String,
    pub partitions: Vec<DescribeLogDirsPartition>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DescribeLogDirsPartition {
    pub partition_index: i32,
    pub partition_size: i64,
    pub offset_lag: i64,
    pub is_future_key: bool,
    /// Barnabas extension, from leaders: the part of `partition_size` that a new replica does not
    /// copy, because it is in tiered storage.
    #[field(versions = "2+", tag = 20_000, ignorable)]
    pub uploaded_size: i64,
    /// Barnabas extension: the damage that awaits its repair, by ascending offset.
    #[field(versions = "2+", tag = 20_001, ignorable)]
    pub damage: Vec<DamagedOffsets>,
    /// Barnabas extension: the segments that this process has repaired.
    #[field(versions = "2+", tag = 20_002, ignorable)]
    pub repairs: i32,
    /// Barnabas extension: the bytes that a requested verification has yet to read. 0 once it is
    /// complete, and -1 if it has failed or this process was not asked for one.
    #[field(versions = "2+", tag = 20_003, default = -1, ignorable)]
    pub unverified_size: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DamagedOffsets {
    pub start_offset: i64,
    /// Exclusive.
    pub end_offset: i64,
    /// Every replica in the ISR and the ELR has answered that it has no intact copy.
    pub is_lost: bool,
}

impl DescribeLogDirsPartition {
    /// The bytes that a new replica copies, if that is less than `partition_size`.
    #[must_use]
    pub fn unuploaded_bytes(&self) -> Option<u64> {
        let rest = self.partition_size.saturating_sub(self.uploaded_size);
        u64::try_from(rest).ok().filter(|_| self.uploaded_size > 0)
    }
}
