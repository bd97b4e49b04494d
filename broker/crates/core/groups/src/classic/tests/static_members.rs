use barnabas_wire::ErrorCode;
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::JoinGroupRequest;

use crate::fixture::{Fixture, GROUP, SESSION_MS, join, join_static, join_with, sync};

/// Creates a stable group of static members `a` and `b`. The leader is returned first.
fn stable_group(fixture: &mut Fixture) -> Vec<(String, String)> {
    let tickets =
        ["a", "b"].map(|instance| (instance, fixture.send_join(&join_static("", instance), 9)));
    fixture.advance(10_000);
    let joined = tickets.map(|(instance, ticket)| (instance, fixture.joined(ticket).unwrap()));
    let leader = joined[0].1.leader.clone();
    let mut members: Vec<_> = joined
        .map(|(instance, joined)| (instance.to_owned(), joined.member_id))
        .into_iter()
        .collect();
    members.sort_by_key(|(_, member)| *member != leader);
    let ids: Vec<_> = members.iter().map(|(_, member)| member.clone()).collect();
    let waiting = fixture.send_sync(&sync(&ids[1], 1, &[]));
    fixture.sync_now(&sync(&ids[0], 1, &ids));
    fixture.synced(waiting).unwrap();
    members
}

#[test]
fn static_member_joins_without_member_id() {
    let mut fixture = Fixture::new();
    let ticket = fixture.send_join(&join_static("", "a"), 9);
    fixture.advance(3_000);
    let joined = fixture.joined(ticket).unwrap();
    assert_eq!(joined.error_code, ErrorCode::NONE);
    assert!(joined.member_id.starts_with("a-"));
    assert_eq!(joined.members[0].group_instance_id.as_deref(), Some("a"));
}

#[test]
fn static_member_rejoins_without_rebalance() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let (instance, old) = &members[1];
    let rejoined = fixture.join_now(&join_static("", instance));
    assert_eq!((rejoined.error_code, rejoined.generation_id), (ErrorCode::NONE, 1));
    assert_ne!(rejoined.member_id, *old);
    assert_eq!(fixture.state(), "Stable");
    let synced = fixture.sync_now(&sync(&rejoined.member_id, 1, &[]));
    assert_eq!(synced.assignment, format!("1:{old}"));
    let replayed = fixture.replayed().describe_group(GROUP, 5);
    assert_eq!(replayed, fixture.coordinator.describe_group(GROUP, 5));
}

#[test]
fn fences_replaced_static_member() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let (instance, old) = &members[1];
    fixture.join_now(&join_static("", instance));
    let request = HeartbeatRequest {
        group_id: GROUP.into(),
        generation_id: 1,
        member_id: old.clone(),
        group_instance_id: Some(instance.clone()),
    };
    let response = fixture.coordinator.heartbeat(&request, fixture.now_ms);
    assert_eq!(response.error_code, ErrorCode::FENCED_INSTANCE_ID);
    let rejoined = fixture.join_now(&join_static(old, instance));
    assert_eq!(rejoined.error_code, ErrorCode::FENCED_INSTANCE_ID);
}

#[test]
fn rejoining_static_leader_skips_assignment() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let rejoined = fixture.join_now(&join_static("", &members[0].0));
    assert!(rejoined.skip_assignment, "the leader must skip the assignment");
    assert_eq!(rejoined.leader, rejoined.member_id);
    assert_eq!(rejoined.members.len(), 2);
    assert_eq!(fixture.state(), "Stable");
}

#[test]
fn rejoining_old_leader_gets_previous_leader_id() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let ticket = fixture.send_join(&join_static("", &members[0].0), 8);
    let rejoined = fixture.joined(ticket).unwrap();
    assert!(!rejoined.skip_assignment && rejoined.members.is_empty());
    assert_eq!(rejoined.leader, members[0].1);
    assert_ne!(rejoined.leader, rejoined.member_id);
}

