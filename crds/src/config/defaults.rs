//! Broker config defaults that depend on the broker count.

use std::collections::BTreeMap;

/// The topic in which the Schema Registry stores its state.
pub const SCHEMAS_TOPIC: &str = "_schemas";
/// Minimum ISR size for `acks=all`.
pub const MIN_ISR: &str = "min.insync.replicas";
/// Replication factor of the offsets topic.
pub const OFFSETS_REPLICAS: &str = "offsets.topic.replication.factor";
/// Replication factor of the share group state topic. Defaults to that of the offsets topic.
pub const SHARES_REPLICAS: &str = "share.coordinator.state.topic.replication.factor";
/// Replication factor of the transaction state topic. Defaults to that of the offsets topic.
pub const TRANSACTIONS_REPLICAS: &str = "transaction.state.log.replication.factor";
/// Default replication factor of other topics.
const REPLICAS: &str = "default.replication.factor";
/// All replication factor configs.
pub const FACTORS: [&str; 4] = [OFFSETS_REPLICAS, SHARES_REPLICAS, TRANSACTIONS_REPLICAS, REPLICAS];

/// The replication factor config of an internal topic. Without the built-in registry, `_schemas` is
/// an ordinary topic.
#[must_use]
pub fn internal_factor_config(topic: &str, has_registry: bool) -> Option<&'static str> {
    match topic {
        "__consumer_offsets" => Some(OFFSETS_REPLICAS),
        "__share_group_state" => Some(SHARES_REPLICAS),
        "__transaction_state" => Some(TRANSACTIONS_REPLICAS),
        SCHEMAS_TOPIC if has_registry => Some(OFFSETS_REPLICAS),
        _ => None,
    }
}

/// Merges the user's configs over replication factor 3 and min ISR 2. Reduces these defaults and
/// the user's replication factors in smaller clusters, so that topics can be created.
#[must_use]
pub fn with_defaults(own: &BTreeMap<String, String>, brokers: i32) -> BTreeMap<String, String> {
    let replicas = brokers.clamp(1, 3).to_string();
    let mut configs = BTreeMap::from([(OFFSETS_REPLICAS.to_owned(), replicas.clone())]);
    if brokers > 1 {
        configs.insert(REPLICAS.to_owned(), replicas);
    }
    if brokers > 2 {
        configs.insert(MIN_ISR.to_owned(), "2".to_owned());
    }
    configs.extend(own.clone());
    for (name, value) in &mut configs {
        let is_factor = FACTORS.contains(&name.as_str());
        if is_factor && value.parse::<i32>().is_ok_and(|factor| factor > brokers) {
            *value = brokers.to_string();
        }
    }
    configs
}
