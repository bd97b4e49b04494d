//! Coordinator failover: the new coordinator restores its state from the log.

use barnabas_wire::ErrorCode;

use super::{Consumer, REBALANCE_MS, run_until_stable, send, set_topics, start};
use crate::GroupOutput;
use crate::fixture::Fixture;

fn move_coordinator(fixture: &mut Fixture) {
    fixture.coordinator = fixture.replayed();
    set_topics(fixture, 1, &[("t", 4)]);
    let mut output = GroupOutput::default();
    fixture.coordinator.loaded(fixture.now_ms, &mut output);
    fixture.collect_output(output);
}

#[test]
fn rebalance_continues_after_failover() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    a.heartbeat(&mut fixture);
    let epoch = b.epoch;
    move_coordinator(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    assert_eq!((a.partitions().len(), b.partitions().len()), (2, 2));
    assert_eq!((a.epoch, b.epoch), (epoch, epoch), "no member should have to rejoin");
}

#[test]
fn revocation_timeout_applies_after_failover() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    let unrevoked = a.minimal_heartbeat();
    send(&mut fixture, &unrevoked);
    move_coordinator(&mut fixture);
    for _ in 0..REBALANCE_MS / 10_000 {
        assert_eq!(send(&mut fixture, &unrevoked).response.error_code, ErrorCode::NONE);
        b.heartbeat(&mut fixture);
        fixture.advance(10_000);
    }
    assert_eq!(send(&mut fixture, &unrevoked).response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    run_until_stable(&mut fixture, &mut [&mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn failover_restarts_session_of_departed_static_member() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new_static("a", "one"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    let before = a.partitions();
    a.leave(&mut fixture, -2);
    fixture.advance(40_000);
    move_coordinator(&mut fixture);
    fixture.advance(40_000);
    let mut rejoined = Consumer::new_static("c", "one");
    assert_eq!(rejoined.join(&mut fixture).error_code, ErrorCode::NONE);
    assert_eq!(rejoined.partitions(), before);
}

#[test]
fn member_record_has_explicit_null() {
    let mut fixture = start();
    Consumer::new("a").join(&mut fixture);
    let member = fixture.log.iter().find(|record| record.key.starts_with(&[0, 5])).unwrap();
    assert!(member.value.as_ref().unwrap().ends_with(&[1, 0, 1, 0]));
}
