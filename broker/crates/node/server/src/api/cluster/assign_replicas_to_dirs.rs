//! AssignReplicasToDirs: a broker reports where it keeps its replicas (KIP-858).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AssignReplicasToDirsRequest,
) -> AssignReplicasToDirsResponse {
    let refused = |error_code| AssignReplicasToDirsResponse {
        error_code,
        ..AssignReplicasToDirsResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(ErrorCode::NOT_CONTROLLER),
    }
}
