//! ControllerRegistration: a controller process says what it can.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ControllerRegistrationRequest,
) -> ControllerRegistrationResponse {
    let refused = |error_code| ControllerRegistrationResponse {
        error_code,
        ..ControllerRegistrationResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(ErrorCode::NOT_CONTROLLER),
    }
}
