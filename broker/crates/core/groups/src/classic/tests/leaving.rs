use barnabas_wire::ErrorCode;
use barnabas_wire::api::leave_group::LeaveGroupRequest;

use crate::GroupOutput;
use crate::fixture::{Fixture, GROUP, join};

#[test]
fn leave_triggers_immediate_rebalance() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    let response = fixture.leave(&[(&members[0], None)]);
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(response.members[0].error_code, ErrorCode::NONE);
    assert_eq!(fixture.heartbeat(&members[1], 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let ticket = fixture.send_join(&join(&members[1]), 9);
    let joined = fixture.joined(ticket).unwrap();
    assert_eq!((joined.generation_id, joined.leader), (2, members[1].clone()));
}

#[test]
fn group_is_empty_after_last_member_leaves() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    fixture.leave(&[(&members[0], None)]);
    assert_eq!(fixture.state(), "Empty");
    let described = fixture.replayed().describe_group(GROUP, 5);
    assert_eq!(described.group_state, "Empty");
    assert_eq!(described.protocol_type, "consumer");
}

#[test]
fn batch_leave_returns_result_per_member() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    let pending = fixture.join_now(&join("")).member_id;
    let response = fixture.leave(&[
        ("ghost", None),
        (&members[0], Some("nobody")),
        (&pending, None),
        ("", None),
    ]);
    let codes: Vec<_> = response.members.iter().map(|member| member.error_code).collect();
    let unknown = ErrorCode::UNKNOWN_MEMBER_ID;
    assert_eq!(codes, [unknown, unknown, ErrorCode::NONE, unknown]);
    assert_eq!(fixture.join_now(&join(&pending)).error_code, unknown);
}

#[test]
fn handles_single_member_leave_in_old_versions() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    let mut leave = |member: &str| {
        let request = LeaveGroupRequest {
            group_id: GROUP.into(),
            member_id: member.into(),
            ..LeaveGroupRequest::default()
        };
        let response = fixture.coordinator.leave(&request, 2, 0, &mut GroupOutput::default());
        assert!(response.members.is_empty());
        response.error_code
    };
    assert_eq!(leave("ghost"), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(leave(&members[0]), ErrorCode::NONE);
}

#[test]
fn rejects_leave_from_unknown_group() {
    let mut fixture = Fixture::new();
    let response = fixture.leave(&[("ghost", None)]);
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(response.members[0].error_code, ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn leaving_fails_pending_join() {
    let mut fixture = Fixture::new();
    let (member, waiting) = fixture.start_member();
    fixture.leave(&[(&member, None)]);
    assert_eq!(fixture.joined(waiting).unwrap().error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    fixture.advance(3_000);
    assert_eq!(fixture.state(), "Empty");
}
