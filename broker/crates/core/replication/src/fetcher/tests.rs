use super::*;

const BACKOFF: Backoff = Backoff { first_ms: 20, longest_ms: 100 };

fn fetcher() -> Fetcher<u8> {
    Fetcher::new(BACKOFF)
}

fn at(leader_epoch: i32, offset: i64) -> FetchPosition {
    FetchPosition {
        leader_epoch: LeaderEpoch(leader_epoch),
        offset,
        last_epoch: LeaderEpoch(leader_epoch - 1),
        log_start_offset: 0,
        high_watermark: i64::MAX,
        cleaned_offset: -1,
    }
}

/// A fetcher with a session of two partitions.
fn in_session() -> Fetcher<u8> {
    let mut fetcher = fetcher();
    fetcher.follow(1, at(5, 10));
    fetcher.follow(2, at(5, 20));
    let first = fetcher.request(0).unwrap();
    assert_eq!((first.session_id, first.session_epoch), (0, 0));
    assert_eq!(first.partitions, [(1, at(5, 10)), (2, at(5, 20))]);
    fetcher.on_session_response(7);
    fetcher
}

#[test]
fn reports_position_only_once_it_is_durable() {
    let mut fetcher = in_session();
    fetcher.update_position(1, at(5, 15));
    fetcher.update_position(2, at(5, 25));
    assert_eq!(fetcher.unreported().collect::<Vec<_>>(), [(1, at(5, 15)), (2, at(5, 25))]);
    fetcher.hold_until_durable(|key, _| key == 2);
    let next = fetcher.request(1).unwrap();
    assert_eq!((next.partitions, next.forgotten), (vec![(2, at(5, 25))], vec![1]));
    fetcher.on_session_response(7);
    fetcher.resume_durable(|_, _| false);
    assert!(fetcher.is_syncing() && !fetcher.has_new_partitions());
    fetcher.resume_durable(|_, position| position.offset == 15);
    assert!(!fetcher.is_syncing());
    assert_eq!(fetcher.request(2).unwrap().partitions, [(1, at(5, 15))]);
}

#[test]
fn incremental_request_has_only_changes() {
    let mut fetcher = in_session();
    let idle = fetcher.request(1).unwrap();
    assert_eq!((idle.session_id, idle.session_epoch), (7, 1));
    assert!(idle.partitions.is_empty() && idle.forgotten.is_empty());
    fetcher.on_session_response(7);
    assert_eq!(
        fetcher.on_partition_response(1, PartitionFetchOutcome::Fetched, 2),
        Some((at(5, 10), FetchTask::Store))
    );
    fetcher.update_position(1, at(5, 15));
    fetcher.unfollow(&2);
    let next = fetcher.request(3).unwrap();
    assert_eq!(next.session_epoch, 2);
    assert_eq!((next.partitions, next.forgotten), (vec![(1, at(5, 15))], vec![2]));
}

#[test]
fn recreates_lost_session() {
    let mut fetcher = in_session();
    fetcher.request(1).unwrap();
    fetcher.session_failed(SessionFailure::NotFound, 2);
    let full = fetcher.request(2).unwrap();
    assert_eq!((full.session_id, full.session_epoch, full.partitions.len()), (0, 0, 2));
    fetcher.on_session_response(8);
    fetcher.request(3).unwrap();
    fetcher.session_failed(SessionFailure::Rejected, 4);
    let full = fetcher.request(4).unwrap();
    assert_eq!((full.session_id, full.session_epoch, full.partitions.len()), (8, 0, 2));
    fetcher.on_session_response(0);
    let full = fetcher.request(5).unwrap();
    assert_eq!((full.session_id, full.session_epoch, full.partitions.len()), (0, 0, 2));
}

#[test]
fn backs_off_from_unreachable_broker() {
    let mut fetcher = in_session();
    let mut now = 0;
    for pause in [20, 40, 80, 100, 100] {
        assert!(fetcher.request(now).is_some());
        fetcher.session_failed(SessionFailure::Unreachable, now);
        assert_eq!(fetcher.next_deadline(), Some(now + pause));
        assert_eq!(fetcher.request(now + pause - 1), None);
        now += pause;
    }
    fetcher.request(now).unwrap();
    fetcher.session_failed(SessionFailure::Unreachable, now);
    fetcher.retry_now();
    assert!(fetcher.request(now).is_some());
    fetcher.on_session_response(9);
    fetcher.session_failed(SessionFailure::Unreachable, now);
    assert_eq!(fetcher.next_deadline(), Some(now + 20));
}

