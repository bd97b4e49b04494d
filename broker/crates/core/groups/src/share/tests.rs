mod offsets;

use std::collections::BTreeMap;

use barnabas_wire::api::share_group_describe::DescribedGroup;
use barnabas_wire::api::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::assignment::Partitions;
use crate::bench::{Bench, GROUP, id, join, set_topics};
use crate::{Client, Config, InitialStates, ShareConfig, ShareHeartbeat, Step};

/// A coordinator that assigns at once, with a topic `t` of two partitions.
fn start() -> Bench {
    let share = ShareConfig { assignment_interval_ms: 0, max_size: 3, ..ShareConfig::default() };
    let mut bench = Bench::with(Config { share, ..Config::default() });
    set_topics(&mut bench, 1, &[("t", 2)]);
    bench
}

fn request(member: &str, epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch: epoch,
        ..ShareGroupHeartbeatRequest::default()
    }
}

fn send(bench: &mut Bench, request: &ShareGroupHeartbeatRequest) -> ShareHeartbeat {
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 1 };
    let now_ms = bench.now_ms;
    if let Some(response) = bench.coordinator.quiet_share_heartbeat(request, &client, now_ms) {
        return ShareHeartbeat { response, ..ShareHeartbeat::default() };
    }
    let mut step = Step::default();
    let answer = bench.coordinator.share_heartbeat(request, &client, now_ms, &mut step);
    bench.take(step);
    answer
}

fn join_group(bench: &mut Bench, member: &str) -> ShareHeartbeat {
    let topics = Some(vec!["t".to_owned()]);
    let request =
        ShareGroupHeartbeatRequest { subscribed_topic_names: topics, ..request(member, 0) };
    send(bench, &request)
}

fn beat(bench: &mut Bench, member: &str, epoch: i32) -> ShareGroupHeartbeatResponse {
    send(bench, &request(member, epoch)).response
}

/// The share coordinator gives partitions their state, or does not.
fn answer(bench: &mut Bench, asked: &InitialStates, is_granted: bool) {
    let asked = asked.start_offsets.iter();
    let asked: Partitions =
        asked.map(|(topic, offsets)| (*topic, offsets.keys().copied().collect())).collect();
    let none = Partitions::new();
    let (initialized, refused) = if is_granted { (&asked, &none) } else { (&none, &asked) };
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let taken = bench.coordinator.take_share_states(GROUP, initialized, refused, now_ms, &mut step);
    assert_eq!(taken, Ok(()));
    bench.take(step);
}

/// A group with a member `a`, which has both partitions; returns its epoch.
fn with_one_member(bench: &mut Bench) -> i32 {
    let joined = join_group(bench, "a");
    answer(bench, &joined.uninitialized, true);
    let response = beat(bench, "a", joined.response.member_epoch);
    assert_eq!(numbers(response.assignment.as_ref()), [0, 1]);
    response.member_epoch
}

/// First offsets of partitions of `t`.
fn start_offsets(of_partitions: &[(i32, i64)]) -> BTreeMap<Uuid, BTreeMap<i32, i64>> {
    BTreeMap::from([(id("t"), of_partitions.iter().copied().collect())])
}

fn numbers(assignment: Option<&Assignment>) -> Vec<i32> {
    let topics = assignment.into_iter().flat_map(|assignment| &assignment.topic_partitions);
    topics.flat_map(|topic| topic.partitions.iter().copied()).collect()
}

fn describe(bench: &Bench) -> DescribedGroup {
    bench.coordinator.describe_share_group(GROUP).expect("a share group")
}

#[test]
fn a_member_gets_partitions_when_they_have_state() {
    let mut bench = start();
    let joined = join_group(&mut bench, "a");
    assert_eq!(joined.response.error_code, ErrorCode::NONE);
    assert_eq!(joined.response.assignment, Some(Assignment::default()));
    assert_eq!(joined.uninitialized.start_offsets, start_offsets(&[(0, -1), (1, -1)]));
    let epoch = joined.response.member_epoch;
    assert_eq!(joined.uninitialized.epoch, epoch);
    assert_eq!(beat(&mut bench, "a", epoch).assignment, None, "there is no state yet");
    answer(&mut bench, &joined.uninitialized, true);
    let response = beat(&mut bench, "a", epoch);
    let all = TopicPartitions { topic_id: id("t"), partitions: vec![0, 1] };
    assert_eq!(response.assignment, Some(Assignment { topic_partitions: vec![all] }));
    let records = bench.log.len();
    for _ in 0..3 {
        let again = beat(&mut bench, "a", response.member_epoch);
        assert_eq!((again.member_epoch, again.assignment), (response.member_epoch, None));
    }
    assert_eq!(bench.log.len(), records, "nothing has changed");
}

