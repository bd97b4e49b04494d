//! Reads of remote segments.

use prometheus::{IntCounter, IntCounterVec, IntGauge, Opts, Registry};

use crate::register::register;

/// Registered only on brokers that have a bucket.
#[derive(Debug)]
#[expect(missing_docs, reason = "each field has a help text below")]
pub struct RemoteReadMetrics {
    pub cache_bytes: IntGauge,
    pub pending_downloads: IntGauge,
    pub downloaded_bytes: IntCounter,
    pub expired_fetches: IntCounter,
    bytes: IntCounterVec,
    requests: IntCounterVec,
    errors: IntCounterVec,
}

impl RemoteReadMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help));
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(name, help));
        let by_topic = |name: &str, help: &str| {
            let name = format!("kafka_server_brokertopicmetrics_remotefetch{name}_total");
            let family = register(registry, IntCounterVec::new(Opts::new(name, help), &["topic"]));
            family.with_label_values(&[""]).reset();
            family
        };
        Self {
            cache_bytes: gauge("barnabas_remote_read_cache_bytes", "Cached remote records."),
            pending_downloads: gauge(
                "barnabas_remote_read_pending_loads",
                "Queued and running downloads for remote reads.",
            ),
            downloaded_bytes: counter(
                "barnabas_remote_read_downloaded_bytes_total",
                "Record bytes downloaded into the cache.",
            ),
            expired_fetches: counter(
                "kafka_server_delayedremotefetchmetrics_expires_total",
                "Fetches that returned empty while waiting for the bucket.",
            ),
            bytes: by_topic("bytes", "Bytes fetched from remote segments."),
            requests: by_topic("requests", "Reads of remote segments."),
            errors: by_topic("errors", "Failed reads of remote segments."),
        }
    }

    /// Records a read of `bytes`, or a failed one. `label` is from `TopicMetrics::label`.
    pub fn record(&self, label: &str, bytes: Option<usize>) {
        for label in [label, ""] {
            self.requests.with_label_values(&[label]).inc();
            self.bytes.with_label_values(&[label]).inc_by(bytes.unwrap_or(0) as u64);
            self.errors.with_label_values(&[label]).inc_by(u64::from(bytes.is_none()));
        }
    }

    pub(super) fn remove(&self, topic: &str) {
        for family in [&self.bytes, &self.requests, &self.errors] {
            // A missing series needs no removal.
            let _ = family.remove_label_values(&[topic]);
        }
    }
}
