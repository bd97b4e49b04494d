//! ListPartitionReassignments: reassignments in progress (KIP-455).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::no_controller;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ListPartitionReassignmentsRequest,
) -> ListPartitionReassignmentsResponse {
    let error_response = |error_code, message: String| ListPartitionReassignmentsResponse {
        error_code,
        error_message: Some(message),
        ..ListPartitionReassignmentsResponse::default()
    };
    if !ctx.allows(Operation::Describe, Resource::Cluster) {
        let message = "describing the cluster is not allowed".to_owned();
        return error_response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => {
            let no_controller = no_controller();
            error_response(no_controller.code, no_controller.message)
        }
    }
}
