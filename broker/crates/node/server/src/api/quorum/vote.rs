//! Vote: a vote or pre-vote request in a metadata quorum election.

use barnabas_quorum::{self as quorum, Epoch, LogPosition};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::vote::{
    NodeEndpoint, ResponsePartitionData, ResponseTopicData, VoteRequest, VoteResponse,
};

use super::quorum_peer::{
    TOPIC, authorize, leader_id, metadata_partition, node_endpoints, replica, send_to_quorum,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: VoteRequest,
) -> VoteResponse {
    let error_response = |error_code| VoteResponse { error_code, ..VoteResponse::default() };
    if let Err(code) = authorize(ctx) {
        return error_response(code);
    }
    let voter = if request.voter_id < 0 { cluster.identity.node_id } else { request.voter_id };
    let cluster_id = request.cluster_id;
    let Some(partition) = metadata_partition!(request.topics) else {
        return error_response(ErrorCode::INVALID_REQUEST);
    };
    let command = quorum::VoteRequest {
        cluster_id,
        voter: replica(voter, partition.voter_directory_id),
        candidate: replica(partition.replica_id, partition.replica_directory_id),
        epoch: Epoch(partition.replica_epoch),
        last: LogPosition {
            offset: partition.last_offset,
            epoch: Epoch(partition.last_offset_epoch),
        },
        pre_vote: partition.pre_vote,
    };
    let response = match send_to_quorum(cluster, command).await {
        Ok(response) => response,
        Err(code) => return error_response(code),
    };
    let node_endpoints = node_endpoints(ctx, &response.leadership, |node_id, host, port| {
        NodeEndpoint { node_id, host, port }
    });
    VoteResponse {
        error_code: ErrorCode::NONE,
        topics: vec![ResponseTopicData {
            topic_name: TOPIC.to_owned(),
            partitions: vec![ResponsePartitionData {
                partition_index: 0,
                error_code: response.error,
                leader_id: leader_id(&response.leadership),
                leader_epoch: response.leadership.epoch.0,
                vote_granted: response.granted,
            }],
        }],
        node_endpoints,
    }
}
