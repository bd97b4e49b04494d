mod offsets;

use std::collections::BTreeMap;

use barnabas_wire::api::share_group_describe::DescribedGroup;
use barnabas_wire::api::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::assignment::Partitions;
use crate::fixture::{Fixture, GROUP, id, join, set_topics};
use crate::{Client, Config, GroupOutput, InitialStates, ShareConfig, ShareHeartbeat};

/// Creates a coordinator with no assignment interval and a topic `t` of two partitions.
fn start() -> Fixture {
    let share = ShareConfig { assignment_interval_ms: 0, max_size: 3, ..ShareConfig::default() };
    let mut fixture = Fixture::with_config(Config { share, ..Config::default() });
    set_topics(&mut fixture, 1, &[("t", 2)]);
    fixture
}

fn request(member: &str, epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch: epoch,
        ..ShareGroupHeartbeatRequest::default()
    }
}

fn send(fixture: &mut Fixture, request: &ShareGroupHeartbeatRequest) -> ShareHeartbeat {
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 1 };
    let now_ms = fixture.now_ms;
    if let Some(response) = fixture.coordinator.try_fast_share_heartbeat(request, &client, now_ms) {
        return ShareHeartbeat { response, ..ShareHeartbeat::default() };
    }
    let mut output = GroupOutput::default();
    let result = fixture.coordinator.share_heartbeat(request, &client, now_ms, &mut output);
    fixture.collect_output(output);
    result
}

fn join_group(fixture: &mut Fixture, member: &str) -> ShareHeartbeat {
    let topics = Some(vec!["t".to_owned()]);
    let request =
        ShareGroupHeartbeatRequest { subscribed_topic_names: topics, ..request(member, 0) };
    send(fixture, &request)
}

fn heartbeat(fixture: &mut Fixture, member: &str, epoch: i32) -> ShareGroupHeartbeatResponse {
    send(fixture, &request(member, epoch)).response
}

/// Simulates the share coordinator accepting or rejecting an initialization.
fn initialize(fixture: &mut Fixture, requested: &InitialStates, is_granted: bool) {
    let requested = requested.start_offsets.iter();
    let requested: Partitions =
        requested.map(|(topic, offsets)| (*topic, offsets.keys().copied().collect())).collect();
    let none = Partitions::new();
    let (initialized, rejected) =
        if is_granted { (&requested, &none) } else { (&none, &requested) };
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let result = fixture.coordinator.complete_share_initialization(
        GROUP,
        initialized,
        rejected,
        now_ms,
        &mut output,
    );
    assert_eq!(result, Ok(()));
    fixture.collect_output(output);
}

/// A group with a member `a`, which has both partitions; returns its epoch.
fn with_one_member(fixture: &mut Fixture) -> i32 {
    let joined = join_group(fixture, "a");
    initialize(fixture, &joined.uninitialized, true);
    let response = heartbeat(fixture, "a", joined.response.member_epoch);
    assert_eq!(partition_ids(response.assignment.as_ref()), [0, 1]);
    response.member_epoch
}

/// Start offsets for partitions of `t`.
fn start_offsets(offsets: &[(i32, i64)]) -> BTreeMap<Uuid, BTreeMap<i32, i64>> {
    BTreeMap::from([(id("t"), offsets.iter().copied().collect())])
}

fn partition_ids(assignment: Option<&Assignment>) -> Vec<i32> {
    let topics = assignment.into_iter().flat_map(|assignment| &assignment.topic_partitions);
    topics.flat_map(|topic| topic.partitions.iter().copied()).collect()
}

fn describe(fixture: &Fixture) -> DescribedGroup {
    fixture.coordinator.describe_share_group(GROUP).expect("share group should exist")
}

