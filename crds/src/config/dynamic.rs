//! The configs in `KafkaCluster.spec.config` that take effect without a restart.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use barnabas_metadata::config::{
    LOG_DURABLE_ACKS, Layers, Scope, UpdateMode, definition, definitions, topic_synonyms,
};

use super::broker::CONFIGS;

/// The group types that have a `group.<type>.assignment.interval.ms`.
const GROUP_TYPES: [&str; 3] = ["consumer", "share", "streams"];

/// Configs whose per-broker value the controller or the group coordinator rejects or ignores, and
/// one that must not be set while only the canary is upgraded.
const CLUSTER_ONLY: [&str; 6] = [
    LOG_DURABLE_ACKS,
    "group.consumer.assignment.interval.ms",
    "group.share.assignment.interval.ms",
    "group.streams.assignment.interval.ms",
    "min.insync.replicas",
    "unclean.leader.election.enable",
];

/// The dynamic configs that `tieredStorage.backup` sets instead of `spec.config`, sorted by name.
pub const BACKUP_RETENTION: [&str; 4] = [
    "barnabas.backup.daily.generations",
    "barnabas.backup.deleted.topic.retention.ms",
    "barnabas.backup.generations",
    "barnabas.backup.weekly.generations",
];

/// The settable configs with the update mode `cluster-wide`, sorted by name.
pub static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let is_cluster_wide = |name: &&str| {
        definition(Scope::Broker, name).is_some_and(|it| it.update_mode == UpdateMode::ClusterWide)
    };
    CONFIGS.iter().map(|(name, _)| *name).filter(is_cluster_wide).collect()
});

/// Whether the operator changes this config without a restart.
#[must_use]
pub fn is_dynamic(name: &str) -> bool {
    NAMES.binary_search(&name).is_ok()
}

/// Whether a dynamic config has no per-broker value, so that a canary cannot test it.
#[must_use]
pub fn is_cluster_only(name: &str) -> bool {
    CLUSTER_ONLY.contains(&name) || BACKUP_RETENTION.contains(&name)
}

/// The synonyms that take precedence over a config, such as `log.roll.ms` for `log.roll.hours`.
#[must_use]
pub fn overriding_synonyms(name: &str) -> Vec<&'static str> {
    definitions(Scope::Topic)
        .filter(|topic| topic_synonyms(topic.name).any(|it| it == name))
        .flat_map(|topic| topic_synonyms(topic.name).take_while(|it| *it != name))
        .collect()
}

/// The value of a config on a broker that starts with `file`. Falls back to a synonym, such as
/// `log.retention.hours` for `log.retention.ms`, and to the default.
#[must_use]
pub fn effective_value(name: &str, file: &BTreeMap<String, String>) -> Option<String> {
    let none = BTreeMap::new();
    let layers = Layers { broker: &none, default_broker: &none, file };
    if let Some((text, _)) = layers.get(name) {
        return Some(text.to_owned());
    }
    let topic =
        definitions(Scope::Topic).find(|it| topic_synonyms(it.name).next() == Some(name))?;
    layers.topic_default(topic.name).map(|value| value.to_string())
}

/// Describes a value that a running broker would accept, but that would fail its next startup.
#[must_use]
pub fn startup_error(file: &BTreeMap<String, String>) -> Option<String> {
    GROUP_TYPES.into_iter().find_map(|group| {
        let [name, min, max] =
            ["", "min.", "max."].map(|part| format!("group.{group}.{part}assignment.interval.ms"));
        let number = |name: &str| effective_value(name, file)?.trim().parse::<i64>().ok();
        let (value, low, high) = (number(&name)?, number(&min)?, number(&max)?);
        (!(low..=high).contains(&value))
            .then(|| format!("{name} ({value}) must be between {min} ({low}) and {max} ({high})"))
    })
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::config::{AlterOp, alter, check_dynamic};

    use super::*;

    fn file(name: &str, value: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(name.to_owned(), value.to_owned())])
    }

    #[test]
    fn dynamic_configs_match_broker() {
        for (name, _) in CONFIGS.iter() {
            assert_eq!(is_dynamic(name), check_dynamic(name, true).is_ok(), "{name}");
        }
        assert!(BACKUP_RETENTION.into_iter().all(|name| check_dynamic(name, true).is_ok()));
        assert!(CLUSTER_ONLY.into_iter().all(is_dynamic));
        assert!(is_dynamic("max.connections") && !is_dynamic("socket.request.max.bytes"));
    }

    #[test]
    fn broker_accepts_default_of_every_dynamic_config() {
        for name in NAMES.iter() {
            let default = effective_value(name, &BTreeMap::new());
            let result = alter(Scope::Broker, name, AlterOp::Set, default.as_deref(), None);
            assert!(result.is_ok(), "{name}: {result:?}");
        }
    }

    #[test]
    fn effective_value_falls_back_to_synonyms() {
        let retention = |name, value| effective_value("log.retention.ms", &file(name, value));
        assert_eq!(retention("log.retention.ms", "5").unwrap(), "5");
        assert_eq!(retention("log.retention.hours", "2").unwrap(), "7200000");
        assert_eq!(retention("log.retention.hours", "-1").unwrap(), "-1");
        assert_eq!(retention("num.partitions", "2").unwrap(), "604800000");
    }

    #[test]
    fn lists_only_synonyms_of_higher_precedence() {
        assert_eq!(overriding_synonyms("log.roll.hours"), ["log.roll.ms"]);
        assert!(overriding_synonyms("log.roll.ms").is_empty());
        assert!(overriding_synonyms("num.partitions").is_empty());
    }

    #[test]
    fn reports_assignment_interval_out_of_bounds() {
        for group in GROUP_TYPES {
            let name = format!("group.{group}.assignment.interval.ms");
            assert_eq!(startup_error(&file(&name, "2000")), None);
            assert!(startup_error(&file(&name, "9999999")).unwrap().starts_with(&name));
        }
    }
}
