//! A topic's effective configs, typed, for the data path.

use crate::image::{ResourceConfigs, is_always_durable};

use super::registry::definition;
use super::scope::Scope;
use super::{ConfigError, DURABLE_ACKS, Layers, SchemaValidation, Value};

/// The effective configs of one topic: its overrides over the broker's (Kafka: `LogConfig`).
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig {
    /// `cleanup.policy`.
    pub cleanup_policy: CleanupPolicy,
    /// `compression.type`; none keeps the producer's codec.
    pub compression: Option<Compression>,
    /// `delete.retention.ms`: tombstone retention in a compacted log.
    pub delete_retention_ms: i64,
    /// `barnabas.durable.acks`. [`Self::is_durable`] adds the cases that override it.
    pub durable_acks: bool,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
    /// `flush.messages`; `i64::MAX` = never by count.
    pub flush_messages: i64,
    /// `flush.ms`; `i64::MAX` = never by time.
    pub flush_ms: i64,
    /// `index.interval.bytes`.
    pub index_interval_bytes: i32,
    /// `max.compaction.lag.ms`; `i64::MAX` = no limit.
    pub max_compaction_lag_ms: i64,
    /// `max.message.bytes`: largest batch, after compression.
    pub max_message_bytes: i32,
    /// `max.decompressed.message.bytes`.
    pub max_decompressed_message_bytes: i32,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `min.cleanable.dirty.ratio`.
    pub min_cleanable_ratio: f64,
    /// `min.compaction.lag.ms`.
    pub min_compaction_lag_ms: i64,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `remote.storage.enable`.
    pub is_tiered: bool,
    /// The other configs of tiered storage.
    pub tiering: TieringConfig,
    /// `retention.bytes`; -1 = no limit.
    pub retention_bytes: i64,
    /// `retention.ms`; -1 = no limit.
    pub retention_ms: i64,
    /// `None` if neither keys nor values are validated.
    pub schema_validation: Option<SchemaValidation>,
    /// `segment.bytes`, or `internal.segment.bytes` when a test sets it.
    pub segment_bytes: i32,
    /// `segment.index.bytes`.
    pub segment_index_bytes: i32,
    /// `segment.jitter.ms`.
    pub segment_jitter_ms: i64,
    /// `segment.ms`.
    pub segment_ms: i64,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// `leader.replication.throttled.replicas`.
    pub leader_throttled: ThrottledReplicas,
    /// `follower.replication.throttled.replicas`.
    pub follower_throttled: ThrottledReplicas,
}

/// A topic's tiered storage configs, with derived values resolved. -1 = no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieringConfig {
    /// The node's `remote.log.storage.system.enable`.
    pub is_available: bool,
    /// Whether the node has `barnabas.bucket.url`.
    pub has_bucket: bool,
    /// `remote.log.copy.disable`.
    pub is_copy_disabled: bool,
    /// `remote.log.delete.on.disable`.
    pub deletes_on_disable: bool,
    /// `local.retention.bytes`.
    pub local_retention_bytes: i64,
    /// `local.retention.ms`.
    pub local_retention_ms: i64,
    /// `remote.copy.lag.bytes`.
    pub copy_lag_bytes: i64,
    /// `remote.copy.lag.ms`.
    pub copy_lag_ms: i64,
}

/// The replicas of a topic that are subject to a replication throttle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// None.
    #[default]
    None,
    /// `*`.
    All,
    /// `(partition, broker)` pairs.
    Some(Vec<(i32, i32)>),
}

impl ThrottledReplicas {
    /// Whether the broker's replica of the partition is throttled.
    #[must_use]
    pub fn contains(&self, partition: i32, broker: i32) -> bool {
        match self {
            Self::None => false,
            Self::All => true,
            Self::Some(replicas) => replicas.contains(&(partition, broker)),
        }
    }
}

/// `cleanup.policy`. With neither flag set, all records are kept (KIP-1161).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleanupPolicy {
    /// Old segments are deleted by time and size.
    pub delete: bool,
    /// The last record of each key is kept.
    pub compact: bool,
}

