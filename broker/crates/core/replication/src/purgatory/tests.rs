use super::*;
use crate::LeaderEpoch;
use crate::partition::{Ack, ReadableBytes};

fn bytes(count: u64) -> ReadableBytes {
    ReadableBytes { log_end_bytes: count, high_watermark_bytes: count }
}

fn fetch(
    partitions: &[&'static str],
    min_bytes: u64,
    deadline_ms: i64,
) -> FetchWait<&'static str, u8> {
    let partitions = partitions
        .iter()
        .map(|partition| WaitingFetch {
            partition: *partition,
            bound: FetchBound::HighWatermark,
            available: 0,
            max_bytes: 100,
            seen: bytes(0),
        })
        .collect();
    FetchWait { deadline_ms, min_bytes, partitions, token: 7 }
}

#[test]
fn completes_fetch_at_min_bytes() {
    let mut purgatory = FetchPurgatory::default();
    purgatory.wait(fetch(&["a", "b"], 150, 500));
    assert!(purgatory.progressed(&"a", bytes(90)).is_empty());
    assert!(purgatory.progressed(&"b", bytes(59)).is_empty());
    assert_eq!(purgatory.progressed(&"b", bytes(60)), [7]);
    assert_eq!(purgatory.waiting(), 0);
    assert!(purgatory.interrupted(&"a").is_empty());
    assert_eq!(purgatory.next_deadline(), None);
}

#[test]
fn caps_available_bytes_per_partition() {
    let mut purgatory = FetchPurgatory::default();
    purgatory.wait(fetch(&["a", "b"], 150, 500));
    assert!(purgatory.progressed(&"a", bytes(10_000)).is_empty());
    assert_eq!(purgatory.progressed(&"b", bytes(50)), [7]);
}

#[test]
fn progress_reported_out_of_order_is_not_counted_twice() {
    let mut purgatory = FetchPurgatory::default();
    purgatory.wait(fetch(&["a"], 90, 500));
    assert!(purgatory.progressed(&"a", bytes(50)).is_empty());
    assert!(purgatory.progressed(&"a", bytes(20)).is_empty());
    assert!(purgatory.progressed(&"a", bytes(50)).is_empty());
    assert_eq!(purgatory.progressed(&"a", bytes(90)), [7]);
}

#[test]
fn wakes_read_replica_on_high_watermark_change() {
    for (bound, woken) in [(FetchBound::LogEnd, 0), (FetchBound::Both, 1)] {
        let mut purgatory = FetchPurgatory::default();
        let mut wait = fetch(&["a"], 1, 500);
        wait.partitions[0].bound = bound;
        wait.partitions[0].seen = ReadableBytes { log_end_bytes: 80, high_watermark_bytes: 0 };
        purgatory.wait(wait);
        let moved = ReadableBytes { log_end_bytes: 80, high_watermark_bytes: 80 };
        assert_eq!(purgatory.progressed(&"a", moved).len(), woken, "{bound:?}");
        let appended = ReadableBytes { log_end_bytes: 90, high_watermark_bytes: 80 };
        assert_eq!(purgatory.progressed(&"a", appended).len(), 1 - woken, "{bound:?}");
    }
}

#[test]
fn consumer_does_not_wake_for_unreplicated_bytes() {
    let mut purgatory = FetchPurgatory::default();
    purgatory.wait(fetch(&["a"], 1, 500));
    let appended = ReadableBytes { log_end_bytes: 80, high_watermark_bytes: 0 };
    assert!(purgatory.progressed(&"a", appended).is_empty());
    assert_eq!(purgatory.progressed(&"a", bytes(80)), [7]);
}

#[test]
fn completes_fetch_on_deadline_or_interrupt() {
    let mut purgatory = FetchPurgatory::default();
    purgatory.wait(fetch(&["a"], 1, 500));
    purgatory.wait(fetch(&["b"], 1, 600));
    assert_eq!(purgatory.next_deadline(), Some(500));
    assert!(purgatory.expire(499).is_empty());
    assert_eq!(purgatory.expire(500), [7]);
    assert!(purgatory.interrupted(&"a").is_empty());
    assert_eq!(purgatory.interrupted(&"b"), [7]);
    assert_eq!(purgatory.waiting(), 0);
}

