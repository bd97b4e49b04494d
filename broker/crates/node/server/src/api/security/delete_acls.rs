//! DeleteAcls.

use barnabas_wire::api::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse,
};

use super::acls::authorize;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

/// On return, the deleted ACLs no longer apply on this node.
pub(crate) async fn handle(ctx: &RequestContext, request: DeleteAclsRequest) -> DeleteAclsResponse {
    let count = request.filters.len();
    let reject = |rejected: ResourceError| {
        let result = DeleteAclsFilterResult {
            error_code: rejected.code,
            error_message: Some(rejected.message),
            matching_acls: Vec::new(),
        };
        DeleteAclsResponse { throttle_time_ms: 0, filter_results: vec![result; count] }
    };
    if let Err(rejected) = authorize(ctx, Operation::Alter) {
        return reject(rejected);
    }
    let response = ctx.controller().call(request).await;
    response.unwrap_or_else(|_| reject(no_controller()))
}
