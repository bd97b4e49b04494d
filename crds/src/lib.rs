//! The custom resources of Barnabas: `KafkaCluster`, `KafkaTopic`, `KafkaUser`, `KafkaSchema`,
//! `KafkaTenant`, `KafkaConnect`, `KafkaConnector`, `KafkaMirror` and `KafkaClusterLink`, in the
//! API group `kafka.barnabas.dev`.
//!
//! Errors that do not depend on cluster state are rejected at admission, by the schema or by a CEL
//! rule with an actionable message. [`definitions`] returns the CRDs, and the `crdgen` binary
//! writes them to `manifests/` and to the Helm chart.

#![allow(unreachable_pub, reason = "KubeSchema derives a private copy of each public type")]

pub mod cluster;
pub mod condition;
pub mod config;
pub mod connect;
pub mod connector;
mod definition;
mod effective;
#[cfg(debug_assertions)]
pub mod instances;
pub mod labels;
pub mod link;
pub mod mirror;
pub mod pod;
pub mod preview;
pub mod quantity;
mod resources;
mod scalar;
pub mod schema;
pub mod tenant;
pub mod topic;
mod unknown_fields;
pub mod user;

pub use cluster::{KafkaCluster, KafkaClusterSpec, KafkaClusterStatus};
pub use connect::{KafkaConnect, KafkaConnectSpec, KafkaConnectStatus};
pub use connector::{KafkaConnector, KafkaConnectorSpec, KafkaConnectorStatus};
pub use definition::definitions;
pub use link::{KafkaClusterLink, KafkaClusterLinkSpec, KafkaClusterLinkStatus};
pub use mirror::{KafkaMirror, KafkaMirrorSpec, KafkaMirrorStatus};
pub use schema::{KafkaSchema, KafkaSchemaSpec, KafkaSchemaStatus};
pub use tenant::{KafkaTenant, KafkaTenantSpec, KafkaTenantStatus};
pub use topic::{DeletionPolicy, KafkaTopic, KafkaTopicSpec, KafkaTopicStatus, Placement};
pub use user::{KafkaUser, KafkaUserSpec, KafkaUserStatus};

/// API group of every resource.
pub const GROUP: &str = "kafka.barnabas.dev";
