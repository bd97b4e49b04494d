use std::pin::pin;
use std::task::Poll;

use barnabas_replication::LeaderEpoch;
use futures::poll;

use super::*;
use crate::Partitions;
use crate::fixture::{self, KEY};

const NEVER: i64 = i64::MAX;

async fn produce(partitions: &Partitions, offsets: &[i64], deadline_ms: i64) -> Vec<AckOutcome> {
    let replicas = vec![partitions.get(&KEY).unwrap(); offsets.len()];
    let leader_epoch = replicas[0].core().leader_epoch();
    let wait = |required_offset| WaitingProduce { partition: KEY, leader_epoch, required_offset };
    let waits = offsets.iter().copied().map(wait).collect();
    let outcomes = partitions.waiters.produce(waits, deadline_ms, &replicas).await;
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}

/// Settles the produces up to `offset`. Returns how many were visited.
fn settle(replica: &Replica, offset: i64, ack: Ack) -> usize {
    let mut visited = 0;
    replica.waits.settle_produces(|_: LeaderEpoch, required| {
        visited += 1;
        if required <= offset { ack } else { Ack::Pending }
    });
    visited
}

fn assert_no_waits(partitions: &Partitions, replica: &Replica) {
    assert_eq!(partitions.waiters.len(), (0, 0));
    replica.waits.shrink();
    assert!(!replica.waits.is_allocated());
}

#[tokio::test]
async fn cancellation_removes_only_own_entries() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let mut kept = pin!(produce(&partitions, &[1], NEVER));
    assert!(poll!(&mut kept).is_pending());
    {
        let mut producing = pin!(produce(&partitions, &[2, 1, 1], NEVER));
        let mut fetch = pin!(partitions.waiters.committed([], 1, NEVER));
        assert!(poll!(&mut producing).is_pending());
        assert!(poll!(&mut fetch).is_pending());
        assert_eq!(partitions.waiters.len(), (1, 2));
    }
    replica.waits.shrink();
    assert_eq!(settle(&replica, 2, Ack::Done), 1);
    assert_eq!(poll!(kept), Poll::Ready(vec![AckOutcome::Acknowledged]));
    assert_no_waits(&partitions, &replica);
}

#[tokio::test]
async fn deadline_expires_only_pending_partitions() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let outcomes = produce(&partitions, &[0, 1], 0).await;
    assert_eq!(outcomes, [AckOutcome::Acknowledged, AckOutcome::TimedOut]);
    partitions.waiters.committed([], 1, 0).await;
    assert_no_waits(&partitions, &replica);
}

#[tokio::test]
async fn produce_waits_for_all_partitions_and_keeps_their_outcomes() {
    use AckOutcome::{Acknowledged, LeadershipLost, NotEnoughReplicas};
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let mut waiting = pin!(produce(&partitions, &[30, 10, 20], NEVER));
    assert!(poll!(&mut waiting).is_pending());
    settle(&replica, 19, Ack::Done);
    settle(&replica, 20, Ack::NotEnoughReplicas);
    replica.acknowledge();
    assert!(poll!(&mut waiting).is_pending());
    partitions.step_down();
    assert_eq!(poll!(waiting), Poll::Ready(vec![LeadershipLost, Acknowledged, NotEnoughReplicas]));
}

#[tokio::test]
async fn acknowledgement_visits_one_pending_produce() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let offsets: Vec<i64> = (1..=1_000).rev().collect();
    let mut waiting = pin!(produce(&partitions, &offsets, NEVER));
    assert!(poll!(&mut waiting).is_pending());
    assert_eq!(settle(&replica, 3, Ack::Done), 4);
}

#[tokio::test]
async fn notices_leader_change_from_before_wait() {
    let (partitions, _) = fixture::leader(&[2, 1]).await;
    assert_eq!(produce(&partitions, &[1], 0).await, [AckOutcome::LeadershipLost]);
}
