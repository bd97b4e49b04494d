//! ListTransactions (key 66): the transactional ids that a broker coordinates (KIP-664, KIP-994,
//! KIP-1152).

use crate::{ApiKey, ErrorCode, Message, Request};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "0+")]
pub struct ListTransactionsRequest {
    pub state_filters: Vec<String>,
    pub producer_id_filters: Vec<i64>,
    #[field(versions = "1+", default = -1)]
    pub duration_filter: i64,
    #[field(versions = "2+", default = None)]
    pub transactional_id_pattern: Option<String>,
    /// Barnabas only: requests [`ListTransactionsResponse::coverage`].
    #[field(versions = "0+", tag = 10000, ignorable)]
    pub include_coverage: bool,
}

impl Request for ListTransactionsRequest {
    const KEY: ApiKey = ApiKey::ListTransactions;
    type Response = ListTransactionsResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "0+")]
pub struct ListTransactionsResponse {
    pub throttle_time_ms: i32,
    pub error_code: ErrorCode,
    pub unknown_state_filters: Vec<String>,
    pub transaction_states: Vec<TransactionState>,
    /// Barnabas only: the partitions of `__transaction_state` that were searched.
    #[field(versions = "0+", tag = 10000, ignorable)]
    pub coverage: Vec<CoveredPartition>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct CoveredPartition {
    pub partition_index: i32,
    pub leader_epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TransactionState {
    pub transactional_id: String,
    pub producer_id: i64,
    pub transaction_state: String,
}
