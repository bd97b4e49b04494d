//! Metrics for the partitions of the coordinators' internal topics.

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;

/// Gauges for the locally led partitions of one internal topic.
#[derive(Debug)]
pub struct ShardGauges {
    partitions: IntGaugeVec,
    load_time: IntGauge,
}

impl ShardGauges {
    /// The names are those of `kafka.server:type=NAME-coordinator-metrics`.
    pub(super) fn new(registry: &Registry, coordinator: &str, topic: &str) -> Self {
        let metrics = format!("kafka_server_{coordinator}_coordinator_metrics");
        let partitions = Opts::new(
            format!("{metrics}_num_partitions"),
            format!("Partitions of {topic} led here by state."),
        );
        let load_time = Opts::new(
            format!("{metrics}_partition_load_time_max"),
            "Maximum partition load time in milliseconds.",
        );
        Self {
            partitions: register(registry, IntGaugeVec::new(partitions, &["state"])),
            load_time: register(registry, IntGauge::with_opts(load_time)),
        }
    }

    /// Sets the active and loading partition counts and the maximum load time.
    pub fn set(&self, active: usize, loading: usize, load_ms_max: i64) {
        for (state, count) in [("active", active), ("loading", loading)] {
            let count = i64::try_from(count).unwrap_or(i64::MAX);
            self.partitions.with_label_values(&[state]).set(count);
        }
        self.load_time.set(load_ms_max);
    }
}
