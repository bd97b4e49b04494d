//! The share protocol (KIP-932).

use std::sync::Arc;
use std::time::Duration;

use barnabas_coordinators::SHARE_STATE_TOPIC;
use barnabas_metadata::record::FeatureLevelRecord;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::delete_groups::DeleteGroupsRequest;
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use barnabas_wire::api::list_groups::ListGroupsRequest;
use barnabas_wire::api::share_group_describe::ShareGroupDescribeRequest;
use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, newest, wait_until_loaded};
use super::share_coordinator::{END, ShareCoordinator};
use crate::support::{Broker, Log, records};

const STATE_ID: Uuid = Uuid([6; 16]);

/// Starts a broker at this `share.version`, with a mock share coordinator.
async fn start(feature_level: i16) -> (Broker, Arc<ShareCoordinator>) {
    let coordinator = Arc::new(ShareCoordinator::default());
    let broker = broker::with_dialer(Arc::clone(&coordinator) as _).await;
    let feature = FeatureLevelRecord { name: "share.version".to_owned(), feature_level };
    let mut metadata = records::topic(SHARE_STATE_TOPIC, STATE_ID, 3, &[OTHER_NODE]);
    metadata.push(feature.into());
    broker.commit(&metadata).await;
    wait_until_loaded(&broker).await;
    (broker, coordinator)
}

async fn heartbeat(broker: &Broker, member_epoch: i32) -> ShareGroupHeartbeatResponse {
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        member_epoch,
        subscribed_topic_names: (member_epoch == 0).then(|| vec![TOPIC.to_owned()]),
        ..ShareGroupHeartbeatRequest::default()
    };
    broker.call(newest::<ShareGroupHeartbeatRequest>(), &request).await
}

/// Sends heartbeats until the member has all partitions; returns its epoch.
async fn join(broker: &Broker) -> i32 {
    let mut epoch = 0;
    for _ in 0..500 {
        let response = heartbeat(broker, epoch).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        epoch = response.member_epoch;
        let assignment = response.assignment.unwrap_or_default();
        if let [topic] = assignment.topic_partitions.as_slice() {
            assert_eq!((topic.topic_id, topic.partitions.as_slice()), (TOPIC_ID, &[0, 1][..]));
            return epoch;
        }
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    panic!("member was not assigned partitions");
}

/// Returns the index, start offset and lag of each partition.
async fn offsets(broker: &Broker) -> Vec<(i32, i64, i64)> {
    let group = DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.into(), topics: None };
    let request = DescribeShareGroupOffsetsRequest { groups: vec![group] };
    let response = broker.call(newest::<DescribeShareGroupOffsetsRequest>(), &request).await;
    assert_eq!(response.groups[0].error_code, ErrorCode::NONE);
    let partitions = response.groups[0].topics.iter().flat_map(|topic| &topic.partitions);
    partitions.map(|it| (it.partition_index, it.start_offset, it.lag)).collect()
}

async fn alter(broker: &Broker, start_offset: i64) -> (ErrorCode, Vec<ErrorCode>) {
    let partition = AlterShareGroupOffsetsRequestPartition { partition_index: 1, start_offset };
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.into(),
        partitions: vec![partition],
    };
    let request = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic] };
    let response = broker.call(newest::<AlterShareGroupOffsetsRequest>(), &request).await;
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    (response.error_code, partitions.map(|it| it.error_code).collect())
}

#[tokio::test]
async fn initialized_assignment_survives_coordinator_restart() {
    let (broker, coordinator) = start(1).await;
    let epoch = join(&broker).await;
    assert_eq!(coordinator.states.lock().unwrap().len(), 2);
    let broker = broker.crash_and_reload().await;
    let next_response = heartbeat(&broker, epoch).await;
    assert_eq!((next_response.error_code, next_response.member_epoch), (ErrorCode::NONE, epoch));
    assert!(next_response.assignment.is_none(), "nothing has changed");
    let request = ShareGroupDescribeRequest {
        group_ids: vec![GROUP.into(), "ghost".into()],
        ..ShareGroupDescribeRequest::default()
    };
    let described = broker.call(newest::<ShareGroupDescribeRequest>(), &request).await.groups;
    assert_eq!((described[0].group_state.as_str(), described[0].group_epoch), ("Stable", epoch));
    assert_eq!(described[0].members[0].client_host, "/10.0.0.9");
    assert_eq!(described[1].error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    let listed = broker.call(newest::<ListGroupsRequest>(), &ListGroupsRequest::default()).await;
    assert_eq!(listed.groups[0].group_type, "share");
}

#[tokio::test]
async fn offsets_are_changed_and_deleted_with_state() {
    let log = Log::start();
    let (broker, coordinator) = start(1).await;
    join(&broker).await;
    assert_eq!(offsets(&broker).await, [(0, -1, -1), (1, -1, -1)]);
    assert_eq!(alter(&broker, 4).await, (ErrorCode::NON_EMPTY_GROUP, Vec::new()));
    assert_eq!(heartbeat(&broker, -1).await.error_code, ErrorCode::NONE);
    assert_eq!(alter(&broker, 4).await, (ErrorCode::NONE, vec![ErrorCode::NONE]));
    assert_eq!(offsets(&broker).await, [(0, -1, -1), (1, 4, END - 4 - 1)]);
    let topics = [TOPIC, "ghost"]
        .map(|name| DeleteShareGroupOffsetsRequestTopic { topic_name: name.to_owned() });
    let request = DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics: topics.into() };
    let response = broker.call(newest::<DeleteShareGroupOffsetsRequest>(), &request).await;
    let mut errors: Vec<_> =
        response.responses.iter().map(|it| (it.topic_name.as_str(), it.error_code)).collect();
    errors.sort_unstable_by_key(|(name, _)| *name);
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(errors, [("ghost", unknown), (TOPIC, ErrorCode::NONE)]);
    assert!(offsets(&broker).await.is_empty());
    assert!(coordinator.states.lock().unwrap().is_empty());
    let request = DeleteShareGroupOffsetsRequest { group_id: "ghost".into(), ..request };
    let rejected = broker.call(newest::<DeleteShareGroupOffsetsRequest>(), &request).await;
    assert_eq!(rejected.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(rejected.error_message.as_deref(), Some("Group ghost not found."));
    let audited = log.lines("barnabas_server::audit");
    let expected = [
        r#"api="AlterShareGroupOffsets" what="g: t-1" errors="""#,
        r#"api="DeleteShareGroupOffsets" what="g: t" errors="""#,
    ];
    assert_eq!(audited.len(), expected.len(), "{audited:?}");
    assert!(audited.iter().zip(expected).all(|(line, part)| line.contains(part)), "{audited:?}");
}

#[tokio::test]
async fn deleted_group_leaves_no_state() {
    let (broker, coordinator) = start(1).await;
    join(&broker).await;
    assert_eq!(heartbeat(&broker, -1).await.error_code, ErrorCode::NONE);
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    let response = broker.call(newest::<DeleteGroupsRequest>(), &request).await;
    assert_eq!(response.results[0].error_code, ErrorCode::NONE);
    assert!(coordinator.states.lock().unwrap().is_empty());
    assert_eq!(heartbeat(&broker, 1).await.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}

#[tokio::test]
async fn rejects_join_if_feature_is_disabled() {
    let (broker, _) = start(0).await;
    assert_eq!(heartbeat(&broker, 0).await.error_code, ErrorCode::UNSUPPORTED_VERSION);
}
