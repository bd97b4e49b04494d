//! Converts broker and topic configs. No I/O.

use serde_json::{Map, Value, json};

use super::numbers::quoted_integer;
use super::object::Object;

/// Names of the configs that a KafkaCluster can have (`crds/src/config/broker.rs`).
pub(super) const BROKER: &str = "
    add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms
    alter.log.dirs.replication.quota.window.num
    alter.log.dirs.replication.quota.window.size.seconds auto.create.topics.enable
    auto.leader.rebalance.enable background.threads barnabas.telemetry.otlp.endpoint
    broker.heartbeat.interval.ms broker.session.timeout.ms compression.gzip.level
    compression.lz4.level compression.type compression.zstd.level
    connection.failed.authentication.delay.ms connections.max.idle.ms connections.max.reauth.ms
    controlled.shutdown.enable controller.quorum.append.linger.ms
    controller.quorum.election.backoff.max.ms controller.quorum.election.timeout.ms
    controller.quorum.fetch.max.bytes controller.quorum.fetch.snapshot.max.bytes
    controller.quorum.fetch.timeout.ms controller.quorum.request.timeout.ms
    controller.quorum.retry.backoff.ms controller.quota.window.num
    controller.quota.window.size.seconds controller.socket.timeout.ms default.replication.factor
    delete.records.purgatory.purge.interval.requests delete.topic.enable fetch.max.bytes
    fetch.purgatory.purge.interval.requests group.consumer.assignment.interval.ms
    group.consumer.assignors group.consumer.heartbeat.interval.ms
    group.consumer.max.assignment.interval.ms group.consumer.max.heartbeat.interval.ms
    group.consumer.max.session.timeout.ms group.consumer.max.size group.consumer.migration.policy
    group.consumer.min.assignment.interval.ms group.consumer.min.heartbeat.interval.ms
    group.consumer.min.session.timeout.ms group.consumer.session.timeout.ms
    group.coordinator.append.linger.ms group.coordinator.background.threads
    group.coordinator.cached.buffer.max.bytes group.coordinator.rebalance.protocols
    group.coordinator.threads group.initial.rebalance.delay.ms group.max.session.timeout.ms
    group.max.size group.min.session.timeout.ms group.share.assignment.interval.ms
    group.share.assignors group.share.delivery.count.limit group.share.heartbeat.interval.ms
    group.share.max.assignment.interval.ms group.share.max.delivery.count.limit
    group.share.max.heartbeat.interval.ms group.share.max.partition.max.record.locks
    group.share.max.record.lock.duration.ms group.share.max.session.timeout.ms
    group.share.max.share.sessions group.share.max.size group.share.min.assignment.interval.ms
    group.share.min.delivery.count.limit group.share.min.heartbeat.interval.ms
    group.share.min.partition.max.record.locks group.share.min.record.lock.duration.ms
    group.share.min.session.timeout.ms group.share.partition.max.record.locks
    group.share.record.lock.duration.ms group.share.session.timeout.ms
    group.streams.assignment.interval.ms group.streams.heartbeat.interval.ms
    group.streams.initial.rebalance.delay.ms group.streams.max.assignment.interval.ms
    group.streams.max.heartbeat.interval.ms group.streams.max.session.timeout.ms
    group.streams.max.size group.streams.max.standby.replicas
    group.streams.min.assignment.interval.ms group.streams.min.heartbeat.interval.ms
    group.streams.min.session.timeout.ms group.streams.num.standby.replicas
    group.streams.session.timeout.ms initial.broker.registration.timeout.ms
    kafka.metrics.polling.interval.secs leader.imbalance.check.interval.seconds
    log.cleaner.backoff.ms log.cleaner.dedupe.buffer.size log.cleaner.delete.retention.ms
    log.cleaner.enable log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size
    log.cleaner.io.max.bytes.per.second log.cleaner.max.compaction.lag.ms
    log.cleaner.min.cleanable.ratio log.cleaner.min.compaction.lag.ms log.cleaner.threads
    log.cleanup.policy log.flush.interval.messages log.flush.interval.ms
    log.flush.offset.checkpoint.interval.ms log.flush.scheduler.interval.ms
    log.flush.start.offset.checkpoint.interval.ms log.index.interval.bytes log.index.size.max.bytes
    log.local.retention.bytes log.local.retention.ms log.message.timestamp.after.max.ms
    log.message.timestamp.before.max.ms log.message.timestamp.type log.preallocate
    log.retention.bytes log.retention.check.interval.ms log.retention.hours log.retention.minutes
    log.retention.ms log.roll.hours log.roll.jitter.hours log.roll.jitter.ms log.roll.ms
    log.segment.bytes log.segment.delete.delay.ms max.connection.creation.rate max.connections
    max.connections.per.ip max.connections.per.ip.overrides
    max.incremental.fetch.session.cache.slots max.request.partition.size.limit message.max.bytes
    metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms
    metadata.log.segment.bytes metadata.log.segment.ms metadata.max.idle.interval.ms
    metadata.max.retention.bytes metadata.max.retention.ms metrics.num.samples
    metrics.recording.level metrics.sample.window.ms min.insync.replicas num.io.threads
    num.network.threads num.partitions num.recovery.threads.per.data.dir
    num.replica.alter.log.dirs.threads num.replica.fetchers offset.metadata.max.bytes
    offsets.commit.timeout.ms offsets.load.buffer.size offsets.retention.check.interval.ms
    offsets.retention.minutes offsets.topic.compression.codec offsets.topic.num.partitions
    offsets.topic.replication.factor offsets.topic.segment.bytes producer.id.expiration.ms
    producer.purgatory.purge.interval.requests queued.max.request.bytes queued.max.requests
    quota.window.num quota.window.size.seconds replica.fetch.backoff.ms replica.fetch.max.bytes
    replica.fetch.min.bytes replica.fetch.response.max.bytes replica.fetch.wait.max.ms
    replica.high.watermark.checkpoint.interval.ms replica.lag.time.max.ms replica.selector.class
    replica.socket.receive.buffer.bytes replica.socket.timeout.ms replication.quota.window.num
    replication.quota.window.size.seconds request.timeout.ms share.coordinator.append.linger.ms
    share.coordinator.cached.buffer.max.bytes share.coordinator.load.buffer.size
    share.coordinator.snapshot.update.records.per.snapshot
    share.coordinator.state.topic.compression.codec share.coordinator.state.topic.min.isr
    share.coordinator.state.topic.num.partitions share.coordinator.state.topic.replication.factor
    share.coordinator.state.topic.segment.bytes share.coordinator.threads
    share.coordinator.write.timeout.ms share.fetch.purgatory.purge.interval.requests
    socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms
    socket.listen.backlog.size socket.receive.buffer.bytes socket.request.max.bytes
    socket.send.buffer.bytes ssl.cipher.suites ssl.enabled.protocols telemetry.max.bytes
    transaction.abort.timed.out.transaction.cleanup.interval.ms transaction.max.timeout.ms
    transaction.partition.verification.enable
    transaction.remove.expired.transaction.cleanup.interval.ms
    transaction.state.log.load.buffer.size transaction.state.log.min.isr
    transaction.state.log.num.partitions transaction.state.log.replication.factor
    transaction.state.log.segment.bytes transaction.two.phase.commit.enable
    transactional.id.expiration.ms unclean.leader.election.enable
