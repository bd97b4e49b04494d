//! The streams protocol (KIP-1071).

use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::quota;
use barnabas_metadata::record::{FeatureLevelRecord, MetadataRecord, RegisterBrokerRecord};
use barnabas_server::access::{Operation, ResourceType};
use barnabas_server::http::HttpServer;
use barnabas_wire::api::StreamsGroupTopologyDescriptionUpdateRequest;
use barnabas_wire::api::streams_group_describe::StreamsGroupDescribeRequest;
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, TopicInfo,
    Topology,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, TOPIC};
use super::client::{GROUP, newest, wait_until_loaded};
use crate::support::{Broker, records};

const CHANGELOG: &str = "app-counts-changelog";

/// A broker with this level of `streams.version`, with no assignment delay.
async fn start(feature_level: i16) -> Broker {
    ready(broker::start().await, feature_level).await
}

/// Sets `streams.version` and waits for the groups to load.
async fn ready(broker: Broker, feature_level: i16) -> Broker {
    let feature = FeatureLevelRecord { name: "streams.version".to_owned(), feature_level };
    let mut records: Vec<MetadataRecord> = vec![feature.into()];
    for name in ["streams.initial.rebalance.delay.ms", "streams.assignment.interval.ms"] {
        records.push(records::config(ConfigResource::group(GROUP), name, "0"));
    }
    broker.commit(&records).await;
    wait_until_loaded(&broker).await;
    broker
}

/// The first heartbeat of an application that counts the records of `source`.
fn first(source: &str) -> StreamsGroupHeartbeatRequest {
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec![source.into()],
        state_changelog_topics: vec![TopicInfo { name: CHANGELOG.into(), ..TopicInfo::default() }],
        ..Subtopology::default()
    };
    StreamsGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 30_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology] }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some("p".into()),
        ..StreamsGroupHeartbeatRequest::default()
    }
}

fn next(member_epoch: i32) -> StreamsGroupHeartbeatRequest {
    StreamsGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        member_epoch,
        ..StreamsGroupHeartbeatRequest::default()
    }
}

async fn heartbeat(
    broker: &Broker,
    request: &StreamsGroupHeartbeatRequest,
) -> StreamsGroupHeartbeatResponse {
    broker.call(newest::<StreamsGroupHeartbeatRequest>(), request).await
}

#[tokio::test]
async fn creates_internal_topic_and_assigns_tasks() {
    let broker = start(1).await;
    let joined = heartbeat(&broker, &first(TOPIC)).await;
    assert_eq!(joined.error_code, ErrorCode::NONE, "{:?}", joined.error_message);
    let status = joined.status.expect("status should be present");
    assert!(status[0].status_detail.contains(CHANGELOG), "{status:?}");
    let changelog = broker
        .node
        .cluster
        .image
        .load()
        .topics
        .by_name(CHANGELOG)
        .expect("topic should exist")
        .clone();
    assert_eq!(changelog.partitions.len(), 2);
    let assigned = heartbeat(&broker, &next(joined.member_epoch)).await;
    assert_eq!(assigned.status, Some(Vec::new()));
    let all = TaskIds { subtopology_id: "0".into(), partitions: vec![0, 1] };
    assert_eq!(assigned.active_tasks, Some(vec![all]));
    let broker = broker.crash_and_reload().await;
    let next_response = heartbeat(&broker, &next(assigned.member_epoch)).await;
    assert_eq!((next_response.error_code, next_response.active_tasks), (ErrorCode::NONE, None));
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![GROUP.into(), "ghost".into()],
        ..StreamsGroupDescribeRequest::default()
    };
    let described = broker.call(newest::<StreamsGroupDescribeRequest>(), &request).await.groups;
    assert_eq!(described[0].group_state, "Stable");
    let topology = described[0].topology.as_ref().expect("topology should be present");
    let subtopologies = topology.subtopologies.as_ref().expect("subtopologies should be present");
    assert_eq!(subtopologies[0].state_changelog_topics[0].partitions, 2);
    assert_eq!(described[1].error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}

#[tokio::test]
async fn backs_off_after_failed_internal_topic_creation() {
    let broker = start(1).await;
    let mut request = first(TOPIC);
    let topology = request.topology.as_mut().expect("topology should be present");
    topology.subtopologies[0].state_changelog_topics[0].replication_factor = 3;
    let joined = heartbeat(&broker, &request).await;
    // A retry would succeed with a third broker.
    let third =
        RegisterBrokerRecord { log_dirs: vec![Uuid([3; 16])], ..records::broker(3, "host", 9092) };
    broker.commit(&[third.into()]).await;
    let epoch = joined.member_epoch;
    for response in [joined, heartbeat(&broker, &next(epoch)).await] {
        let status = response.status.expect("status should be present");
        let detail = &status[0].status_detail;
        assert!(detail.contains(&format!("Creation failed: {CHANGELOG} (")), "{detail}");
    }
    assert!(broker.node.cluster.image.load().topics.by_name(CHANGELOG).is_none());
}

