use barnabas_records::{BatchBuilder, BatchOptions, EncodedBatch, ProducerFields};
use barnabas_replication::{FetchBound, NodeId, SessionPosition, SessionWatch};
use barnabas_storage::Origin;
use futures::poll;
use tokio::sync::oneshot::error::TryRecvError;

use super::*;
use crate::fixture::{self, KEY};
use crate::{Alarm, AppendSource, Partitions, Produced, ReadKind, ReadParams};

const FOLLOWER: Interest = Interest { bound: FetchBound::LogEnd, ..Interest::COMMITTED };
const IDLE_CONSUMER: Interest = Interest { idle_offset: Some(0), ..Interest::COMMITTED };

fn read(replica: &Replica) -> ReadResult {
    replica.redirected(NodeId(1))
}

fn append(partitions: &Partitions) -> Produced {
    let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(clock.wall_ms(), None, None);
    let produced = replica.produce(&builder.build().to_bytes(), false, true, clock).unwrap();
    replica.sync(clock).unwrap();
    produced
}

fn wait(replica: &Replica, interest: Interest, missing_bytes: u64) -> (Watch, Alarm) {
    let watch = Watch::default();
    let alarm = watch.arm(missing_bytes);
    replica.watch(&watch, interest, &read(replica));
    (watch, alarm)
}

fn has_rung(alarm: &mut Alarm) -> bool {
    !matches!(alarm.0.try_recv(), Err(TryRecvError::Empty))
}

fn watchers(replica: &Replica) -> usize {
    replica.core().0.len()
}

#[tokio::test]
async fn append_wakes_followers_when_the_request_says_so_and_consumers_when_committed() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let (_follower, mut follower) = wait(&replica, FOLLOWER, 1);
    let (idle, mut consumer) = wait(&replica, IDLE_CONSUMER, 1);
    let produced = append(&partitions);
    assert!(!has_rung(&mut follower));
    drop(produced);
    assert!(has_rung(&mut follower) && !has_rung(&mut consumer));
    assert_eq!(idle.take_changed(), []);
    replica.core_mut().log_start_moved(1);
    assert!(has_rung(&mut consumer));
    assert_eq!((idle.take_changed(), watchers(&replica)), (vec![SessionPosition(0)], 0));
}

#[tokio::test]
async fn follower_learns_high_watermark_without_waking_and_still_wakes_for_records() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    append(&partitions);
    let (watch, mut alarm) = wait(&replica, FOLLOWER, 1);
    replica.core_mut().log_start_moved(1);
    assert!(watch.has_changed(SessionPosition(0)) && !has_rung(&mut alarm));
    append(&partitions);
    assert!(has_rung(&mut alarm));
    assert_eq!(watch.take_changed(), [SessionPosition(0)]);
}

#[tokio::test]
async fn change_between_requests_ends_the_next_wait_until_it_is_taken() {
    let (partitions, replica) = fixture::leader(&[1]).await;
    let watch = Watch::default();
    assert!(replica.watch(&watch, IDLE_CONSUMER, &read(&replica)));
    append(&partitions);
    assert!(has_rung(&mut watch.arm(1_000)));
    assert_eq!(watch.take_changed().len(), 1);
    assert!(!has_rung(&mut watch.arm(1_000)));
}

#[tokio::test]
async fn sums_bytes_from_before_and_during_wait() {
    let ((one, first), (other, second)) =
        (fixture::leader(&[1]).await, fixture::leader(&[1]).await);
    let (before, watch) = (read(&first), Watch::default());
    let bytes = append(&one).info.bytes;
    let mut alarm = watch.arm(3 * bytes);
    assert!(!first.watch(&watch, IDLE_CONSUMER, &before));
    second.watch(&watch, Interest::COMMITTED, &read(&second));
    append(&other);
    assert!(!has_rung(&mut alarm) && !watch.is_filled());
    append(&one);
    assert!(has_rung(&mut alarm) && watch.is_filled());
}

