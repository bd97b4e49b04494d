//! Broker configs, one table per subject.

mod bucket;
mod console;
mod coordinator;
mod general;
mod http_api;
mod link;
mod log;
mod network;
mod quorum;
mod quota;
mod remote;
mod replication;
mod sasl;
mod security;
mod share;
mod ssl;
mod streams;
mod telemetry;
mod transaction;

use super::ConfigDef;

/// Every broker config.
pub(super) const TABLES: &[&[ConfigDef]] = &[
    bucket::DEFINITIONS,
    console::DEFINITIONS,
    coordinator::DEFINITIONS,
    general::DEFINITIONS,
    http_api::DEFINITIONS,
    link::DEFINITIONS,
    log::DEFINITIONS,
    network::DEFINITIONS,
    quorum::DEFINITIONS,
    quota::DEFINITIONS,
    remote::DEFINITIONS,
    replication::DEFINITIONS,
    sasl::DEFINITIONS,
    security::DEFINITIONS,
    share::DEFINITIONS,
    ssl::DEFINITIONS,
    streams::DEFINITIONS,
    telemetry::DEFINITIONS,
    transaction::DEFINITIONS,
];
