//! BeginQuorumEpoch: a new leader of the metadata quorum announces itself.

use barnabas_quorum::{self as quorum, Epoch, NodeId};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::begin_quorum_epoch::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, NodeEndpoint, ResponsePartitionData,
    ResponseTopicData,
};

use super::quorum_peer::{
    TOPIC, ask, authorize, endpoints, leader_id, metadata_partition, node_endpoints, replica,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: BeginQuorumEpochRequest,
) -> BeginQuorumEpochResponse {
    let refused =
        |error_code| BeginQuorumEpochResponse { error_code, ..BeginQuorumEpochResponse::default() };
    if let Err(code) = authorize(ctx) {
        return refused(code);
    }
    let given = request.leader_endpoints.into_iter();
    let endpoints = endpoints(given.map(|known| (known.name, known.host, known.port)));
    let Some(partition) = metadata_partition!(request.topics) else {
        return refused(ErrorCode::INVALID_REQUEST);
    };
    let question = quorum::BeginQuorumEpochRequest {
        cluster_id: request.cluster_id,
        leader: NodeId(partition.leader_id),
        epoch: Epoch(partition.leader_epoch),
        endpoints,
        voter: (request.voter_id >= 0)
            .then(|| replica(request.voter_id, partition.voter_directory_id)),
    };
    let answer = match ask(cluster, question).await {
        Ok(answer) => answer,
        Err(code) => return refused(code),
    };
    let node_endpoints = node_endpoints(ctx, &answer.leadership, |node_id, host, port| {
        NodeEndpoint { node_id, host, port }
    });
    BeginQuorumEpochResponse {
        error_code: ErrorCode::NONE,
        topics: vec![ResponseTopicData {
            topic_name: TOPIC.to_owned(),
            partitions: vec![ResponsePartitionData {
                partition_index: 0,
                error_code: answer.error,
                leader_id: leader_id(&answer.leadership),
                leader_epoch: answer.leadership.epoch.0,
            }],
        }],
        node_endpoints,
    }
}
