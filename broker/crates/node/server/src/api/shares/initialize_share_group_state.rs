//! InitializeShareGroupState: initializes or resets the state of share partitions (KIP-932).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::initialize_share_group_state::{
    InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, InitializeStateResult,
    PartitionResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: InitializeShareGroupStateRequest,
) -> InitializeShareGroupStateResponse {
    if ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return coordinators.share_states.initialize(&cluster.image.load_full(), request).await;
    }
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let results = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| PartitionResult {
            partition: requested.partition,
            error_code,
            ..PartitionResult::default()
        });
        InitializeStateResult { topic_id: topic.topic_id, partitions: partitions.collect() }
    });
    InitializeShareGroupStateResponse { results: results.collect() }
}
