//! AssignReplicasToDirs: a broker reports where it keeps its replicas (KIP-858).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AssignReplicasToDirsRequest,
) -> AssignReplicasToDirsResponse {
    let error_response = |error_code| AssignReplicasToDirsResponse {
        error_code,
        ..AssignReplicasToDirsResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return error_response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => error_response(ErrorCode::NOT_CONTROLLER),
    }
}
