//! AlterPartitionReassignments: starts, replaces and cancels moves of replicas (KIP-455).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ReassignablePartitionResponse, ReassignableTopic, ReassignableTopicResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AlterPartitionReassignmentsRequest,
) -> AlterPartitionReassignmentsResponse {
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let message = "altering the cluster is not allowed".to_owned();
        let rejected = ResourceError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message);
        return reject(request.topics, &rejected);
    }
    let result = ctx.controller().call(request).await;
    result.unwrap_or_else(|_| reject(Vec::new(), &no_controller()))
}

/// As in Apache Kafka, the error is repeated for each partition.
fn reject(
    topics: Vec<ReassignableTopic>,
    rejected: &ResourceError,
) -> AlterPartitionReassignmentsResponse {
    let (error_code, error_message) = (rejected.code, Some(rejected.message.clone()));
    let responses = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| ReassignablePartitionResponse {
            partition_index: partition.partition_index,
            error_code,
            error_message: error_message.clone(),
        });
        ReassignableTopicResponse { partitions: partitions.collect(), name: topic.name }
    });
    AlterPartitionReassignmentsResponse {
        error_code,
        responses: responses.collect(),
        error_message,
        ..AlterPartitionReassignmentsResponse::default()
    }
}
