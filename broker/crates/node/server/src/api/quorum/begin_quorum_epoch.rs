//! BeginQuorumEpoch: a new leader of the metadata quorum announces itself.

use barnabas_quorum::{self as quorum, Epoch, NodeId};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::begin_quorum_epoch::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, NodeEndpoint, ResponsePartitionData,
    ResponseTopicData,
};

use super::quorum_peer::{
    TOPIC, authorize, endpoints, leader_id, metadata_partition, node_endpoints, replica,
    send_to_quorum,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: BeginQuorumEpochRequest,
) -> BeginQuorumEpochResponse {
    let rejected =
        |error_code| BeginQuorumEpochResponse { error_code, ..BeginQuorumEpochResponse::default() };
    if let Err(code) = authorize(ctx) {
        return rejected(code);
    }
    let given = request.leader_endpoints.into_iter();
    let endpoints = endpoints(given.map(|endpoint| (endpoint.name, endpoint.host, endpoint.port)));
    let Some(partition) = metadata_partition!(request.topics) else {
        return rejected(ErrorCode::INVALID_REQUEST);
    };
    let command = quorum::BeginQuorumEpochRequest {
        cluster_id: request.cluster_id,
        leader: NodeId(partition.leader_id),
        epoch: Epoch(partition.leader_epoch),
        endpoints,
        voter: (request.voter_id >= 0)
            .then(|| replica(request.voter_id, partition.voter_directory_id)),
    };
    let response = match send_to_quorum(cluster, command).await {
        Ok(response) => response,
        Err(code) => return rejected(code),
    };
    let node_endpoints = node_endpoints(ctx, &response.leadership, |node_id, host, port| {
        NodeEndpoint { node_id, host, port }
    });
    BeginQuorumEpochResponse {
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
