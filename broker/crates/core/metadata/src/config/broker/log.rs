//! Logs: segments, retention, flushing, producer state.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, LOG_DURABLE_ACKS, Validator};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        LOG_DURABLE_ACKS,
        ConfigType::Boolean,
        "true",
        "Default of the topic config `barnabas.durable.acks`: whether `acks=all` waits until the \
         records are on disk. Not a config of Apache Kafka.",
    )
    .cluster_wide()
    .internal(),
    def(
        "barnabas.log.scrub.interval.ms",
        ConfigType::Long,
        "604800000",
        "Interval at which every replica is read to find damage, in ms. Not a config of Apache \
         Kafka.",
    )
    .at_least(1_000)
    .internal(),
    def("compression.gzip.level", ConfigType::Int, "-1", "Level for `compression.type=gzip`.")
        .check(Validator::RangeOrDefault { min: 1, max: 9 })
        .cluster_wide(),
    def("compression.lz4.level", ConfigType::Int, "9", "Level for `compression.type=lz4`.")
        .between(1, 17)
        .cluster_wide(),
    def(
        "compression.type",
        ConfigType::String,
        "producer",
        "Codec that logs are stored in; `producer` keeps what the producer chose.",
    )
    .check(Validator::OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]))
    .high()
    .cluster_wide(),
    def("compression.zstd.level", ConfigType::Int, "3", "Level for `compression.type=zstd`.")
        .between(-131_072, 22)
        .cluster_wide(),
    def(
        "cordoned.log.dirs",
        ConfigType::List,
        "",
        "Log directories that get no new replica; `*` = all.",
    )
    .per_broker(),
    def(
        "log.cleaner.backoff.ms",
        ConfigType::Long,
        "15000",
        "Cleaner backoff when there are no logs to clean, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "log.cleaner.dedupe.buffer.size",
        ConfigType::Long,
        "134217728",
        "Total size of the cleaners' deduplication buffers, in bytes.",
    )
    .cluster_wide(),
    def(
        "log.cleaner.delete.retention.ms",
        ConfigType::Long,
        "86400000",
        "How long a tombstone stays in a compacted log, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def("log.cleaner.enable", ConfigType::Boolean, "true", "Whether compacted logs are cleaned."),
    def(
        "log.cleaner.io.buffer.load.factor",
        ConfigType::Double,
        "0.9",
        "Load factor of the deduplication buffer.",
    )
    .cluster_wide(),
    def(
        "log.cleaner.io.buffer.size",
        ConfigType::Int,
        "524288",
        "Total size of the cleaners' I/O buffers, in bytes.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "log.cleaner.io.max.bytes.per.second",
        ConfigType::Double,
        "1.7976931348623157E308",
        "Bytes per second that cleaners read and write.",
    )
    .cluster_wide(),
    def(
        "log.cleaner.max.compaction.lag.ms",
        ConfigType::Long,
        "9223372036854775807",
        "Maximum time that a record may stay uncompacted, in ms.",
    )
    .at_least(1)
    .cluster_wide(),
    def(
        "log.cleaner.min.cleanable.ratio",
        ConfigType::Double,
        "0.5",
        "Fraction of a compacted log that must be dirty before it is cleaned.",
    )
    .check(Validator::Fraction { min: 0.0, max: 1.0 })
    .cluster_wide(),
    def(
        "log.cleaner.min.compaction.lag.ms",
        ConfigType::Long,
        "0",
        "Minimum time that a record stays uncompacted, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def("log.cleaner.threads", ConfigType::Int, "1", "Cleaner threads.").at_least(0).cluster_wide(),
    def(
        "log.cleanup.policy",
        ConfigType::List,
        "delete",
        "Cleanup policy: `delete`, `compact`, both or nothing.",
    )
    .check(Validator::SomeOf(&["compact", "delete"]))
    .cluster_wide(),
    def(
        "log.dir",
        ConfigType::List,
        "/tmp/kafka-logs",
        "Log directory when `log.dirs` is not set. The default is formatted only if it is named.",
    )
    .high(),
    def(
        "log.dir.failure.timeout.ms",
        ConfigType::Long,
        "30000",
        "How long a broker may fail to report a failed directory, in ms.",
    )
    .at_least(1)
    .low(),
    null("log.dirs", ConfigType::List, "Log directories, separated by commas.").high(),
    def(
        "log.flush.interval.messages",
        ConfigType::Long,
        "9223372036854775807",
        "The default of the topic config `flush.messages`.",
    )
    .at_least(1)
    .high()
    .cluster_wide(),
    null("log.flush.interval.ms", ConfigType::Long, "The default of the topic config `flush.ms`.")
        .high()
        .cluster_wide(),
    def(
        "log.flush.offset.checkpoint.interval.ms",
        ConfigType::Int,
        "60000",
        "Interval between checkpoints of recovery points, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "log.flush.scheduler.interval.ms",
        ConfigType::Long,
        "9223372036854775807",
        "Interval between checks for logs to fsync, in ms.",
    )
    .high(),
    def(
        "log.flush.start.offset.checkpoint.interval.ms",
        ConfigType::Int,
        "60000",
        "Interval between checkpoints of log start offsets, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "log.index.interval.bytes",
        ConfigType::Int,
        "4096",
        "Bytes between entries of the offset index.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "log.index.size.max.bytes",
        ConfigType::Int,
        "10485760",
        "Maximum size of a segment's offset index, in bytes.",
    )
    .at_least(4)
    .cluster_wide(),
    def(
        "log.initial.task.delay.ms",
        ConfigType::Long,
        "30000",
        "Delay of the first background task after start, in ms.",
    )
    .at_least(0)
    .low()
    .internal()
    .inert(reason::INTERNAL),
    def(
        "log.local.retention.bytes",
        ConfigType::Long,
        "-2",
        "Bytes of a tiered log that stay on the broker; -2 = `log.retention.bytes`.",
    )
    .at_least(-2)
    .cluster_wide(),
    def(
        "log.local.retention.ms",
        ConfigType::Long,
        "-2",
        "Time that a tiered log stays on the broker, in ms; -2 = `log.retention.ms`.",
    )
    .at_least(-2)
    .cluster_wide(),
    def(
        "log.message.timestamp.after.max.ms",
        ConfigType::Long,
        "3600000",
        "How far a record's timestamp may be in the future, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "log.message.timestamp.before.max.ms",
        ConfigType::Long,
        "9223372036854775807",
        "How far a record's timestamp may be in the past, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "log.message.timestamp.type",
        ConfigType::String,
        "CreateTime",
        "Source of record timestamps: `CreateTime` or `LogAppendTime`.",
    )
    .check(Validator::OneOf(&["CreateTime", "LogAppendTime"]))
    .cluster_wide(),
    def(
        "log.preallocate",
        ConfigType::Boolean,
        "false",
        "Whether segment files are allocated at full size.",
    )
    .cluster_wide()
    .inert(reason::PREALLOCATE),
    def(
        "log.remote.copy.lag.bytes",
        ConfigType::Long,
        "-1",
        "Amount of newer data after which a segment is copied to tiered storage, in bytes.",
    )
    .at_least(-1)
    .cluster_wide(),
    def(
        "log.remote.copy.lag.ms",
        ConfigType::Long,
        "0",
        "Age at which a segment is copied to tiered storage, in ms.",
    )
    .at_least(-1)
    .cluster_wide(),
    def(
        "log.retention.bytes",
        ConfigType::Long,
        "-1",
        "Bytes per partition above which old segments are deleted; -1 = no limit.",
    )
    .high()
    .cluster_wide(),
    def(
        "log.retention.check.interval.ms",
        ConfigType::Long,
        "300000",
        "Interval between checks for segments to delete, in ms.",
    )
    .at_least(1),
    def(
        "log.retention.hours",
        ConfigType::Int,
        "168",
        "Age above which segments are deleted, in hours; overridden by the minutes and ms forms.",
    )
    .high(),
    null(
        "log.retention.minutes",
        ConfigType::Int,
        "Age above which segments are deleted, in minutes; overridden by the ms form.",
    )
    .high(),
    null(
        "log.retention.ms",
        ConfigType::Long,
        "Age above which segments are deleted, in ms; -1 = no limit.",
    )
    .high()
    .cluster_wide(),
    def(
        "log.roll.hours",
        ConfigType::Int,
        "168",
        "Age at which a new segment starts, in hours; overridden by the ms form.",
    )
    .at_least(1)
    .high(),
    def(
        "log.roll.jitter.hours",
        ConfigType::Int,
        "0",
        "Maximum jitter subtracted from `log.roll.hours`, in hours; overridden by the ms form.",
    )
    .at_least(0)
    .high(),
    null(
        "log.roll.jitter.ms",
        ConfigType::Long,
        "Maximum jitter subtracted from `log.roll.ms`, in ms.",
    )
    .high()
    .cluster_wide(),
    null("log.roll.ms", ConfigType::Long, "Age at which a new segment starts, in ms.")
        .high()
        .cluster_wide(),
    def(
        "log.segment.bytes",
        ConfigType::Int,
        "1073741824",
        "Size at which a new segment starts, in bytes.",
    )
    .at_least(1_048_576)
    .high()
    .cluster_wide(),
    def(
        "log.segment.delete.delay.ms",
        ConfigType::Long,
        "60000",
        "How long a removed segment stays on disk, in ms.",
    )
    .at_least(0)
    .high()
    .cluster_wide(),
    def(
        "num.recovery.threads.per.data.dir",
        ConfigType::Int,
        "2",
        "Threads per log directory for recovery at startup. The same number is used to sync and \
         delete.",
    )
    .at_least(1)
    .high(),
    null(
        "num.replica.alter.log.dirs.threads",
        ConfigType::Int,
        "Threads that move replicas between directories.",
    )
    .high()
    .inert(reason::ASYNC),
    def(
        "producer.id.expiration.check.interval.ms",
        ConfigType::Int,
        "600000",
        "Interval between checks for expired producer ids, in ms.",
    )
    .at_least(1)
    .low()
    .internal()
    .inert(reason::INTERNAL),
    def(
        "producer.id.expiration.ms",
        ConfigType::Int,
        "86400000",
        "Idle time after which a producer id expires, in ms.",
    )
    .at_least(1)
    .low()
    .cluster_wide(),
];