/// The codec that a log is stored in, with its level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    /// `uncompressed`.
    None,
    /// `gzip`; level 1 to 9, -1 = the codec's default.
    Gzip(i32),
    /// `snappy`.
    Snappy,
    /// `lz4`; level 1 to 17.
    Lz4(i32),
    /// `zstd`; level -131072 to 22.
    Zstd(i32),
}

/// `message.timestamp.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer sets the timestamp.
    CreateTime,
    /// The broker sets the timestamp.
    LogAppendTime,
}

impl TopicConfig {
    /// Resolves a topic's configs. Overrides are validated when written, so an unparsable one is
    /// treated as unset.
    #[must_use]
    pub fn resolve(overrides: &ResourceConfigs, layers: Layers<'_>) -> Self {
        let source = Source { overrides, layers };
        Self {
            cleanup_policy: source.cleanup_policy(),
            compression: source.compression(),
            delete_retention_ms: source.long("delete.retention.ms"),
            durable_acks: source.boolean(DURABLE_ACKS),
            file_delete_delay_ms: source.long("file.delete.delay.ms"),
            flush_messages: source.long("flush.messages"),
            flush_ms: source.long("flush.ms"),
            index_interval_bytes: source.int("index.interval.bytes"),
            max_compaction_lag_ms: source.long("max.compaction.lag.ms"),
            max_message_bytes: source.int("max.message.bytes"),
            max_decompressed_message_bytes: source.int("max.decompressed.message.bytes"),
            timestamp_after_max_ms: source.long("message.timestamp.after.max.ms"),
            timestamp_before_max_ms: source.long("message.timestamp.before.max.ms"),
            timestamp_type: source.timestamp_type(),
            min_cleanable_ratio: source.double("min.cleanable.dirty.ratio"),
            min_compaction_lag_ms: source.long("min.compaction.lag.ms"),
            min_insync_replicas: source.int("min.insync.replicas"),
            is_tiered: source.boolean("remote.storage.enable"),
            tiering: source.tiering(),
            retention_bytes: source.long("retention.bytes"),
            retention_ms: source.long("retention.ms"),
            schema_validation: SchemaValidation::resolve(|name| source.text(name)),
            segment_bytes: source.segment_bytes(),
            segment_index_bytes: source.int("segment.index.bytes"),
            segment_jitter_ms: source.long("segment.jitter.ms"),
            segment_ms: source.long("segment.ms"),
            unclean_leader_election: source.boolean("unclean.leader.election.enable"),
            leader_throttled: source.throttled("leader.replication.throttled.replicas"),
            follower_throttled: source.throttled("follower.replication.throttled.replicas"),
        }
    }

    /// Whether the records of `topic` are on disk before they are committed.
    #[must_use]
    pub fn is_durable(&self, topic: &str) -> bool {
        self.durable_acks || self.flush_messages == 1 || is_always_durable(topic)
    }

    /// Whether closed segments are uploaded, and local retention applies.
    #[must_use]
    pub fn uploads(&self) -> bool {
        let TieringConfig { is_available, is_copy_disabled, .. } = self.tiering;
        self.is_tiered && is_available && !is_copy_disabled && !self.cleanup_policy.compact
    }
}

/// Validates a topic's overrides together.
///
/// # Errors
///
/// Fails if the minimum compaction lag exceeds the maximum.
pub fn check_topic(overrides: &ResourceConfigs, layers: Layers<'_>) -> Result<(), ConfigError> {
    let source = Source { overrides, layers };
    let (min, max) = (source.long("min.compaction.lag.ms"), source.long("max.compaction.lag.ms"));
    if min > max {
        return Err(ConfigError::Conflict(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > \
             max.compaction.lag.ms ({max})"
        )));
    }
    Ok(())
}

struct Source<'a> {
    overrides: &'a ResourceConfigs,
    layers: Layers<'a>,
}

