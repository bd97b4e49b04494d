//! ControllerRegistration: registers a controller and its supported features.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ControllerRegistrationRequest,
) -> ControllerRegistrationResponse {
    let error_response = |error_code| ControllerRegistrationResponse {
        error_code,
        ..ControllerRegistrationResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return error_response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => error_response(ErrorCode::NOT_CONTROLLER),
    }
}
