//! Configs of the group coordinator and its topic.

use barnabas_groups::{Assignor, Config, ConsumerConfig, Migration, ShareConfig, StreamsConfig};
use barnabas_metadata::LiveConfig;
use barnabas_records::Codec;

use crate::LogSettings;

/// Static broker configs for groups and `__consumer_offsets`.
#[derive(Clone, Debug)]
pub struct GroupSettings {
    /// The state machine's configs.
    pub core: Config,
    /// The source of the defaults and bounds of per-group configs.
    pub(super) config: LiveConfig,
    /// `offsets.commit.timeout.ms`, `offsets.load.buffer.size` and
    /// `offsets.topic.compression.codec`.
    pub log: LogSettings,
    /// `offsets.topic.num.partitions`.
    pub topic_partitions: i32,
    /// `offsets.topic.replication.factor`.
    pub topic_replication_factor: i16,
    /// `offsets.topic.segment.bytes`.
    pub topic_segment_bytes: i32,
}

impl GroupSettings {
    /// Reads the settings from the static configs.
    #[must_use]
    pub fn new(config: &LiveConfig) -> Self {
        let codec = config.short("offsets.topic.compression.codec");
        Self {
            core: Config {
                initial_rebalance_delay_ms: config.int("group.initial.rebalance.delay.ms"),
                min_session_timeout_ms: config.int("group.min.session.timeout.ms"),
                max_session_timeout_ms: config.int("group.max.session.timeout.ms"),
                max_size: config.size("group.max.size"),
                consumer: consumer(config),
                share: share(config),
                streams: streams(config),
                offset_metadata_max_bytes: config.size("offset.metadata.max.bytes"),
                offsets_retention_check_interval_ms: config
                    .number("offsets.retention.check.interval.ms"),
                offsets_retention_ms: config.number("offsets.retention.minutes") * 60_000,
                ..Config::default()
            },
            config: config.clone(),
            log: LogSettings {
                commit_timeout_ms: config.number("offsets.commit.timeout.ms"),
                load_buffer_bytes: config.size("offsets.load.buffer.size"),
                codec: Codec::from_attributes(codec).unwrap_or(Codec::None),
            },
            topic_partitions: config.int("offsets.topic.num.partitions"),
            topic_replication_factor: config.short("offsets.topic.replication.factor"),
            topic_segment_bytes: config.int("offsets.topic.segment.bytes"),
        }
    }
}

fn consumer(config: &LiveConfig) -> ConsumerConfig {
    let assignors = config.text("group.consumer.assignors");
    let policy = config.text("group.consumer.migration.policy").to_ascii_lowercase();
    let permits = |way: &str| policy == "bidirectional" || policy == way;
    ConsumerConfig {
        session_timeout_ms: config.int("group.consumer.session.timeout.ms"),
        heartbeat_interval_ms: config.int("group.consumer.heartbeat.interval.ms"),
        assignment_interval_ms: config.int("group.consumer.assignment.interval.ms"),
        regex_refresh_interval_ms: config.number("group.consumer.regex.refresh.interval.ms"),
        max_size: config.size("group.consumer.max.size"),
        assignors: assignors.split(',').map(str::trim).filter_map(Assignor::from_name).collect(),
        migration: Migration { upgrades: permits("upgrade"), downgrades: permits("downgrade") },
    }
}

fn share(config: &LiveConfig) -> ShareConfig {
    ShareConfig {
        session_timeout_ms: config.int("group.share.session.timeout.ms"),
        heartbeat_interval_ms: config.int("group.share.heartbeat.interval.ms"),
        assignment_interval_ms: config.int("group.share.assignment.interval.ms"),
        initialize_retry_interval_ms: config.number("group.share.initialize.retry.interval.ms"),
        max_size: config.size("group.share.max.size"),
    }
}

