use barnabas_wire::ErrorCode;

use super::{Consumer, REBALANCE_MS, check_log, describe, send, set_topics, settle, start};

#[test]
fn the_partitions_of_a_member_that_leaves_go_to_the_others() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert_eq!(b.leave(&mut bench, -1), ErrorCode::NONE);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions().len(), 4);
    assert_eq!(a.leave(&mut bench, -1), ErrorCode::NONE);
    assert_eq!(describe(&bench).group_state, "Empty");
    assert_eq!(bench.coordinator.next_deadline(), Some(600_000), "only offsets can expire");
    check_log(&bench);
}

#[test]
fn a_silent_member_is_removed_after_its_session() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    bench.wait(44_999);
    a.beat(&mut bench);
    assert_eq!(describe(&bench).members.len(), 2);
    bench.wait(1);
    assert_eq!(describe(&bench).members.len(), 1);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions().len(), 4);
    assert_eq!(b.beat(&mut bench), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn a_config_of_the_group_sets_the_session_timeout() {
    let mut bench = start();
    let mut request = Consumer::new("a").complete();
    request.group_id = "patient".into();
    send(&mut bench, &request);
    bench.wait(59_999);
    let members = |bench: &crate::bench::Bench| {
        bench.coordinator.describe_consumer_group("patient").unwrap().members.len()
    };
    assert_eq!(members(&bench), 1);
    bench.wait(1);
    assert_eq!(members(&bench), 0);
}

#[test]
fn a_member_that_does_not_give_up_partitions_in_time_is_removed() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    let stubborn = a.short();
    for _ in 0..REBALANCE_MS / 10_000 {
        assert_eq!(send(&mut bench, &stubborn).response.error_code, ErrorCode::NONE);
        b.beat(&mut bench);
        assert!(b.partitions().is_empty());
        bench.wait(10_000);
    }
    assert_eq!(send(&mut bench, &stubborn).response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    settle(&mut bench, &mut [&mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn new_partitions_and_topics_are_assigned_with_the_next_heartbeat() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.topics.push("u".into());
    a.join(&mut bench);
    assert_eq!(a.partitions().len(), 4);
    set_topics(&mut bench, 2, &[("t", 6)]);
    a.beat(&mut bench);
    assert_eq!(a.partitions().len(), 6);
    set_topics(&mut bench, 3, &[("t", 6), ("u", 1)]);
    a.beat(&mut bench);
    assert_eq!(a.partitions().len(), 7);
    let epoch = a.epoch;
    set_topics(&mut bench, 4, &[("t", 6), ("u", 1), ("other", 1)]);
    a.beat(&mut bench);
    assert_eq!(a.epoch, epoch, "a topic of others is no reason");
}

#[test]
fn the_partitions_of_a_deleted_topic_are_taken_away() {
    let mut bench = start();
    set_topics(&mut bench, 1, &[("t", 4), ("u", 2)]);
    let mut a = Consumer::new("a");
    a.topics.push("u".into());
    a.join(&mut bench);
    assert_eq!(a.partitions().len(), 6);
    set_topics(&mut bench, 2, &[("t", 4)]);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1, 2, 3]);
}

#[test]
fn a_member_that_changes_its_topics_gives_up_the_old_ones() {
    let mut bench = start();
    set_topics(&mut bench, 1, &[("t", 4), ("u", 2)]);
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    a.topics = vec!["u".into()];
    let changed = send(&mut bench, &a.complete()).response;
    a.take(&changed);
    assert!(a.partitions().is_empty(), "it has to give up the others first");
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1]);
    check_log(&bench);
}
