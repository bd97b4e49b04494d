//! BrokerRegistration: a broker process joins the cluster.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: BrokerRegistrationRequest,
) -> BrokerRegistrationResponse {
    let refused = |error_code| BrokerRegistrationResponse {
        error_code,
        ..BrokerRegistrationResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(ErrorCode::NOT_CONTROLLER),
    }
}
