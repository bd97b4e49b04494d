use std::collections::BTreeSet;

use barnabas_metadata::machines::Machines;

use super::{Brokers, EligibleBrokers, assign_new_partitions, misplaced};
use crate::kafka::Partition;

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
fn counts_partitions_with_wrong_factor_or_brokers() {
    let before = partitions(&[&[3, 4], &[3], &[3, 4, 5], &[0, 4], &[0, 4, 5]]);
    let eligible = eligible_brokers_3_to_5(&six_brokers());
    assert_eq!(misplaced(&before, 2, &eligible), Some(4));
    assert_eq!(misplaced(&before, 4, &eligible), None);
}

/// Brokers 3 to 5, one in each rack.
fn eligible_brokers_3_to_5(brokers: &Brokers) -> EligibleBrokers {
    EligibleBrokers::new(brokers, Some((3..6).collect()), &BTreeSet::new())
}

#[test]
fn offline_broker_keeps_replicas() {
    let mut brokers = six_brokers();
    brokers.remove(&4);
    let before = partitions(&[&[3, 4]]);
    assert_eq!(misplaced(&before, 2, &eligible_brokers_3_to_5(&brokers)), Some(0));
    // The offline broker's rack is unknown.
    let rack = BTreeSet::from(["zone-0".to_owned()]);
    let eligible = EligibleBrokers::new(&brokers, Some((3..6).collect()), &rack);
    assert_eq!(misplaced(&before, 2, &eligible), Some(0));
    assert_eq!(misplaced(&partitions(&[&[3, 5]]), 2, &eligible), None, "one broker is left");
}

#[test]
fn broker_with_unknown_rack_keeps_replicas_but_gets_none() {
    let mut brokers = six_brokers();
    brokers.insert(3, None);
    let racks = BTreeSet::from(["zone-0".to_owned(), "zone-1".to_owned()]);
    let eligible = EligibleBrokers::new(&brokers, None, &racks);
    assert_eq!(misplaced(&partitions(&[&[3, 4]]), 2, &eligible), Some(0));
    assert_eq!(eligible.brokers().collect::<Vec<_>>(), [0, 1, 4]);
}

#[test]
fn new_partitions_balance_with_existing_ones() {
    let before = partitions(&[&[3, 4], &[4, 5]]);
    let (eligible, machines) = (eligible_brokers_3_to_5(&six_brokers()), Machines::default());
    let new = assign_new_partitions(&before, 4, 2, &eligible, &machines).unwrap();
    let leaders: Vec<i32> = new.iter().map(|replicas| replicas[0]).collect();
    assert_eq!(leaders.iter().filter(|id| **id == 5).count(), 2, "{new:?}");
    assert!(new.iter().all(|replicas| replicas[0] != replicas[1]), "{new:?}");
    assert_eq!(assign_new_partitions(&[], 1, 4, &eligible, &machines), None);
}

#[test]
fn new_partitions_prefer_different_machines() {
    let brokers: Brokers = (0..4).map(|id| (id, Some("zone".to_owned()))).collect();
    let eligible = EligibleBrokers::new(&brokers, None, &BTreeSet::new());
    for (machines, expected) in [("0+3", [6, 12, 12, 6]), ("0+1+2+3", [9; 4])] {
        let machines = Machines::parse(machines).unwrap();
        let new = assign_new_partitions(&[], 12, 3, &eligible, &machines).unwrap();
        let counts = [0, 1, 2, 3].map(|id| new.iter().filter(|it| it.contains(&id)).count());
        assert_eq!(counts, expected, "{new:?}");
    }
}
