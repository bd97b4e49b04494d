use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::JoinGroupRequest;

use crate::Config;
use crate::fixture::{Fixture, REBALANCE_MS, SESSION_MS, join, join_with, sync};

#[test]
fn requires_member_id_to_join() {
    let mut fixture = Fixture::new();
    let first = fixture.join_now(&join(""));
    assert_eq!(first.error_code, ErrorCode::MEMBER_ID_REQUIRED);
    assert!(first.member_id.starts_with("app-"));
    let ticket = fixture.send_join(&join(&first.member_id), 9);
    fixture.advance(3_000);
    let joined = fixture.joined(ticket).unwrap();
    assert_eq!(joined.error_code, ErrorCode::NONE);
    assert_eq!((joined.generation_id, joined.leader), (1, first.member_id.clone()));
    assert_eq!(joined.protocol_name.as_deref(), Some("range"));
    assert_eq!(joined.members.len(), 1);
}

#[test]
fn old_client_joins_without_member_id() {
    let mut fixture = Fixture::new();
    let ticket = fixture.send_join(&join(""), 3);
    fixture.advance(3_000);
    assert_eq!(fixture.joined(ticket).unwrap().error_code, ErrorCode::NONE);
}

#[test]
fn pending_member_expires() {
    let mut fixture = Fixture::new();
    let first = fixture.join_now(&join(""));
    fixture.advance(i64::from(SESSION_MS));
    let late = fixture.join_now(&join(&first.member_id));
    assert_eq!(late.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn rejects_unknown_members_and_invalid_values() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.join_now(&join("ghost")).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    let nameless = JoinGroupRequest { group_id: String::new(), ..join("") };
    assert_eq!(fixture.join_now(&nameless).error_code, ErrorCode::INVALID_GROUP_ID);
    for session_timeout_ms in [5_999, 1_800_001] {
        let bad = JoinGroupRequest { session_timeout_ms, ..join("") };
        assert_eq!(fixture.join_now(&bad).error_code, ErrorCode::INVALID_SESSION_TIMEOUT);
    }
    let no_protocols = join_with("", &[]);
    assert_eq!(fixture.join_now(&no_protocols).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(fixture.coordinator.groups_len(), 0, "a rejected join must not create a group");
}

#[test]
fn new_members_extend_initial_delay() {
    let mut fixture = Fixture::new();
    let (_, first) = fixture.start_member();
    fixture.advance(2_000);
    let (_, second) = fixture.start_member();
    fixture.advance(1_000);
    assert!(fixture.joined(first).is_none(), "second member should extend the delay");
    fixture.advance(3_000);
    assert_eq!(fixture.joined(first).unwrap().generation_id, 1);
    assert_eq!(fixture.joined(second).unwrap().generation_id, 1);
}

#[test]
fn caps_initial_delay_at_rebalance_timeout() {
    let mut fixture = Fixture::new();
    let short_timeout_join =
        |member: &str| JoinGroupRequest { rebalance_timeout_ms: 7_000, ..join(member) };
    let mut tickets = Vec::new();
    for _ in 0..4 {
        let member = fixture.join_now(&short_timeout_join("")).member_id;
        tickets.push(fixture.send_join(&short_timeout_join(&member), 9));
        fixture.advance(2_000);
    }
    for ticket in tickets {
        assert!(fixture.joined(ticket).is_some(), "join should complete after 3 + 3 + 1 s");
    }
}

#[test]
fn new_member_triggers_rebalance() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    let (third, waiting) = fixture.start_member();
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let first = fixture.send_join(&join(&members[0]), 9);
    assert!(fixture.joined(waiting).is_none());
    let second = fixture.send_join(&join(&members[1]), 9);
    let responses: Vec<_> = [first, second, waiting]
        .into_iter()
        .map(|ticket| fixture.joined(ticket).unwrap())
        .collect();
    assert!(responses.iter().all(|response| response.generation_id == 2));
    assert_eq!(responses[0].members.len(), 3);
    assert!(responses[1].members.is_empty());
    assert_eq!(responses[2].member_id, third);
}

#[test]
fn removes_members_that_do_not_rejoin_in_time() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    let (third, waiting) = fixture.start_member();
    // Both existing members keep sending heartbeats but do not rejoin.
    for _ in 0..(REBALANCE_MS / 5_000) {
        fixture.advance(5_000);
        fixture.heartbeat(&members[0], 1);
        fixture.heartbeat(&members[1], 1);
    }
    let joined = fixture.joined(waiting).unwrap();
    assert_eq!((joined.generation_id, joined.leader), (2, third));
    assert_eq!(joined.members.len(), 1);
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn unchanged_follower_gets_current_generation() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    let response = fixture.join_now(&join(&members[1]));
    assert_eq!((response.generation_id, response.leader), (1, members[0].clone()));
    assert_eq!(fixture.state(), "Stable");
}

