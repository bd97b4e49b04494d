//! Binds the sockets of listeners.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use barnabas_net::{BoundListener, Encryption, ListenerConfig, ListenerRole, Listening, bind};
use barnabas_runtime::network::{Network, SocketBuffers};
use barnabas_server::config::Listener;
use barnabas_server::tls::NodeTls;

use crate::error::StartError;
use crate::host;

pub(crate) fn bind_all(
    network: &dyn Network,
    listeners: &[Listener],
    buffers: SocketBuffers,
    tls: &NodeTls,
) -> Result<Vec<(BoundListener, ListenerRole)>, StartError> {
    let mut bound = Vec::with_capacity(listeners.len());
    for listener in listeners {
        let socket = bind_one(network, listener, buffers).map_err(|source| StartError::Listen {
            name: listener.name.clone(),
            address: format!("{}:{}", listener.host, listener.port),
            source,
        })?;
        bound.push((encrypted(socket, listener, tls), listener.role));
    }
    Ok(bound)
}

pub(crate) fn bind_one(
    network: &dyn Network,
    listener: &Listener,
    buffers: SocketBuffers,
) -> io::Result<BoundListener> {
    let bind_to = |address| {
        let name = Arc::from(listener.name.as_str());
        let Listener { role, is_internal, .. } = *listener;
        bind(network, ListenerConfig { name, address, role, is_internal, buffers })
    };
    if listener.host.is_empty() {
        let wildcard = SocketAddr::from((Ipv6Addr::UNSPECIFIED, listener.port));
        return bind_to(wildcard).or_else(|error| {
            if error.kind() == io::ErrorKind::AddrInUse {
                return Err(error);
            }
            // Fall back to IPv4 if IPv6 is unavailable.
            bind_to(SocketAddr::from((Ipv4Addr::UNSPECIFIED, listener.port)))
        });
    }
    bind_to(host::resolve(&listener.host, listener.port)?)
}

/// Applies the TLS configuration of `listener`, if it has one.
pub(crate) fn encrypted(
    socket: BoundListener,
    listener: &Listener,
    tls: &NodeTls,
) -> BoundListener {
    let is_optional = listener.migration_protocol.is_some();
    match tls.listener(&listener.name) {
        Some(tls) => socket.with_encryption(Encryption { tls, is_optional }),
        None => socket,
    }
}

pub(crate) fn listen(bound: BoundListener) -> Result<Listening, StartError> {
    let (name, address) = (bound.name().to_string(), bound.address().to_string());
    bound.listen().map_err(|source| StartError::Listen { name, address, source })
}

/// Replaces a wildcard address with loopback.
pub(crate) fn reachable(address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        return SocketAddr::from((IpAddr::V4(Ipv4Addr::LOCALHOST), address.port()));
    }
    address
}