#[test]
fn failing_partition_does_not_block_others() {
    let mut fetcher = in_session();
    let retriable = PartitionFetchOutcome::Failed(FetchFailure::Retriable);
    assert_eq!(
        fetcher.on_partition_response(1, retriable, 0),
        Some((at(5, 10), FetchTask::Nothing))
    );
    let next = fetcher.request(1).unwrap();
    assert_eq!((next.partitions, next.forgotten), (vec![], vec![1]));
    fetcher.on_session_response(7);
    let retry = fetcher.request(20).unwrap();
    assert_eq!(retry.partitions, [(1, at(5, 10))]);
    fetcher.on_session_response(7);
    fetcher.on_partition_response(1, retriable, 20);
    assert!(fetcher.request(59).unwrap().partitions.is_empty());
    fetcher.on_session_response(7);
    assert_eq!(fetcher.request(60).unwrap().partitions.len(), 1, "backoff should double");
}

#[test]
fn pauses_partition_during_truncation_or_reset() {
    let mut fetcher = in_session();
    let diverging = PartitionFetchOutcome::Diverging(LeaderEpoch(3), 4);
    let task = FetchTask::Truncate(LeaderEpoch(3), 4);
    assert_eq!(fetcher.on_partition_response(1, diverging, 0), Some((at(5, 10), task)));
    let out_of_range = PartitionFetchOutcome::Failed(FetchFailure::OutOfRange);
    assert_eq!(
        fetcher.on_partition_response(2, out_of_range, 0),
        Some((at(5, 20), FetchTask::Reset))
    );
    assert_eq!((fetcher.request(1), fetcher.next_deadline()), (None, None));
    fetcher.update_position(1, at(5, 4));
    let next = fetcher.request(2).unwrap();
    assert_eq!((next.session_id, next.session_epoch), (7, 0), "the empty session was abandoned");
    assert_eq!(next.partitions, [(1, at(5, 4))]);
    fetcher.delay(2, LeaderEpoch(5), 2);
    assert_eq!(fetcher.request(22).unwrap().partitions.len(), 2);
}

#[test]
fn suspended_partition_leaves_session_temporarily() {
    let mut fetcher = in_session();
    assert_eq!(
        fetcher.on_partition_response(1, PartitionFetchOutcome::Fetched, 0),
        Some((at(5, 10), FetchTask::Store))
    );
    fetcher.suspend(1, LeaderEpoch(4), 5_000);
    fetcher.suspend(1, LeaderEpoch(5), 3_000);
    assert_eq!(fetcher.request(1).unwrap().forgotten, [1]);
    fetcher.on_session_response(7);
    assert!(fetcher.request(2_999).unwrap().partitions.is_empty());
    fetcher.on_session_response(7);
    assert_eq!(fetcher.request(3_000).unwrap().partitions, [(1, at(5, 10))]);
}

#[test]
fn fenced_partition_waits_for_next_epoch() {
    let mut fetcher = in_session();
    fetcher.on_partition_response(1, PartitionFetchOutcome::Failed(FetchFailure::Fenced), 0);
    assert_eq!(fetcher.counts(), (2, 1));
    fetcher.follow(1, at(5, 10));
    assert_eq!(fetcher.counts(), (2, 1), "the same epoch should not resume fetching");
    fetcher.follow(1, at(6, 10));
    assert_eq!(fetcher.request(1).unwrap().partitions, [(1, at(6, 10))]);
}

#[test]
fn ignores_stale_responses() {
    let mut fetcher = in_session();
    fetcher.follow(1, at(6, 10));
    assert_eq!(
        fetcher.on_partition_response(1, PartitionFetchOutcome::Fetched, 0),
        None,
        "requested in another epoch"
    );
    fetcher.update_position(1, at(5, 12));
    assert_eq!(fetcher.request(1).unwrap().partitions, [(1, at(6, 10))]);
    fetcher.unfollow(&2);
    assert_eq!(fetcher.on_partition_response(2, PartitionFetchOutcome::Fetched, 0), None);
    fetcher.update_position(2, at(5, 25));
    assert!(!fetcher.follows(&2));
}

