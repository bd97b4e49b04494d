//! The consumer protocol (KIP-848).

use std::collections::BTreeSet;

use barnabas_metadata::record::FeatureLevelRecord;
use barnabas_server::access::{Operation, ResourceType};
use barnabas_wire::api::consumer_group_describe::ConsumerGroupDescribeRequest;
use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use barnabas_wire::api::offset_commit::OffsetCommitRequest;
use barnabas_wire::{ErrorCode, Uuid};
use futures::FutureExt;

use super::broker::{self, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, newest, wait_until_loaded};
use crate::support::{Broker, records, requests};

/// A broker with this level of `group.version`.
async fn start(feature_level: i16) -> Broker {
    ready(broker::start().await, feature_level).await
}

/// Sets `group.version` and waits for the groups to load.
async fn ready(broker: Broker, feature_level: i16) -> Broker {
    let feature = FeatureLevelRecord { name: "group.version".to_owned(), feature_level };
    broker.commit(&[feature.into()]).await;
    wait_until_loaded(&broker).await;
    broker
}

fn first() -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 30_000,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

fn next(member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "m".into(),
        member_epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

async fn heartbeat(
    broker: &Broker,
    request: &ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    broker.call(newest::<ConsumerGroupHeartbeatRequest>(), request).await
}

async fn commit(broker: &Broker, epoch: i32) -> ErrorCode {
    let request = OffsetCommitRequest {
        generation_id_or_member_epoch: epoch,
        member_id: "m".into(),
        ..requests::offset_commit(GROUP, "", TOPIC_ID, 5)
    };
    let response = broker.call(newest::<OffsetCommitRequest>(), &request).await;
    response.topics[0].partitions[0].error_code
}

#[tokio::test]
async fn assignment_survives_coordinator_restart() {
    let broker = start(1).await;
    let joined = heartbeat(&broker, &first()).await;
    assert_eq!(joined.error_code, ErrorCode::NONE);
    let all = TopicPartitions { topic_id: TOPIC_ID, partitions: vec![0, 1] };
    assert_eq!(joined.assignment.expect("assignment should be present").topic_partitions, [all]);
    let epoch = joined.member_epoch;
    assert_eq!(commit(&broker, epoch).await, ErrorCode::NONE);
    assert_eq!(commit(&broker, epoch + 1).await, ErrorCode::STALE_MEMBER_EPOCH);
    let broker = broker.crash_and_reload().await;
    let next_response = heartbeat(&broker, &next(epoch)).await;
    assert_eq!((next_response.error_code, next_response.member_epoch), (ErrorCode::NONE, epoch));
    assert!(next_response.assignment.is_none(), "nothing has changed");
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![GROUP.into(), "ghost".into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    let described = broker.call(newest::<ConsumerGroupDescribeRequest>(), &request).await.groups;
    assert_eq!((described[0].group_state.as_str(), described[0].group_epoch), ("Stable", epoch));
    assert_eq!(described[0].members[0].client_host, "/10.0.0.9");
    assert_eq!(described[1].error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}

#[tokio::test]
async fn matches_regex_against_all_topics() {
    let broker = start(1).await;
    let pattern = ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        subscribed_topic_regex: Some(format!("{TOPIC}|other")),
        ..first()
    };
    let epoch = heartbeat(&broker, &pattern).await.member_epoch;
    let response = heartbeat(&broker, &next(epoch)).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    let assignment = response.assignment.expect("matching topics should be assigned");
    assert_eq!(assignment.topic_partitions[0].topic_id, TOPIC_ID);
}

#[tokio::test]
async fn regex_matches_only_authorized_topics() {
    let topics = [(TOPIC, TOPIC_ID), ("other", Uuid([5; 16]))];
    for visible in [&topics[..1], &topics] {
        let broker = ready(broker::with_acls().await, 1).await;
        let (name, id) = topics[1];
        broker.commit(&records::topic(name, id, 1, &[NODE])).await;
        let read = records::grant(1, Operation::Read, ResourceType::Group, GROUP);
        broker.commit(&[read.into()]).await;
        for (id, (name, _)) in (2..).zip(visible) {
            let describe = records::grant(id, Operation::Describe, ResourceType::Topic, name);
            broker.commit(&[describe.into()]).await;
        }
        let pattern = ConsumerGroupHeartbeatRequest {
            subscribed_topic_names: None,
            subscribed_topic_regex: Some(format!("{TOPIC}|{name}")),
            ..first()
        };
        let epoch = heartbeat(&broker, &pattern).await.member_epoch;
        let response = heartbeat(&broker, &next(epoch)).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        let assigned =
            response.assignment.expect("matching topics should be assigned").topic_partitions;
        let assigned: BTreeSet<Uuid> = assigned.iter().map(|topic| topic.topic_id).collect();
        let expected: BTreeSet<Uuid> = visible.iter().map(|(_, id)| *id).collect();
        assert_eq!(assigned, expected);
    }
}

#[tokio::test]
async fn rejects_join_if_feature_is_disabled() {
    let broker = start(0).await;
    assert_eq!(heartbeat(&broker, &first()).await.error_code, ErrorCode::UNSUPPORTED_VERSION);
}

/// The other replica never fetches, so every write waits.
#[tokio::test]
async fn applies_leave_before_awaiting_earlier_writes() {
    let broker = ready(broker::with_replicas(&[NODE, OTHER_NODE]).await, 1).await;
    let members = || {
        let shard = broker
            .node
            .coordinators
            .groups
            .shard_of(&broker.node.cluster.image.load(), GROUP)
            .unwrap();
        shard.peek(|core| core.describe_consumer_group(GROUP)).unwrap().unwrap().members.len()
    };
    assert!(heartbeat(&broker, &first()).now_or_never().is_none());
    assert_eq!(members(), 1);
    assert!(heartbeat(&broker, &next(-1)).now_or_never().is_none());
    assert_eq!(members(), 0);
}