#[tokio::test]
async fn only_the_marker_of_the_first_transaction_wakes_the_reader_behind_it() {
    let (partitions, replica) = fixture::leader(&[1]).await;
    let write = |batch: EncodedBatch| {
        let source =
            AppendSource { origin: Origin::Replication, acks_all: false, leader_epoch: None };
        let clock = partitions.clock().as_ref();
        replica.append(&[batch], source, clock, &partitions.waiters).unwrap();
        replica.sync(clock).unwrap();
    };
    for id in [1, 2] {
        let producer = ProducerFields { id, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(0, None, None);
        write(builder.build());
    }
    let params = ReadParams {
        offset: 0,
        max_bytes: 1 << 20,
        min_one: true,
        kind: ReadKind::Committed,
        leader_only: true,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
    };
    let blocked = replica.read(&params).unwrap();
    let wait = |missing_bytes| {
        let watch = Watch::default();
        let alarm = watch.arm(missing_bytes);
        replica.watch(&watch, Interest::COMMITTED, &blocked);
        (watch, alarm)
    };
    let mut waits = [wait(1), wait(10_000)];
    let mut open = replica.log.open_transactions();
    open.sort_by_key(|it| it.first_offset);
    append(&partitions);
    write(open[1].abort_marker(0));
    assert!(!waits.iter_mut().any(|(_, alarm)| has_rung(alarm)));
    write(open[0].abort_marker(0));
    assert!(waits.iter_mut().all(|(watch, alarm)| has_rung(alarm) && !watch.is_filled()));
    assert!(has_rung(&mut wait(10_000).1), "the marker came between the read and the watch");
    assert_eq!(replica.read(&params).unwrap().last_stable_offset, 5);
}

#[tokio::test]
async fn notices_leader_change_and_removal_from_before_wait() {
    let (_partitions, replica) = fixture::leader(&[2, 1]).await;
    let any_replica = Interest { leader_only: false, ..IDLE_CONSUMER };
    assert!(has_rung(&mut wait(&replica, IDLE_CONSUMER, 1).1));
    assert!(!has_rung(&mut wait(&replica, any_replica, 1).1));
    assert!(replica.watch(&Watch::default(), any_replica, &read(&replica)));
    replica.set_retired();
    assert!(has_rung(&mut wait(&replica, any_replica, 1).1));
    assert!(!replica.watch(&Watch::default(), any_replica, &read(&replica)));
}

#[tokio::test]
async fn replaced_position_is_reported() {
    let (_partitions, replica) = fixture::leader(&[1]).await;
    let (watch, _alarm) = wait(&replica, IDLE_CONSUMER, 1);
    replica.watch(&watch, IDLE_CONSUMER, &read(&replica));
    assert_eq!(watch.take_changed(), []);
    let moved = Interest { position: SessionPosition(7), ..IDLE_CONSUMER };
    replica.watch(&watch, moved, &read(&replica));
    assert_eq!((watch.take_changed(), watchers(&replica)), (vec![SessionPosition(0)], 1));
}

#[tokio::test]
async fn finished_fetches_do_not_accumulate_in_a_quiet_partition() {
    let (_partitions, replica) = fixture::leader(&[1]).await;
    let kept: Vec<_> = (0..100).map(|_| wait(&replica, Interest::COMMITTED, 1)).collect();
    (0..10_000).for_each(|_| drop(wait(&replica, Interest::COMMITTED, 1)));
    assert!(watchers(&replica) <= 2 * kept.len());
    replica.shrink_waits();
    assert_eq!(watchers(&replica), kept.len());
}

#[tokio::test]
async fn relays_wakeup_on_resume_and_on_cancellation() {
    let (partitions, replica) = fixture::leader(&[1, 2]).await;
    let mut fetches: [_; 5] = std::array::from_fn(|_| {
        Box::pin(async {
            let (_watch, alarm) = wait(&replica, FOLLOWER, 1);
            partitions.waiters.fetch(alarm, i64::MAX).await
        })
    });
    for fetch in &mut fetches {
        assert!(poll!(fetch).is_pending());
    }
    append(&partitions);
    let [first, mut second, cancelled, fourth, unpaired] = fetches;
    assert!(poll!(&mut second).is_pending());
    drop(cancelled);
    for fetch in [first, second, fourth, unpaired] {
        assert!(poll!(fetch).is_ready());
    }
}
