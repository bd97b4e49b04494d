//! Configs that all brokers share and that follow from how many there are: pure.
//!
//! Some are read when a broker starts, from its file. `min.insync.replicas` is not: with eligible
//! leader replicas (KIP-966) only the cluster's own value counts, which was written when the
//! cluster was made. `plan::dynamic_config` keeps it in sync with the spec.

use std::collections::BTreeMap;

use super::Cluster;

/// How many replicas have to be in sync for `acks=all`.
pub(crate) const MIN_ISR: &str = "min.insync.replicas";
/// How many replicas committed offsets have.
pub(crate) const OFFSETS_REPLICAS: &str = "offsets.topic.replication.factor";
/// How many the state of share groups has; as many as offsets, if it is not set.
pub(crate) const SHARES_REPLICAS: &str = "share.coordinator.state.topic.replication.factor";
/// How many the state of transactions has; as many as offsets, if it is not set.
pub(crate) const TRANSACTIONS_REPLICAS: &str = "transaction.state.log.replication.factor";
/// How many replicas other topics have.
const REPLICAS: &str = "default.replication.factor";
const FACTORS: [&str; 4] = [OFFSETS_REPLICAS, SHARES_REPLICAS, TRANSACTIONS_REPLICAS, REPLICAS];

/// Configs that the operator keeps in step.
pub(crate) const MANAGED: &[&str] = &[MIN_ISR, THROTTLES[0], THROTTLES[1]];
/// What `spec.replicationThrottle` sets.
pub(crate) const THROTTLES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// The default configs of brokers. Topics have three replicas, of which two have to be in sync, as
/// soon as there are brokers for that. They never have more replicas than there are brokers: nobody
/// could create them.
#[must_use]
pub(crate) fn of_brokers(cluster: &Cluster) -> BTreeMap<String, String> {
    let brokers = cluster.brokers();
    let replicas = brokers.clamp(1, 3).to_string();
    let mut configs = BTreeMap::from([(OFFSETS_REPLICAS.to_owned(), replicas.clone())]);
    if brokers > 1 {
        configs.insert(REPLICAS.to_owned(), replicas);
    }
    if brokers > 2 {
        configs.insert(MIN_ISR.to_owned(), "2".to_owned());
    }
    configs
}

/// The same with what the user says. No factor is larger than the cluster: such topics could not be
/// made, and there would be no groups and no transactions.
#[must_use]
pub(crate) fn with_users(cluster: &Cluster) -> BTreeMap<String, String> {
    let mut configs = of_brokers(cluster);
    configs.extend(cluster.config.clone());
    let brokers = cluster.brokers();
    for (name, value) in &mut configs {
        let is_factor = FACTORS.contains(&name.as_str());
        if is_factor && value.parse::<i32>().is_ok_and(|factor| factor > brokers) {
            *value = brokers.to_string();
        }
    }
    configs
}

/// How many replicas the internal topic should have that a config is about.
#[must_use]
pub(crate) fn internal_replicas(cluster: &Cluster, config: &str) -> Option<usize> {
    let configs = with_users(cluster);
    configs.get(config).or_else(|| configs.get(OFFSETS_REPLICAS))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::cluster;

    #[test]
    fn no_factor_counts_for_more_than_there_are_brokers() {
        let factors = |brokers: i32| {
            let cluster = cluster(|raw| {
                raw.spec.node_pools[0].replicas = brokers;
                for name in FACTORS {
                    raw.spec.config.insert(name.to_owned(), serde_json::from_str("3").unwrap());
                }
            });
            let configs = with_users(&cluster);
            FACTORS.map(|name| configs[name].clone())
        };
        assert_eq!(factors(1), ["1"; 4]);
        assert_eq!(factors(5), ["3"; 4]);
    }
}
