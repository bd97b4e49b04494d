//! The topic configs that a `KafkaTopic` may set: Kafka's names, types and bounds.

use super::ConfigValue;
use super::definition::{
    CLEANUP_POLICIES, COMPRESSION_TYPES, I32_MAX, TIMESTAMP_TYPES, ValueType, canonical_in,
};
use ValueType::{Boolean, Fraction, Integer, IntegerOrDefault, OneOf, Only, Text};

const VALIDATION_LEVELS: &[&str] = &["off", "id", "payload"];
const SUBJECT_STRATEGIES: &[&str] =
    &["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"];

/// All supported topic configs, sorted by name.
pub const CONFIGS: &[(&str, ValueType)] = &[
    ("barnabas.durable.acks", Boolean),
    ("cleanup.policy", OneOf(CLEANUP_POLICIES)),
    ("compression.gzip.level", IntegerOrDefault(1, 9)),
    ("compression.lz4.level", Integer(1, 17)),
    ("compression.type", OneOf(COMPRESSION_TYPES)),
    ("compression.zstd.level", Integer(-131_072, 22)),
    ("delete.retention.ms", Integer(0, i64::MAX)),
    ("errors.deadletterqueue.group.enable", Boolean),
    ("file.delete.delay.ms", Integer(0, i64::MAX)),
    ("flush.messages", Integer(1, i64::MAX)),
    ("flush.ms", Integer(0, i64::MAX)),
    ("follower.replication.throttled.replicas", Text),
    ("index.interval.bytes", Integer(0, I32_MAX)),
    ("key.schema.validation", OneOf(VALIDATION_LEVELS)),
    ("key.subject.name.strategy", OneOf(SUBJECT_STRATEGIES)),
    ("leader.replication.throttled.replicas", Text),
    ("local.retention.bytes", Integer(-2, i64::MAX)),
    ("local.retention.ms", Integer(-2, i64::MAX)),
    ("max.compaction.lag.ms", Integer(1, i64::MAX)),
    ("max.decompressed.message.bytes", Integer(1, 2_147_483_639)),
    ("max.message.bytes", Integer(0, I32_MAX)),
    ("message.timestamp.after.max.ms", Integer(0, i64::MAX)),
    ("message.timestamp.before.max.ms", Integer(0, i64::MAX)),
    ("message.timestamp.type", OneOf(TIMESTAMP_TYPES)),
    ("min.cleanable.dirty.ratio", Fraction),
    ("min.compaction.lag.ms", Integer(0, i64::MAX)),
    ("min.insync.replicas", Integer(1, I32_MAX)),
    ("preallocate", Only("false")),
    ("remote.copy.lag.bytes", Integer(-1, i64::MAX)),
    ("remote.copy.lag.ms", Integer(-1, i64::MAX)),
    ("remote.log.copy.disable", Boolean),
    ("remote.log.delete.on.disable", Boolean),
    ("remote.storage.enable", Boolean),
    ("retention.bytes", Integer(i64::MIN, i64::MAX)),
    ("retention.ms", Integer(-1, i64::MAX)),
    ("schema.validation.mode", OneOf(&["enforce", "report"])),
    ("segment.bytes", Integer(1_048_576, I32_MAX)),
    ("segment.index.bytes", Integer(4, I32_MAX)),
    ("segment.jitter.ms", Integer(0, i64::MAX)),
    ("segment.ms", Integer(1, i64::MAX)),
    ("unclean.leader.election.enable", Boolean),
    ("value.schema.validation", OneOf(VALIDATION_LEVELS)),
    ("value.subject.name.strategy", OneOf(SUBJECT_STRATEGIES)),
];

/// Normalizes a value to the form that DescribeConfigs returns.
#[must_use]
pub fn canonical(name: &str, value: &ConfigValue) -> String {
    canonical_in(CONFIGS, name, value.to_string())
}
