//! The configs that a copy of a topic needs, for mirrors and for `barnabas topic copy`. No I/O.
//!
//! Copying a topic's overrides is not enough, because the clusters' defaults can differ.

use std::collections::BTreeMap;

/// The configs that [`shortfalls`] compares.
pub const RETENTION: [&str; 3] = [POLICY, LIMITS[0], LIMITS[1]];
/// The overrides that can be copied unchanged. Others depend on the source cluster or its vendor,
/// were removed or restricted in Kafka 4, or would reject or restamp old records. The opt-out from
/// durable acknowledgements is a decision for each cluster.
pub const PORTABLE: [&str; 27] = [
    POLICY,
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "delete.retention.ms",
    "errors.deadletterqueue.group.enable",
    "file.delete.delay.ms",
    "flush.messages",
    "flush.ms",
    "index.interval.bytes",
    "key.schema.validation",
    "key.subject.name.strategy",
    "max.compaction.lag.ms",
    "max.decompressed.message.bytes",
    "max.message.bytes",
    AFTER_MAX,
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
    "schema.validation.mode",
    "segment.index.bytes",
    "segment.jitter.ms",
    "segment.ms",
    "value.schema.validation",
    "value.subject.name.strategy",
];

const POLICY: &str = "cleanup.policy";
const LIMITS: [&str; 2] = ["retention.ms", "retention.bytes"];
/// Further configs with which a lower value compacts earlier, or rejects records.
const BOUNDS: [&str; 4] =
    ["delete.retention.ms", "min.compaction.lag.ms", "max.message.bytes", AFTER_MAX];
const AFTER_MAX: &str = "message.timestamp.after.max.ms";
/// The predecessor of [`AFTER_MAX`], before Kafka 3.6.
const DIFFERENCE_MAX: &str = "message.timestamp.difference.max.ms";
/// The values with which old records are accepted and keep their timestamps.
const TIMESTAMPS: [(&str, &str); 2] = [
    ("message.timestamp.type", "CreateTime"),
    ("message.timestamp.before.max.ms", "9223372036854775807"),
];
const SEGMENT_BYTES_MIN: i64 = 1 << 20;

/// The effective configs of a topic, including defaults.
pub type TopicConfigs = BTreeMap<String, String>;

/// The value with which an override of the source applies to a copy in another cluster, if any.
#[must_use]
pub fn portable(name: &str, value: &str) -> Option<String> {
    if name == "segment.bytes" {
        return Some(value.parse::<i64>().ok()?.max(SEGMENT_BYTES_MIN).to_string());
    }
    PORTABLE.contains(&name).then(|| value.to_owned())
}

/// The overrides with which a new topic accepts and keeps what the source does. `target` has the
/// configs that it would have otherwise, as far as they are known. No known limit is lowered.
#[must_use]
pub fn needed(source: &TopicConfigs, target: &TopicConfigs) -> TopicConfigs {
    let mut configs = TopicConfigs::new();
    if let Some(policy) = source.get(POLICY).filter(|it| target.get(POLICY) != Some(*it)) {
        configs.insert(POLICY.to_owned(), policy.clone());
    }
    for name in LIMITS.into_iter().chain(BOUNDS) {
        let is_legacy = name == AFTER_MAX && !source.contains_key(name);
        let given = if is_legacy { DIFFERENCE_MAX } else { name };
        let Some(value) = limit(source, given) else { continue };
        if limit(target, name).is_none_or(|own| own < value) {
            let is_unlimited = value == i64::MAX && LIMITS.contains(&name);
            let value = if is_unlimited { -1 } else { value };
            configs.insert(name.to_owned(), value.to_string());
        }
    }
    for (name, value) in TIMESTAMPS {
        if target.get(name).is_some_and(|own| own != value) {
            configs.insert(name.to_owned(), value.to_owned());
        }
    }
    configs
}

/// Describes each config with which the target keeps less than the source, or may do so because a
/// value is unknown.
#[must_use]
pub fn shortfalls(source: &TopicConfigs, target: &TopicConfigs) -> Vec<String> {
    let mut names = Vec::new();
    let is_safe = |(source, target): (&String, &String)| {
        ["compact", "delete"].into_iter().all(|it| source.contains(it) || !target.contains(it))
    };
    if !source.get(POLICY).zip(target.get(POLICY)).is_some_and(is_safe) {
        names.push(POLICY);
    }
    // The limits apply only with the policy `delete`.
    if target.get(POLICY).is_none_or(|policy| policy.contains("delete")) {
        names.extend(LIMITS.into_iter().filter(|name| {
            let limits = limit(source, name).zip(limit(target, name));
            limits.is_none_or(|(source, target)| target < source)
        }));
    }
    let describe = |name: &str| {
        let [source, target] =
            [source, target].map(|it| it.get(name).map_or("unknown", String::as_str));
        format!("{name}: source {source}, target {target}")
    };
    names.into_iter().map(describe).collect()
}