#[test]
fn rebalances_on_leader_rejoin_or_subscription_change() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.send_join(&join_with(&members[1], &[("range", &["t", "u"])]), 9);
    assert_eq!(fixture.state(), "PreparingRebalance");
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.send_join(&join(&members[0]), 9);
    assert_eq!(fixture.state(), "PreparingRebalance");
}

#[test]
fn retried_join_gets_same_response() {
    let mut fixture = Fixture::new();
    let (member, ticket) = fixture.start_member();
    fixture.advance(3_000);
    let first = fixture.joined(ticket).unwrap();
    assert_eq!(fixture.state(), "CompletingRebalance");
    assert_eq!(fixture.join_now(&join(&member)), first);
}

#[test]
fn selects_protocol_by_majority() {
    let mut fixture = Fixture::new();
    let preferences: [&[(&str, &[&str])]; 3] = [
        &[("a", &["t"]), ("b", &["t"])],
        &[("b", &["t"]), ("a", &["t"])],
        &[("c", &["t"]), ("b", &["t"]), ("a", &["t"])],
    ];
    let mut tickets = Vec::new();
    for protocols in preferences {
        let member = fixture.join_now(&join_with("", protocols)).member_id;
        tickets.push(fixture.send_join(&join_with(&member, protocols), 9));
    }
    fixture.advance(10_000);
    for ticket in tickets {
        assert_eq!(fixture.joined(ticket).unwrap().protocol_name.as_deref(), Some("b"));
    }
    let incompatible = join_with("", &[("c", &["t"])]);
    assert_eq!(fixture.join_now(&incompatible).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    let other_type = JoinGroupRequest { protocol_type: "connect".into(), ..join("") };
    assert_eq!(fixture.join_now(&other_type).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
}

#[test]
fn full_group_rejects_new_members() {
    let mut fixture = Fixture::with_config(Config { max_size: 2, ..Config::default() });
    let members = fixture.stable_group(2);
    let rejected = fixture.join_now(&join(""));
    assert_eq!(rejected.error_code, ErrorCode::GROUP_MAX_SIZE_REACHED);
    assert_eq!(rejected.member_id, "");
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::NONE);
    fixture.send_join(&join(&members[0]), 9);
    fixture.send_join(&join(&members[1]), 9);
    assert_eq!(fixture.state(), "CompletingRebalance", "existing members can rejoin");
}

#[test]
fn repeated_join_fails_earlier_request() {
    let mut fixture = Fixture::new();
    let (member, first) = fixture.start_member();
    let second = fixture.send_join(&join(&member), 9);
    assert_eq!(fixture.joined(first).unwrap().error_code, ErrorCode::REBALANCE_IN_PROGRESS);
    fixture.advance(3_000);
    assert_eq!(fixture.joined(second).unwrap().error_code, ErrorCode::NONE);
}

#[test]
fn session_does_not_expire_during_pending_join() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    let waiting = fixture.send_join(&join(&members[0]), 9);
    for _ in 0..4 {
        fixture.advance(i64::from(SESSION_MS) / 2);
        fixture.heartbeat(&members[1], 1);
    }
    assert!(fixture.joined(waiting).is_none());
    fixture.send_join(&join(&members[1]), 9);
    assert_eq!(fixture.joined(waiting).unwrap().error_code, ErrorCode::NONE);
    assert_eq!(fixture.heartbeat(&members[0], 2), ErrorCode::NONE);
    assert_eq!(fixture.sync_now(&sync(&members[0], 2, &members)).error_code, ErrorCode::NONE);
}
