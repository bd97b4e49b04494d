//! ReadShareGroupState: a new partition leader loads the share state (KIP-932).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::read_share_group_state::{
    PartitionResult, ReadShareGroupStateRequest, ReadShareGroupStateResponse, ReadStateResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ReadShareGroupStateRequest,
) -> ReadShareGroupStateResponse {
    if ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return coordinators.share_states.read(&cluster.image.load_full(), request).await;
    }
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let results = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| PartitionResult {
            partition: requested.partition,
            error_code,
            ..PartitionResult::default()
        });
        ReadStateResult { topic_id: topic.topic_id, partitions: partitions.collect() }
    });
    ReadShareGroupStateResponse { results: results.collect() }
}
