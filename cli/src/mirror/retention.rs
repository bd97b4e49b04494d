//! Compares how much of a topic both clusters keep. No I/O.
//!
//! MirrorMaker does not copy configs that the source has as broker defaults.

use std::collections::BTreeMap;

const POLICY: &str = "cleanup.policy";
const LIMITS: [&str; 2] = ["retention.ms", "retention.bytes"];

/// The effective configs of a topic, including defaults.
pub(super) type TopicConfigs = BTreeMap<String, String>;

/// Describes each config with which the target keeps less than the source, or may do so because a
/// value is unknown.
pub(super) fn shortfalls([source, target]: &[TopicConfigs; 2]) -> Vec<String> {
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
        shortfalls(&[source, target].map(configs)).join("; ")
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
