//! Request helpers for the classic consumer protocol.

use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use barnabas_wire::api::leave_group::LeaveGroupRequest;
use barnabas_wire::api::list_groups::ListGroupsRequest;
use barnabas_wire::api::offset_fetch::OffsetFetchRequest;
use barnabas_wire::{ErrorCode, Message, Uuid};
use bytes::Bytes;

use super::broker::TOPIC;
use crate::support::{Broker, requests, until};

pub(super) const GROUP: &str = "g";

/// The newest version of a request.
pub(super) fn newest<R: Message>() -> i16 {
    R::VERSIONS.max
}

pub(super) fn join_request(member_id: &str) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        member_id: member_id.into(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            metadata: Bytes::from_static(&[0, 0, 0, 0, 0, 1, 0, 1, b't', 0xff, 0xff, 0xff, 0xff]),
        }],
        ..JoinGroupRequest::default()
    }
}

/// Waits until the coordinator has loaded all groups.
pub(super) async fn wait_until_loaded(broker: &Broker) {
    until("the groups to load", async || {
        let listed = broker.call(5, &ListGroupsRequest::default()).await;
        listed.error_code != ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
    })
    .await;
}

/// Joins the group with the two-step protocol of KIP-394.
pub(super) async fn join(broker: &Broker) -> JoinGroupResponse {
    let version = newest::<JoinGroupRequest>();
    let first = broker.call(version, &join_request("")).await;
    assert_eq!(first.error_code, ErrorCode::MEMBER_ID_REQUIRED);
    broker.call(version, &join_request(&first.member_id)).await
}

pub(super) async fn sync(broker: &Broker, joined: &JoinGroupResponse) {
    let response = broker.call(5, &requests::sync_group(GROUP, joined)).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(response.assignment, joined.member_id);
}

pub(super) async fn heartbeat(broker: &Broker, joined: &JoinGroupResponse) -> ErrorCode {
    broker.call(newest::<HeartbeatRequest>(), &requests::heartbeat(GROUP, joined)).await.error_code
}

pub(super) async fn leave(broker: &Broker, member_id: &str) -> ErrorCode {
    let request = requests::leave_group(GROUP, member_id);
    let response = broker.call(newest::<LeaveGroupRequest>(), &request).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    response.members[0].error_code
}

/// Commits without being a member.
pub(super) async fn commit(broker: &Broker, group: &str, topic: &str, offset: i64) -> ErrorCode {
    let mut request = requests::offset_commit(group, topic, Uuid::ZERO, offset);
    request.topics[0].partitions[0].committed_metadata = Some("note".into());
    broker.call(8, &request).await.topics[0].partitions[0].error_code
}

/// Version 8: several groups, topics by name.
pub(super) async fn fetch_response(
    broker: &Broker,
    group: &str,
    require_stable: bool,
) -> barnabas_wire::api::offset_fetch::OffsetFetchResponseGroup {
    let request =
        OffsetFetchRequest { require_stable, ..requests::offset_fetch(group, Some(TOPIC)) };
    broker.call(8, &request).await.groups.remove(0)
}

pub(super) async fn committed(broker: &Broker, group: &str) -> i64 {
    let found = fetch_response(broker, group, true).await;
    assert_eq!(found.error_code, ErrorCode::NONE);
    assert_eq!(found.topics[0].partitions[0].error_code, ErrorCode::NONE);
    found.topics[0].partitions[0].committed_offset
}
