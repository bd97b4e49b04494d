//! `kafka.server:type=ShareGroupMetrics`, `SharePartitionMetrics` and `share-coordinator-metrics`:
//! what becomes of the records of share groups.

use prometheus::{IntCounter, IntCounterVec, Opts, Registry};

use crate::register::register;

/// Kafka's names of what a member may say.
const TYPES: [&str; 4] = ["Accept", "Release", "Reject", "Renew"];

/// Counts of records, and of what is kept about them.
#[derive(Debug)]
pub struct ShareMetrics {
    acknowledged: IntCounterVec,
    timed_out: IntCounter,
    written: IntCounter,
}

impl ShareMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let options = Opts::new(
            "kafka_server_sharegroupmetrics_recordacknowledgements_total",
            "Records that members of share groups have acknowledged.",
        );
        let acknowledged = register(registry, IntCounterVec::new(options, &["ackType"]));
        for kind in TYPES {
            acknowledged.with_label_values(&[kind]);
        }
        let timed_out = Opts::new(
            "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total",
            "Records taken away from members of share groups that had them for too long.",
        );
        let written = Opts::new(
            "kafka_server_share_coordinator_metrics_write_total",
            "How often the state of a share partition was written.",
        );
        Self {
            acknowledged,
            timed_out: register(registry, IntCounter::with_opts(timed_out)),
            written: register(registry, IntCounter::with_opts(written)),
        }
    }

    /// A member has said something of so many records, in Kafka's words.
    pub fn acknowledged(&self, kind: &str, records: u64) {
        self.acknowledged.with_label_values(&[kind]).inc_by(records);
    }

    /// The locks of so many records have ended without an answer.
    pub fn timed_out(&self, records: u64) {
        self.timed_out.inc_by(records);
    }

    /// The coordinator has kept what the leader of a share partition sent.
    pub fn written(&self) {
        self.written.inc();
    }
}
