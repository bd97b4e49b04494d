//! A topic's configuration as the data path needs it.

use std::sync::Arc;

use barnabas_metadata::config::{
    Compression, SchemaValidation, ThrottledReplicas, TieringConfig, TimestampType as Timestamps,
    TopicConfig,
};
use barnabas_metadata::link::{SealForm, TopicAccess};
use barnabas_records::{Codec, Levels, TimestampType, ValidationRules};
use barnabas_storage::{LocalRetention, LogConfig};

/// Effective settings of a partition, derived from its topic's configs.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// Validation rules for produced batches. `allow_zstd` depends on the Produce version.
    pub rules: ValidationRules,
    /// Checks of produced records against the Schema Registry, if any.
    pub schema_validation: Option<SchemaValidation>,
    /// The log's configuration.
    pub log: Arc<LogConfig>,
    /// The configs of tiered storage.
    pub tiering: TieringConfig,
    /// `min.cleanable.dirty.ratio`.
    pub min_cleanable_ratio: f64,
    /// `min.insync.replicas`.
    pub min_insync_replicas: usize,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// `leader.replication.throttled.replicas`.
    pub leader_throttled: ThrottledReplicas,
    /// `follower.replication.throttled.replicas`.
    pub follower_throttled: ThrottledReplicas,
    /// Whether every record is durable before it is committed.
    pub is_durable: bool,
    /// `flush.messages`; `i64::MAX` if it is not set.
    pub flush_messages: i64,
    /// `flush.ms`; `i64::MAX` if it is not set.
    pub flush_ms: i64,
    /// Set if a cluster link writes or wrote the partition.
    pub link: Option<LinkSettings>,
}

/// A partition's part in a cluster link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkSettings {
    /// Who may write the topic.
    pub access: TopicAccess,
    /// Copied batches have lower leader epochs than this, and local batches do not.
    pub epoch_floor: i32,
    /// Where the copy ended when the topic was released.
    pub cutover_offset: Option<i64>,
    /// How the log shows the end of the copy.
    pub seal: SealForm,
}

impl Settings {
    /// The settings of a topic.
    ///
    /// `jitter` in 0..1 spreads the rolls of a topic's partitions over `segment.jitter.ms`.
    #[must_use]
    pub fn new(config: &TopicConfig, producer_id_expiration_ms: i64, jitter: f64) -> Self {
        let compact = config.cleanup_policy.compact;
        // The last quarter of the lag is left for the cleaner's backoff and the cleaning itself.
        let max_compaction_lag_ms = match config.max_compaction_lag_ms {
            i64::MAX => i64::MAX,
            lag_ms => lag_ms - lag_ms / 4,
        };
        // Only closed segments are compacted.
        let open_max_ms = if compact { config.max_compaction_lag_ms } else { i64::MAX };
        let segment_ms = config.segment_ms.min(open_max_ms);
        let jitter_ms = config.segment_jitter_ms.min(segment_ms).max(0);
        let log = LogConfig {
            segment_bytes: config.segment_bytes.unsigned_abs().into(),
            segment_ms: segment_ms - (jitter_ms as f64 * jitter) as i64,
            segment_index_bytes: config.segment_index_bytes.unsigned_abs(),
            index_interval_bytes: config.index_interval_bytes.unsigned_abs().into(),
            retention_ms: config.retention_ms,
            retention_bytes: config.retention_bytes,
            file_delete_delay_ms: config.file_delete_delay_ms,
            delete: config.cleanup_policy.delete,
            compact,
            is_tiered: config.is_tiered,
            local_retention: config.uploads().then_some(LocalRetention {
                ms: config.tiering.local_retention_ms,
                bytes: config.tiering.local_retention_bytes,
            }),
            min_compaction_lag_ms: config.min_compaction_lag_ms,
            max_compaction_lag_ms,
            delete_retention_ms: config.delete_retention_ms,
            producer_id_expiration_ms,
            epoch_floor: None,
        };
        Self {
            rules: rules(config),
            schema_validation: config.schema_validation,
            log: Arc::new(log),
            tiering: config.tiering,
            min_cleanable_ratio: config.min_cleanable_ratio,
            min_insync_replicas: config.min_insync_replicas.unsigned_abs() as usize,
            unclean_leader_election: config.unclean_leader_election,
            leader_throttled: config.leader_throttled.clone(),
            follower_throttled: config.follower_throttled.clone(),
            is_durable: config.durable_acks,
            flush_messages: config.flush_messages,
            flush_ms: config.flush_ms,
            link: None,
        }
    }

    /// These settings for a partition that a cluster link writes or wrote.
    #[must_use]
    pub fn with_link(mut self, link: LinkSettings) -> Self {
        Arc::make_mut(&mut self.log).epoch_floor = Some(link.epoch_floor);
        Self { link: Some(link), ..self }
    }

    /// Whether a cluster link excludes local writes.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.link.is_some_and(|link| link.access != TopicAccess::Released)
    }

    /// Whether producers wait for the sync even without acks=all (`flush.messages` = 1).
    #[must_use]
    pub fn syncs_every_append(&self) -> bool {
        self.flush_messages == 1
    }

    /// Whether an append starts a sync. Otherwise one follows within a second.
    pub(super) fn syncs_at_once(&self) -> bool {
        self.is_durable || self.flush_messages < i64::MAX || self.flush_ms < 1_000
    }
}

fn rules(config: &TopicConfig) -> ValidationRules {
    let mut levels = Levels::default();
    let codec = config.compression.map(|compression| match compression {
        Compression::None => Codec::None,
        Compression::Gzip(level) => {
            levels.gzip = level;
            Codec::Gzip
        }
        Compression::Snappy => Codec::Snappy,
        Compression::Lz4(level) => {
            levels.lz4 = level;
            Codec::Lz4
        }
        Compression::Zstd(level) => {
            levels.zstd = level;
            Codec::Zstd
        }
    });
    ValidationRules {
        timestamp_type: match config.timestamp_type {
            Timestamps::CreateTime => TimestampType::CreateTime,
            Timestamps::LogAppendTime => TimestampType::LogAppendTime,
        },
        before_max_ms: config.timestamp_before_max_ms,
        after_max_ms: config.timestamp_after_max_ms,
        max_message_bytes: config.max_message_bytes.unsigned_abs() as usize,
        max_decompressed_bytes: config.max_decompressed_message_bytes.unsigned_abs().into(),
        compacted: config.cleanup_policy.compact,
        codec,
        levels,
        allow_zstd: true,
    }
}