#[test]
fn new_partitions_supersede_in_flight_request() {
    let mut fetcher = in_session();
    fetcher.request(1).unwrap();
    assert!(!fetcher.has_new_partitions());
    fetcher.follow(3, at(5, 0));
    assert!(fetcher.has_new_partitions());
    fetcher.supersede();
    let full = fetcher.request(2).unwrap();
    assert_eq!((full.session_id, full.session_epoch, full.partitions.len()), (7, 0, 3));
    assert!(!fetcher.has_new_partitions());
}

#[test]
fn follower_truncates_to_divergence_point() {
    use crate::{LogEpochs, truncation};

    struct Log(Vec<(i32, i64)>, i64);

    impl LogEpochs for Log {
        fn end_of(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, i64)> {
            let above = self.0.partition_point(|(entry_epoch, _)| *entry_epoch <= epoch.0);
            let floor = self.0[..above].last()?;
            let end = self.0.get(above).map_or(self.1, |(_, start)| *start);
            Some((LeaderEpoch(floor.0), end))
        }

        fn end_offset(&self) -> i64 {
            self.1
        }
    }

    let log = Log(vec![(1, 0), (3, 10), (5, 20)], 30);
    let truncate_at = |epoch, end| truncation((LeaderEpoch(epoch), end), &log);
    assert_eq!(truncate_at(5, 25), 25, "the leader has less of the last epoch");
    assert_eq!(truncate_at(3, 15), 15);
    assert_eq!(truncate_at(3, 40), 20, "the follower's epoch ends first");
    assert_eq!(
        truncate_at(4, 18),
        20,
        "an unknown epoch truncates to the end of the previous epoch"
    );
    assert_eq!(truncate_at(0, 7), 7, "no epoch that old: uses the leader's offset");
}

#[test]
fn out_of_range_follower_resets_to_leader_bounds() {
    use crate::OutOfRangeAction;
    assert_eq!(OutOfRangeAction::new(10, 0, 7), OutOfRangeAction::Truncate(7));
    assert_eq!(OutOfRangeAction::new(10, 12, 20), OutOfRangeAction::StartAt(12));
    assert_eq!(OutOfRangeAction::new(10, 10, 20), OutOfRangeAction::Continue);
}

#[test]
fn queues_throttled_partitions_in_order() {
    let mut fetcher = in_session();
    fetcher.throttle(2, LeaderEpoch(5));
    fetcher.throttle(1, LeaderEpoch(5));
    assert_eq!(fetcher.held().collect::<Vec<_>>(), [2, 1]);
    assert_eq!(fetcher.request(i64::MAX), None);
    fetcher.release(2);
    assert_eq!(fetcher.request(1).unwrap().partitions, [(2, at(5, 20))]);
    fetcher.throttle(2, LeaderEpoch(5));
    assert_eq!(fetcher.held().collect::<Vec<_>>(), [1, 2]);
    fetcher.follow(1, at(6, 10));
    fetcher.unfollow(&2);
    assert_eq!(fetcher.held().count(), 0);
}

#[test]
fn backs_off_after_rejected_full_request() {
    let mut fetcher = fetcher();
    fetcher.follow(1, at(5, 10));
    fetcher.request(0).unwrap();
    fetcher.session_failed(SessionFailure::Rejected, 0);
    assert_eq!((fetcher.request(0), fetcher.next_deadline()), (None, Some(20)));
}

#[test]
fn tries_optional_bootstrap_once_but_required_one_always() {
    let mut fetcher = in_session();
    assert!(fetcher.try_bootstrap(1, LeaderEpoch(5)));
    assert_eq!(fetcher.request(1).unwrap().forgotten, [1]);
    fetcher.on_session_response(7);
    fetcher.update_position(1, at(5, 10));
    assert!(!fetcher.try_bootstrap(1, LeaderEpoch(5)));
    fetcher.request(2).unwrap();
    fetcher.on_session_response(7);
    let moved = PartitionFetchOutcome::Failed(FetchFailure::Tiered);
    assert_eq!(fetcher.on_partition_response(1, moved, 3), Some((at(5, 10), FetchTask::Bootstrap)));
}
