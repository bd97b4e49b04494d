//! BrokerRegistration: a broker process joins the cluster.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: BrokerRegistrationRequest,
) -> BrokerRegistrationResponse {
    let error_response = |error_code| BrokerRegistrationResponse {
        error_code,
        ..BrokerRegistrationResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return error_response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => error_response(ErrorCode::NOT_CONTROLLER),
    }
}
