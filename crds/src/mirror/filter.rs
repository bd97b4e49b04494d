//! Selects the topics and groups of a mirror.

use super::KafkaMirrorSpec;
use crate::connect::ConnectStorage;

/// A copy of these would corrupt the target's own, or be mirrored back.
const INTERNAL_TOPICS: [&str; 5] =
    ["__*", "_schemas", "mm2*.internal", "*.checkpoints.internal", "*.replica"];
/// MirrorMaker's default, without `connect-*`, so that sink connectors can migrate too.
const INTERNAL_GROUPS: [&str; 2] = ["__*", "console-consumer-*"];

/// Name patterns in which `*` matches any characters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameFilter {
    /// A name must match one of these.
    pub include: Vec<String>,
    /// A name must match none of these.
    pub exclude: Vec<String>,
}

impl NameFilter {
    /// Whether the filter selects `name`.
    #[must_use]
    pub fn selects(&self, name: &str) -> bool {
        let any = |patterns: &[String]| patterns.iter().any(|pattern| matches(pattern, name));
        any(&self.include) && !any(&self.exclude)
    }
}

impl KafkaMirrorSpec {
    /// The topics to copy. `storage` is that of the KafkaConnect.
    #[must_use]
    pub fn topic_filter(&self, storage: &ConnectStorage) -> NameFilter {
        let internal = INTERNAL_TOPICS.into_iter().chain(storage.topics()).map(str::to_owned);
        let exclude = internal.chain(self.exclude_topics.iter().cloned()).collect();
        NameFilter { include: self.topics.clone(), exclude }
    }

    /// The groups to synchronize. `storage` is that of the KafkaConnect.
    #[must_use]
    pub fn group_filter(&self, storage: &ConnectStorage) -> NameFilter {
        let internal = INTERNAL_GROUPS.into_iter().chain([storage.group_id.as_str()]);
        NameFilter {
            include: self.groups.clone().unwrap_or_else(|| vec!["*".to_owned()]),
            exclude: internal.map(str::to_owned).chain(self.exclude_groups.clone()).collect(),
        }
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|first| name.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    for part in parts {
        let Some((_, after)) = rest.split_once(part) else { return false };
        rest = after;
    }
    rest.ends_with(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_whole_names() {
        for (pattern, name, is_match) in [
            ("orders", "orders", true),
            ("orders", "orders-eu", false),
            ("orders*", "orders", true),
            ("*", "", true),
            ("*.eu", "orders.eu", true),
            ("*.eu", "orders-eu", false),
            ("a*b*c", "a-c-b-c", true),
            ("a**c", "ac", true),
            ("ab*bc", "abc", false),
            ("a*b*b", "ab", false),
        ] {
            assert_eq!(matches(pattern, name), is_match, "{pattern} {name}");
        }
    }
}
