//! BrokerHeartbeat: renews a broker's session or requests a controlled shutdown.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: BrokerHeartbeatRequest,
) -> BrokerHeartbeatResponse {
    let rejected =
        |error_code| BrokerHeartbeatResponse { error_code, ..BrokerHeartbeatResponse::default() };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return rejected(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => rejected(ErrorCode::NOT_CONTROLLER),
    }
}
