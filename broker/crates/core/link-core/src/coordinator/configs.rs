//! Which topic configs are copied, and which changes need approval.

use barnabas_metadata::config::{Scope, Value, check, definition};
use barnabas_metadata::image::ResourceConfigs;
use barnabas_metadata::link::{Problem, Reason, SCHEMAS_TOPIC};

use super::round::{Round, problem};

const POLICY: &str = "cleanup.policy";
const TIERED: &str = "remote.storage.enable";
const RETENTION: [&str; 2] = ["retention.bytes", "retention.ms"];
const DELETE_RETENTION: &str = "delete.retention.ms";
/// Always set, so that a change of the target's defaults cannot delete copied records.
const REQUIRED: [&str; 3] = [POLICY, "retention.bytes", "retention.ms"];
/// A lower value compacts records sooner.
const COMPACTION: [&str; 3] = [DELETE_RETENTION, "max.compaction.lag.ms", "min.compaction.lag.ms"];
const TIMESTAMP_LIMITS: [&str; 2] =
    ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"];
/// Sets both timestamp limits before Kafka 3.6 (KIP-937).
const OLD_TIMESTAMP_LIMIT: &str = "message.timestamp.difference.max.ms";
const OTHERS: [&str; 6] = [
    "compression.type",
    "max.message.bytes",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "segment.bytes",
    "segment.ms",
];

/// The topic configs to request from the source.
#[must_use]
pub fn source_config_keys() -> Vec<String> {
    copied_keys().chain([OLD_TIMESTAMP_LIMIT]).map(str::to_owned).collect()
}

/// The configs that the link should set on `topic`, given that it has set `current` so far. `None`
/// if `source` lacks a required config.
pub(super) fn desired(
    round: &Round<'_>,
    topic: &str,
    source: &ResourceConfigs,
    current: Option<&ResourceConfigs>,
    problems: &mut Vec<Problem>,
) -> Option<ResourceConfigs> {
    let overrides = &round.link.definition.topic_config;
    let mut configs = overrides.clone();
    for key in copied_keys().filter(|key| !overrides.contains_key(*key)) {
        let fallback = source.get(OLD_TIMESTAMP_LIMIT).filter(|_| TIMESTAMP_LIMITS.contains(&key));
        let offered = source.get(key).or(fallback).and_then(|it| Some((it, parse(key, it)?)));
        let mut chosen = current.and_then(|configs| configs.get(key));
        if let Some((text, new)) = offered {
            let default = || round.config.layers().topic_default(key);
            let old = chosen.and_then(|text| parse(key, text)).or_else(default);
            let is_loss = old.as_ref().is_some_and(|old| keeps_less(key, old, &new));
            let is_approved = || round.link.definition.approves(topic, &format!("{key}={text}"));
            if is_loss && current.is_some() && !is_approved() {
                let message = format!(
                    "The source has {key}={text} for {topic}, which keeps less data than the copy \
                     does. Add `{topic}:{key}={text}` to the link's approvals, or revert the \
                     change on the source."
                );
                problems.push(problem(Reason::ConfigApprovalRequired, topic, message));
            } else if REQUIRED.contains(&key) || old != Some(new) {
                chosen = Some(text);
            }
        } else if REQUIRED.contains(&key) {
            let message = format!(
                "The source reports no valid {key} for {topic}. Set it in the link's topic configs."
            );
            problems.push(problem(Reason::SourceUnsupported, topic, message));
            return None;
        }
        configs.extend(chosen.map(|text| (key.to_owned(), text.clone())));
    }
    fit_tiering(topic, &mut configs, current);
    Some(configs)
}

/// `current` with the overrides that raise its retention, if there are any. They apply without
/// the source, so that a stopped copy can be kept from expiring.
pub(super) fn raised(round: &Round<'_>, current: &ResourceConfigs) -> Option<ResourceConfigs> {
    let mut raised: Option<ResourceConfigs> = None;
    for key in RETENTION {
        if let Some(text) = round.link.definition.topic_config.get(key)
            && let Some(new) = parse(key, text)
            && let Some(old) = current.get(key).and_then(|it| parse(key, it))
            && keeps_less(key, &new, &old)
        {
            raised.get_or_insert_with(|| current.clone()).insert(key.to_owned(), text.clone());
        }
    }
    raised
}

/// How long the source keeps tombstones, if it compacts the topic.
pub(super) fn tombstone_retention_ms(source: &ResourceConfigs) -> Option<i64> {
    let is_compacted = source.get(POLICY)?.contains("compact");
    source.get(DELETE_RETENTION).filter(|_| is_compacted)?.parse().ok()
}

/// Adapts the tiering overrides, which apply to the whole link, to what one topic allows.
fn fit_tiering(topic: &str, configs: &mut ResourceConfigs, current: Option<&ResourceConfigs>) {
    let is_compacted =
        topic == SCHEMAS_TOPIC || configs.get(POLICY).is_some_and(|it| it.contains("compact"));
    // Disabling tiering could delete records. The controller rejects the compaction instead.
    let was_tiered = current.and_then(|it| parse(TIERED, it.get(TIERED)?));
    if is_compacted && was_tiered != Some(Value::Boolean(true)) {
        configs.remove(TIERED);
    }
    for total in RETENTION {
        let local = format!("local.{total}");
        let limit = |key: &str| configs.get(key)?.parse::<u64>().ok();
        if limit(&local).zip(limit(total)).is_some_and(|(local, total)| local > total) {
            configs.insert(local, "-2".to_owned());
        }
    }
}

fn copied_keys() -> impl Iterator<Item = &'static str> {
    REQUIRED.into_iter().chain(COMPACTION).chain(TIMESTAMP_LIMITS).chain(OTHERS)
}

/// `None` for a value that only older Kafka versions accept, such as a tiny `segment.bytes`.
fn parse(key: &str, text: &str) -> Option<Value> {
    check(definition(Scope::Topic, key)?, key, text).ok()
}

fn keeps_less(key: &str, old: &Value, new: &Value) -> bool {
    let limit = |value: i64| if value < 0 { i64::MAX } else { value };
    match (old, new) {
        (Value::List(old), Value::List(new)) => new.iter().any(|policy| !old.contains(policy)),
        (Value::Integer(old), Value::Integer(new)) => {
            (REQUIRED.contains(&key) || COMPACTION.contains(&key)) && limit(*new) < limit(*old)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::config::DURABLE_ACKS;

    use super::*;

    #[test]
    fn never_copies_opt_out_from_durability() {
        assert!(copied_keys().all(|key| key != DURABLE_ACKS));
    }
}
