//! Helpers shared by the ACL handlers.

use barnabas_net::ListenerRole;
use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// Authorizes `operation` on the cluster, then checks that ACLs are enabled. This order hides the
/// authorizer configuration from unauthorized clients.
pub(super) fn authorize(ctx: &RequestContext, operation: Operation) -> Result<(), ResourceError> {
    if !ctx.allows(operation, Resource::Cluster) {
        let message = format!("{operation:?} of the cluster is not allowed");
        return Err(ResourceError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message));
    }
    if !ctx.security().authorizer.has_acls() {
        let node = match ctx.connection.role {
            ListenerRole::Broker => "broker",
            ListenerRole::Controller => "controller",
        };
        let id = ctx.node().cluster.identity.node_id;
        let message = format!("No Authorizer is configured on {node} {id}.");
        return Err(ResourceError::new(ErrorCode::SECURITY_DISABLED, message));
    }
    Ok(())
}
