//! WriteShareGroupState: a leader reports the delivery state of records (KIP-932).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_share_group_state::{
    PartitionResult, WriteShareGroupStateRequest, WriteShareGroupStateResponse, WriteStateResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: WriteShareGroupStateRequest,
) -> WriteShareGroupStateResponse {
    if ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return coordinators.share_states.write(&cluster.image.load_full(), request).await;
    }
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let results = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| PartitionResult {
            partition: requested.partition,
            error_code,
            ..PartitionResult::default()
        });
        WriteStateResult { topic_id: topic.topic_id, partitions: partitions.collect() }
    });
    WriteShareGroupStateResponse { results: results.collect() }
}
