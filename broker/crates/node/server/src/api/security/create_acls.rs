//! CreateAcls.

use barnabas_wire::api::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};

use super::acls::authorize;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::refused::{Refused, no_controller};

/// Serves the API; the controller decides and writes. On return the ACLs count on this node.
pub(crate) async fn handle(ctx: &RequestContext, request: CreateAclsRequest) -> CreateAclsResponse {
    let count = request.creations.len();
    let refuse = |refused: Refused| {
        let Refused { code, message } = refused;
        let result = AclCreationResult { error_code: code, error_message: Some(message) };
        CreateAclsResponse { throttle_time_ms: 0, results: vec![result; count] }
    };
    if let Err(refused) = authorize(ctx, Operation::Alter) {
        return refuse(refused);
    }
    let asked = ctx.controller().ask(request).await;
    asked.unwrap_or_else(|_| refuse(no_controller()))
}
