//! BrokerHeartbeat: a broker is alive, or wants to stop.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: BrokerHeartbeatRequest,
) -> BrokerHeartbeatResponse {
    let refused =
        |error_code| BrokerHeartbeatResponse { error_code, ..BrokerHeartbeatResponse::default() };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(ErrorCode::NOT_CONTROLLER),
    }
}
