//! The controller: topics, placement, registrations, elections and configs as metadata records.
//!
//! [`Controller`] turns a request or a timer tick into metadata records and a response. It reads no
//! clock and does no I/O: the driver appends the records as one batch and responds once they are
//! committed. Decisions use all appended records, committed or not. A controller that loses
//! leadership is dropped along with its uncommitted state.
//!
//! Authorization, routing, networking and quorum elections are outside this crate.

mod acl;
mod bootstrap;
mod broker;
mod client_quotas;
mod config;
mod configs;
mod controller;
mod deferred;
mod duplicates;
mod error;
mod failure_detector;
mod feature;
mod handle;
mod link;
mod migration;
mod min_isr;
mod mixed;
mod outcome;
mod partition;
mod periodic;
mod placement;
mod producer_ids;
mod record_budget;
mod request;
pub mod resend;
mod restore;
mod revocations;
mod schedule;
mod scram;
mod session;
mod sign_outs;
mod space;
mod tenant_admin;
mod tenant_policy;
mod token_index;
mod tokens;
mod topic;
mod topic_index;

#[cfg(test)]
mod tests;

pub use acl::{acl_filter, matching_acl};
pub use bootstrap::bootstrap_records;
pub use config::{ControllerConfig, Quorum, TokenConfig};
pub use controller::Controller;
pub use deferred::DeferredResponses;
pub use error::{ApiError, FatalControllerError};
pub use failure_detector::{BrokerProbe, FailureDetector, ProbeAction, ProbeEvent};
pub use outcome::ControllerResult;
pub use request::{Request, Response, TypedRequest, WithPrincipal};
pub use restore::{
    RestoreRequest, RestoreResponse, RestoredCluster, RestoredTopic, restore_warning,
};
pub use tokens::TokenPrincipal;
pub use topic::validate_name as validate_topic_name;

/// Maximum records per user operation, which is written as one batch (Kafka: `QuorumController`).
pub const RECORDS_PER_OPERATION_MAX: usize = 10_000;

/// Maximum records per batch. Larger internal operations, such as fencing a broker with many
/// partitions, are split: each record is self-contained for its partition.
pub const RECORDS_PER_BATCH_MAX: usize = RECORDS_PER_OPERATION_MAX;

/// Maximum partitions created by one request (Kafka: `ReplicationControlManager`).
pub const PARTITIONS_PER_REQUEST_MAX: usize = 10_000;
