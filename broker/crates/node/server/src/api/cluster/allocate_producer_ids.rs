//! AllocateProducerIds: a broker gets a block of producer ids.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::allocate_producer_ids::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AllocateProducerIdsRequest,
) -> AllocateProducerIdsResponse {
    let refused = |error_code| AllocateProducerIdsResponse {
        error_code,
        ..AllocateProducerIdsResponse::default()
    };
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    match ctx.controller().ask(request).await {
        Ok(response) => response,
        Err(_) => refused(ErrorCode::NOT_CONTROLLER),
    }
}
