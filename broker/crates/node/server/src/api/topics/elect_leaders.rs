//! ElectLeaders: leader elections triggered by an administrator (KIP-460).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
    TopicPartitions,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ElectLeadersRequest,
) -> ElectLeadersResponse {
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let requested = request.topic_partitions.unwrap_or_default();
        return for_version(
            ctx,
            error_response(requested, ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        );
    }
    let requested = request.topic_partitions.clone().unwrap_or_default();
    let response = match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => error_response(requested, ErrorCode::NOT_CONTROLLER),
    };
    for_version(ctx, response)
}

/// Repeats the error for each partition, since version 0 has no top-level error.
fn error_response(requested: Vec<TopicPartitions>, error_code: ErrorCode) -> ElectLeadersResponse {
    let partition =
        |partition_id| PartitionResult { partition_id, error_code, error_message: None };
    let results = requested.into_iter().map(|topic| ReplicaElectionResult {
        topic: topic.topic,
        partition_result: topic.partitions.into_iter().map(partition).collect(),
    });
    ElectLeadersResponse {
        throttle_time_ms: 0,
        error_code,
        replica_election_results: results.collect(),
    }
}

/// Clears the top-level error for version 0.
fn for_version(ctx: &RequestContext, mut response: ElectLeadersResponse) -> ElectLeadersResponse {
    if ctx.version == 0 {
        response.error_code = ErrorCode::NONE;
    }
    response
}
