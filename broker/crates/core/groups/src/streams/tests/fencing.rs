//! Requests that are refused, and members that are removed.

use super::*;
use crate::bench::join;

#[test]
fn a_member_needs_its_epoch_or_the_one_before() {
    let mut bench = start();
    let mut thread = Thread::join(&mut bench, "a");
    assert_eq!(error(&mut bench, &staying("a", thread.epoch + 1)), ErrorCode::FENCED_MEMBER_EPOCH);
    assert_eq!(error(&mut bench, &staying("ghost", 1)), ErrorCode::UNKNOWN_MEMBER_ID);
    let lost = thread.epoch;
    Thread::join(&mut bench, "b");
    // It gives up two tasks, and does not hear of its new epoch.
    thread.beat(&mut bench);
    thread.beat(&mut bench);
    assert!(thread.epoch > lost);
    assert_eq!(error(&mut bench, &staying("a", lost)), ErrorCode::FENCED_MEMBER_EPOCH);
    thread.epoch = lost;
    thread.beat(&mut bench);
    assert!(thread.epoch > lost);
}

#[test]
fn what_apache_kafka_does_not_support_is_refused() {
    let mut bench = start();
    let task = TaskIds { subtopology_id: "0".into(), partitions: vec![0] };
    let cases = [
        StreamsGroupHeartbeatRequest { instance_id: Some("i".into()), ..joining("a") },
        StreamsGroupHeartbeatRequest { warmup_tasks: Some(vec![task]), ..joining("a") },
        StreamsGroupHeartbeatRequest { task_offsets: Some(Vec::new()), ..joining("a") },
        StreamsGroupHeartbeatRequest { topology: None, ..joining("a") },
        StreamsGroupHeartbeatRequest { standby_tasks: None, ..joining("a") },
        StreamsGroupHeartbeatRequest { rebalance_timeout_ms: -1, ..joining("a") },
        staying("", 1),
        staying("a", -2),
    ];
    for request in cases {
        assert_eq!(error(&mut bench, &request), ErrorCode::INVALID_REQUEST, "{request:?}");
    }
    assert!(bench.log.is_empty());
}

#[test]
fn a_member_that_keeps_its_tasks_too_long_is_removed() {
    let mut bench = start();
    let mut first = Thread::join(&mut bench, "a");
    let second = Thread::join(&mut bench, "b");
    first.beat(&mut bench);
    for _ in 0..3 {
        bench.wait(i64::from(REBALANCE_MS) / 3);
        assert_eq!(error(&mut bench, &staying("b", second.epoch)), ErrorCode::NONE);
        // It is alive, and never says that it has given up anything.
        error(&mut bench, &staying("a", first.epoch));
    }
    assert_eq!(error(&mut bench, &staying("a", first.epoch)), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(describe(&bench).members.len(), 1);
}

#[test]
fn protocols_do_not_mix_while_there_are_members() {
    let mut bench = start();
    let members = bench.stable(1);
    assert_eq!(error(&mut bench, &joining("a")), ErrorCode::GROUP_ID_NOT_FOUND);
    bench.leave(&[(&members[0], None)]);
    Thread::join(&mut bench, "a");
    assert_eq!(bench.join_now(&join("")).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(error(&mut bench, &staying("a", -1)), ErrorCode::NONE);
    let replayed = bench.replayed();
    assert_eq!(replayed.describe_streams_group(GROUP).unwrap().group_state, "Empty");
    let mut step = Step::default();
    assert_eq!(bench.coordinator.delete_group(GROUP, &mut step), Ok(()));
    bench.take(step);
    assert_eq!((bench.coordinator.groups_len(), bench.replayed().groups_len()), (0, 0));
}
