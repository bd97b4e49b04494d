//! CreateAcls.

use barnabas_wire::api::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};

use super::acls::authorize;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

/// On return, the new ACLs are in effect on this node.
pub(crate) async fn handle(ctx: &RequestContext, request: CreateAclsRequest) -> CreateAclsResponse {
    let count = request.creations.len();
    let reject = |rejected: ResourceError| {
        let ResourceError { code, message } = rejected;
        let result = AclCreationResult { error_code: code, error_message: Some(message) };
        CreateAclsResponse { throttle_time_ms: 0, results: vec![result; count] }
    };
    if let Err(rejected) = authorize(ctx, Operation::Alter) {
        return reject(rejected);
    }
    let response = ctx.controller().call(request).await;
    response.unwrap_or_else(|_| reject(no_controller()))
}
