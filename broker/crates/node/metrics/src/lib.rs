//! Metrics under the names that dashboards of Apache Kafka look for: the MBean's domain, type
//! and name in lower case, joined by `_`, as the usual JMX exporter rules write them.
//!
//! Label values that clients can make grow are capped: see [`MAX_TOPICS`] and
//! [`MAX_PARTITIONS`].

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

mod access;
mod brokers;
mod cleaner;
mod clients;
mod controller;
mod coordinators;
mod gauges;
mod lag;
mod partitions;
mod process;
mod quorum;
mod quotas;
mod register;
mod replicas;
mod requests;
mod series;
mod shards;
mod shares;
mod software;
mod telemetry;
mod topics;
mod workers;

#[cfg(test)]
mod tests;

use prometheus::{Registry, TextEncoder};

pub use access::AccessMetrics;
pub use cleaner::CleanerMetrics;
pub use clients::ClientMetrics;
pub use controller::ControllerMetrics;
pub use controller::unclean_elections;
pub use coordinators::{CoordinatorMetrics, GroupTotals, ShardEpoch, TransactionTotals};
pub use gauges::Gauges;
pub use lag::{Ends, GroupLag, LagMeter, LagMetrics, PartitionLag, TopicLag};
pub use partitions::{LogState, MAX_PARTITIONS};
pub use quorum::{ChannelMetrics, QuorumMetrics, QuorumState};
pub use quotas::{QuotaMetrics, QuotaUse, QuotaUses};
pub use replicas::ReplicaMetrics;
pub use requests::{RequestMetrics, RequestTimes, WaitMetrics};
pub use shards::ShardGauges;
pub use shares::ShareMetrics;
pub use software::SoftwareMetrics;
pub use telemetry::TelemetryMetrics;
pub use topics::{MAX_TOPICS, TopicCounters, TopicMetrics};

use process::ProcessMetrics;
use workers::WorkerMetrics;

/// Every metric of a node.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    /// Counters by topic.
    pub topics: TopicMetrics,
    /// Counters and times by API.
    pub requests: RequestMetrics,
    /// What is so now.
    pub gauges: Gauges,
    /// What is counted of replication.
    pub replicas: ReplicaMetrics,
    /// How compaction goes.
    pub cleaner: CleanerMetrics,
    /// Who gets in, and who is slowed down.
    pub access: AccessMetrics,
    /// What clients use of their quotas.
    pub quotas: QuotaMetrics,
    /// Which software is connected.
    pub software: SoftwareMetrics,
    /// What is kept for clients.
    pub clients: ClientMetrics,
    /// What is counted of the metrics that clients send.
    pub telemetry: TelemetryMetrics,
    /// What is counted of the controller.
    pub controller: ControllerMetrics,
    /// What this broker coordinates.
    pub coordinators: CoordinatorMetrics,
    /// What becomes of the records of share groups.
    pub shares: ShareMetrics,
    /// How far groups are behind.
    pub lags: LagMetrics,
    process: ProcessMetrics,
    workers: WorkerMetrics,
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    /// All at zero.
    #[must_use]
    pub fn new() -> Self {
        let registry = Registry::new();
        Self {
            topics: TopicMetrics::new(&registry),
            requests: RequestMetrics::new(&registry),
            gauges: Gauges::new(&registry),
            replicas: ReplicaMetrics::new(&registry),
            cleaner: CleanerMetrics::new(&registry),
            access: AccessMetrics::new(&registry),
            quotas: QuotaMetrics::new(&registry),
            software: SoftwareMetrics::new(&registry),
            clients: ClientMetrics::new(&registry),
            telemetry: TelemetryMetrics::new(&registry),
            controller: ControllerMetrics::new(&registry),
            coordinators: CoordinatorMetrics::new(&registry),
            shares: ShareMetrics::new(&registry),
            lags: LagMetrics::default(),
            process: ProcessMetrics::new(&registry),
            workers: WorkerMetrics::new(&registry),
            registry,
        }
    }

    /// Everything in the Prometheus text format.
    #[must_use]
    pub fn render(&self) -> String {
        self.process.update();
        self.workers.update();
        self.controller.quorum.update();
        let mut text = String::new();
        let families = self.registry.gather();
        if let Err(error) = TextEncoder::new().encode_utf8(&families, &mut text) {
            tracing::error!(%error, "cannot render metrics");
        }
        self.lags.write(&mut text);
        text
    }
}
