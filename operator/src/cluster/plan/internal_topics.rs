//! Raises the replication factor of the internal topics. No I/O.
//!
//! Each topic is created on first use, with a factor that suits the broker count at that time.
//! After a scale-up, losing the first broker would lose the data, so the factor is raised. It is
//! never lowered.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::spec::Cluster;
use crate::cluster::spec::defaults::{
    self, OFFSETS_REPLICAS, SHARES_REPLICAS, TRANSACTIONS_REPLICAS,
};
use crate::cluster::state::live::KafkaState;
use crate::kafka::{Assignment, Partition};
use crate::placement::{Brokers, EligibleBrokers, reassign};

/// The internal topics and their replication factor configs.
const TOPICS: [(&str, &str); 3] = [
    ("__consumer_offsets", OFFSETS_REPLICAS),
    ("__share_group_state", SHARES_REPLICAS),
    ("__transaction_state", TRANSACTIONS_REPLICAS),
];

/// Returns assignments for partitions with too few replicas. Skips a topic while it is
/// under-replicated or a required broker is unavailable.
#[must_use]
pub(crate) fn expansions(
    cluster: &Cluster,
    live: Option<&KafkaState>,
) -> BTreeMap<String, Assignment> {
    let live = live.filter(|live| live.quorum.leader.is_some());
    let Some(live) = live else { return BTreeMap::new() };
    let active = live.brokers.iter().filter(|(_, broker)| !broker.fenced);
    let active = active.filter(|(id, _)| !cluster.is_cordoned(**id));
    let brokers: Brokers = active.map(|(id, broker)| (*id, broker.rack.clone())).collect();
    let eligible = EligibleBrokers::new(&brokers, None, &BTreeSet::new());
    let assignments = TOPICS.iter().filter_map(|(topic, config)| {
        let desired = defaults::internal_replicas(cluster, config)?;
        Some(((*topic).to_owned(), expand_topic(topic, desired, live, &eligible)?))
    });
    assignments.collect()
}

fn expand_topic(
    topic: &str,
    desired: usize,
    live: &KafkaState,
    eligible: &EligibleBrokers,
) -> Option<Assignment> {
    let own: Vec<Partition> =
        live.partitions.iter().filter(|partition| &*partition.topic == topic).cloned().collect();
    if own.iter().any(Partition::under_replicated) {
        return None;
    }
    let undersized: Vec<Partition> =
        own.into_iter().filter(|partition| partition.replicas.len() < desired).collect();
    let assignments = reassign(&undersized, desired, eligible)?;
    (!assignments.is_empty()).then_some(assignments)
}

#[cfg(test)]
mod tests {
    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{cluster, three_node_cluster};

    /// A cluster whose internal topics have one partition each, with these replicas.
    fn with_internal(replicas: &[i32], isr: &[i32]) -> KafkaState {
        let mut live = healthy();
        live.partitions.extend(TOPICS.map(|(topic, _)| Partition {
            topic: topic.into(),
            index: 0,
            leader: replicas.first().copied(),
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            adding: Vec::new(),
        }));
        live
    }

    /// Returns the new replication factor of each topic that grows.
    fn replicas(cluster: &Cluster, live: &KafkaState) -> Vec<(String, usize)> {
        let undersized = expansions(cluster, Some(live)).into_iter();
        undersized.map(|(topic, assignments)| (topic, assignments[&0].len())).collect()
    }

    fn with_factors(factors: &[(&str, i32)]) -> Cluster {
        cluster(|raw| {
            raw.spec.node_pools[0].replicas = 3;
            for (name, factor) in factors {
                let factor = serde_json::from_str(&factor.to_string()).unwrap();
                raw.spec.config.insert((*name).to_owned(), factor);
            }
        })
    }

    #[test]
    fn internal_topics_get_as_many_replicas_as_new_ones() {
        let live = with_internal(&[0], &[0]);
        let all = |factor: usize| TOPICS.map(|(topic, _)| (topic.to_owned(), factor));
        assert_eq!(replicas(&three_node_cluster(), &live), all(3));
        assert_eq!(
            expansions(&three_node_cluster(), Some(&live))["__transaction_state"][&0],
            [0, 1, 2]
        );
        assert!(replicas(&cluster(|_| {}), &live).is_empty());
        assert!(replicas(&three_node_cluster(), &with_internal(&[0, 1, 2], &[0, 1, 2])).is_empty());
        assert_eq!(replicas(&with_factors(&[(OFFSETS_REPLICAS, 2)]), &live), all(2));
        let own = with_factors(&[(OFFSETS_REPLICAS, 1), (TRANSACTIONS_REPLICAS, 3)]);
        assert_eq!(replicas(&own, &live), [("__transaction_state".to_owned(), 3)]);
    }

    #[test]
    fn adds_no_replicas_while_cluster_is_unhealthy() {
        assert!(replicas(&three_node_cluster(), &with_internal(&[0, 1], &[0])).is_empty());
        let mut live = with_internal(&[0], &[0]);
        live.brokers.get_mut(&2).unwrap().fenced = true;
        assert!(replicas(&three_node_cluster(), &live).is_empty());
        live = with_internal(&[0], &[0]);
        live.quorum.leader = None;
        assert!(replicas(&three_node_cluster(), &live).is_empty());
        assert!(expansions(&three_node_cluster(), None).is_empty());
    }
}