#[test]
fn removes_cancelled_fetch() {
    let mut purgatory = FetchPurgatory::default();
    let id = purgatory.wait(fetch(&["a"], 1, 500));
    assert_eq!(purgatory.cancel(id), Some(7));
    assert_eq!(purgatory.cancel(id), None);
    assert!(purgatory.progressed(&"a", bytes(1)).is_empty());
    assert!(purgatory.expire(1000).is_empty());
}

fn produce(partitions: &[(&'static str, i64)]) -> ProduceWait<&'static str, u8> {
    let partitions = partitions
        .iter()
        .map(|(partition, required_offset)| WaitingProduce {
            partition: *partition,
            leader_epoch: LeaderEpoch(3),
            required_offset: *required_offset,
        })
        .collect();
    ProduceWait { deadline_ms: 500, partitions, token: 7 }
}

fn at(high_watermark: i64) -> impl Fn(LeaderEpoch, i64) -> Ack {
    move |_, required| if high_watermark >= required { Ack::Done } else { Ack::Pending }
}

#[test]
fn completes_produce_when_all_partitions_complete() {
    let mut purgatory = ProducePurgatory::default();
    purgatory.wait(produce(&[("a", 10), ("b", 20)]));
    assert!(purgatory.changed(&"a", at(10)).is_empty());
    assert!(purgatory.changed(&"b", at(19)).is_empty());
    let finished = purgatory.changed(&"b", |_, _| Ack::NotEnoughReplicas);
    let outcomes = vec![("a", AckOutcome::Acknowledged), ("b", AckOutcome::NotEnoughReplicas)];
    assert_eq!(finished, [(7, outcomes)]);
    assert_eq!(purgatory.waiting(), 0);
}

#[test]
fn detects_leadership_lost_before_wait() {
    let mut purgatory = ProducePurgatory::default();
    purgatory.leadership_lost(&"a");
    purgatory.wait(produce(&[("a", 10)]));
    let leads_in = |now: i32| {
        move |epoch: LeaderEpoch, _| if epoch.0 == now { Ack::Pending } else { Ack::NotLeader }
    };
    assert!(purgatory.changed(&"a", leads_in(3)).is_empty());
    let finished = purgatory.changed(&"a", leads_in(4));
    assert_eq!(finished, [(7, vec![("a", AckOutcome::LeadershipLost)])]);
}

#[test]
fn completed_partition_keeps_outcome() {
    let mut purgatory = ProducePurgatory::default();
    purgatory.wait(produce(&[("a", 10), ("b", 20)]));
    purgatory.changed(&"a", at(10));
    purgatory.leadership_lost(&"a");
    let finished = purgatory.leadership_lost(&"b");
    let outcomes = vec![("a", AckOutcome::Acknowledged), ("b", AckOutcome::LeadershipLost)];
    assert_eq!(finished, [(7, outcomes)]);
}

#[test]
fn produce_times_out_only_pending_partitions() {
    let mut purgatory = ProducePurgatory::default();
    purgatory.wait(produce(&[("a", 10), ("b", 20)]));
    purgatory.changed(&"a", at(10));
    assert!(purgatory.expire(499).is_empty());
    let outcomes = vec![("a", AckOutcome::Acknowledged), ("b", AckOutcome::TimedOut)];
    assert_eq!(purgatory.expire(500), [(7, outcomes)]);
    assert!(purgatory.changed(&"b", at(20)).is_empty());
}

#[test]
fn duplicate_partition_waits_for_both_offsets() {
    let mut purgatory = ProducePurgatory::default();
    purgatory.wait(produce(&[("a", 10), ("a", 20)]));
    assert!(purgatory.changed(&"a", at(10)).is_empty());
    assert_eq!(purgatory.changed(&"a", at(20)).len(), 1);
    assert_eq!(purgatory.waiting(), 0);
}
