//! Reconciles KafkaCluster, KafkaTopic, KafkaUser and KafkaTenant resources into a running broker.
//!
//! Each controller is a pipeline: it reads what there is, plans the steps towards the specs, takes
//! them, and writes how the resources stand. Whatever decides is pure.

pub mod cli;
mod cluster;
mod condition;
mod connections;
mod dispatcher;
mod event;
mod failure;
mod fingerprint;
mod http;
mod k8s;
mod kafka;
mod key;
mod lease;
mod managed;
mod metrics;
mod pkcs12;
mod pki;
mod placement;
mod poison;
mod resource_metrics;
mod run;
mod tenant;
mod topic;
mod uninstall;
mod user;
mod worker;

pub use run::{Error, release_topics, run};

/// Field manager of everything that the operator applies.
pub const MANAGER: &str = "barnabas-operator";

/// Image of brokers when nothing else says which.
pub const BROKER_IMAGE: &str = concat!("localhost/barnabas/broker:", env!("CARGO_PKG_VERSION"));
