//! What the broker keeps for clients between their requests, and while they wait.

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;

/// Counts of what clients can make grow.
#[derive(Debug)]
pub struct ClientMetrics {
    /// `NumIncrementalFetchSessions`.
    pub fetch_sessions: IntGauge,
    /// `ProducerIdCount`: producers that partitions remember.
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
                "Idempotent producers that are remembered, by partition.",
            ),
            waiting: register(registry, IntGaugeVec::new(waiting, &["delayedOperation"])),
        }
    }

    /// `PurgatorySize`: requests that wait now.
    pub fn set_waiting(&self, fetches: i64, produces: i64) {
        self.waiting.with_label_values(&["Fetch"]).set(fetches);
        self.waiting.with_label_values(&["Produce"]).set(produces);
    }
}