";
/// Names of the configs that a KafkaTopic can have (`crds/src/config/topic.rs`).
pub(super) const TOPIC: &str = "
    cleanup.policy compression.gzip.level compression.lz4.level compression.type
    compression.zstd.level delete.retention.ms file.delete.delay.ms flush.messages flush.ms
    follower.replication.throttled.replicas index.interval.bytes
    leader.replication.throttled.replicas local.retention.bytes local.retention.ms
    max.compaction.lag.ms max.message.bytes message.timestamp.after.max.ms
    message.timestamp.before.max.ms message.timestamp.type min.cleanable.dirty.ratio
    min.compaction.lag.ms min.insync.replicas preallocate retention.bytes retention.ms
    segment.bytes segment.index.bytes segment.jitter.ms segment.ms unclean.leader.election.enable
";
/// Those of them that take fewer values than in Apache Kafka, with these values.
const LIMITED: [(&str, &[&str]); 11] = [
    ("group.consumer.assignors", &["uniform,range", "range,uniform", "uniform", "range"]),
    (
        "group.coordinator.rebalance.protocols",
        &[
            "classic",
            "classic,consumer",
            "consumer,classic",
            "classic,consumer,share",
            "classic,consumer,streams",
            "classic,consumer,share,streams",
            "classic,consumer,streams,share",
        ],
    ),
    ("group.share.assignors", &["simple"]),
    ("local.retention.bytes", &["-2"]),
    ("local.retention.ms", &["-2"]),
    ("log.local.retention.bytes", &["-2"]),
    ("log.local.retention.ms", &["-2"]),
    ("max.connections.per.ip.overrides", &[""]),
    ("preallocate", &["false"]),
    (
        "replica.selector.class",
        &[
            "org.apache.kafka.common.replica.LeaderSelector",
            "org.apache.kafka.common.replica.RackAwareReplicaSelector",
        ],
    ),
    (
        PROTOCOLS,
        &[
            "TLSv1.3",
            "TLSv1.2",
            "TLSv1.2,TLSv1.3",
            "TLSv1.3,TLSv1.2",
            "TLSv1.2, TLSv1.3",
            "TLSv1.3, TLSv1.2",
        ],
    ),
];
const PROTOCOLS: &str = "ssl.enabled.protocols";
const CIPHER_SUITES: &str = "ssl.cipher.suites";
/// Minimum segment size in bytes. Kafka allowed smaller segments before 4.0.
const SEGMENT_MIN: i64 = 1 << 20;

