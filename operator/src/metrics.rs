//! The operator's metrics, served at `/metrics`.

use jiff::Timestamp;
use prometheus::{
    Encoder, Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, Opts, Registry,
    TextEncoder,
};

use crate::key::ClusterKey;
use crate::resource_metrics::ResourceMetrics;

/// The operator's metrics. Clones share the same values.
#[derive(Clone)]
pub(crate) struct Metrics {
    registry: Registry,
    /// Duration of a KafkaCluster reconciliation.
    pub cluster_duration: Histogram,
    /// Duration of a reconciliation of one cluster's KafkaTopics.
    pub topic_duration: Histogram,
    /// Duration of a reconciliation of one cluster's KafkaUsers.
    pub user_duration: Histogram,
    /// Duration of a reconciliation of one cluster's KafkaSchemas.
    pub schema_duration: Histogram,
    /// Duration of a reconciliation of one cluster's KafkaClusterLinks.
    pub link_duration: Histogram,
    /// Failed reconciliations, by kind.
    pub failures: IntCounterVec,
    /// Topics, users and schemas reverted after an external change.
    pub drift_reverted: IntCounter,
    /// KafkaTopics that are managed.
    pub topics: IntGauge,
    /// KafkaUsers that are managed.
    pub users: IntGauge,
    /// KafkaSchemas that are managed.
    pub schemas: IntGauge,
    /// KafkaClusterLinks that are managed.
    pub links: IntGauge,
    /// 1 while this process holds the lease.
    pub leader: IntGauge,
    /// Metrics derived from resource statuses.
    pub resources: ResourceMetrics,
}

impl Metrics {
    /// Creates the metrics in a new registry.
    ///
    /// # Errors
    ///
    /// Fails only if a metric name is invalid or duplicated.
    pub(crate) fn new() -> Result<Self, prometheus::Error> {
        let registry = Registry::new();
        let histogram = |name: &str, help: &str| {
            let buckets = prometheus::exponential_buckets(0.005, 3.0, 8)?;
            let histogram = Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets))?;
            registry.register(Box::new(histogram.clone()))?;
            Ok::<_, prometheus::Error>(histogram)
        };
        let failures = IntCounterVec::new(
            Opts::new("barnabas_operator_failures_total", "Failed reconciliations, by kind"),
            &["kind"],
        )?;
        registry.register(Box::new(failures.clone()))?;
        let drift_reverted = IntCounter::new(
            "barnabas_operator_drift_reverted_total",
            "Topics, users and schemas reverted to their spec after an external change",
        )?;
        registry.register(Box::new(drift_reverted.clone()))?;
        let resources = ResourceMetrics::default();
        registry.register(Box::new(resources.clone()))?;
        let gauge = |name: &str, help: &str| {
            let gauge = IntGauge::new(name, help)?;
            registry.register(Box::new(gauge.clone()))?;
            Ok::<_, prometheus::Error>(gauge)
        };
        Ok(Self {
            cluster_duration: histogram(
                "barnabas_operator_cluster_pass_seconds",
                "Duration of a KafkaCluster reconciliation",
            )?,
            topic_duration: histogram(
                "barnabas_operator_topic_pass_seconds",
                "Duration of a reconciliation of a cluster's KafkaTopics",
            )?,
            user_duration: histogram(
                "barnabas_operator_user_pass_seconds",
                "Duration of a reconciliation of a cluster's KafkaUsers",
            )?,
            schema_duration: histogram(
                "barnabas_operator_schema_pass_seconds",
                "Duration of a reconciliation of a cluster's KafkaSchemas",
            )?,
            link_duration: histogram(
                "barnabas_operator_link_pass_seconds",
                "Duration of a reconciliation of a cluster's KafkaClusterLinks",
            )?,
            failures,
            drift_reverted,
            topics: gauge("barnabas_operator_topics", "Number of managed KafkaTopics")?,
            users: gauge("barnabas_operator_users", "Number of managed KafkaUsers")?,
            schemas: gauge("barnabas_operator_schemas", "Number of managed KafkaSchemas")?,
            links: gauge("barnabas_operator_links", "Number of managed KafkaClusterLinks")?,
            leader: gauge("barnabas_operator_leader", "1 while this process holds the lease")?,
            resources,
            registry: registry.clone(),
        })
    }

    /// Resets the metrics that only the leader exports.
    pub(crate) fn step_down(&self) {
        self.leader.set(0);
        self.topics.set(0);
        self.users.set(0);
        self.schemas.set(0);
        self.links.set(0);
        self.resources.clear();
    }

    /// Records the expiry of a cluster's node certificate, if any.
    pub(crate) fn record_certificate(&self, key: &ClusterKey, expires: Option<Timestamp>) {
        self.resources.record_certificate(key, expires);
    }

    /// Encodes all metrics in the Prometheus text format.
    #[must_use]
    pub(crate) fn text(&self) -> String {
        let mut text = Vec::new();
        let encoded = TextEncoder::new().encode(&self.registry.gather(), &mut text);
        if let Err(error) = encoded {
            tracing::warn!(%error, "failed to encode metrics");
        }
        String::from_utf8(text).unwrap_or_default()
    }
}
