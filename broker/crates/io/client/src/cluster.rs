//! A client for a whole Kafka cluster.
//!
//! [`Client`] bootstraps, caches partition leaders and routes requests. Admin requests, produce
//! and [`Fetcher`] build on that. Requests and responses are the types of `barnabas-wire`.

mod aborted;
mod admin;
mod backups;
mod classic;
mod client;
mod config;
mod connections;
mod error;
mod fetch;
mod fetched;
mod group;
mod group_admin;
mod health;
pub mod link_wire;
mod links;
mod metadata;
mod moves;
mod offsets;
mod partitioner;
pub mod problems;
mod produce;
mod recorder;
mod retry;
mod routing;
mod sequences;
mod serial;
mod single_fetch;
mod sizes;
mod tenants;
#[cfg(test)]
mod tests;
mod transactions;
mod usage;

pub use aborted::AbortedFilter;
pub use admin::{
    ANY_ACL, AdminRequest, ConfigQuery, CreatedTopic, Outcomes, PartitionOutcomes, QuotaChange,
    QuotaEntity, Quotas, Route, config_operation, creatable_topic, feature_update, finalized_level,
};
pub use classic::ClassicMember;
pub use client::Client;
pub use config::{ClientConfig, ConnectionMode};
pub use connections::PerBroker;
pub use error::{ClientError, ConnectionError, Rejection};
pub use fetch::{Fetcher, Sink};
pub use fetched::{FetchedBatch, FetchedBatches};
pub use group::{AssignedPartition, CommittedOffset, GroupMember, Subscription};
pub use group_admin::{
    GroupDescription, GroupLag, GroupProgress, MemberDescription, PartitionLag, PartitionProgress,
    SHARE_GROUP, TopicEnds, is_consuming,
};
pub use health::{Health, Quorum};
pub use metadata::{Metadata, PROBE_TOPIC, Partition, metadata_request};
pub use moves::{Moves, is_lagging};
pub use offsets::{EARLIEST, Isolation, LATEST};
pub use partitioner::Partitioner;
pub use produce::{Appended, Delivery, Failure, Produced, Producer};
pub use retry::retry;
pub use single_fetch::{FetchOptions, FetchedPartitions};
pub use sizes::{LeaderSize, LeaderSizes, Size, TopicSizes};
