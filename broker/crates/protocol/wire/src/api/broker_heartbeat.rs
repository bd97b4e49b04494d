//! BrokerHeartbeat (key 63): renews a broker's session and requests unfencing or shutdown (KIP-631,
//! KIP-1066).

use crate::{ApiKey, ErrorCode, Message, Request, Uuid};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatRequest {
    pub broker_id: i32,
    #[field(default = -1)]
    pub broker_epoch: i64,
    pub current_metadata_offset: i64,
    pub want_fence: bool,
    pub want_shut_down: bool,
    #[field(versions = "1+", tag = 0)]
    pub offline_log_dirs: Vec<Uuid>,
    #[field(versions = "2+", tag = 1, default = None)]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// Barnabas extension: log directories that reject records for lack of space. Controllers
    /// that do not know the tag skip it.
    #[field(versions = "0+", tag = 20_000, ignorable)]
    pub full_log_dirs: Vec<Uuid>,
    /// Barnabas extension: log directories with enough space to take over from a full one.
    #[field(versions = "0+", tag = 20_001, ignorable)]
    pub spacious_log_dirs: Vec<Uuid>,
    /// Barnabas extension: the tenants' usage in the partitions that the broker leads.
    #[field(versions = "0+", tag = 20_002, ignorable)]
    pub tenant_usage: Vec<TenantTallies>,
    /// Barnabas extension: the replicas with damaged records.
    #[field(versions = "0+", tag = 20_003, ignorable)]
    pub damaged_partitions: Vec<DamagedPartition>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct DamagedPartition {
    pub topic_id: Uuid,
    pub partition: i32,
}

impl DamagedPartition {
    /// The most that one heartbeat reports.
    pub const LIMIT: usize = 10_000;
}

/// A tenant's usage, with one element per measured quantity.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TenantTallies {
    pub tenant: String,
    pub amounts: Vec<i64>,
    /// Checksums of the partitions that the amounts cover.
    pub coverage: Vec<i64>,
}

impl Request for BrokerHeartbeatRequest {
    const KEY: ApiKey = ApiKey::BrokerHeartbeat;
    type Response = BrokerHeartbeatResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatResponse {
    pub throttle_time_ms: i32,
    pub error_code: ErrorCode,
    pub is_caught_up: bool,
    #[field(default = true)]
    pub is_fenced: bool,
    pub should_shut_down: bool,
    /// Barnabas extension: the sums over all unfenced brokers. Empty until all have reported.
    #[field(versions = "0+", tag = 20_000, ignorable)]
    pub tenant_usage: Vec<TenantTallies>,
}
