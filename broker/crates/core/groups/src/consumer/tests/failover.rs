//! Another broker becomes the coordinator: it knows what is in the log.

use barnabas_wire::ErrorCode;

use super::{Consumer, REBALANCE_MS, send, set_topics, settle, start};
use crate::Step;
use crate::bench::Bench;

fn move_coordinator(bench: &mut Bench) {
    bench.coordinator = bench.replayed();
    set_topics(bench, 1, &[("t", 4)]);
    let mut step = Step::default();
    bench.coordinator.loaded(bench.now_ms, &mut step);
    bench.take(step);
}

#[test]
fn members_go_on_with_a_rebalance() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    a.beat(&mut bench);
    let epoch = b.epoch;
    move_coordinator(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert_eq!((a.partitions().len(), b.partitions().len()), (2, 2));
    assert_eq!((a.epoch, b.epoch), (epoch, epoch), "nobody has to begin anew");
}

#[test]
fn a_member_still_has_to_give_up_partitions_in_time() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    let stubborn = a.short();
    send(&mut bench, &stubborn);
    move_coordinator(&mut bench);
    for _ in 0..REBALANCE_MS / 10_000 {
        assert_eq!(send(&mut bench, &stubborn).response.error_code, ErrorCode::NONE);
        b.beat(&mut bench);
        bench.wait(10_000);
    }
    assert_eq!(send(&mut bench, &stubborn).response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    settle(&mut bench, &mut [&mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn a_static_member_that_is_away_has_a_whole_session_to_come_back() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::fixed("a", "one"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    let before = a.partitions();
    a.leave(&mut bench, -2);
    bench.wait(40_000);
    move_coordinator(&mut bench);
    bench.wait(40_000);
    let mut back = Consumer::fixed("c", "one");
    assert_eq!(back.join(&mut bench).error_code, ErrorCode::NONE);
    assert_eq!(back.partitions(), before);
}
