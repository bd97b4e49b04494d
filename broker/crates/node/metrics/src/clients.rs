//! Metrics for fetch sessions, producer state and delayed requests.

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;

/// Gauges of the broker state that grows with client activity.
#[derive(Debug)]
pub struct ClientMetrics {
    /// `NumIncrementalFetchSessions`.
    pub fetch_sessions: IntGauge,
    /// `ProducerIdCount`: producer state entries across all partitions.
    pub producers: IntGauge,
    waiting: IntGaugeVec,
}

impl ClientMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let options = |name: &str, help: &str| Opts::new(format!("kafka_server_{name}"), help);
        let gauge =
            |name: &str, help: &str| register(registry, IntGauge::with_opts(options(name, help)));
        let waiting = options(
            "delayedoperationpurgatory_purgatorysize",
            "Requests that wait for records or for replicas.",
        );
        Self {
            fetch_sessions: gauge(
                "fetchsessioncache_numincrementalfetchsessions",
                "Incremental fetch sessions.",
            ),
            producers: gauge(
                "replicamanager_produceridcount",
                "Idempotent producer state entries across all partitions.",
            ),
            waiting: register(registry, IntGaugeVec::new(waiting, &["delayedOperation"])),
        }
    }

    /// Sets `PurgatorySize`, the number of delayed requests.
    pub fn set_waiting(&self, fetches: i64, produces: i64) {
        self.waiting.with_label_values(&["Fetch"]).set(fetches);
        self.waiting.with_label_values(&["Produce"]).set(produces);
    }
}
