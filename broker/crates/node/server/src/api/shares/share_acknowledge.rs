//! ShareAcknowledge: acknowledges acquired records (KIP-932, KIP-1222).

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_partitions::PartitionKey;
use barnabas_shares::{SessionError, TopicPartition, acknowledgements};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::share_acknowledge::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeRequest,
    ShareAcknowledgeResponse, ShareAcknowledgeTopicResponse,
};

use super::acknowledged::{self, Acknowledged};
use super::member::{Member, ShareRequestError};
use crate::api::RequestContext;
use crate::api::data::new_leader;
use crate::node::{ClusterState, Node, ReplicaManager};

/// The epoch that closes a share session.
const FINAL_EPOCH: i32 = -1;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: ShareAcknowledgeRequest,
) -> ShareAcknowledgeResponse {
    let response = acknowledge(node, ctx, &request).await;
    response.unwrap_or_else(|(error_code, error_message)| ShareAcknowledgeResponse {
        error_code,
        error_message,
        ..ShareAcknowledgeResponse::default()
    })
}

async fn acknowledge(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: &ShareAcknowledgeRequest,
) -> Result<ShareAcknowledgeResponse, ShareRequestError> {
    let ShareAcknowledgeRequest { group_id, member_id, share_session_epoch: epoch, .. } = request;
    let member = Member::new(&node.cluster, ctx, group_id.as_deref(), member_id.as_deref())?;
    let Member { group_id, member_id } = member;
    let shares = &node.coordinators.share_partitions;
    let rejected = |error: SessionError| (error.code(), Some(error.to_string()));
    shares.session_acknowledge(group_id, member_id, *epoch).map_err(rejected)?;
    let ack_results = acknowledged::apply(
        &node.cluster,
        &node.coordinators,
        &node.monitoring,
        ctx,
        member,
        parse_acks(request),
    )
    .await;
    if *epoch == FINAL_EPOCH {
        shares.end_session(group_id, member_id);
    }
    let responses = topics(&node.cluster, &node.replicas, ack_results);
    let partitions = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|partition| partition.current_leader.leader_id);
    let node_endpoints =
        new_leader::endpoints(&node.cluster, ctx, leaders, |broker, host, port| {
            let (host, rack) = (host.to_owned(), broker.rack.clone());
            NodeEndpoint { node_id: broker.id, host, port, rack }
        });
    Ok(ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: shares.rules(group_id).limits.lock_ms,
        responses,
        node_endpoints,
        ..ShareAcknowledgeResponse::default()
    })
}

fn parse_acks(request: &ShareAcknowledgeRequest) -> Acknowledged {
    let topics = request
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |it| (topic.topic_id, it)));
    let read = topics.map(|(topic_id, entry)| {
        let batches = entry.acknowledgement_batches.iter();
        let batches =
            batches.map(|it| (it.first_offset, it.last_offset, it.acknowledge_types.as_slice()));
        let partition = TopicPartition { topic_id, partition: entry.partition_index };
        (partition, acknowledgements(batches, request.is_renew_ack))
    });
    read.collect()
}

fn topics(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ack_results: BTreeMap<TopicPartition, ErrorCode>,
) -> Vec<ShareAcknowledgeTopicResponse> {
    let mut topics: Vec<ShareAcknowledgeTopicResponse> = Vec::new();
    for (TopicPartition { topic_id, partition }, error_code) in ack_results {
        let leader = new_leader::leader_hint(
            cluster,
            replicas,
            &PartitionKey { topic: topic_id, partition },
            error_code,
        );
        let data = PartitionData {
            partition_index: partition,
            error_code,
            current_leader: leader.map_or(NO_LEADER, |(leader_id, leader_epoch)| {
                LeaderIdAndEpoch { leader_id, leader_epoch }
            }),
            ..PartitionData::default()
        };
        match topics.last_mut().filter(|topic| topic.topic_id == topic_id) {
            Some(topic) => topic.partitions.push(data),
            None => {
                topics.push(ShareAcknowledgeTopicResponse { topic_id, partitions: vec![data] });
            }
        }
    }
    topics
}

/// The value of `current_leader` without a leader hint.
const NO_LEADER: LeaderIdAndEpoch = LeaderIdAndEpoch { leader_id: -1, leader_epoch: -1 };
