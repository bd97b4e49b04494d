//! The tables of configs that the rules are made of agree with the broker's own definitions.

use std::collections::BTreeSet;

use barnabas_crds::config::definition::Kind;
use barnabas_crds::config::{ConfigValue, broker, group, topic};
use barnabas_metadata::config::{
    ConfigDef, ConfigType, Scope, Support, Validator, check, definition, definitions,
};
use serde_json::json;

#[test]
fn topic_configs_are_those_of_the_broker() {
    assert_eq!(disagreements(Scope::Topic, topic::CONFIGS), Vec::<String>::new());
    let ours: BTreeSet<&str> = topic::CONFIGS.iter().map(|(name, _)| *name).collect();
    let missing: Vec<&str> = names(Scope::Topic).filter(|name| !ours.contains(name)).collect();
    assert!(missing.iter().all(|name| name.starts_with("remote.")), "{missing:?}");
}

#[test]
fn group_configs_are_those_of_the_broker() {
    assert_eq!(disagreements(Scope::Group, group::CONFIGS), Vec::<String>::new());
    let ours: Vec<&str> = group::CONFIGS.iter().map(|(name, _)| *name).collect();
    let mut known: Vec<&str> = names(Scope::Group).collect();
    known.sort_unstable();
    assert_eq!(ours, known);
}

#[test]
fn broker_configs_are_those_of_the_broker() {
    assert_eq!(disagreements(Scope::Broker, broker::CONFIGS), Vec::<String>::new());
}

#[test]
fn names_that_the_operator_sets_exist() {
    let all: Vec<&str> = names(Scope::Broker).collect();
    for managed in broker::MANAGED.iter().filter(|name| !name.starts_with("zookeeper")) {
        assert!(all.iter().any(|name| name.starts_with(managed)), "{managed}");
    }
}

#[test]
fn values_are_compared_in_the_words_of_the_broker() {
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
        let known = definition(Scope::Topic, name).unwrap();
        let given_back = check(known, name, &value.to_string()).unwrap().to_string();
        assert_eq!(topic::canonical(name, &value), given_back, "{name}: {value}");
    }
}

fn names(scope: Scope) -> impl Iterator<Item = &'static str> {
    definitions(scope).filter(|definition| !definition.internal).map(|definition| definition.name)
}

/// Where a table and the definitions differ, in words.
fn disagreements(scope: Scope, table: &[(&str, Kind)]) -> Vec<String> {
    let differing = |(name, kind): &(&str, Kind)| match definition(scope, name) {
        None => Some(format!("{name} is not known to the broker")),
        Some(definition) if !agrees(*kind, scope, definition) => {
            Some(format!("{name} is {kind:?}, the broker has {definition:?}"))
        }
        Some(_) => None,
    };
    table.iter().filter_map(differing).collect()
}

/// Whether a kind takes and refuses what the broker does, at its edges.
fn agrees(kind: Kind, scope: Scope, definition: &ConfigDef) -> bool {
    let takes = |value: i128| check(definition, definition.name, &value.to_string()).is_ok();
    let takes_text = |text: &str| check(definition, definition.name, text).is_ok();
    let only_default = matches!(definition.support, Support::DefaultOnly(_));
    let is_type = |types: &[ConfigType]| types.contains(&definition.config_type);
    let is_whole = is_type(&[ConfigType::Short, ConfigType::Int, ConfigType::Long]);
    match kind {
        // No rule reads a list of addresses, so a resource has to keep the default.
        Kind::Only(default) => {
            let is_for_the_broker = definition.validator == Validator::AddressLimits;
            // Other values would have no effect.
            let is_inert = matches!(definition.support, Support::Inert(_));
            (only_default || is_inert || is_for_the_broker) && takes_text(default)
        }
        // A broker would not start with what the rules let through.
        _ if only_default => false,
        Kind::Whole(min, max) => {
            let (min, max) = (i128::from(min), i128::from(max));
            let between = [min, max, 0, 1].into_iter().filter(|value| (min..=max).contains(value));
            is_whole && between.into_iter().all(takes) && !takes(min - 1) && !takes(max + 1)
        }
        Kind::WholeOrDefault(min, max) => {
            let (min, max) = (i128::from(min), i128::from(max));
            is_whole && [-1, min, max].into_iter().all(takes) && !takes(min - 1) && !takes(max + 1)
        }
        Kind::Decimal => is_type(&[ConfigType::Double]),
        Kind::Fraction => {
            is_type(&[ConfigType::Double])
                && ["0", "1"].into_iter().all(takes_text)
                && !["-0.1", "1.1"].into_iter().any(takes_text)
        }
        Kind::Boolean => is_type(&[ConfigType::Boolean]),
        Kind::OneOf(words) => words.iter().copied().all(takes_text),
        // Topics and groups whose config the broker refuses say so in a status; a broker does not
        // start.
        Kind::Text => scope != Scope::Broker || definition.validator == Validator::Any && !is_whole,
    }
}

#[test]
fn every_other_broker_config_is_left_out_for_a_reason() {
    let ours: BTreeSet<&str> = broker::CONFIGS.iter().map(|(name, _)| *name).collect();
    let managed = |name: &str| broker::MANAGED.iter().any(|prefix| name.starts_with(prefix));
    let rejected = broker::REJECTED.iter().flat_map(|(prefixes, _)| prefixes.iter().copied());
    let rejected: Vec<&str> = rejected.collect();
    let elsewhere = |name: &str| rejected.iter().any(|prefix| name.starts_with(prefix));
    assert_eq!(ours.iter().copied().find(|&name| elsewhere(name)), None);
    let missing: Vec<&str> = names(Scope::Broker)
        .filter(|name| !ours.contains(name) && !managed(name) && !elsewhere(name))
        .collect();
    assert_eq!(missing, Vec::<&str>::new());
    assert!(broker::CONFIGS.iter().map(|(name, _)| *name).is_sorted());
}
