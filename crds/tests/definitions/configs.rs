//! Checks the config tables behind the CEL rules against the broker's validation.

use std::collections::BTreeSet;

use barnabas_crds::config::definition::ValueType;
use barnabas_crds::config::{ConfigValue, broker, group, topic};
use barnabas_metadata::config::{
    ConfigDef, ConfigType, Scope, Support, Validator, check, definition, definitions,
};
use serde_json::{Value, json};

use crate::support;

#[test]
fn topic_configs_match_broker() {
    assert_eq!(disagreements(Scope::Topic, topic::CONFIGS), Vec::<String>::new());
    let supported: BTreeSet<&str> = topic::CONFIGS.iter().map(|(name, _)| *name).collect();
    let missing: Vec<&str> = names(Scope::Topic).filter(|name| !supported.contains(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn group_configs_match_broker() {
    assert_eq!(disagreements(Scope::Group, group::CONFIGS), Vec::<String>::new());
    let supported: Vec<&str> = group::CONFIGS.iter().map(|(name, _)| *name).collect();
    let mut expected: Vec<&str> = names(Scope::Group).collect();
    expected.sort_unstable();
    assert_eq!(supported, expected);
}

#[test]
fn broker_configs_match_broker() {
    assert_eq!(disagreements(Scope::Broker, &broker::CONFIGS), Vec::<String>::new());
}

#[test]
fn managed_prefixes_match_known_configs() {
    let all: Vec<&str> = names(Scope::Broker).collect();
    for managed in broker::MANAGED.iter().filter(|name| !name.starts_with("zookeeper")) {
        assert!(all.iter().any(|name| name.starts_with(managed)), "{managed}");
    }
}

#[test]
fn canonical_values_match_broker() {
    let cases = [
        ("min.cleanable.dirty.ratio", json!(1)),
        ("min.cleanable.dirty.ratio", json!("0.50")),
        ("min.cleanable.dirty.ratio", json!("1e-7")),
        ("cleanup.policy", json!("compact, delete")),
        ("cleanup.policy", json!("")),
        ("retention.ms", json!("007")),
        ("retention.ms", json!(-1)),
        ("unclean.leader.election.enable", json!("true")),
        ("compression.type", json!("zstd")),
    ];
    for (name, written) in cases {
        let value: ConfigValue = serde_json::from_value(written).unwrap();
        let config = definition(Scope::Topic, name).unwrap();
        let described = check(config, name, &value.to_string()).unwrap().to_string();
        assert_eq!(topic::canonical(name, &value), described, "{name}: {value}");
    }
}

#[test]
fn canonical_tags_have_no_spaces_or_duplicates() {
    let value: ConfigValue = serde_json::from_value(json!("zone, rack, zone")).unwrap();
    assert_eq!(group::canonical("streams.rack.aware.assignment.tags", &value), "zone,rack");
}

#[test]
fn rejection_names_config_that_is_not_a_number() {
    // One config for each shape of rule: shared by a type, combined ranges, and separate.
    for name in ["log.retention.ms", "compression.zstd.level", "log.local.retention.ms"] {
        for value in ["7d", "1Gi", "1.5", "1e3", "1,000", "1-2", " 1", "-", ""] {
            let errors = cluster_errors(name, &json!(value));
            let expected = format!("{name} must be an integer");
            assert!(errors.len() == 1 && errors[0].contains(&expected), "{value}: {errors:?}");
        }
        for value in [json!(7), json!(-1), json!("7"), json!("-1"), json!("+7"), json!("007")] {
            assert_eq!(cluster_errors(name, &value), Vec::<String>::new(), "{name}: {value}");
        }
    }
}

/// Validates a KafkaCluster with one config.
fn cluster_errors(name: &str, value: &Value) -> Vec<String> {
    let cluster = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaCluster",
        "metadata": {"name": "events"},
        "spec": {
            "nodePools": [{"name": "brokers", "storage": {"size": "1Gi"}}],
            "listeners": [{"name": "clients", "port": 9092}],
            "config": {name: value},
        },
    });
    support::admission_errors(&cluster, None)
}

fn names(scope: Scope) -> impl Iterator<Item = &'static str> {
    definitions(scope).filter(|definition| !definition.internal).map(|definition| definition.name)
}

