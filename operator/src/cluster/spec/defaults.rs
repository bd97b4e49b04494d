//! Configs that all brokers share and that follow from how many there are: pure.
//!
//! Some are read when a broker starts, from its file. `min.insync.replicas` is not: with eligible
//! leader replicas (KIP-966) only the cluster's own value counts, which was written when the
//! cluster was made. It is kept here in step with the spec.

use std::collections::BTreeMap;

use super::Cluster;
use crate::cluster::state::live::Live;
use crate::kafka::ConfigChange;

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
const THROTTLES: [&str; 2] =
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

/// What has to be set for all brokers of a running cluster.
#[must_use]
pub(crate) fn change(cluster: &Cluster, live: Option<&Live>) -> ConfigChange {
    let mut change = ConfigChange::new();
    let Some(live) = live.filter(|live| live.quorum.leader.is_some()) else { return change };
    let rate = cluster.replication_throttle.map(|rate| rate.to_string());
    for name in THROTTLES.iter().filter(|name| live.defaults.get(**name) != rate.as_ref()) {
        change.insert((*name).to_owned(), rate.clone());
    }
    // Brokers do not start if this is no number.
    let Ok(wanted) = min_isr(cluster).parse::<usize>() else { return change };
    let found = live.defaults.get(MIN_ISR).and_then(|value| value.parse::<usize>().ok());
    let raised = found.is_none_or(|found| wanted > found);
    if found != Some(wanted) && (!raised || holds(wanted, live)) {
        change.insert(MIN_ISR.to_owned(), Some(wanted.to_string()));
    }
    change
}

/// The cluster's `min.insync.replicas`: the user's, or the one that suits the number of brokers.
fn min_isr(cluster: &Cluster) -> String {
    let user = cluster.config.get(MIN_ISR).cloned();
    user.or_else(|| of_brokers(cluster).remove(MIN_ISR)).unwrap_or_else(|| "1".to_owned())
}

/// How many replicas the internal topic should have that a config is about.
#[must_use]
pub(crate) fn internal_replicas(cluster: &Cluster, config: &str) -> Option<usize> {
    let configs = with_users(cluster);
    configs.get(config).or_else(|| configs.get(OFFSETS_REPLICAS))?.parse().ok()
}

/// Whether every partition can be produced to with that minimum, which counts up to the number of
/// a partition's replicas.
fn holds(min: usize, live: &Live) -> bool {
    let serve = live.brokers.values().filter(|broker| !broker.fenced).count();
    serve >= min && live.partitions.iter().all(|p| p.isr.len() >= p.min_isr(min))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{cluster, three};
    use crate::cluster::plan::roll::tests::well;

    fn with(min_isr: &str) -> Live {
        let defaults = BTreeMap::from([(MIN_ISR.to_owned(), min_isr.to_owned())]);
        Live { defaults, ..well() }
    }

    fn set(min_isr: &str) -> ConfigChange {
        ConfigChange::from([(MIN_ISR.to_owned(), Some(min_isr.to_owned()))])
    }

    fn asked_for(min_isr: i64, brokers: i32) -> Cluster {
        cluster(|raw| {
            raw.spec.node_pools[0].replicas = brokers;
            let value = serde_json::from_str(&min_isr.to_string()).unwrap();
            raw.spec.config.insert(MIN_ISR.to_owned(), value);
        })
    }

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

    #[test]
    fn the_minimum_follows_the_number_of_brokers() {
        assert_eq!(change(&three(), Some(&with("1"))), set("2"));
        assert_eq!(change(&three(), Some(&with("2"))), ConfigChange::new());
        assert_eq!(change(&cluster(|_| {}), Some(&with("2"))), set("1"));
        // Before anything was written about it.
        assert_eq!(change(&three(), Some(&well())), set("2"));
    }

    #[test]
    fn the_users_minimum_counts_whatever_the_number_of_brokers() {
        assert_eq!(change(&asked_for(3, 3), Some(&with("2"))), set("3"));
        assert_eq!(change(&asked_for(1, 3), Some(&with("2"))), set("1"));
        assert_eq!(change(&asked_for(2, 1), Some(&with("2"))), ConfigChange::new());
    }

    #[test]
    fn the_minimum_is_raised_when_all_partitions_have_that_many_replicas_in_sync() {
        let mut live = with("1");
        live.partitions[1].isr = vec![1];
        assert_eq!(change(&three(), Some(&live)), ConfigChange::new());
        live.partitions[1].isr = vec![1, 0];
        assert_eq!(change(&three(), Some(&live)), set("2"));
        // A partition with one replica is not waited for: one is all that it can have.
        live.partitions[1].replicas = vec![1];
        live.partitions[1].isr = vec![1];
        assert_eq!(change(&three(), Some(&live)), set("2"));
        for id in [0, 1] {
            live.brokers.get_mut(&id).unwrap().fenced = true;
        }
        assert_eq!(change(&three(), Some(&live)), ConfigChange::new());
    }

    #[test]
    fn moving_replicas_are_throttled_as_long_as_the_spec_says_so() {
        let throttled = cluster(|raw| raw.spec.replication_throttle = Some(1_000_000));
        let set = change(&throttled, Some(&with("1")));
        assert_eq!(set.len(), 2);
        assert!(set.values().all(|rate| rate.as_deref() == Some("1000000")), "{set:?}");
        let mut live = with("1");
        live.defaults.extend(set.into_iter().filter_map(|(name, rate)| Some((name, rate?))));
        assert_eq!(change(&throttled, Some(&live)), ConfigChange::new());
        let unset = change(&cluster(|_| {}), Some(&live));
        assert!(unset.len() == 2 && unset.values().all(Option::is_none), "{unset:?}");
    }

    #[test]
    fn nothing_is_set_while_nobody_could_write_it_down() {
        let mut live = with("1");
        live.quorum.leader = None;
        assert_eq!(change(&three(), Some(&live)), ConfigChange::new());
        assert_eq!(change(&three(), None), ConfigChange::new());
    }
}
