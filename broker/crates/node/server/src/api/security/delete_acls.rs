//! DeleteAcls.

use barnabas_wire::api::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse,
};

use super::acls::authorize;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::refused::{Refused, no_controller};

/// Serves the API; the controller decides and writes. On return the ACLs count no more on this
/// node.
pub(crate) async fn handle(ctx: &RequestContext, request: DeleteAclsRequest) -> DeleteAclsResponse {
    let count = request.filters.len();
    let refuse = |refused: Refused| {
        let result = DeleteAclsFilterResult {
            error_code: refused.code,
            error_message: Some(refused.message),
            matching_acls: Vec::new(),
        };
        DeleteAclsResponse { throttle_time_ms: 0, filter_results: vec![result; count] }
    };
    if let Err(refused) = authorize(ctx, Operation::Alter) {
        return refuse(refused);
    }
    let asked = ctx.controller().ask(request).await;
    asked.unwrap_or_else(|_| refuse(no_controller()))
}