/// Describes each mismatch between `table` and the broker's definitions.
fn disagreements(scope: Scope, table: &[(&str, ValueType)]) -> Vec<String> {
    let differing = |(name, kind): &(&str, ValueType)| match definition(scope, name) {
        None => Some(format!("{name} is not known to the broker")),
        Some(definition) if !agrees(*kind, scope, definition) => {
            Some(format!("{name} is {kind:?}, the broker has {definition:?}"))
        }
        Some(_) => None,
    };
    table.iter().filter_map(differing).collect()
}

/// Whether `kind` and the broker agree on boundary values.
fn agrees(kind: ValueType, scope: Scope, definition: &ConfigDef) -> bool {
    let accepts = |value: i128| check(definition, definition.name, &value.to_string()).is_ok();
    let accepts_text = |text: &str| check(definition, definition.name, text).is_ok();
    let only_default = matches!(definition.support, Support::DefaultOnly(_));
    let is_type = |types: &[ConfigType]| types.contains(&definition.config_type);
    let is_integer = is_type(&[ConfigType::Short, ConfigType::Int, ConfigType::Long]);
    match kind {
        // No CEL rule can parse an address list, so only the default is allowed.
        ValueType::Only(default) => {
            let is_address_list = definition.validator == Validator::AddressLimits;
            // Other values would have no effect.
            let is_inert = matches!(definition.support, Support::Inert(_));
            (only_default || is_inert || is_address_list) && accepts_text(default)
        }
        // The rules would admit values that prevent the broker from starting.
        _ if only_default => false,
        ValueType::Integer(min, max) => {
            let (min, max) = (i128::from(min), i128::from(max));
            let between = [min, max, 0, 1].into_iter().filter(|value| (min..=max).contains(value));
            is_integer && between.into_iter().all(accepts) && !accepts(min - 1) && !accepts(max + 1)
        }
        ValueType::IntegerOrDefault(min, max) => {
            let (min, max) = (i128::from(min), i128::from(max));
            is_integer
                && [-1, min, max].into_iter().all(accepts)
                && !accepts(min - 1)
                && !accepts(max + 1)
        }
        ValueType::Decimal => is_type(&[ConfigType::Double]),
        ValueType::Fraction => {
            is_type(&[ConfigType::Double])
                && ["0", "1"].into_iter().all(accepts_text)
                && !["-0.1", "1.1"].into_iter().any(accepts_text)
        }
        ValueType::Boolean => is_type(&[ConfigType::Boolean]),
        ValueType::OneOf(words) => words.iter().copied().all(accepts_text),
        // An invalid topic or group config is reported in the status, but an invalid broker config
        // prevents startup.
        ValueType::Text => {
            scope != Scope::Broker || definition.validator == Validator::Any && !is_integer
        }
    }
}

#[test]
fn every_broker_config_is_supported_managed_or_rejected() {
    let supported: BTreeSet<&str> = broker::CONFIGS.iter().map(|(name, _)| *name).collect();
    let managed = |name: &str| broker::MANAGED.iter().any(|prefix| name.starts_with(prefix));
    let rejected = broker::REJECTED.iter().flat_map(|(prefixes, _)| prefixes.iter().copied());
    let rejected: Vec<&str> = rejected.collect();
    let is_rejected = |name: &str| rejected.iter().any(|prefix| name.starts_with(prefix));
    assert_eq!(supported.iter().copied().find(|&name| is_rejected(name)), None);
    let missing: Vec<&str> = names(Scope::Broker)
        .filter(|name| !supported.contains(name) && !managed(name) && !is_rejected(name))
        .collect();
    assert_eq!(missing, Vec::<&str>::new());
    assert!(broker::CONFIGS.iter().map(|(name, _)| *name).is_sorted());
}
