//! EndQuorumEpoch: the leader of the metadata quorum resigns.

use barnabas_quorum::{self as quorum, Epoch, NodeId};
use barnabas_wire::api::end_quorum_epoch::{
    EndQuorumEpochRequest, EndQuorumEpochResponse, NodeEndpoint, ResponsePartitionData,
    ResponseTopicData,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::quorum_peer::{
    TOPIC, authorize, endpoints, leader_id, metadata_partition, node_endpoints, replica,
    send_to_quorum,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: EndQuorumEpochRequest,
) -> EndQuorumEpochResponse {
    let rejected =
        |error_code| EndQuorumEpochResponse { error_code, ..EndQuorumEpochResponse::default() };
    if let Err(code) = authorize(ctx) {
        return rejected(code);
    }
    let given = request.leader_endpoints.into_iter();
    let endpoints = endpoints(given.map(|endpoint| (endpoint.name, endpoint.host, endpoint.port)));
    let Some(partition) = metadata_partition!(request.topics) else {
        return rejected(ErrorCode::INVALID_REQUEST);
    };
    let command = quorum::EndQuorumEpochRequest {
        cluster_id: request.cluster_id,
        leader: NodeId(partition.leader_id),
        epoch: Epoch(partition.leader_epoch),
        endpoints,
        successors: if partition.preferred_candidates.is_empty() {
            partition.preferred_successors.iter().map(|id| replica(*id, Uuid::ZERO)).collect()
        } else {
            let candidates = partition.preferred_candidates.iter();
            candidates.map(|key| replica(key.candidate_id, key.candidate_directory_id)).collect()
        },
    };
    let response = match send_to_quorum(cluster, command).await {
        Ok(response) => response,
        Err(code) => return rejected(code),
    };
    let node_endpoints = node_endpoints(ctx, &response.leadership, |node_id, host, port| {
        NodeEndpoint { node_id, host, port }
    });
    EndQuorumEpochResponse {
        error_code: ErrorCode::NONE,
        topics: vec![ResponseTopicData {
            topic_name: TOPIC.to_owned(),
            partitions: vec![ResponsePartitionData {
                partition_index: 0,
                error_code: response.error,
                leader_id: leader_id(&response.leadership),
                leader_epoch: response.leadership.epoch.0,
            }],
        }],
        node_endpoints,
    }
}
