use std::collections::BTreeSet;

use super::{Brokers, EligibleBrokers, assign_new_partitions, reassign};
use crate::kafka::{Assignment, Partition};

/// Changes the replication factor without placement constraints.
fn resize(partitions: &[Partition], desired: usize, brokers: &Brokers) -> Option<Assignment> {
    reassign(partitions, desired, &EligibleBrokers::new(brokers, None, &BTreeSet::new()))
}

/// Brokers 0 to 5, two in each of three racks: 0 and 3, 1 and 4, 2 and 5.
fn six_brokers() -> Brokers {
    (0..6).map(|id| (id, Some(format!("zone-{}", id % 3)))).collect()
}

fn partitions(all: &[&[i32]]) -> Vec<Partition> {
    let partition = |(index, replicas): (i32, &&[i32])| Partition {
        topic: "t".into(),
        index,
        leader: replicas.first().copied(),
        replicas: replicas.to_vec(),
        isr: replicas.to_vec(),
        adding: Vec::new(),
    };
    (0..).zip(all).map(partition).collect()
}

#[test]
fn prefers_least_loaded_racks_and_brokers() {
    let brokers = six_brokers();
    let before = partitions(&[&[0], &[1], &[2], &[3], &[4], &[5]]);
    let after = resize(&before, 3, &brokers).unwrap();
    let mut load = [0; 6];
    for (index, replicas) in &after {
        assert_eq!(replicas[0], *index, "the leader stays: {replicas:?}");
        let racks: BTreeSet<_> = replicas.iter().map(|id| &brokers[id]).collect();
        assert_eq!(racks.len(), 3, "{replicas:?}");
        for id in replicas {
            load[usize::try_from(*id).unwrap()] += 1;
        }
    }
    assert_eq!(load, [3; 6]);
}

#[test]
fn keeps_partitions_with_desired_replica_count() {
    let before = partitions(&[&[0, 1, 2], &[1, 2], &[2, 0, 1]]);
    let after = resize(&before, 3, &six_brokers()).unwrap();
    assert_eq!(after.keys().copied().collect::<Vec<_>>(), [1]);
}

#[test]
fn removes_out_of_sync_and_same_rack_replicas_first() {
    // 0 and 3 are in one rack.
    let after = resize(&partitions(&[&[0, 3, 1]]), 2, &six_brokers()).unwrap();
    assert_eq!(after[&0], [0, 1]);
    let mut lagging = partitions(&[&[0, 1, 2]]);
    lagging[0].isr = vec![0, 2];
    assert_eq!(resize(&lagging, 2, &six_brokers()).unwrap()[&0], [0, 2]);
    let mut leaderless = partitions(&[&[0, 1, 2]]);
    leaderless[0].isr = vec![1, 2];
    assert_eq!(resize(&leaderless, 1, &six_brokers()).unwrap()[&0], [1]);
}

#[test]
fn removes_replica_on_missing_broker_first() {
    let mut brokers = six_brokers();
    brokers.remove(&1);
    assert_eq!(resize(&partitions(&[&[0, 1, 2]]), 2, &brokers).unwrap()[&0], [0, 2]);
}

#[test]
fn without_racks_brokers_are_filled_evenly() {
    let brokers: Brokers = (0..3).map(|id| (id, None)).collect();
    let after = resize(&partitions(&[&[0], &[1], &[2]]), 2, &brokers).unwrap();
    let second: BTreeSet<i32> = after.values().map(|replicas| replicas[1]).collect();
    assert_eq!(second.len(), 3, "{after:?}");
}

#[test]
fn rejects_more_replicas_than_brokers() {
    assert_eq!(resize(&partitions(&[&[0]]), 7, &six_brokers()), None);
}

/// Brokers 3 to 5, one in each rack.
fn eligible_brokers_3_to_5(brokers: &Brokers) -> EligibleBrokers {
    EligibleBrokers::new(brokers, Some((3..6).collect()), &BTreeSet::new())
}

#[test]
fn replaces_ineligible_replicas_and_balances_leaders() {
    let before = partitions(&[&[0, 1, 2], &[1, 2, 0], &[2, 0, 1], &[3, 1, 2]]);
    let after = reassign(&before, 3, &eligible_brokers_3_to_5(&six_brokers())).unwrap();
    let mut leaders = BTreeSet::new();
    for (index, replicas) in &after {
        let members: BTreeSet<i32> = replicas.iter().copied().collect();
        assert_eq!(members, BTreeSet::from([3, 4, 5]), "{index}");
        leaders.insert(replicas[0]);
    }
    assert_eq!((after.len(), leaders.len()), (4, 3), "{after:?}");
    assert_eq!(after[&3][0], 3, "an eligible leader is kept");
}

#[test]
fn removes_ineligible_replicas_first() {
    assert_eq!(
        reassign(&partitions(&[&[0, 4, 5]]), 2, &eligible_brokers_3_to_5(&six_brokers())).unwrap()
            [&0],
        [4, 5]
    );
}

#[test]
fn offline_broker_keeps_replicas() {
    let mut brokers = six_brokers();
    brokers.remove(&4);
    let before = partitions(&[&[3, 4]]);
    assert!(reassign(&before, 2, &eligible_brokers_3_to_5(&brokers)).unwrap().is_empty());
    // The offline broker's rack is unknown.
    let rack = BTreeSet::from(["zone-0".to_owned()]);
    let eligible = EligibleBrokers::new(&brokers, Some((3..6).collect()), &rack);
    assert!(reassign(&before, 2, &eligible).unwrap().is_empty());
    assert_eq!(reassign(&partitions(&[&[3, 5]]), 2, &eligible), None, "one broker is left");
}

#[test]
fn broker_with_unknown_rack_keeps_replicas_but_gets_none() {
    let mut brokers = six_brokers();
    brokers.insert(3, None);
    let racks = BTreeSet::from(["zone-0".to_owned(), "zone-1".to_owned()]);
    let eligible = EligibleBrokers::new(&brokers, None, &racks);
    assert!(reassign(&partitions(&[&[3, 4]]), 2, &eligible).unwrap().is_empty());
    assert_eq!(eligible.brokers().collect::<Vec<_>>(), [0, 1, 4]);
}

#[test]
fn new_partitions_balance_with_existing_ones() {
    let before = partitions(&[&[3, 4], &[4, 5]]);
    let new =
        assign_new_partitions(&before, 4, 2, &eligible_brokers_3_to_5(&six_brokers())).unwrap();
    let leaders: Vec<i32> = new.iter().map(|replicas| replicas[0]).collect();
    assert_eq!(leaders.iter().filter(|id| **id == 5).count(), 2, "{new:?}");
    assert!(new.iter().all(|replicas| replicas[0] != replicas[1]), "{new:?}");
    assert_eq!(assign_new_partitions(&[], 1, 4, &eligible_brokers_3_to_5(&six_brokers())), None);
}
