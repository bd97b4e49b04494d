//! Connections without a socket.

use std::net::SocketAddr;
use std::sync::OnceLock;

use barnabas_net::{AddressLimits, BusyTime, ConnectionContext, ListenerRole};
use barnabas_server::access::Principal;

/// Creates the context of a new connection for `principal`.
pub(crate) fn connection(
    principal: Principal,
    listener: &str,
    role: ListenerRole,
) -> ConnectionContext {
    ConnectionContext {
        listener: listener.into(),
        role,
        is_internal: false,
        address_limits: AddressLimits::default(),
        peer: SocketAddr::from(([10, 0, 0, 9], 4711)),
        is_encrypted: false,
        principal,
        software: OnceLock::new(),
        busy: BusyTime::default(),
    }
}
