//! What the requests about ACLs have in common.

use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::refused::Refused;

/// Checks that the client may do `operation` to the cluster, and that ACLs count: who may not, does
/// not learn whether they do.
pub(super) fn authorize(ctx: &RequestContext, operation: Operation) -> Result<(), Refused> {
    if !ctx.allows(operation, Resource::Cluster) {
        let message = format!("{operation:?} of the cluster is not allowed");
        return Err(Refused::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message));
    }
    if !ctx.security().authorizer.has_acls() {
        let message = "No Authorizer is configured.";
        return Err(Refused::new(ErrorCode::SECURITY_DISABLED, message));
    }
    Ok(())
}