/// The latest timestamp of a record that retention can have deleted by `now_ms`.
#[must_use]
pub fn expiry_ms(configs: &TopicConfigs, now_ms: i64) -> i64 {
    if configs.get(POLICY).is_some_and(|policy| !policy.contains("delete")) {
        return i64::MIN;
    }
    match LIMITS.map(|name| limit(configs, name)) {
        [Some(age_ms), Some(i64::MAX)] => now_ms.saturating_sub(age_ms),
        _ => i64::MAX,
    }
}

/// A negative value means no limit.
fn limit(configs: &TopicConfigs, name: &str) -> Option<i64> {
    let value: i64 = configs.get(name)?.parse().ok()?;
    Some(if value < 0 { i64::MAX } else { value })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each side is `POLICY MS BYTES`.
    fn compared(source: &str, target: &str) -> String {
        let configs = |text: &str| -> TopicConfigs {
            let pairs = [POLICY].into_iter().chain(LIMITS).zip(text.split_whitespace());
            pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
        };
        shortfalls(&configs(source), &configs(target)).join("; ")
    }

    fn parsed(text: &str) -> TopicConfigs {
        let pairs = text.split_whitespace().filter_map(|it| it.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    #[test]
    fn raises_limits_and_never_lowers_them() {
        for (source, target, expected) in [
            ("retention.ms=-1", "retention.ms=9", "retention.ms=-1"),
            ("retention.ms=9", "retention.ms=-1", ""),
            ("retention.ms=9", "", "retention.ms=9"),
            ("cleanup.policy=compact", "cleanup.policy=delete", "cleanup.policy=compact"),
            ("max.message.bytes=9", "max.message.bytes=8", "max.message.bytes=9"),
            ("message.timestamp.difference.max.ms=9", "", "message.timestamp.after.max.ms=9"),
            ("", "message.timestamp.type=LogAppendTime", "message.timestamp.type=CreateTime"),
        ] {
            assert_eq!(needed(&parsed(source), &parsed(target)), parsed(expected), "{source}");
        }
    }

    #[test]
    fn copies_only_overrides_that_kafka_4_accepts() {
        for name in ["message.format.version", "message.downconversion.enable", "write.caching"] {
            assert_eq!(portable(name, "1"), None);
        }
        assert_eq!(portable("segment.bytes", "100000").unwrap(), "1048576");
        assert_eq!(portable("segment.ms", "5").unwrap(), "5");
        assert_eq!(portable("value.schema.validation", "id").unwrap(), "id");
    }

    #[test]
    fn never_copies_opt_out_from_durability() {
        let source = parsed("barnabas.durable.acks=false");
        assert_eq!(portable("barnabas.durable.acks", "false"), None);
        assert_eq!(needed(&source, &TopicConfigs::new()), TopicConfigs::new());
    }

    #[test]
    fn size_limit_expires_records_of_any_age() {
        let expiry = |text: &str| expiry_ms(&parsed(text), 100);
        assert_eq!(expiry("retention.ms=9 retention.bytes=-1"), 91);
        assert_eq!(expiry("retention.ms=9 retention.bytes=5"), i64::MAX);
        assert!(expiry("retention.ms=-1 retention.bytes=-1") < -1);
        assert!(expiry("cleanup.policy=compact") < -1);
    }

    #[test]
    fn accepts_target_that_keeps_as_much() {
        for (source, target) in [
            ("delete 9 9", "delete 9 9"),
            ("delete 9 9", "delete 10 -1"),
            ("delete -1 -1", "delete 9223372036854775807 -1"),
            ("compact -1 -1", "compact 1 1"),
            ("compact,delete 9 9", "delete,compact 9 9"),
            ("compact,delete 9 9", "delete 9 9"),
        ] {
            assert_eq!(compared(source, target), "", "{source} to {target}");
        }
    }

    #[test]
    fn names_configs_that_keep_less() {
        for (source, target, expected) in [
            ("delete -1 -1", "delete 604800000 -1", "retention.ms: source -1, target 604800000"),
            ("delete 9 10", "delete 9 9", "retention.bytes: source 10, target 9"),
            ("delete 9 9", "compact 9 9", "cleanup.policy: source delete, target compact"),
            ("compact 9 9", "delete 9 9", "cleanup.policy: source compact, target delete"),
        ] {
            assert_eq!(compared(source, target), expected);
        }
    }

    #[test]
    fn reports_unknown_values() {
        assert_eq!(compared("delete 9", "delete 9 9"), "retention.bytes: source unknown, target 9");
        assert_eq!(compared("delete 9 9", "").matches("target unknown").count(), 3);
    }
}
