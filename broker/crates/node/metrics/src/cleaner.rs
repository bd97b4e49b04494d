//! `kafka.log:type=LogCleaner` and `kafka.log:type=LogCleanerManager`.

use prometheus::{IntGauge, Opts, Registry};

use crate::register::register;

/// How compaction goes.
#[derive(Debug)]
pub struct CleanerMetrics {
    /// `max-dirty-percent`: the largest dirty share of a log that waits to be cleaned.
    pub max_dirty_percent: IntGauge,
    /// `time-since-last-run-ms`.
    pub since_last_run_ms: IntGauge,
    /// `uncleanable-partitions-count`.
    pub uncleanable: IntGauge,
    clean_secs: IntGauge,
    recopy_percent: IntGauge,
}

impl CleanerMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            register(registry, IntGauge::with_opts(Opts::new(format!("kafka_log_{name}"), help)))
        };
        Self {
            max_dirty_percent: gauge(
                "logcleanermanager_max_dirty_percent",
                "Largest share of a compacted log that was not cleaned, percent.",
            ),
            since_last_run_ms: gauge(
                "logcleanermanager_time_since_last_run_ms",
                "Time since it was last looked for logs to compact, ms.",
            ),
            uncleanable: gauge(
                "logcleanermanager_uncleanable_partitions_count",
                "Partitions that cannot be compacted: the broker's log says why.",
            ),
            clean_secs: gauge("logcleaner_max_clean_time_secs", "Length of the last cleaning, s."),
            recopy_percent: gauge(
                "logcleaner_cleaner_recopy_percent",
                "What the last cleaning left of a log, percent.",
            ),
        }
    }

    /// A log was cleaned.
    pub fn cleaned(&self, seconds: i64, bytes_before: u64, bytes_after: u64) {
        self.clean_secs.set(seconds);
        let percent = u128::from(bytes_after) * 100 / u128::from(bytes_before.max(1));
        self.recopy_percent.set(i64::try_from(percent).unwrap_or(i64::MAX));
    }
}
