use barnabas_wire::ErrorCode;
use barnabas_wire::api::sync_group::SyncGroupRequest;
use bytes::Bytes;

use crate::Config;
use crate::fixture::{Fixture, GROUP, REBALANCE_MS, SESSION_MS, join, sync};

#[test]
fn assignment_is_distributed_and_persisted() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(3);
    for member in &members {
        let response = fixture.sync_now(&sync(member, 1, &[]));
        assert_eq!(response.assignment, Bytes::from(format!("1:{member}")));
        assert_eq!(response.protocol_name.as_deref(), Some("range"));
    }
    let described = fixture.coordinator.describe_group(GROUP, 5);
    assert_eq!(described.group_state, "Stable");
    assert_eq!(described.protocol_data, "range");
    assert_eq!(fixture.replayed().describe_group(GROUP, 5), described);
}

#[test]
fn rejects_invalid_syncs() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    assert_eq!(fixture.sync_now(&sync("ghost", 1, &[])).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    let old = fixture.sync_now(&sync(&members[0], 0, &[]));
    assert_eq!(old.error_code, ErrorCode::ILLEGAL_GENERATION);
    let other =
        SyncGroupRequest { protocol_name: Some("other".into()), ..sync(&members[0], 1, &[]) };
    assert_eq!(fixture.sync_now(&other).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    fixture.start_member();
    let during_rebalance = fixture.sync_now(&sync(&members[0], 1, &[]));
    assert_eq!(during_rebalance.error_code, ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn new_member_fails_pending_syncs() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.send_join(&join(&members[0]), 9);
    fixture.send_join(&join(&members[1]), 9);
    let waiting = fixture.send_sync(&sync(&members[1], 2, &[]));
    fixture.start_member();
    let response = fixture.synced(waiting).unwrap();
    assert_eq!(response.error_code, ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn removes_members_that_do_not_sync_in_time() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.send_join(&join(&members[0]), 9);
    fixture.send_join(&join(&members[1]), 9);
    fixture.send_sync(&sync(&members[1], 2, &[]));
    for _ in 0..(REBALANCE_MS / 5_000) {
        fixture.advance(5_000);
        fixture.heartbeat(&members[0], 2);
    }
    assert_eq!(fixture.heartbeat(&members[0], 2), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.heartbeat(&members[1], 2), ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn accepts_heartbeats_before_first_sync() {
    let mut fixture = Fixture::new();
    let (member, _) = fixture.start_member();
    fixture.advance(3_000);
    assert_eq!(fixture.state(), "CompletingRebalance");
    assert_eq!(fixture.heartbeat(&member, 1), ErrorCode::NONE);
    assert_eq!(fixture.heartbeat(&member, 0), ErrorCode::ILLEGAL_GENERATION);
    assert_eq!(fixture.heartbeat("ghost", 1), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn removes_member_after_session_timeout() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.advance(i64::from(SESSION_MS) - 1);
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::NONE);
    fixture.advance(1);
    assert_eq!(fixture.heartbeat(&members[1], 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn group_is_empty_after_all_sessions_expire() {
    let mut fixture = Fixture::new();
    fixture.stable_group(2);
    fixture.advance(i64::from(SESSION_MS));
    assert_eq!(fixture.state(), "Empty");
    let replayed = fixture.replayed().describe_group(GROUP, 5);
    assert_eq!(replayed, fixture.coordinator.describe_group(GROUP, 5));
}

#[test]
fn rejects_sync_when_metadata_is_too_large() {
    let mut fixture = Fixture::with_config(Config { record_max_bytes: 50, ..Config::default() });
    let (member, _) = fixture.start_member();
    fixture.advance(3_000);
    let rejected = fixture.sync_now(&sync(&member, 1, std::slice::from_ref(&member)));
    assert_eq!(rejected.error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
    assert_eq!(fixture.state(), "PreparingRebalance");
}

#[test]
fn unload_fails_pending_requests() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.send_join(&join(&members[0]), 9);
    fixture.send_join(&join(&members[1]), 9);
    fixture.send_sync(&sync(&members[1], 2, &[]));
    let output = fixture.coordinator.unload();
    let [(_, crate::Reply::Sync(response))] = output.replies.as_slice() else {
        panic!("expected one SyncGroup reply: {:?}", output.replies);
    };
    assert_eq!(response.error_code, ErrorCode::NOT_COORDINATOR);
}