/// Converts the configs at `path` that are in `known`, and reports the others.
pub(super) fn configs(object: &mut Object, path: &str, known: &str) -> Value {
    let Value::Object(given) = object.take(path) else { return Value::Null };
    let mut taken = Map::new();
    for (name, value) in given {
        let value = match value {
            Value::Null => continue,
            Value::Array(items) => json!(items.iter().map(text).collect::<Vec<_>>().join(",")),
            Value::String(given) => canonical(given.trim()),
            value if value.is_i64() => value,
            value => json!(text(&value)),
        };
        if !known.split_whitespace().any(|it| it == name) {
            // The value may be a password.
            let text = "left out: this config is unsupported or managed by the operator";
            object.note(&format!("{path}/{name}"), &Value::Null, text);
        } else if let Some(reason) = rejection(&name, &value) {
            object.note(&format!("{path}/{name}"), &value, &reason);
        } else {
            taken.insert(name, value);
        }
    }
    if !has_usable_suite(&taken) {
        let value = taken.remove(CIPHER_SUITES).unwrap_or_default();
        let text = "left out: the operator's certificates need a TLS 1.3 suite, or ECDHE_ECDSA \
                    with GCM or CHACHA20 for TLS 1.2";
        object.note(&format!("{path}/{CIPHER_SUITES}"), &value, text);
    }
    if taken.is_empty() { Value::Null } else { Value::Object(taken) }
}

/// Normalizes a string value to the form that the CRDs accept. Kafka's booleans are
/// case-insensitive.
fn canonical(given: &str) -> Value {
    let boolean = ["true", "false"].into_iter().find(|word| word.eq_ignore_ascii_case(given));
    quoted_integer(given).map_or_else(|| json!(boolean.unwrap_or(given)), Value::from)
}

/// Whether clients could connect with these cipher suites. Strimzi's certificates have RSA keys,
/// and the operator's have ECDSA keys.
fn has_usable_suite(configs: &Map<String, Value>) -> bool {
    let Some(suites) = configs.get(CIPHER_SUITES) else { return true };
    let offers = |version: &str| configs.get(PROTOCOLS).is_none_or(|it| text(it).contains(version));
    let is_usable = |suite: &str| {
        let is_aead = suite.contains("_GCM_") || suite.contains("_CHACHA20_");
        let fits = if suite.contains("_WITH_") {
            suite.starts_with("TLS_ECDHE_ECDSA_WITH_") && offers("TLSv1.2")
        } else {
            suite.starts_with("TLS_") && offers("TLSv1.3")
        };
        is_aead && fits
    };
    text(suites).split(',').map(str::trim).any(is_usable)
}

