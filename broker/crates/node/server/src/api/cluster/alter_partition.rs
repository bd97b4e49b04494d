//! AlterPartition: a leader changes the in-sync replicas of its partitions.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AlterPartitionRequest,
) -> AlterPartitionResponse {
    let rejected =
        |error_code| AlterPartitionResponse { error_code, ..AlterPartitionResponse::default() };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return rejected(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => rejected(ErrorCode::NOT_CONTROLLER),
    }
}