fn streams(config: &LiveConfig) -> StreamsConfig {
    StreamsConfig {
        session_timeout_ms: config.int("group.streams.session.timeout.ms"),
        heartbeat_interval_ms: config.int("group.streams.heartbeat.interval.ms"),
        assignment_interval_ms: config.int("group.streams.assignment.interval.ms"),
        initial_rebalance_delay_ms: config.int("group.streams.initial.rebalance.delay.ms"),
        num_standby_replicas: config.int("group.streams.num.standby.replicas"),
        task_offset_interval_ms: config.int("group.streams.task.offset.interval.ms"),
        acceptable_recovery_lag: config.number("group.streams.acceptable.recovery.lag"),
        rack_aware_assignment_tags: config.text("group.streams.rack.aware.assignment.tags"),
        stores_topology_descriptions: !config
            .text("group.streams.topology.description.plugin.class")
            .is_empty(),
        max_size: config.size("group.streams.max.size"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_match_kafka() {
        let settings = GroupSettings::new(&LiveConfig::default());
        let (core, default) = (settings.core, Config::default());
        assert_eq!(core.initial_rebalance_delay_ms, default.initial_rebalance_delay_ms);
        assert_eq!(core.min_session_timeout_ms, default.min_session_timeout_ms);
        assert_eq!(core.max_session_timeout_ms, default.max_session_timeout_ms);
        assert_eq!(core.max_size, i32::MAX as usize);
        assert_eq!(core.offset_metadata_max_bytes, default.offset_metadata_max_bytes);
        assert_eq!(core.offsets_retention_ms, default.offsets_retention_ms);
        let (consumer, default) = (core.consumer, default.consumer);
        assert_eq!(consumer.session_timeout_ms, default.session_timeout_ms);
        assert_eq!(consumer.heartbeat_interval_ms, default.heartbeat_interval_ms);
        assert_eq!(consumer.assignment_interval_ms, default.assignment_interval_ms);
        assert_eq!(consumer.regex_refresh_interval_ms, default.regex_refresh_interval_ms);
        assert_eq!(consumer.assignors, default.assignors);
        assert_eq!(consumer.migration, default.migration);
        let (share, default) = (core.share, ShareConfig::default());
        assert_eq!(share.session_timeout_ms, default.session_timeout_ms);
        assert_eq!(share.heartbeat_interval_ms, default.heartbeat_interval_ms);
        assert_eq!(share.assignment_interval_ms, default.assignment_interval_ms);
        assert_eq!(share.initialize_retry_interval_ms, default.initialize_retry_interval_ms);
        assert_eq!(share.max_size, default.max_size);
        let (streams, default) = (core.streams, StreamsConfig::default());
        assert_eq!(streams.session_timeout_ms, default.session_timeout_ms);
        assert_eq!(streams.heartbeat_interval_ms, default.heartbeat_interval_ms);
        assert_eq!(streams.assignment_interval_ms, default.assignment_interval_ms);
        assert_eq!(streams.initial_rebalance_delay_ms, default.initial_rebalance_delay_ms);
        assert_eq!(streams.num_standby_replicas, default.num_standby_replicas);
        assert_eq!(settings.log.commit_timeout_ms, 5_000);
        assert_eq!(settings.log.load_buffer_bytes, 5 << 20);
        assert_eq!(settings.log.codec, Codec::None);
        let topic = (settings.topic_partitions, settings.topic_replication_factor);
        assert_eq!(topic, (50, 3));
        assert_eq!(settings.topic_segment_bytes, 100 << 20);
    }

    #[test]
    fn properties_override_defaults() {
        let settings = GroupSettings::new(&LiveConfig::from_iter(&[
            ("offsets.topic.replication.factor", "1"),
            ("offsets.topic.compression.codec", "2"),
            ("group.initial.rebalance.delay.ms", "0"),
            ("offsets.retention.minutes", "2"),
            ("group.consumer.assignors", "range, uniform"),
            ("group.consumer.migration.policy", "UPGRADE"),
        ]));
        let consumer = &settings.core.consumer;
        assert_eq!(consumer.assignors, [Assignor::Range, Assignor::Uniform]);
        assert_eq!(consumer.migration, Migration { upgrades: true, downgrades: false });
        assert_eq!(settings.topic_replication_factor, 1);
        assert_eq!(settings.log.codec, Codec::Snappy);
        assert_eq!(settings.core.initial_rebalance_delay_ms, 0);
        assert_eq!(settings.core.offsets_retention_ms, 120_000);
    }
}
