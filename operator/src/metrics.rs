//! The operator's metrics, served at `/metrics`.

use jiff::Timestamp;
use prometheus::{
    Encoder, Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, Opts, Registry,
    TextEncoder,
};

use crate::key::Key;
use crate::resource_metrics::Resources;

/// Counters of what the operator does. Cloning shares them.
#[derive(Clone)]
pub(crate) struct Metrics {
    registry: Registry,
    /// Time of a pass over a KafkaCluster.
    pub cluster_pass: Histogram,
    /// Time of a pass over the KafkaTopics of one cluster.
    pub topic_pass: Histogram,
    /// Time of a pass over the KafkaUsers of one cluster.
    pub user_pass: Histogram,
    /// Passes that failed and were repeated, by kind.
    pub failures: IntCounterVec,
    /// Topics and users that were changed because somebody else had changed them.
    pub drift_reverted: IntCounter,
    /// KafkaTopics that are managed.
    pub topics: IntGauge,
    /// KafkaUsers that are managed.
    pub users: IntGauge,
    /// 1 while this process holds the lease.
    pub leader: IntGauge,
    /// What the statuses of resources say.
    pub resources: Resources,
}

impl Metrics {
    /// Metrics in a registry of their own.
    ///
    /// # Errors
    /// Never: the names are valid and unique.
    pub(crate) fn new() -> Result<Self, prometheus::Error> {
        let registry = Registry::new();
        let histogram = |name: &str, help: &str| {
            let buckets = prometheus::exponential_buckets(0.005, 3.0, 8)?;
            let histogram = Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets))?;
            registry.register(Box::new(histogram.clone()))?;
            Ok::<_, prometheus::Error>(histogram)
        };
        let failures = IntCounterVec::new(
            Opts::new("barnabas_operator_failures_total", "Passes that failed, by kind"),
            &["kind"],
        )?;
        registry.register(Box::new(failures.clone()))?;
        let drift_reverted = IntCounter::new(
            "barnabas_operator_drift_reverted_total",
            "Topics and users set back to their spec after somebody else changed them",
        )?;
        registry.register(Box::new(drift_reverted.clone()))?;
        let resources = Resources::default();
        registry.register(Box::new(resources.clone()))?;
        let gauge = |name: &str, help: &str| {
            let gauge = IntGauge::new(name, help)?;
            registry.register(Box::new(gauge.clone()))?;
            Ok::<_, prometheus::Error>(gauge)
        };
        Ok(Self {
            cluster_pass: histogram(
                "barnabas_operator_cluster_pass_seconds",
                "Time of a pass over a KafkaCluster",
            )?,
            topic_pass: histogram(
                "barnabas_operator_topic_pass_seconds",
                "Time of a pass over the KafkaTopics of a cluster",
            )?,
            user_pass: histogram(
                "barnabas_operator_user_pass_seconds",
                "Time of a pass over the KafkaUsers of a cluster",
            )?,
            failures,
            drift_reverted,
            topics: gauge("barnabas_operator_topics", "KafkaTopics that are managed")?,
            users: gauge("barnabas_operator_users", "KafkaUsers that are managed")?,
            leader: gauge("barnabas_operator_leader", "1 while this process holds the lease")?,
            resources,
            registry: registry.clone(),
        })
    }

    /// Notes that this process no longer holds the lease. Whoever does shows the resources.
    pub(crate) fn stand_down(&self) {
        self.leader.set(0);
        self.topics.set(0);
        self.users.set(0);
        self.resources.clear();
    }

    /// Notes when the certificate of a cluster's nodes ends, if they have one.
    pub(crate) fn note_certificate(&self, key: &Key, expires: Option<Timestamp>) {
        self.resources.note_certificate(key, expires);
    }

    /// Everything as Prometheus reads it.
    #[must_use]
    pub(crate) fn text(&self) -> String {
        let mut text = Vec::new();
        let encoded = TextEncoder::new().encode(&self.registry.gather(), &mut text);
        if let Err(error) = encoded {
            tracing::warn!(%error, "metrics not encoded");
        }
        String::from_utf8(text).unwrap_or_default()
    }
}
