//! Dialers for addresses that a user or a cluster chose, and that the operator cannot trust.

use std::io;
use std::net::IpAddr;

use barnabas_runtime::network::{Dialer, PeerStream, TcpDialer};
use futures::future::BoxFuture;
use tokio::net::lookup_host;

use super::transport::{ClusterDialer, Tls};

/// The controller and replication ports. NetworkPolicies open them to the operator, but not to
/// the author of a KafkaMirror.
const INTERNAL_PORTS: [u16; 2] = [9090, 9091];

/// Dials only a headless Service and its pods.
#[derive(Debug)]
pub(super) struct ServiceDialer {
    pub service: String,
    pub inner: ClusterDialer,
}

impl Dialer for ServiceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let is_pod = host.split_once('.').is_some_and(|(_, domain)| domain == self.service);
        if host == self.service || is_pod {
            return self.inner.dial(host, port);
        }
        Box::pin(std::future::ready(Err(not_allowed())))
    }
}

/// Dials addresses that a user chose, except those that only the operator can reach.
pub(super) struct SourceDialer {
    pub tls: Option<Tls>,
}

impl Dialer for SourceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let addresses: Vec<_> = lookup_host((host.as_str(), port)).await?.collect();
            let mut connected = Err(not_allowed());
            for address in addresses.iter().filter(|it| is_allowed(it.ip(), port)) {
                connected = TcpDialer.dial(&address.ip().to_string(), port).await;
                if connected.is_ok() {
                    break;
                }
            }
            match self.tls.clone() {
                Some(tls) => tls.connect(host, connected?).await,
                None => connected,
            }
        })
    }
}

impl std::fmt::Debug for SourceDialer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SourceDialer").finish_non_exhaustive()
    }
}

fn is_allowed(address: IpAddr, port: u16) -> bool {
    let address = address.to_canonical();
    let is_link_local = match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    !(is_link_local
        || address.is_loopback()
        || address.is_unspecified()
        || INTERNAL_PORTS.contains(&port))
}

fn not_allowed() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, "the operator does not connect to this address")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sources_exclude_local_addresses_and_internal_ports() {
        let allows = |address: &str, port| is_allowed(address.parse().unwrap(), port);
        assert!(allows("10.0.0.1", 9092) && allows("fd00::1", 9092));
        assert!(!allows("10.0.0.1", 9091));
        for local in ["127.0.0.1", "::1", "0.0.0.0", "169.254.0.1", "::ffff:127.0.0.1", "fe80::1"] {
            assert!(!allows(local, 9092), "{local}");
        }
    }
}
