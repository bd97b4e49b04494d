//! Tells nodes from clients. Only clients have limits on lists, wait for memory, and are closed
//! when it is short.

use barnabas_net::{ConnectionContext, ListenerRole};

use crate::access::{Principal, Requester};
use crate::node::Node;

/// Whether `principal`, which must include its tenant, is a node on this connection.
///
/// The client ID never replaces the listener and the permission of a node. It only excludes the
/// clients that have both: super users on a sole listener, and everybody without an authorizer.
pub(super) fn is_node(
    node: &Node,
    connection: &ConnectionContext,
    principal: &Principal,
    client_id: &[u8],
) -> bool {
    // Barnabas and Apache Kafka name their connections `broker-N…`.
    let is_named = matches!(client_id.strip_prefix(b"broker-"), Some([b'0'..=b'9', ..]));
    let may_be_node = match connection.role {
        ListenerRole::Controller => true,
        ListenerRole::Broker if connection.is_internal => {
            is_named || *principal != Principal::anonymous()
        }
        ListenerRole::Broker => {
            is_named && connection.listener == node.http_apis.inter_broker_listener
        }
    };
    let requester = Requester { principal, address: connection.peer.ip(), client_id: None };
    may_be_node && principal.tenant().is_none() && node.security.has_cluster_action(requester)
}