#[tokio::test]
async fn internal_topics_require_create_permission() {
    let broker = ready(broker::with_acls().await, 1).await;
    let acls = [
        records::grant(1, Operation::Read, ResourceType::Group, GROUP),
        records::grant(2, Operation::Describe, ResourceType::Topic, TOPIC),
        records::grant(3, Operation::Describe, ResourceType::Topic, CHANGELOG),
    ];
    broker.commit(&acls.map(MetadataRecord::from)).await;
    let exists = || broker.node.cluster.image.load().topics.by_name(CHANGELOG).is_some();
    let joined = heartbeat(&broker, &first(TOPIC)).await;
    let status = joined.status.expect("status should be present");
    let rejection = format!("Unauthorized to CREATE on topics {CHANGELOG}.");
    assert!(status[0].status_detail.contains(&rejection), "{status:?}");
    assert!(!exists());
    let create = records::grant(4, Operation::Create, ResourceType::Topic, CHANGELOG);
    broker.commit(&[create.into()]).await;
    heartbeat(&broker, &next(joined.member_epoch)).await;
    assert!(exists());
}

/// Sets or removes a quota of one partition mutation per 1,000 s.
fn creation_quota(is_limited: bool) -> MetadataRecord {
    let limit = is_limited.then_some(1e-3);
    records::default_quota(quota::CLIENT_ID, quota::CONTROLLER_MUTATION_RATE, limit)
}

#[tokio::test]
async fn internal_topics_use_mutation_quota() {
    const SECOND: &str = "app-sums-changelog";
    let broker = start(1).await;
    broker.commit(&[creation_quota(true)]).await;
    let mut request = first(TOPIC);
    let topology = request.topology.as_mut().expect("topology should be present");
    let second = TopicInfo { name: SECOND.into(), ..TopicInfo::default() };
    topology.subtopologies[0].state_changelog_topics.push(second);
    let joined = heartbeat(&broker, &request).await;
    let exists = |topic: &str| broker.node.cluster.image.load().topics.by_name(topic).is_some();
    assert!(exists(CHANGELOG), "the quota was unused");
    assert!(!exists(SECOND));
    let status = joined.status.expect("status should be present");
    let rejection = format!("Creation failed: {SECOND} (controller_mutation_rate quota exceeded");
    assert!(status[0].status_detail.contains(&rejection), "{status:?}");
    broker.commit(&[creation_quota(false)]).await;
    heartbeat(&broker, &next(joined.member_epoch)).await;
    assert!(exists(SECOND));
}

#[tokio::test]
async fn rejects_reserved_and_invalid_topic_names() {
    let broker = start(1).await;
    for topic in ["__consumer_offsets", "no/name"] {
        let rejected = heartbeat(&broker, &first(topic)).await;
        assert_eq!(rejected.error_code, ErrorCode::STREAMS_INVALID_TOPOLOGY);
        assert!(rejected.error_message.expect("error message should be present").contains(topic));
    }
}

#[tokio::test]
async fn rejects_join_if_feature_is_disabled() {
    let broker = start(0).await;
    assert_eq!(heartbeat(&broker, &first(TOPIC)).await.error_code, ErrorCode::UNSUPPORTED_VERSION);
}

#[tokio::test]
async fn asks_for_topology_description_again_after_restart() {
    let status = async |broker: &Broker, include_topology_description| {
        let request = StreamsGroupDescribeRequest {
            group_ids: vec![GROUP.into()],
            include_topology_description,
            ..StreamsGroupDescribeRequest::default()
        };
        let group = broker.call(1, &request).await.groups.remove(0);
        (group.topology_description_status, group.topology_description.is_some())
    };
    let broker = start(1).await;
    let joined = heartbeat(&broker, &first(TOPIC)).await;
    assert!(joined.topology_description_required);
    let update = StreamsGroupTopologyDescriptionUpdateRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        ..Default::default()
    };
    assert_eq!(broker.call(0, &update).await.error_code, ErrorCode::NONE);
    assert_eq!(status(&broker, false).await, (0, false));
    assert_eq!(status(&broker, true).await, (3, true));
    let metrics = broker.node.metrics();
    for count in ["set_success_count 1", "set_error_count 0", "get_success_count 1"] {
        assert!(metrics.contains(&format!("topology_description_{count}\n")), "{count}");
    }
    let broker = broker.crash_and_reload().await;
    assert_eq!(status(&broker, true).await, (1, false));
    assert!(heartbeat(&broker, &next(joined.member_epoch)).await.topology_description_required);
}
