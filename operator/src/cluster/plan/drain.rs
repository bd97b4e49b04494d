//! Moves replicas off drained brokers in batches. No I/O. See also [`cordon`](super::cordon).
//!
//! Each partition keeps its replication factor and respects the placement of its KafkaTopic.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::Placement;

use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::Placements;
use crate::cluster::state::live::KafkaState;
use crate::kafka::{Assignment, Partition};
use crate::placement::{Brokers, EligibleBrokers, reassign};

/// Maximum number of concurrent reassignments.
const MOVING_MAX: usize = 50;

/// The next batch and the status of a drain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Drain {
    /// Reassignments to start now.
    pub moves: BTreeMap<String, Assignment>,
    /// Progress message while the drain is incomplete.
    pub waits: Option<String>,
    /// The reason the drain is blocked, and the remedy.
    pub blocked: Option<String>,
}

/// Whether partitions can leave drained brokers now.
#[must_use]
pub(crate) fn is_due(cluster: &Cluster, live: Option<&KafkaState>) -> bool {
    let Some(live) = live.filter(|live| capacity(live) > 0) else { return false };
    live.partitions.iter().any(|it| is_on_drained(it, cluster) && can_move(it, cluster))
}

/// Returns the status note that lists the drained brokers.
#[must_use]
pub(crate) fn status_note(cluster: &Cluster) -> Option<String> {
    (!cluster.drained.is_empty())
        .then(|| format!("drained brokers get no replicas: {}", ids(cluster)))
}

/// Returns the number of partitions on a drained broker, or `None` if it is empty but not yet
/// cordoned. The cordon reaches the controllers with the next heartbeat.
#[must_use]
pub(crate) fn partitions_left(id: i32, live: &KafkaState) -> Option<usize> {
    let left = live.partitions.iter().filter(|it| it.replicas.contains(&id)).count();
    (left > 0 || live.cordoned).then_some(left)
}

/// Plans the next batch of reassignments.
#[must_use]
pub(crate) fn next(cluster: &Cluster, live: Option<&KafkaState>, placements: &Placements) -> Drain {
    let Some(live) = live else { return Drain::default() };
    let needs_move = |partition: &&Partition| is_on_drained(partition, cluster);
    let left = live.partitions.iter().filter(needs_move).count();
    if left == 0 {
        let is_cordon_pending = !cluster.drained.is_empty() && !live.cordoned;
        let waits = is_cordon_pending.then(|| {
            format!("draining brokers {}: waiting for the cordon to take effect", ids(cluster))
        });
        return Drain { waits, ..Drain::default() };
    }
    let mut topics: BTreeMap<&str, Vec<&Partition>> = BTreeMap::new();
    for partition in &live.partitions {
        topics.entry(&partition.topic).or_default().push(partition);
    }
    topics.retain(|_, partitions| partitions.iter().any(|it| is_on_drained(it, cluster)));
    let mut capacity = capacity(live);
    let mut moves = BTreeMap::new();
    let mut stuck = Vec::new();
    for (topic, partitions) in topics {
        if capacity == 0 {
            break;
        }
        let eligible = eligible(cluster, live, placements.get(topic));
        let Some(found) = topic_moves(&partitions, cluster, &eligible) else {
            stuck.push(topic);
            continue;
        };
        let found: Assignment = found.into_iter().take(capacity).collect();
        capacity -= found.len();
        if !found.is_empty() {
            moves.insert(topic.to_owned(), found);
        }
    }
    let ids = ids(cluster);
    let held = stuck.first().map(|topic| {
        format!(
            "brokers {ids} cannot be drained: {} topics, such as {topic}, have no other eligible \
             broker. Add brokers, or cancel the drain with `barnabas uncordon`",
            stuck.len()
        )
    });
    let waits = format!("draining brokers {ids}: {left} partitions are left");
    Drain { moves, waits: Some(waits), blocked: held }
}

/// Returns the number of additional reassignments that may start.
fn capacity(live: &KafkaState) -> usize {
    let moving = live.partitions.iter().filter(|partition| !partition.adding.is_empty());
    MOVING_MAX.saturating_sub(moving.count())
}

/// The partitions of a topic that can move now. `None` if there are not enough brokers for them.
fn topic_moves(
    all: &[&Partition],
    cluster: &Cluster,
    eligible: &EligibleBrokers,
) -> Option<Assignment> {
    // Place partitions with the same replication factor together, to spread them evenly.
    let mut by_factor: BTreeMap<usize, Vec<Partition>> = BTreeMap::new();
    for partition in all.iter().filter(|partition| can_move(partition, cluster)) {
        by_factor.entry(partition.replicas.len()).or_default().push((*partition).clone());
    }
    let mut moves = Assignment::new();
    for (replicas, partitions) in by_factor {
        let mut assignment = reassign(&partitions, replicas, eligible)?;
        let moved = partitions.iter().filter(|partition| is_on_drained(partition, cluster));
        moves.extend(moved.filter_map(|partition| assignment.remove_entry(&partition.index)));
    }
    Some(moves)
}

fn ids(cluster: &Cluster) -> String {
    let ids: Vec<String> = cluster.drained.iter().map(i32::to_string).collect();
    ids.join(", ")
}

fn is_on_drained(partition: &Partition, cluster: &Cluster) -> bool {
    partition.replicas.iter().any(|id| cluster.drained.contains(id))
}

/// Whether a partition has a leader, is not being reassigned, and is in sync except on drained
/// brokers.
fn can_move(partition: &Partition, cluster: &Cluster) -> bool {
    partition.leader.is_some()
        && partition.adding.is_empty()
        && partition.out_of_sync_replicas().all(|id| cluster.drained.contains(&id))
}