impl Source<'_> {
    fn value(&self, name: &str) -> Option<Value> {
        self.topic_override(name).or_else(|| self.layers.topic_default(name))
    }

    fn topic_override(&self, name: &str) -> Option<Value> {
        let definition = definition(Scope::Topic, name);
        debug_assert!(definition.is_some(), "{name} is not a topic config");
        definition?.config_type.parse(self.overrides.get(name)?)
    }

    fn long(&self, name: &str) -> i64 {
        match self.value(name) {
            Some(Value::Integer(number)) => number,
            other => unset(name, other.as_ref()),
        }
    }

    fn int(&self, name: &str) -> i32 {
        i32::try_from(self.long(name)).unwrap_or(i32::MAX)
    }

    fn double(&self, name: &str) -> f64 {
        match self.value(name) {
            Some(Value::Double(number)) => number,
            other => unset(name, other.as_ref()),
        }
    }

    fn boolean(&self, name: &str) -> bool {
        match self.value(name) {
            Some(Value::Boolean(value)) => value,
            other => unset(name, other.as_ref()),
        }
    }

    fn text(&self, name: &str) -> String {
        self.value(name).map_or_default(|value| value.to_string())
    }

    fn segment_bytes(&self) -> i32 {
        match self.topic_override("internal.segment.bytes") {
            Some(Value::Integer(number)) => i32::try_from(number).unwrap_or(i32::MAX),
            _ => self.int("segment.bytes"),
        }
    }

    fn tiering(&self) -> TieringConfig {
        let derived = |name: &str, marker: i64, fallback: i64| {
            let value = self.long(name);
            if value == marker { fallback } else { value }
        };
        let bytes = derived("local.retention.bytes", -2, self.long("retention.bytes"));
        let ms = derived("local.retention.ms", -2, self.long("retention.ms"));
        let system = self.layers.value("remote.log.storage.system.enable");
        TieringConfig {
            is_available: system == Some(Value::Boolean(true)),
            has_bucket: self
                .layers
                .file
                .get("barnabas.bucket.url")
                .is_some_and(|url| !url.trim().is_empty()),
            is_copy_disabled: self.boolean("remote.log.copy.disable"),
            deletes_on_disable: self.boolean("remote.log.delete.on.disable"),
            local_retention_bytes: bytes,
            local_retention_ms: ms,
            copy_lag_bytes: derived("remote.copy.lag.bytes", -1, bytes),
            copy_lag_ms: derived("remote.copy.lag.ms", -1, ms),
        }
    }

    fn cleanup_policy(&self) -> CleanupPolicy {
        let Some(Value::List(policies)) = self.value("cleanup.policy") else {
            return CleanupPolicy { delete: false, compact: false };
        };
        let has = |policy: &str| policies.iter().any(|item| item == policy);
        CleanupPolicy { delete: has("delete"), compact: has("compact") }
    }

    fn throttled(&self, name: &str) -> ThrottledReplicas {
        let Some(Value::List(items)) = self.value(name) else { return ThrottledReplicas::None };
        if items.iter().any(|item| item == "*") {
            return ThrottledReplicas::All;
        }
        let parse = |item: &String| {
            let (partition, broker) = item.split_once(':')?;
            Some((partition.parse().ok()?, broker.parse().ok()?))
        };
        let replicas: Vec<_> = items.iter().filter_map(parse).collect();
        if replicas.is_empty() {
            ThrottledReplicas::None
        } else {
            ThrottledReplicas::Some(replicas)
        }
    }

    fn compression(&self) -> Option<Compression> {
        match self.text("compression.type").as_str() {
            "uncompressed" => Some(Compression::None),
            "gzip" => Some(Compression::Gzip(self.int("compression.gzip.level"))),
            "snappy" => Some(Compression::Snappy),
            "lz4" => Some(Compression::Lz4(self.int("compression.lz4.level"))),
            "zstd" => Some(Compression::Zstd(self.int("compression.zstd.level"))),
            _ => None,
        }
    }

    fn timestamp_type(&self) -> TimestampType {
        match self.text("message.timestamp.type").as_str() {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        }
    }
}

/// Returns the fallback for a null config, or for a value of an unexpected type, which is a bug.
fn unset<T: Default>(name: &str, value: Option<&Value>) -> T {
    debug_assert!(value.is_none(), "{name} has an unexpected type");
    T::default()
}
