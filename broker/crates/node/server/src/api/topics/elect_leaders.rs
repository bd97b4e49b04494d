//! ElectLeaders: elections that an operator asks for (KIP-460).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
    TopicPartitions,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ElectLeadersRequest,
) -> ElectLeadersResponse {
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let asked = request.topic_partitions.unwrap_or_default();
        return answer(ctx, refused(asked, ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    }
    let asked = request.topic_partitions.clone().unwrap_or_default();
    let response = match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(asked, ErrorCode::NOT_CONTROLLER),
    };
    answer(ctx, response)
}

/// Repeats the error for each partition: the first version has no other place for it.
fn refused(asked: Vec<TopicPartitions>, error_code: ErrorCode) -> ElectLeadersResponse {
    let partition =
        |partition_id| PartitionResult { partition_id, error_code, error_message: None };
    let results = asked.into_iter().map(|topic| ReplicaElectionResult {
        topic: topic.topic,
        partition_result: topic.partitions.into_iter().map(partition).collect(),
    });
    ElectLeadersResponse {
        throttle_time_ms: 0,
        error_code,
        replica_election_results: results.collect(),
    }
}

/// The first version has no error for the whole request.
fn answer(ctx: &RequestContext, mut response: ElectLeadersResponse) -> ElectLeadersResponse {
    if ctx.version == 0 {
        response.error_code = ErrorCode::NONE;
    }
    response
}