/// Formats a value as Kafka reads it.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Parses a config value as an integer.
pub(super) fn integer(value: &Value) -> Option<i64> {
    text(value).parse().ok()
}

/// Explains why `value` is not supported for a known config, or returns `None` if it is.
fn rejection(name: &str, value: &Value) -> Option<String> {
    let is_segment = ["segment.bytes", "log.segment.bytes"].contains(&name);
    if is_segment && integer(value).is_some_and(|bytes| bytes < SEGMENT_MIN) {
        return Some(format!("left out: must be at least {SEGMENT_MIN}"));
    }
    let (_, values) = LIMITED.iter().find(|(limited, _)| *limited == name)?;
    let is_possible = values.contains(&text(value).as_str());
    (!is_possible).then(|| format!("left out: must be {:?}", values.join(" or ")))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;
    use crate::strimzi::object::Notes;

    /// The lines of a table of the definitions.
    fn lines(table: &str) -> Vec<String> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crds/src/config");
        let text = std::fs::read_to_string(folder.join(table)).unwrap();
        text.lines().filter(|line| line.starts_with("    (\"")).map(str::to_owned).collect()
    }

    fn name(line: &str) -> &str {
        line.split('"').nth(1).unwrap()
    }

    #[test]
    fn the_names_are_those_of_the_definitions() {
        for (table, known) in [("broker.rs", BROKER), ("topic.rs", TOPIC)] {
            let lines = lines(table);
            let defined: BTreeSet<&str> = lines.iter().map(|line| name(line)).collect();
            assert!(defined.len() > 20, "{table}");
            assert_eq!(known.split_whitespace().collect::<BTreeSet<_>>(), defined, "{table}");
            for line in lines.iter().filter(|line| line.contains("Only(")) {
                assert!(LIMITED.iter().any(|(limited, _)| *limited == name(line)), "{line}");
            }
        }
    }

    #[test]
    fn cipher_suites_are_imported_only_if_clients_could_connect() {
        let cases = [
            ("TLSv1.2", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", false),
            ("TLSv1.2", "TLS_AES_256_GCM_SHA384", false),
            ("TLSv1.2", "TLS_AES_256_GCM_SHA384, TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", true),
            ("TLSv1.3", "TLS_AES_256_GCM_SHA384", true),
        ];
        for (protocols, suites, is_kept) in cases {
            let given = json!({PROTOCOLS: protocols, CIPHER_SUITES: suites});
            let found = configs(&mut Object::read(json!({"config": given})), "/config", BROKER);
            assert_eq!(found[PROTOCOLS], protocols);
            assert_eq!(found[CIPHER_SUITES] == suites, is_kept, "{protocols} {suites}");
        }
    }

    #[test]
    fn configs_become_integers_or_strings() {
        let given = json!({
            "cleanup.policy": ["compact", "delete"],
            "min.cleanable.dirty.ratio": 0.1,
            "preallocate": true,
            "remote.storage.enable": true,
            "retention.ms": 7_200_000,
            "rsm.config.storage.aws.secret.access.key": "hidden",
            "segment.bytes": "16384",
            "unclean.leader.election.enable": false,
        });
        let mut topic = Object::read(json!({"kind": "KafkaTopic", "config": given}));
        let expected = json!({
            "cleanup.policy": "compact,delete",
            "min.cleanable.dirty.ratio": "0.1",
            "retention.ms": 7_200_000,
            "unclean.leader.election.enable": "false",
        });
        assert_eq!(configs(&mut topic, "/config", TOPIC), expected);
        let mut notes = Notes::default();
        topic.finish(&mut notes);
        let lines = notes.lines();
        let rejected = [
            "preallocate=\"true\"",
            "remote.storage.enable:",
            "rsm.config.storage.aws.secret.access.key:",
            "segment.bytes=",
        ];
        for rejected in rejected {
            let count = lines.iter().filter(|line| line.contains(rejected)).count();
            assert_eq!(count, 1, "{rejected}: {lines:?}");
        }
        assert!(!lines.iter().any(|line| line.contains("hidden")), "{lines:?}");
    }
}
