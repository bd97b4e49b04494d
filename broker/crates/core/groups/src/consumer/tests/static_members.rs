use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;

use super::{Consumer, check_log, describe, send, set_topics, settle, start};

#[test]
fn a_static_member_that_comes_back_has_its_partitions_again() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::fixed("a", "one"), Consumer::fixed("b", "two"));
    a.join(&mut bench);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    let (before, epoch) = (a.partitions(), describe(&bench).group_epoch);
    assert_eq!(a.leave(&mut bench, -2), ErrorCode::NONE);
    bench.wait(10_000);
    b.beat(&mut bench);
    assert_eq!(b.partitions().len(), 2, "nobody gets what it left");
    let mut back = Consumer::fixed("c", "one");
    assert_eq!(back.join(&mut bench).error_code, ErrorCode::NONE);
    assert_eq!((back.partitions(), back.epoch), (before, epoch));
    assert_eq!(a.beat(&mut bench), ErrorCode::FENCED_INSTANCE_ID);
    check_log(&bench);
}

#[test]
fn an_instance_id_belongs_to_one_member_until_it_leaves() {
    let mut bench = start();
    let mut a = Consumer::fixed("a", "one");
    a.join(&mut bench);
    let mut second = Consumer::fixed("b", "one");
    assert_eq!(second.join(&mut bench).error_code, ErrorCode::UNRELEASED_INSTANCE_ID);
    assert_eq!(a.beat(&mut bench), ErrorCode::NONE);
    assert_eq!(a.leave(&mut bench, -1), ErrorCode::NONE);
    assert_eq!(second.join(&mut bench).error_code, ErrorCode::NONE);
}

#[test]
fn a_static_member_that_stays_away_is_removed_after_its_session() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::fixed("a", "one"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    a.leave(&mut bench, -2);
    bench.wait(30_000);
    b.beat(&mut bench);
    bench.wait(15_000);
    settle(&mut bench, &mut [&mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn a_static_member_that_leaves_during_a_rebalance_has_its_whole_session_to_come_back() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::fixed("a", "one"), Consumer::new("b"));
    let quick = ConsumerGroupHeartbeatRequest { rebalance_timeout_ms: 10_000, ..a.complete() };
    a.take(&send(&mut bench, &quick).response);
    b.join(&mut bench);
    a.beat(&mut bench);
    assert_eq!(a.leave(&mut bench, -2), ErrorCode::NONE);
    bench.wait(20_000);
    b.beat(&mut bench);
    assert_eq!(describe(&bench).members.len(), 2);
    assert_eq!(b.partitions().len(), 2, "what `a` had to give up is free");
}

#[test]
fn a_member_that_is_named_twice_leaves_once() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::fixed("a", "one"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    let left = bench.leave(&[("a", None), ("", Some("one"))]);
    assert!(left.members.iter().all(|member| member.error_code == ErrorCode::NONE));
    settle(&mut bench, &mut [&mut b]);
    let epoch = b.epoch;
    set_topics(&mut bench, 2, &[("t", 4), ("other", 1)]);
    b.beat(&mut bench);
    assert_eq!(b.epoch, epoch, "the topics of the group are the same");
}
