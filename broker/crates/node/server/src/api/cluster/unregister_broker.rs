//! UnregisterBroker: removes the registration of a decommissioned broker.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::no_controller;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: UnregisterBrokerRequest,
) -> UnregisterBrokerResponse {
    let error_response = |error_code, message: String| UnregisterBrokerResponse {
        error_code,
        error_message: Some(message),
        ..UnregisterBrokerResponse::default()
    };
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let message = "altering the cluster is not allowed".to_owned();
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
