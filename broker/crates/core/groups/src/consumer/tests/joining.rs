use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use barnabas_wire::api::list_groups::ListGroupsRequest;

use super::{Consumer, assert_replay_matches, describe, run_until_stable, send, start};
use crate::fixture::{Fixture, GROUP};
use crate::{Config, ConsumerConfig};

#[test]
fn assigns_all_partitions_to_first_member() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    let response = a.join(&mut fixture);
    assert_eq!((response.error_code, response.heartbeat_interval_ms), (ErrorCode::NONE, 5_000));
    assert_eq!(a.partitions(), [0, 1, 2, 3]);
    let described = describe(&fixture);
    assert_eq!((described.group_epoch, described.assignment_epoch), (a.epoch, a.epoch));
    assert_eq!(
        (described.group_state.as_str(), described.assignor_name.as_str()),
        ("Stable", "uniform")
    );
    let listed = fixture.coordinator.list_groups(&ListGroupsRequest::default());
    assert_eq!((listed[0].group_id.as_str(), listed[0].group_type.as_str()), (GROUP, "consumer"));
    let stats = fixture.coordinator.stats();
    assert_eq!(stats.groups.into_iter().collect::<Vec<_>>(), [(("consumer", "Stable"), 1)]);
    assert_eq!(stats.events.consumer_rebalances, 1);
    assert_replay_matches(&fixture);
}

#[test]
fn unchanged_heartbeat_writes_no_records() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    let written = fixture.log.len();
    for _ in 0..3 {
        fixture.advance(5_000);
        assert_eq!(a.heartbeat(&mut fixture), ErrorCode::NONE);
    }
    assert_eq!(fixture.log.len(), written);
}

#[test]
fn second_member_gets_partitions_after_revocation() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    assert!(b.partitions().is_empty());
    // `a` receives the revocation but has not acknowledged it yet.
    a.heartbeat(&mut fixture);
    b.heartbeat(&mut fixture);
    assert!(b.partitions().is_empty());
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    assert_eq!((a.partitions().len(), b.partitions().len()), (2, 2));
    assert_eq!(a.epoch, b.epoch);
    assert_replay_matches(&fixture);
}

#[test]
fn assignment_interval_batches_joins() {
    let mut fixture = Fixture::new();
    super::set_topics(&mut fixture, 1, &[("t", 4)]);
    fixture.advance(10_000);
    let mut members = ["a", "b", "c", "d"].map(Consumer::new);
    for member in &mut members {
        member.join(&mut fixture);
    }
    assert_eq!(members[0].partitions().len(), 4, "the first member was alone when assigned");
    assert_eq!(describe(&fixture).group_state, "Assigning");
    fixture.advance(1_000);
    let [a, b, c, d] = &mut members;
    run_until_stable(&mut fixture, &mut [a, b, c, d]);
    assert!(members.iter().all(|member| member.partitions().len() == 1));
}

#[test]
fn fences_wrong_member_epoch() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    let epoch = a.epoch;
    for wrong in [epoch + 1, epoch - 1] {
        a.epoch = wrong;
        assert_eq!(a.heartbeat(&mut fixture), ErrorCode::FENCED_MEMBER_EPOCH);
    }
    assert_eq!(a.join(&mut fixture).error_code, ErrorCode::NONE);
    assert_eq!(a.partitions().len(), 4);
}

#[test]
fn accepts_previous_epoch_after_lost_response() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    b.join(&mut fixture);
    a.heartbeat(&mut fixture);
    let retry = a.minimal_heartbeat();
    a.heartbeat(&mut fixture);
    let before = retry.member_epoch;
    assert!(a.epoch > before, "the revocation should be complete");
    assert_eq!(send(&mut fixture, &retry).response.error_code, ErrorCode::NONE);
}

#[test]
fn unknown_members_and_groups_are_distinguished() {
    let mut fixture = start();
    let mut unknown = Consumer::new("x");
    unknown.epoch = 1;
    assert_eq!(unknown.heartbeat(&mut fixture), ErrorCode::GROUP_ID_NOT_FOUND);
    Consumer::new("a").join(&mut fixture);
    assert_eq!(unknown.heartbeat(&mut fixture), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn rejects_incomplete_requests() {
    let mut fixture = start();
    let complete = Consumer::new("a").full_heartbeat();
    let rejected: [(ConsumerGroupHeartbeatRequest, ErrorCode); 5] = [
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
    for (request, error) in rejected {
        let response = send(&mut fixture, &request).response;
        assert_eq!(response.error_code, error, "{request:?}");
        assert!(response.error_message.is_some());
    }
    assert_eq!((fixture.coordinator.groups_len(), fixture.log.len()), (0, 0));
}

#[test]
fn full_group_rejects_new_members() {
    let consumer = ConsumerConfig { max_size: 1, ..ConsumerConfig::default() };
    let mut fixture = Fixture::with_config(Config { consumer, ..Config::default() });
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    assert_eq!(b.join(&mut fixture).error_code, ErrorCode::GROUP_MAX_SIZE_REACHED);
    assert_eq!(a.heartbeat(&mut fixture), ErrorCode::NONE);
}

#[test]
fn assignor_is_chosen_by_majority() {
    let mut fixture = start();
    for (id, assignor) in [("a", "range"), ("b", "uniform"), ("c", "range")] {
        let request = ConsumerGroupHeartbeatRequest {
            server_assignor: Some(assignor.into()),
            ..Consumer::new(id).full_heartbeat()
        };
        assert_eq!(send(&mut fixture, &request).response.error_code, ErrorCode::NONE);
    }
    assert_eq!(describe(&fixture).assignor_name, "range");
}
