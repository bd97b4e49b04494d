use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;

use super::{Consumer, assert_replay_matches, describe, run_until_stable, send, set_topics, start};

#[test]
fn rejoining_static_member_keeps_partitions() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new_static("a", "one"), Consumer::new_static("b", "two"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    let (before, epoch) = (a.partitions(), describe(&fixture).group_epoch);
    assert_eq!(a.leave(&mut fixture, -2), ErrorCode::NONE);
    fixture.advance(10_000);
    b.heartbeat(&mut fixture);
    assert_eq!(b.partitions().len(), 2, "the partitions of `a` stay reserved");
    let mut rejoined = Consumer::new_static("c", "one");
    assert_eq!(rejoined.join(&mut fixture).error_code, ErrorCode::NONE);
    assert_eq!((rejoined.partitions(), rejoined.epoch), (before, epoch));
    assert_eq!(a.heartbeat(&mut fixture), ErrorCode::FENCED_INSTANCE_ID);
    assert_replay_matches(&fixture);
}

#[test]
fn rejects_unreleased_instance_id() {
    let mut fixture = start();
    let mut a = Consumer::new_static("a", "one");
    a.join(&mut fixture);
    let mut second = Consumer::new_static("b", "one");
    assert_eq!(second.join(&mut fixture).error_code, ErrorCode::UNRELEASED_INSTANCE_ID);
    assert_eq!(a.heartbeat(&mut fixture), ErrorCode::NONE);
    assert_eq!(a.leave(&mut fixture, -1), ErrorCode::NONE);
    assert_eq!(second.join(&mut fixture).error_code, ErrorCode::NONE);
}

#[test]
fn departed_static_member_expires_after_session_timeout() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new_static("a", "one"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    a.leave(&mut fixture, -2);
    fixture.advance(30_000);
    b.heartbeat(&mut fixture);
    fixture.advance(15_000);
    run_until_stable(&mut fixture, &mut [&mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn static_leave_cancels_rebalance_timeout() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new_static("a", "one"), Consumer::new("b"));
    let request =
        ConsumerGroupHeartbeatRequest { rebalance_timeout_ms: 10_000, ..a.full_heartbeat() };
    a.apply_response(&send(&mut fixture, &request).response);
    b.join(&mut fixture);
    a.heartbeat(&mut fixture);
    assert_eq!(a.leave(&mut fixture, -2), ErrorCode::NONE);
    fixture.advance(20_000);
    b.heartbeat(&mut fixture);
    assert_eq!(describe(&fixture).members.len(), 2);
    assert_eq!(b.partitions().len(), 2, "the partitions that `a` was revoking are released");
}

#[test]
fn deduplicates_members_in_leave_request() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new_static("a", "one"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    let response = fixture.leave(&[("a", None), ("", Some("one"))]);
    assert!(response.members.iter().all(|member| member.error_code == ErrorCode::NONE));
    run_until_stable(&mut fixture, &mut [&mut b]);
    let epoch = b.epoch;
    set_topics(&mut fixture, 2, &[("t", 4), ("other", 1)]);
    b.heartbeat(&mut fixture);
    assert_eq!(b.epoch, epoch, "an unsubscribed topic must not bump the epoch");
}
