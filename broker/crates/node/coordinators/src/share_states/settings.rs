//! Configs of the share coordinator and its topic.

use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_records::Codec;
use barnabas_shares::Config;

use crate::LogSettings;
use crate::replication_factor::replication_factor;

/// Static broker configs for the share coordinator and `__share_group_state`.
#[derive(Clone, Copy, Debug)]
pub struct ShareSettings {
    /// The state machine's configs.
    pub core: Config,
    /// `share.coordinator.write.timeout.ms`, `share.coordinator.load.buffer.size` and
    /// `share.coordinator.state.topic.compression.codec`.
    pub log: LogSettings,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `share.coordinator.state.topic.num.partitions`.
    pub topic_partitions: i32,
    /// `share.coordinator.state.topic.replication.factor`; that of `__consumer_offsets` if it is
    /// not set.
    pub topic_replication_factor: i16,
    /// `share.coordinator.state.topic.min.isr`.
    pub topic_min_isr: i32,
    /// `share.coordinator.state.topic.segment.bytes`.
    pub topic_segment_bytes: i32,
}

impl ShareSettings {
    /// Reads the settings from the static configs.
    #[must_use]
    pub fn new(config: &LiveConfig) -> Self {
        let factor = "share.coordinator.state.topic.replication.factor";
        let codec = config.short("share.coordinator.state.topic.compression.codec");
        let prune_ms = config.number("share.coordinator.state.topic.prune.interval.ms");
        Self {
            core: Config {
                updates_per_snapshot: config
                    .int("share.coordinator.snapshot.update.records.per.snapshot"),
                cold_snapshot_interval_ms: config
                    .number("share.coordinator.cold.partition.snapshot.interval.ms"),
            },
            log: LogSettings {
                commit_timeout_ms: config.number("share.coordinator.write.timeout.ms"),
                load_buffer_bytes: config.size("share.coordinator.load.buffer.size"),
                codec: Codec::from_attributes(codec).unwrap_or(Codec::None),
            },
            prune_interval: Duration::from_millis(prune_ms.unsigned_abs()),
            topic_partitions: config.int("share.coordinator.state.topic.num.partitions"),
            topic_replication_factor: replication_factor(config, factor),
            topic_min_isr: config.int("share.coordinator.state.topic.min.isr"),
            topic_segment_bytes: config.int("share.coordinator.state.topic.segment.bytes"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_override_kafka_defaults() {
        let settings = |file: &[(&str, &str)]| ShareSettings::new(&LiveConfig::from_iter(file));
        let default = settings(&[]);
        assert_eq!(default.core, Config::default());
        assert_eq!((default.topic_partitions, default.topic_replication_factor), (50, 3));
        assert_eq!((default.topic_min_isr, default.topic_segment_bytes), (2, 100 << 20));
        assert_eq!(
            (default.log.commit_timeout_ms, default.log.load_buffer_bytes),
            (5_000, 5 << 20)
        );
        assert_eq!(default.prune_interval, Duration::from_secs(300));
        let set = settings(&[
            ("share.coordinator.snapshot.update.records.per.snapshot", "7"),
            ("share.coordinator.state.topic.compression.codec", "2"),
            ("offsets.topic.replication.factor", "1"),
        ]);
        assert_eq!((set.core.updates_per_snapshot, set.log.codec), (7, Codec::Snappy));
        assert_eq!(set.topic_replication_factor, 1, "inherited from the offsets topic");
    }
}
