//! Reconciles KafkaCluster, KafkaTopic, KafkaUser, KafkaSchema, KafkaTenant, KafkaConnect,
//! KafkaConnector, KafkaMirror and KafkaClusterLink resources.
//!
//! Each controller observes the current state, plans steps towards the spec, applies them and
//! writes the status. Planning performs no I/O.

mod cli;
mod cluster;
mod condition;
mod connect;
mod connections;
mod dispatcher;
mod entry;
mod event;
mod failure;
#[cfg(test)]
mod fake;
mod fingerprint;
mod http;
mod java;
mod k8s;
mod kafka;
mod key;
mod lease;
mod link;
mod managed;
mod metrics;
mod pkcs12;
mod pki;
mod placement;
mod poison;
mod reason;
mod resource_metrics;
mod run;
mod schema;
mod served;
mod tenant;
mod topic;
mod uninstall;
mod usage;
mod user;
mod view;
mod worker;

pub use entry::main;

/// Field manager of everything that the operator applies.
pub const MANAGER: &str = "barnabas-operator";

/// The default broker image.
pub const BROKER_IMAGE: &str = concat!("localhost/barnabas/broker:", env!("CARGO_PKG_VERSION"));

/// The default image of Kafka Connect workers.
pub const CONNECT_IMAGE: &str = "docker.io/apache/kafka:4.3.1";
