//! `kafka.log:type=LogCleaner` and `kafka.log:type=LogCleanerManager`.

use prometheus::{IntGauge, Opts, Registry};

use crate::register::register;

/// Log compaction metrics.
#[derive(Debug)]
pub struct CleanerMetrics {
    /// `max-dirty-percent`: the highest dirty ratio among logs awaiting cleaning.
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
                "Highest dirty ratio of any compacted log, percent.",
            ),
            since_last_run_ms: gauge(
                "logcleanermanager_time_since_last_run_ms",
                "Time since the last check for logs to compact in milliseconds.",
            ),
            uncleanable: gauge(
                "logcleanermanager_uncleanable_partitions_count",
                "Partitions that cannot be compacted; see the broker log for the cause.",
            ),
            clean_secs: gauge(
                "logcleaner_max_clean_time_secs",
                "Duration of the last cleaning in seconds.",
            ),
            recopy_percent: gauge(
                "logcleaner_cleaner_recopy_percent",
                "Share of the log retained by the last cleaning, percent.",
            ),
        }
    }

    /// Records a completed cleaning.
    pub fn record_cleaning(&self, seconds: i64, bytes_before: u64, bytes_after: u64) {
        self.clean_secs.set(seconds);
        let percent = u128::from(bytes_after) * 100 / u128::from(bytes_before.max(1));
        self.recopy_percent.set(i64::try_from(percent).unwrap_or(i64::MAX));
    }
}
