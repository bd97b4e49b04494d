//! The checks of durability, placement and progress.

use std::collections::BTreeMap;

use super::*;
use crate::observer::durability::DurabilityChecker;
use crate::observer::progress::{NodeState, unmet_condition};

/// Brokers 1 to 4 in racks a, a, b and c. `last` adjusts broker 4.
fn brokers(last: impl FnOnce(&mut RegisterBrokerRecord)) -> Vec<MetadataRecord> {
    let mut brokers = [(1, "a"), (2, "a"), (3, "b"), (4, "c")].map(|(broker_id, rack)| {
        let rack = Some(rack.to_owned());
        RegisterBrokerRecord { broker_id, rack, fenced: false, ..RegisterBrokerRecord::default() }
    });
    last(&mut brokers[3]);
    brokers.map(MetadataRecord::RegisterBroker).into()
}

/// An image with one partition on brokers 1 to 3, led by 1 and in sync, before `adjust`.
fn with_partition(brokers: &[MetadataRecord], adjust: impl FnOnce(&mut PartitionRecord)) -> Image {
    let mut partition = PartitionRecord {
        topic_id: TOPIC,
        partition_id: 0,
        replicas: vec![1, 2, 3],
        isr: vec![1, 2, 3],
        leader: 1,
        leader_epoch: 0,
        partition_epoch: 0,
        ..PartitionRecord::default()
    };
    adjust(&mut partition);
    let topic = MetadataRecord::Topic(TopicRecord { name: "t".to_owned(), topic_id: TOPIC });
    image_of(&[brokers, &[topic, MetadataRecord::Partition(partition)]].concat(), 9)
}

#[test]
fn detects_missing_committed_metadata() {
    let (mut durability, brokers) = (DurabilityChecker::default(), brokers(|_| {}));
    assert_eq!(durability.observe(1, &with_partition(&brokers, |_| {})), None);
    assert_eq!(
        durability.observe(2, &image_of(&brokers, 8)),
        None,
        "a lagging node should be accepted"
    );
    assert_eq!(
        kind(durability.observe(1, &image_of(&brokers, 12))),
        Some(ViolationKind::MetadataLost)
    );
}

#[test]
fn requires_placement_on_stopped_brokers_rack() {
    let checked = |brokers: &[MetadataRecord], replicas: [i32; 3]| {
        let now = with_partition(brokers, |it| (it.replicas, it.isr) = (replicas.into(), vec![1]));
        kind(placement::check(&image_of(brokers, 5), &now))
    };
    let stopped = brokers(|it| (it.in_controlled_shutdown, it.fenced) = (true, true));
    assert_eq!(checked(&stopped, [1, 3, 4]), None);
    assert_eq!(checked(&stopped, [1, 2, 3]), Some(ViolationKind::Misplaced));
    let stopping = brokers(|it| it.in_controlled_shutdown = true);
    assert_eq!(checked(&stopping, [1, 2, 3]), None);
    let (before, now) = (image_of(&brokers(|_| {}), 5), with_partition(&stopped, |_| {}));
    assert_eq!(
        placement::check(&before, &now),
        None,
        "a concurrent controlled shutdown should skip the check"
    );
}

#[test]
fn allows_topic_rejection_after_all_brokers_fenced() {
    let brokers = brokers(|_| {});
    let before = with_partition(&brokers, |_| {});
    assert!(placement::accepts_topics(&before, &before));
    let reelected = with_partition(&brokers, |it| (it.leader_epoch, it.partition_epoch) = (2, 2));
    assert!(!placement::accepts_topics(&before, &reelected));
}

/// `stable`: the last stable offset of a log that ends at 7. `behind`: a broker with old metadata.
fn progress(image: &Image, stable: i64, behind: i32, exempt: &[i32]) -> Option<ViolationKind> {
    let node = |id| {
        let metadata_end = if id == behind { 3 } else { 10 };
        (
            id,
            NodeState {
                metadata_end,
                led: BTreeMap::from([(PARTITION, (stable, 7))]),
                damaged: None,
            },
        )
    };
    let exempt = Exemptions { brokers: exempt.iter().copied().collect() };
    let goal = RecoveryGoal { metadata_end: 10, min_isr: 2, exempt: &exempt };
    kind(unmet_condition(goal, image, &(1..=4).map(node).collect()))
}

#[test]
fn detects_stalled_recovery() {
    let brokers = brokers(|_| {});
    let healthy = with_partition(&brokers, |_| {});
    assert_eq!(progress(&healthy, 7, 0, &[]), None);
    assert_eq!(progress(&healthy, 5, 0, &[1]), Some(ViolationKind::Stalled), "an open transaction");
    let shrunk = with_partition(&brokers, |it| it.isr = vec![1, 2]);
    assert_eq!(progress(&shrunk, 7, 0, &[]), Some(ViolationKind::Stalled));
    assert_eq!(progress(&shrunk, 7, 0, &[3]), None);
    let moving = with_partition(&brokers, |it| it.removing_replicas = vec![3]);
    assert_eq!(progress(&moving, 7, 0, &[]), Some(ViolationKind::Stalled));
    let leaderless = with_partition(&brokers, |it| (it.leader, it.isr) = (-1, vec![3]));
    assert_eq!(progress(&leaderless, 5, 0, &[2]), Some(ViolationKind::Stalled));
    assert_eq!(progress(&leaderless, 5, 0, &[3]), None);
}

#[test]
fn detects_frozen_metadata_on_unfenced_broker() {
    let unfenced = with_partition(&brokers(|_| {}), |_| {});
    assert_eq!(progress(&unfenced, 7, 4, &[4]), Some(ViolationKind::MetadataFrozen));
    let fenced = with_partition(&brokers(|it| it.fenced = true), |_| {});
    assert_eq!(progress(&fenced, 7, 4, &[4]), None);
    assert_eq!(progress(&fenced, 7, 4, &[]), Some(ViolationKind::Stalled));
}
