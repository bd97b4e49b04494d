//! The operator's batched admin operations and cluster queries, built on `barnabas-client`.
//!
//! Every operation returns [`Error`] if the request as a whole fails.

mod admin;
mod cluster;
mod config;
mod controllers;
mod copies;
mod cordon;
mod default_quotas;
mod defaults;
mod error;
mod groups;
mod lag;
mod links;
mod log_dirs;
mod metadata_version;
mod partition;
pub(crate) mod probe;
mod reassignment;
mod registry;
mod restricted;
mod revocations;
mod tenants;
#[cfg(test)]
mod tests;
mod transport;
mod user_owners;
mod users;

pub(crate) use admin::{
    Admin, ConfigChange, Configs, Metadata, NewTopic, ResultsByName, TopicState,
};
pub(crate) use cluster::{Broker, Quorum};
pub(crate) use copies::{Copies, Differences, MirrorTarget, PartitionCounts, is_renamed};
pub(crate) use default_quotas::{DefaultQuotaChange, DefaultQuotas, InheritedQuotas};
pub(crate) use defaults::HOLD_LISTENERS;
pub(crate) use error::{ApiError, Error};
pub(crate) use lag::{LagClient, Positions, SourceLag, TRACKED_MAX};
pub(crate) use metadata_version::{FeatureLevels, OwnLevels};
pub(crate) use partition::Partition;
pub(crate) use reassignment::{ALL_REPLICAS, Assignment, Reassignments, THROTTLED_REPLICAS};
pub(crate) use registry::registry_client;
pub(crate) use revocations::Revocations;
#[cfg(test)]
pub(crate) use transport::BrokerDialer;
pub(crate) use transport::{Tls, Transport};
pub(crate) use users::{AclEntry, QuotaChange, Quotas, UserAcls, principal};
