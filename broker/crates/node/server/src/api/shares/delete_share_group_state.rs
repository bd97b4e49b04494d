//! DeleteShareGroupState: a group no longer consumes partitions (KIP-932).

use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_share_group_state::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, DeleteStateResult, PartitionResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Node;

/// Serves the API, for brokers.
pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: DeleteShareGroupStateRequest,
) -> DeleteShareGroupStateResponse {
    if ctx.allows(node, Operation::ClusterAction, Resource::Cluster) {
        return node.share_states.delete(&node.image.load_full(), request).await;
    }
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let results = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| PartitionResult {
            partition: asked.partition,
            error_code,
            ..PartitionResult::default()
        });
        DeleteStateResult { topic_id: topic.topic_id, partitions: partitions.collect() }
    });
    DeleteShareGroupStateResponse { results: results.collect() }
}
