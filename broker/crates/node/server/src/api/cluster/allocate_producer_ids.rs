//! AllocateProducerIds: a broker gets a block of producer ids.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::allocate_producer_ids::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AllocateProducerIdsRequest,
) -> AllocateProducerIdsResponse {
    let error_response = |error_code| AllocateProducerIdsResponse {
        error_code,
        ..AllocateProducerIdsResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return error_response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => error_response(ErrorCode::NOT_CONTROLLER),
    }
}