/// The brokers that may take replicas of a topic.
fn eligible(
    cluster: &Cluster,
    live: &KafkaState,
    placement: Option<&Placement>,
) -> EligibleBrokers {
    let active = live.brokers.iter().filter(|(_, broker)| !broker.fenced);
    let active = active.filter(|(id, _)| !cluster.is_cordoned(**id));
    let brokers: Brokers = active.map(|(id, broker)| (*id, broker.rack.clone())).collect();
    let (pools, racks) = placement.map(|it| (&it.pools[..], &it.racks[..])).unwrap_or_default();
    let is_selected = |pool: &&Pool| pools.contains(&pool.name);
    let mut members: BTreeSet<i32> = if pools.is_empty() {
        live.brokers.keys().copied().collect()
    } else {
        cluster.pools.iter().filter(is_selected).flat_map(Pool::node_ids).collect()
    };
    members.retain(|id| !cluster.drained.contains(id));
    EligibleBrokers::new(&brokers, Some(members), &racks.iter().cloned().collect())
}

#[cfg(test)]
mod tests {
    use barnabas_crds::cluster::DRAIN;

    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::cluster;
    use crate::kafka::Broker;

    /// Four brokers, of which some are drained. The first three have the partitions of a topic `t`.
    fn four(drained: &[i32]) -> (Cluster, KafkaState) {
        let mut cluster = cluster(|raw| raw.spec.node_pools[0].replicas = 3);
        cluster.pools[0].replicas = 4;
        cluster.drained = drained.iter().copied().collect();
        let mut live = healthy();
        live.brokers.insert(3, Broker { rack: Some("zone-3".to_owned()), fenced: false });
        (cluster, live)
    }

    fn drain(drained: &[i32], edit: impl FnOnce(&mut KafkaState)) -> Drain {
        let (cluster, mut live) = four(drained);
        live.cordoned = true;
        edit(&mut live);
        next(&cluster, Some(&live), &Placements::new())
    }

    #[test]
    fn annotations_select_drained_brokers() {
        let cluster = cluster(|raw| {
            let all = [("0", "false"), ("1", "true"), ("x", "true")];
            let all = all.map(|(id, value)| (format!("{DRAIN}{id}"), value.to_owned()));
            raw.metadata.annotations = Some(all.into());
        });
        assert_eq!(cluster.drained, BTreeSet::from([1]), "includes a broker being removed");
        assert_eq!(status_note(&cluster).unwrap(), "drained brokers get no replicas: 1");
    }

    #[test]
    fn moves_replicas_to_non_replica_broker() {
        let drain = drain(&[1], |_| {});
        let expected = [(0, vec![0, 3, 2]), (1, vec![3, 2, 0]), (2, vec![2, 0, 3])];
        assert_eq!(drain.moves, BTreeMap::from([("t".to_owned(), Assignment::from(expected))]));
        assert!(drain.waits.unwrap().contains("3 partitions are left"));
        assert_eq!(drain.blocked, None);
    }

    #[test]
    fn reports_empty_broker_as_drained() {
        assert_eq!(drain(&[3], |_| {}), Drain::default());
        assert_eq!(drain(&[], |_| {}), Drain::default());
        assert_eq!(next(&four(&[1]).0, None, &Placements::new()), Drain::default());
    }

    #[test]
    fn drain_is_incomplete_until_cordoned() {
        let left =
            |id: i32, cordoned: bool| partitions_left(id, &KafkaState { cordoned, ..four(&[]).1 });
        assert_eq!((left(3, false), left(3, true)), (None, Some(0)));
        assert_eq!(left(1, false), Some(3));
        let early = drain(&[3], |live| live.cordoned = false);
        let waits = "draining brokers 3: waiting for the cordon to take effect".to_owned();
        assert_eq!(early, Drain { waits: Some(waits), ..Drain::default() });
        assert_eq!(drain(&[], |live| live.cordoned = false), Drain::default());
    }

    #[test]
    fn skips_reassigning_and_under_replicated_partitions() {
        let drain = drain(&[1], |live| {
            // The first partition is being reassigned, and the second is under-replicated.
            live.partitions[0].replicas.push(3);
            live.partitions[0].adding = vec![3];
            live.partitions[1].isr = vec![1, 2];
        });
        assert_eq!(drain.moves["t"].keys().collect::<Vec<_>>(), [&2]);
    }

    #[test]
    fn drains_offline_broker() {
        let drain = drain(&[1], |live| {
            live.brokers.get_mut(&1).unwrap().fenced = true;
            for partition in &mut live.partitions {
                partition.leader = Some(0);
                partition.isr = vec![0, 2];
            }
        });
        assert_eq!(drain.moves["t"].len(), 3);
    }

    #[test]
    fn replicas_stay_while_no_other_broker_may_have_them() {
        let both = drain(&[1, 3], |_| {});
        assert!(both.moves.is_empty());
        let held = both.blocked.unwrap();
        assert!(held.contains("such as t"), "{held}");
        let (cluster, live) = four(&[1]);
        let racks = Vec::from(["zone-0", "zone-1", "zone-2"].map(str::to_owned));
        let placement = Placement { pools: Vec::new(), racks };
        let placements = Placements::from([("t".to_owned(), placement)]);
        let placed = next(&cluster, Some(&live), &placements);
        assert!(placed.moves.is_empty() && placed.blocked.is_some());
    }

    #[test]
    fn limits_concurrent_reassignments() {
        let drain = drain(&[1], |live| {
            let first = live.partitions[0].clone();
            let more = (3..200).map(|index| Partition { index, ..first.clone() });
            live.partitions.extend(more);
        });
        assert_eq!(drain.moves["t"].len(), MOVING_MAX);
    }
}