#[test]
fn rebalances_when_rejoin_changes_protocol() {
    let mut fixture = Fixture::new();
    let both: &[(&str, &[&str])] = &[("range", &["t"]), ("sticky", &["t"])];
    let first = |member: &str| {
        let mut request = join_with(member, both);
        request.group_instance_id = Some("a".into());
        request
    };
    let ticket = fixture.send_join(&first(""), 9);
    fixture.advance(3_000);
    let member = fixture.joined(ticket).unwrap().member_id;
    fixture.sync_now(&sync(&member, 1, std::slice::from_ref(&member)));
    let mut changed = join_with("", &[("sticky", &["t"])]);
    changed.group_instance_id = Some("a".into());
    let ticket = fixture.send_join(&changed, 9);
    let joined = fixture.joined(ticket).unwrap();
    assert_eq!(joined.generation_id, 2);
    assert_eq!(joined.protocol_name.as_deref(), Some("sticky"));
}

#[test]
fn duplicate_instance_id_fences_pending_join() {
    let mut fixture = Fixture::new();
    let first = fixture.send_join(&join_static("", "a"), 9);
    let second = fixture.send_join(&join_static("", "a"), 9);
    assert_eq!(fixture.joined(first).unwrap().error_code, ErrorCode::FENCED_INSTANCE_ID);
    fixture.advance(10_000);
    let joined = fixture.joined(second).unwrap();
    assert_eq!((joined.error_code, joined.members.len()), (ErrorCode::NONE, 1));
}

#[test]
fn keeps_static_member_until_session_expires() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let ticket = fixture.send_join(&join_static(&members[0].1, &members[0].0), 9);
    fixture.advance(i64::from(SESSION_MS) - 1);
    assert!(fixture.joined(ticket).is_none());
    fixture.advance(1);
    let joined = fixture.joined(ticket).unwrap();
    assert_eq!((joined.generation_id, joined.members.len()), (2, 1));
}

#[test]
fn removes_static_member_by_instance_id() {
    let mut fixture = Fixture::new();
    let members = stable_group(&mut fixture);
    let response = fixture.leave(&[("", Some(&members[1].0)), ("", Some("nobody"))]);
    assert_eq!(response.members[0].error_code, ErrorCode::NONE);
    assert_eq!(response.members[1].error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.state(), "PreparingRebalance");
}

#[test]
fn static_and_dynamic_members_share_a_group() {
    let mut fixture = Fixture::new();
    let static_ticket = fixture.send_join(&join_static("", "a"), 9);
    let (dynamic, ticket) = fixture.start_member();
    fixture.advance(10_000);
    assert_eq!(fixture.joined(static_ticket).unwrap().generation_id, 1);
    assert_eq!(fixture.joined(ticket).unwrap().member_id, dynamic);
    let claimed = fixture.join_now(&join(""));
    let mut request = join_static(&claimed.member_id, "c");
    request.group_id = GROUP.into();
    assert_eq!(fixture.join_now(&request).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn zero_rebalance_timeout_does_not_spin() {
    let mut fixture = Fixture::new();
    let zero_timeout = JoinGroupRequest { rebalance_timeout_ms: 0, ..join_static("", "b") };
    let joins = [join_static("", "a"), zero_timeout].map(|request| fixture.send_join(&request, 9));
    fixture.advance(10_000);
    let members = joins.map(|ticket| fixture.joined(ticket).unwrap().member_id);
    let syncs = members.each_ref().map(|member| fixture.send_sync(&sync(member, 1, &members)));
    for ticket in syncs {
        assert_eq!(fixture.synced(ticket).unwrap().error_code, ErrorCode::NONE);
    }
    assert_eq!(fixture.heartbeat(&members[1], 1), ErrorCode::NONE);
    fixture.leave(&[(&members[0], Some("a"))]);
    // The other member sends no heartbeats and remains until its session expires.
    fixture.advance(i64::from(SESSION_MS) - 1);
    assert_eq!(fixture.state(), "PreparingRebalance");
    fixture.advance(1);
    assert_eq!(fixture.state(), "Empty");
}