#[test]
fn assigns_partitions_after_initialization() {
    let mut fixture = start();
    let joined = join_group(&mut fixture, "a");
    assert_eq!(joined.response.error_code, ErrorCode::NONE);
    assert_eq!(joined.response.assignment, Some(Assignment::default()));
    assert_eq!(joined.uninitialized.start_offsets, start_offsets(&[(0, -1), (1, -1)]));
    let epoch = joined.response.member_epoch;
    assert_eq!(joined.uninitialized.epoch, epoch);
    assert_eq!(heartbeat(&mut fixture, "a", epoch).assignment, None, "there is no state yet");
    initialize(&mut fixture, &joined.uninitialized, true);
    let response = heartbeat(&mut fixture, "a", epoch);
    let all = TopicPartitions { topic_id: id("t"), partitions: vec![0, 1] };
    assert_eq!(response.assignment, Some(Assignment { topic_partitions: vec![all] }));
    let records = fixture.log.len();
    for _ in 0..3 {
        let repeated = heartbeat(&mut fixture, "a", response.member_epoch);
        assert_eq!((repeated.member_epoch, repeated.assignment), (response.member_epoch, None));
    }
    assert_eq!(fixture.log.len(), records, "unchanged heartbeats should write no records");
}

#[test]
fn shares_and_reassigns_partitions() {
    let mut fixture = start();
    let epoch = with_one_member(&mut fixture);
    for member in ["b", "c"] {
        let joined = join_group(&mut fixture, member);
        assert!(!partition_ids(joined.response.assignment.as_ref()).is_empty(), "{member}");
        assert!(joined.uninitialized.start_offsets.is_empty(), "should be initialized");
    }
    let full = join_group(&mut fixture, "d").response.error_code;
    assert_eq!(full, ErrorCode::GROUP_MAX_SIZE_REACHED);
    assert_eq!(heartbeat(&mut fixture, "b", -1).error_code, ErrorCode::NONE);
    assert_eq!(heartbeat(&mut fixture, "b", 1).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    // The members stop sending heartbeats and expire in turn.
    fixture.advance(44_999);
    let response = heartbeat(&mut fixture, "a", epoch);
    assert_eq!(response.error_code, ErrorCode::NONE);
    fixture.advance(1);
    let response = heartbeat(&mut fixture, "a", response.member_epoch);
    assert_eq!(response.error_code, ErrorCode::NONE);
    let described = describe(&fixture);
    assert_eq!((described.group_state.as_str(), described.members.len()), ("Stable", 1));
    let partitions = &described.members[0].assignment.topic_partitions[0].partitions;
    assert_eq!(*partitions, [0, 1]);
    fixture.advance(45_000);
    assert_eq!(describe(&fixture).group_state, "Empty");
    fixture.advance(30 * 24 * 60 * 60 * 1_000);
    assert_eq!(describe(&fixture).group_state, "Empty", "share groups do not expire");
}

#[test]
fn counts_epoch_bumps_as_rebalances() {
    let mut fixture = start();
    with_one_member(&mut fixture);
    let stats = fixture.coordinator.stats();
    assert_eq!(stats.groups.into_iter().collect::<Vec<_>>(), [(("share", "Stable"), 1)]);
    // The first epoch is that of the empty group.
    let epochs = u64::from(describe(&fixture).group_epoch.unsigned_abs());
    assert_eq!(stats.events.share_rebalances, epochs - 1);
}

#[test]
fn accepts_only_current_or_previous_epoch() {
    let mut fixture = start();
    let epoch = with_one_member(&mut fixture);
    assert_eq!(heartbeat(&mut fixture, "a", epoch - 1).member_epoch, epoch);
    assert_eq!(heartbeat(&mut fixture, "a", epoch + 1).error_code, ErrorCode::FENCED_MEMBER_EPOCH);
    assert_eq!(heartbeat(&mut fixture, "a", epoch - 2).error_code, ErrorCode::FENCED_MEMBER_EPOCH);
    let repeated = join_group(&mut fixture, "a").response;
    assert_eq!(
        (repeated.member_epoch, partition_ids(repeated.assignment.as_ref())),
        (epoch, vec![0, 1])
    );
}

#[test]
fn rejects_incomplete_requests() {
    let mut fixture = start();
    let topics = Some(vec!["t".to_owned()]);
    let complete = ShareGroupHeartbeatRequest { subscribed_topic_names: topics, ..request("a", 0) };
    for invalid in [
        ShareGroupHeartbeatRequest { group_id: String::new(), ..complete.clone() },
        ShareGroupHeartbeatRequest { member_id: String::new(), ..complete.clone() },
        ShareGroupHeartbeatRequest { member_id: "a".repeat(37), ..complete.clone() },
        ShareGroupHeartbeatRequest { rack_id: Some(String::new()), ..complete.clone() },
        ShareGroupHeartbeatRequest { subscribed_topic_names: None, ..complete.clone() },
        ShareGroupHeartbeatRequest { member_epoch: -2, ..complete },
    ] {
        assert_eq!(send(&mut fixture, &invalid).response.error_code, ErrorCode::INVALID_REQUEST);
    }
    assert_eq!(heartbeat(&mut fixture, "a", 1).error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(fixture.coordinator.groups_len(), 0);
}

#[test]
fn retries_initialization_after_rejection_or_timeout() {
    let mut fixture = start();
    let joined = join_group(&mut fixture, "a");
    let next = request("a", joined.response.member_epoch);
    let retries =
        |fixture: &mut Fixture| !send(fixture, &next).uninitialized.start_offsets.is_empty();
    assert!(!retries(&mut fixture), "the request may still be in flight");
    initialize(&mut fixture, &joined.uninitialized, false);
    assert!(retries(&mut fixture));
    fixture.advance(29_999);
    assert!(!retries(&mut fixture));
    fixture.advance(1);
    assert!(retries(&mut fixture));
}

#[test]
fn retry_of_original_partition_keeps_offset_reset() {
    let mut fixture = start();
    let epoch = join_group(&mut fixture, "a").response.member_epoch;
    for (partition, is_granted) in [(0, true), (1, false)] {
        let part = InitialStates { epoch, start_offsets: start_offsets(&[(partition, -1)]) };
        initialize(&mut fixture, &part, is_granted);
    }
    set_topics(&mut fixture, 2, &[("t", 3)]);
    let retried = send(&mut fixture, &request("a", epoch)).uninitialized;
    assert_eq!(retried.start_offsets, start_offsets(&[(1, -1), (2, 0)]));
}

#[test]
fn starts_added_partitions_at_first_record() {
    let mut fixture = start();
    let epoch = with_one_member(&mut fixture);
    set_topics(&mut fixture, 2, &[("t", 3)]);
    let extended = send(&mut fixture, &request("a", epoch));
    assert_eq!(extended.uninitialized.start_offsets, start_offsets(&[(2, 0)]));
    initialize(&mut fixture, &extended.uninitialized, true);
    let response = heartbeat(&mut fixture, "a", extended.response.member_epoch);
    assert_eq!(partition_ids(response.assignment.as_ref()), [0, 1, 2]);
}

#[test]
fn state_survives_failover() {
    let mut fixture = start();
    let epoch = with_one_member(&mut fixture);
    let before = describe(&fixture);
    fixture.coordinator = fixture.replayed();
    set_topics(&mut fixture, 1, &[("t", 2)]);
    let mut output = GroupOutput::default();
    fixture.coordinator.loaded(fixture.now_ms, &mut output);
    fixture.collect_output(output);
    assert_eq!(describe(&fixture), before);
    let response = heartbeat(&mut fixture, "a", epoch);
    assert_eq!((response.member_epoch, response.assignment), (epoch, None));
    fixture.advance(45_000);
    assert_eq!(describe(&fixture).group_state, "Empty");
}

#[test]
fn rejects_other_protocols() {
    let mut fixture = start();
    let epoch = with_one_member(&mut fixture);
    let rejected = fixture.join_now(&join(""));
    assert_eq!(rejected.error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(fixture.commit("a", epoch, 5), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(fixture.state(), "Dead", "DescribeGroups covers classic groups only");
    let mut others = Fixture::new();
    others.stable_group(1);
    let rejected = join_group(&mut others, "a").response.error_code;
    assert_eq!(rejected, ErrorCode::GROUP_ID_NOT_FOUND);
}
