//! Prometheus metrics, named to match Apache Kafka dashboards: the MBean's domain, type and name in
//! lower case, joined by `_`, as in the usual JMX exporter rules.
//!
//! Client-controlled label cardinality is capped: see [`MAX_TOPICS`] and [`MAX_PARTITIONS`].

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "unit tests are not simulated"))]

mod access;
mod backup;
mod brokers;
mod cleaner;
mod clients;
mod controller;
mod coordinators;
mod damage;
mod gauges;
mod http_api;
mod lag;
pub mod links;
mod partitions;
mod process;
mod quorum;
mod quotas;
mod register;
mod remote_reads;
mod replicas;
mod requests;
mod rest_proxy;
mod schema_registry;
mod series;
mod shards;
mod shares;
mod software;
mod telemetry;
pub mod tenant_usage;
mod tenants;
mod throttle_times;
mod tiering;
mod topics;
mod violations;
mod workers;

#[cfg(test)]
mod tests;

use std::sync::OnceLock;

use prometheus::{Registry, TextEncoder};

pub use access::AccessMetrics;
pub use backup::BackupMetrics;
pub use cleaner::CleanerMetrics;
pub use clients::ClientMetrics;
pub use controller::ControllerMetrics;
pub use controller::unclean_elections;
pub use coordinators::{
    CoordinatorMetrics, GroupTotals, ShardEpoch, TopologyDescriptionCounters, TransactionTotals,
};
pub use damage::DamageMetrics;
pub use gauges::Gauges;
pub use http_api::HttpApiMetrics;
pub use lag::{GroupLag, HighWatermarks, LagMeter, LagMetrics, PartitionLag, TopicLag};
pub use partitions::{LogState, MAX_PARTITIONS};
pub use quorum::{ChannelMetrics, QuorumMetrics, QuorumState};
pub use quotas::{QuotaMetrics, QuotaUse, QuotaUses};
pub use remote_reads::RemoteReadMetrics;
pub use replicas::ReplicaMetrics;
pub use requests::{RequestMetrics, RequestTimes, WaitMetrics};
pub use rest_proxy::RestProxyMetrics;
pub use schema_registry::SchemaRegistryMetrics;
pub use shards::ShardGauges;
pub use shares::ShareMetrics;
pub use software::SoftwareMetrics;
pub use telemetry::TelemetryMetrics;
pub use tenants::{TenantCounters, TenantMetrics};
pub use throttle_times::ThrottleTimes;
pub use tiering::{RemoteLogSizes, TieringCounter, TieringMetrics};
pub use topics::{MAX_TOPICS, TopicCounters, TopicMetrics};
pub use violations::{ViolationLabels, ViolationMetrics};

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
    /// Node-level gauges.
    pub gauges: Gauges,
    /// Replication metrics.
    pub replicas: ReplicaMetrics,
    /// Damaged records and their repair.
    pub damage: DamageMetrics,
    /// REST proxy records and consumer instances.
    pub rest_proxy: RestProxyMetrics,
    /// Log compaction metrics.
    pub cleaner: CleanerMetrics,
    /// Authentication and throttling metrics.
    pub access: AccessMetrics,
    /// Requests to the Schema Registry and the REST proxy.
    pub http_apis: HttpApiMetrics,
    /// Client quota usage.
    pub quotas: QuotaMetrics,
    /// Traffic by tenant.
    pub tenants: TenantMetrics,
    /// Connections by client software.
    pub software: SoftwareMetrics,
    /// Fetch sessions, producer state and delayed requests.
    pub clients: ClientMetrics,
    /// Client telemetry metrics (KIP-714).
    pub telemetry: TelemetryMetrics,
    /// Controller metrics.
    pub controller: ControllerMetrics,
    /// Coordinator metrics.
    pub coordinators: CoordinatorMetrics,
    /// Share group metrics.
    pub shares: ShareMetrics,
    /// Consumer lag.
    pub lags: LagMetrics,
    /// Schema validation failures.
    pub violations: ViolationMetrics,
    backup: OnceLock<BackupMetrics>,
    tiering: OnceLock<TieringMetrics>,
    process: ProcessMetrics,
    remote_reads: OnceLock<RemoteReadMetrics>,
    workers: WorkerMetrics,
    schema_registry: OnceLock<SchemaRegistryMetrics>,
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    /// Registers all metrics in a new registry.
    #[must_use]
    pub fn new() -> Self {
        let registry = Registry::new();
        Self {
            topics: TopicMetrics::new(&registry),
            requests: RequestMetrics::new(&registry),
            gauges: Gauges::new(&registry),
            replicas: ReplicaMetrics::new(&registry),
            damage: DamageMetrics::new(&registry),
            rest_proxy: RestProxyMetrics::new(&registry),
            cleaner: CleanerMetrics::new(&registry),
            access: AccessMetrics::new(&registry),
            http_apis: HttpApiMetrics::new(&registry),
            quotas: QuotaMetrics::new(&registry),
            tenants: TenantMetrics::default(),
            software: SoftwareMetrics::new(&registry),
            clients: ClientMetrics::new(&registry),
            telemetry: TelemetryMetrics::new(&registry),
            controller: ControllerMetrics::new(&registry),
            coordinators: CoordinatorMetrics::new(&registry),
            shares: ShareMetrics::new(&registry),
            lags: LagMetrics::default(),
            violations: ViolationMetrics::new(&registry),
            backup: OnceLock::new(),
            tiering: OnceLock::new(),
            process: ProcessMetrics::new(&registry),
            remote_reads: OnceLock::new(),
            workers: WorkerMetrics::new(&registry),
            schema_registry: OnceLock::new(),
            registry,
        }
    }

    /// The metrics of backups, registered on first use.
    pub fn backup(&self) -> &BackupMetrics {
        self.backup.get_or_init(|| BackupMetrics::new(&self.registry))
    }

    /// The metrics of tiered storage, registered on first use.
    pub fn tiering(&self) -> &TieringMetrics {
        self.tiering.get_or_init(|| TieringMetrics::new(&self.registry))
    }

    /// The Schema Registry's metrics, registered on first use.
    pub fn schema_registry(&self) -> &SchemaRegistryMetrics {
        self.schema_registry.get_or_init(|| SchemaRegistryMetrics::new(&self.registry))
    }

    /// The metrics of remote reads, registered on first use.
    pub fn remote_reads(&self) -> &RemoteReadMetrics {
        self.remote_reads.get_or_init(|| RemoteReadMetrics::new(&self.registry))
    }

    /// Removes the traffic counters of a deleted topic.
    pub fn remove_topic(&self, name: &str) {
        self.topics.remove(name);
        if let Some(remote_reads) = self.remote_reads.get() {
            remote_reads.remove(name);
        }
    }

    /// Renders all metrics in the Prometheus text format.
    #[must_use]
    pub fn render(&self) -> String {
        self.process.update();
        self.workers.update();
        self.controller.quorum.update();
        let mut text = String::new();
        let families = self.registry.gather();
        if let Err(error) = TextEncoder::new().encode_utf8(&families, &mut text) {
            tracing::error!(%error, "failed to render metrics");
        }
        self.tenants.write(&mut text);
        self.lags.write(&mut text);
        text
    }
}
