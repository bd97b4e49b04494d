//! Rejects clients while a restore or a hold keeps the listeners closed.
//!
//! ApiVersions is always served, because the failure detector probes brokers with it.

use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_restore::GateState;
use barnabas_wire::ApiKey;

use super::call::BadRequest;
use super::context::RequestContext;
use super::queries;
use crate::node::Node;

/// Closes client listeners before SASL: a session would outlive the removal of its user.
pub(super) fn check_frame(
    node: &Node,
    connection: &ConnectionContext,
    frame: &[u8],
) -> Result<(), BadRequest> {
    let is_served = node.bucket_services.listener_gate.state() == GateState::Open
        || connection.role == ListenerRole::Controller
        || connection.listener == node.http_apis.inter_broker_listener
        || queries::key_of(frame) == Some(ApiKey::ApiVersions);
    if is_served { Ok(()) } else { Err(BadRequest::Restoring) }
}

/// Limits the inter-broker listener to principals with `ClusterAction`. If clients share the
/// listener, it stays closed until the ACLs are complete.
pub(super) fn check_request(ctx: &RequestContext) -> Result<(), BadRequest> {
    let is_served = match ctx.node().bucket_services.listener_gate.state() {
        GateState::Open => true,
        GateState::Brokers => ctx.has_cluster_action(),
        GateState::Closed => ctx.connection.is_internal && ctx.has_cluster_action(),
    };
    let is_exempt =
        ctx.connection.role == ListenerRole::Controller || ctx.key == ApiKey::ApiVersions;
    if is_served || is_exempt { Ok(()) } else { Err(BadRequest::Restoring) }
}
