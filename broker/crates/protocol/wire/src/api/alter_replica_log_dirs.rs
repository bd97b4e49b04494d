//! AlterReplicaLogDirs (key 34): moves replicas between the log directories of a broker (KIP-113).

use crate::{ApiKey, ErrorCode, Message, Request};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-2", flexible = "2+")]
pub struct AlterReplicaLogDirsRequest {
    pub dirs: Vec<AlterReplicaLogDir>,
    /// Barnabas extension: replicas to verify now. DescribeLogDirs shows the progress.
    #[field(versions = "2+", tag = 20_000)]
    pub verify: Vec<AlterReplicaLogDirTopic>,
    /// Barnabas extension: lost offsets to give up, so that readers can pass them.
    #[field(versions = "2+", tag = 20_001)]
    pub skip: Vec<SkippedOffsets>,
}

/// A range that DescribeLogDirs reports as lost.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct SkippedOffsets {
    pub topic: String,
    pub partition: i32,
    pub start_offset: i64,
    /// Exclusive.
    pub end_offset: i64,
}

impl Request for AlterReplicaLogDirsRequest {
    const KEY: ApiKey = ApiKey::AlterReplicaLogDirs;
    type Response = AlterReplicaLogDirsResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AlterReplicaLogDir {
    pub path: String,
    pub topics: Vec<AlterReplicaLogDirTopic>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AlterReplicaLogDirTopic {
    pub name: String,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-2", flexible = "2+")]
pub struct AlterReplicaLogDirsResponse {
    pub throttle_time_ms: i32,
    pub results: Vec<AlterReplicaLogDirTopicResult>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AlterReplicaLogDirTopicResult {
    pub topic_name: String,
    pub partitions: Vec<AlterReplicaLogDirPartitionResult>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AlterReplicaLogDirPartitionResult {
    pub partition_index: i32,
    pub error_code: ErrorCode,
}
