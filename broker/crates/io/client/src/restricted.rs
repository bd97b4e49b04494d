//! Address rules for source clusters, which a user chooses and which advertise further addresses.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use tokio::net::lookup_host;

/// The controller and replication ports. NetworkPolicies open them to the operator and the brokers,
/// but not to the author of a resource.
const INTERNAL_PORTS: [u16; 2] = [9090, 9091];
const NOT_ALLOWED: &str = "the address is not allowed: a source must not use a loopback, \
                           link-local or unspecified address, or port 9090 or 9091";

/// Rejects addresses that only this process can reach. The wrapped dialer gets the IP address that
/// was checked, so a second DNS response cannot change it. Add TLS on top.
#[derive(Debug)]
pub struct RestrictedDialer(pub Arc<dyn Dialer>);

impl Dialer for RestrictedDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let name = (host.to_owned(), port);
        Box::pin(async move {
            let mut addresses: Vec<_> = lookup_host(name).await?.collect();
            addresses.retain(|address| is_allowed(address.ip(), port));
            let mut connected = Err(io::Error::new(io::ErrorKind::PermissionDenied, NOT_ALLOWED));
            for address in addresses {
                connected = self.0.dial(&address.ip().to_string(), port).await;
                if connected.is_ok() {
                    break;
                }
            }
            connected
        })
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
