use jiff::Timestamp;

use super::*;
use crate::cluster::fixtures::resource;
use crate::cluster::plan::roll::tests::healthy;
use crate::usage::{ReplicaDamage, Usage};

const DAMAGED: ReplicaDamage = ReplicaDamage { is_damaged: true, is_lost: false, repairs: 0 };
const LOST: ReplicaDamage = ReplicaDamage { is_lost: true, ..DAMAGED };

/// Takes the partition, broker and state of replicas of the topic `t`.
fn damage(replicas: &[(i32, i32, ReplicaDamage)]) -> Damage {
    let mut damage = Damage::default();
    for &(partition, broker, it) in replicas {
        damage.insert("t", partition, broker, it);
    }
    damage
}

/// Adds a sample, if any, to a status with another warning. Returns the stored condition.
fn reconcile(raw: &mut KafkaCluster, sample: Option<Damage>) -> Condition {
    let at = sample.as_ref().map(|_| Timestamp::UNIX_EPOCH);
    let usage = Usage { at, damage: sample.unwrap_or_default(), ..Usage::default() }.into();
    let state = ClusterState { live: Some(healthy()), usage, ..ClusterState::default() };
    let mut status = KafkaClusterStatus::default();
    let other = Warning { reason: Reason::BackupOverdue, message: "late".to_owned() };
    warn(&mut status.conditions, &[other], &[], Timestamp::UNIX_EPOCH);
    report(&mut status, raw, &state);
    assert_eq!(status.conditions.len(), 1);
    raw.status.insert(status).conditions[0].clone()
}

#[test]
fn loss_precedes_damage_and_other_warnings() {
    let found = reconcile(&mut resource(), Some(damage(&[(0, 1, DAMAGED), (2, 0, LOST)])));
    assert_eq!(found.reason, "RecordsLost");
    for part in ["records of t-2,", "ReplicasDamaged: ", "t-0 on broker 1", "BackupOverdue: late"] {
        assert!(found.message.contains(part), "{part}: {}", found.message);
    }
}

#[test]
fn names_only_some_replicas() {
    let all = Vec::from_iter((0..9).map(|number| (number / 3, number % 3, DAMAGED)));
    let message = reconcile(&mut resource(), Some(damage(&all))).message;
    assert!(message.contains("t-1 on broker 1, and 4 more"), "{message}");
}

#[test]
fn warning_lasts_until_a_sample_has_no_assigned_damage() {
    let mut raw = resource();
    let first = reconcile(&mut raw, Some(damage(&[(0, 1, DAMAGED)])));
    assert_eq!(first.reason, "ReplicasDamaged");
    assert_eq!(reconcile(&mut raw, None), first);
    let unassigned = damage(&[(0, 7, DAMAGED), (9, 0, LOST)]);
    assert_eq!(reconcile(&mut raw, Some(unassigned)).reason, "BackupOverdue");
}

#[test]
fn reports_each_repair_once() {
    let repaired = |repairs| damage(&[(0, 1, ReplicaDamage { repairs, ..Default::default() })]);
    let note = "repaired damaged segments of t-0 on broker 1";
    for (before, now, is_new) in [(0, 1, true), (1, 1, false), (3, 0, false), (3, 1, true)] {
        let found = repairs(&repaired(before), &repaired(now));
        assert_eq!(found.as_deref(), is_new.then_some(note), "{before} to {now}");
    }
}