#[test]
fn members_share_partitions_and_leave_them_to_others() {
    let mut bench = start();
    let epoch = with_one_member(&mut bench);
    for member in ["b", "c"] {
        let joined = join_group(&mut bench, member);
        assert!(!numbers(joined.response.assignment.as_ref()).is_empty(), "{member}");
        assert!(joined.uninitialized.start_offsets.is_empty(), "all have state");
    }
    let full = join_group(&mut bench, "d").response.error_code;
    assert_eq!(full, ErrorCode::GROUP_MAX_SIZE_REACHED);
    assert_eq!(beat(&mut bench, "b", -1).error_code, ErrorCode::NONE);
    assert_eq!(beat(&mut bench, "b", 1).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    // Nothing is heard of the others: one after the other is removed.
    bench.wait(44_999);
    let response = beat(&mut bench, "a", epoch);
    assert_eq!(response.error_code, ErrorCode::NONE);
    bench.wait(1);
    let response = beat(&mut bench, "a", response.member_epoch);
    assert_eq!(response.error_code, ErrorCode::NONE);
    let described = describe(&bench);
    assert_eq!((described.group_state.as_str(), described.members.len()), ("Stable", 1));
    let partitions = &described.members[0].assignment.topic_partitions[0].partitions;
    assert_eq!(*partitions, [0, 1]);
    bench.wait(45_000);
    assert_eq!(describe(&bench).group_state, "Empty");
    bench.wait(30 * 24 * 60 * 60 * 1_000);
    assert_eq!(describe(&bench).group_state, "Empty", "it stays until somebody deletes it");
}

#[test]
fn each_new_epoch_counts_as_a_rebalance() {
    let mut bench = start();
    with_one_member(&mut bench);
    let census = bench.coordinator.census();
    assert_eq!(census.groups.into_iter().collect::<Vec<_>>(), [(("share", "Stable"), 1)]);
    // The first epoch is that of the empty group.
    let epochs = u64::from(describe(&bench).group_epoch.unsigned_abs());
    assert_eq!(census.events.share_rebalances, epochs - 1);
}

#[test]
fn only_the_epoch_before_may_come_late() {
    let mut bench = start();
    let epoch = with_one_member(&mut bench);
    assert_eq!(beat(&mut bench, "a", epoch - 1).member_epoch, epoch);
    assert_eq!(beat(&mut bench, "a", epoch + 1).error_code, ErrorCode::FENCED_MEMBER_EPOCH);
    assert_eq!(beat(&mut bench, "a", epoch - 2).error_code, ErrorCode::FENCED_MEMBER_EPOCH);
    let again = join_group(&mut bench, "a").response;
    assert_eq!((again.member_epoch, numbers(again.assignment.as_ref())), (epoch, vec![0, 1]));
}

#[test]
fn incomplete_requests_are_refused() {
    let mut bench = start();
    let topics = Some(vec!["t".to_owned()]);
    let complete = ShareGroupHeartbeatRequest { subscribed_topic_names: topics, ..request("a", 0) };
    for wrong in [
        ShareGroupHeartbeatRequest { group_id: String::new(), ..complete.clone() },
        ShareGroupHeartbeatRequest { member_id: String::new(), ..complete.clone() },
        ShareGroupHeartbeatRequest { member_id: "a".repeat(37), ..complete.clone() },
        ShareGroupHeartbeatRequest { rack_id: Some(String::new()), ..complete.clone() },
        ShareGroupHeartbeatRequest { subscribed_topic_names: None, ..complete.clone() },
        ShareGroupHeartbeatRequest { member_epoch: -2, ..complete },
    ] {
        assert_eq!(send(&mut bench, &wrong).response.error_code, ErrorCode::INVALID_REQUEST);
    }
    assert_eq!(beat(&mut bench, "a", 1).error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(bench.coordinator.groups_len(), 0);
}

#[test]
fn state_is_asked_for_again_when_it_was_refused_or_nobody_has_answered() {
    let mut bench = start();
    let joined = join_group(&mut bench, "a");
    let next = request("a", joined.response.member_epoch);
    let asks = |bench: &mut Bench| !send(bench, &next).uninitialized.start_offsets.is_empty();
    assert!(!asks(&mut bench), "the answer may be on its way");
    answer(&mut bench, &joined.uninitialized, false);
    assert!(asks(&mut bench));
    bench.wait(29_999);
    assert!(!asks(&mut bench));
    bench.wait(1);
    assert!(asks(&mut bench));
}

#[test]
fn partitions_that_are_added_get_state_too() {
    let mut bench = start();
    let epoch = with_one_member(&mut bench);
    set_topics(&mut bench, 2, &[("t", 3)]);
    let extended = send(&mut bench, &request("a", epoch));
    assert_eq!(extended.uninitialized.start_offsets, start_offsets(&[(2, -1)]));
    answer(&mut bench, &extended.uninitialized, true);
    let response = beat(&mut bench, "a", extended.response.member_epoch);
    assert_eq!(numbers(response.assignment.as_ref()), [0, 1, 2]);
}

#[test]
fn another_coordinator_goes_on_from_the_log() {
    let mut bench = start();
    let epoch = with_one_member(&mut bench);
    let before = describe(&bench);
    bench.coordinator = bench.replayed();
    set_topics(&mut bench, 1, &[("t", 2)]);
    let mut step = Step::default();
    bench.coordinator.loaded(bench.now_ms, &mut step);
    bench.take(step);
    assert_eq!(describe(&bench), before);
    let response = beat(&mut bench, "a", epoch);
    assert_eq!((response.member_epoch, response.assignment), (epoch, None));
    bench.wait(45_000);
    assert_eq!(describe(&bench).group_state, "Empty");
}

#[test]
fn other_protocols_are_kept_out() {
    let mut bench = start();
    let epoch = with_one_member(&mut bench);
    let refused = bench.join_now(&join(""));
    assert_eq!(refused.error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(bench.commit("a", epoch, 5), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(bench.state(), "Dead", "clients ask with another API");
    let mut others = Bench::new();
    others.stable(1);
    let refused = join_group(&mut others, "a").response.error_code;
    assert_eq!(refused, ErrorCode::GROUP_ID_NOT_FOUND);
}
