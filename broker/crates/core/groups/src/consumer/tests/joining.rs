use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use barnabas_wire::api::list_groups::ListGroupsRequest;

use super::{Consumer, check_log, describe, send, settle, start};
use crate::bench::{Bench, GROUP};
use crate::{Config, ConsumerConfig};

#[test]
fn the_first_member_gets_all_partitions_at_once() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    let response = a.join(&mut bench);
    assert_eq!((response.error_code, response.heartbeat_interval_ms), (ErrorCode::NONE, 5_000));
    assert_eq!(a.partitions(), [0, 1, 2, 3]);
    let described = describe(&bench);
    assert_eq!((described.group_epoch, described.assignment_epoch), (a.epoch, a.epoch));
    assert_eq!(
        (described.group_state.as_str(), described.assignor_name.as_str()),
        ("Stable", "uniform")
    );
    let listed = bench.coordinator.list_groups(&ListGroupsRequest::default());
    assert_eq!((listed[0].group_id.as_str(), listed[0].group_type.as_str()), (GROUP, "consumer"));
    let census = bench.coordinator.census();
    assert_eq!(census.groups.into_iter().collect::<Vec<_>>(), [(("consumer", "Stable"), 1)]);
    assert_eq!(census.events.consumer_rebalances, 1);
    check_log(&bench);
}

#[test]
fn a_heartbeat_that_changes_nothing_writes_nothing() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    let written = bench.log.len();
    for _ in 0..3 {
        bench.wait(5_000);
        assert_eq!(a.beat(&mut bench), ErrorCode::NONE);
    }
    assert_eq!(bench.log.len(), written);
}

#[test]
fn a_second_member_gets_partitions_when_the_first_has_given_them_up() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    assert!(b.partitions().is_empty());
    // `a` hears what it has to give up, and still has it.
    a.beat(&mut bench);
    b.beat(&mut bench);
    assert!(b.partitions().is_empty());
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert_eq!((a.partitions().len(), b.partitions().len()), (2, 2));
    assert_eq!(a.epoch, b.epoch);
    check_log(&bench);
}

#[test]
fn members_that_come_soon_after_each_other_share_an_assignment() {
    let mut bench = Bench::new();
    super::set_topics(&mut bench, 1, &[("t", 4)]);
    bench.wait(10_000);
    let mut members = ["a", "b", "c", "d"].map(Consumer::new);
    for member in &mut members {
        member.join(&mut bench);
    }
    assert_eq!(members[0].partitions().len(), 4, "nobody else was there");
    assert_eq!(describe(&bench).group_state, "Assigning");
    bench.wait(1_000);
    let [a, b, c, d] = &mut members;
    settle(&mut bench, &mut [a, b, c, d]);
    assert!(members.iter().all(|member| member.partitions().len() == 1));
}

#[test]
fn a_member_with_another_epoch_has_to_join_again() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    let epoch = a.epoch;
    for wrong in [epoch + 1, epoch - 1] {
        a.epoch = wrong;
        assert_eq!(a.beat(&mut bench), ErrorCode::FENCED_MEMBER_EPOCH);
    }
    assert_eq!(a.join(&mut bench).error_code, ErrorCode::NONE);
    assert_eq!(a.partitions().len(), 4);
}

#[test]
fn a_member_that_missed_an_answer_may_send_its_last_epoch_again() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    b.join(&mut bench);
    a.beat(&mut bench);
    let again = a.short();
    a.beat(&mut bench);
    let before = again.member_epoch;
    assert!(a.epoch > before, "it has given up what it had to");
    assert_eq!(send(&mut bench, &again).response.error_code, ErrorCode::NONE);
}

#[test]
fn unknown_members_and_groups_are_distinguished() {
    let mut bench = start();
    let mut stranger = Consumer::new("x");
    stranger.epoch = 1;
    assert_eq!(stranger.beat(&mut bench), ErrorCode::GROUP_ID_NOT_FOUND);
    Consumer::new("a").join(&mut bench);
    assert_eq!(stranger.beat(&mut bench), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn incomplete_requests_are_refused_and_change_nothing() {
    let mut bench = start();
    let complete = Consumer::new("a").complete();
    let refused: [(ConsumerGroupHeartbeatRequest, ErrorCode); 5] = [
        (
            ConsumerGroupHeartbeatRequest { member_id: String::new(), ..complete.clone() },
            ErrorCode::INVALID_REQUEST,
        ),
        (
            ConsumerGroupHeartbeatRequest { rebalance_timeout_ms: -1, ..complete.clone() },
            ErrorCode::INVALID_REQUEST,
        ),
        (
            ConsumerGroupHeartbeatRequest { topic_partitions: None, ..complete.clone() },
            ErrorCode::INVALID_REQUEST,
        ),
        (
            ConsumerGroupHeartbeatRequest { member_epoch: -3, ..complete.clone() },
            ErrorCode::INVALID_REQUEST,
        ),
        (
            ConsumerGroupHeartbeatRequest { server_assignor: Some("sticky".into()), ..complete },
            ErrorCode::UNSUPPORTED_ASSIGNOR,
        ),
    ];
    for (request, error) in refused {
        let response = send(&mut bench, &request).response;
        assert_eq!(response.error_code, error, "{request:?}");
        assert!(response.error_message.is_some());
    }
    assert_eq!((bench.coordinator.groups_len(), bench.log.len()), (0, 0));
}

#[test]
fn a_full_group_takes_nobody_else() {
    let consumer = ConsumerConfig { max_size: 1, ..ConsumerConfig::default() };
    let mut bench = Bench::with(Config { consumer, ..Config::default() });
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    assert_eq!(b.join(&mut bench).error_code, ErrorCode::GROUP_MAX_SIZE_REACHED);
    assert_eq!(a.beat(&mut bench), ErrorCode::NONE);
}

#[test]
fn most_members_choose_the_assignor() {
    let mut bench = start();
    for (id, assignor) in [("a", "range"), ("b", "uniform"), ("c", "range")] {
        let request = ConsumerGroupHeartbeatRequest {
            server_assignor: Some(assignor.into()),
            ..Consumer::new(id).complete()
        };
        assert_eq!(send(&mut bench, &request).response.error_code, ErrorCode::NONE);
    }
    assert_eq!(describe(&bench).assignor_name, "range");
}
