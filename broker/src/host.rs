//! This machine's name and the addresses of its listeners.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::Path;
use std::sync::LazyLock;

use dns_lookup::{AddrInfoHints, getaddrinfo};

/// `AI_CANONNAME`: getaddrinfo returns the canonical name, too.
const CANONICAL_NAME: i32 = 2;

/// The host for clients when nothing is advertised: the machine's full name, which clients in
/// other domains can resolve, or its short one if the resolver does not know the full one.
pub(crate) fn own_name() -> String {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        let name = std::fs::read_to_string(Path::new("/proc/sys/kernel/hostname"));
        let name = name.map(|name| name.trim().to_owned()).unwrap_or_default();
        if name.is_empty() {
            return "localhost".to_owned();
        }
        full_name(&name, canonical_name(&name)).unwrap_or(name)
    });
    NAME.clone()
}

/// The canonical name if it is the short one with a domain. It may be another altogether, as
/// `localhost` where the hosts file lists the machine's name behind that.
fn full_name(name: &str, canonical: Option<String>) -> Option<String> {
    let full = canonical?.trim_end_matches('.').to_ascii_lowercase();
    let domain = full.strip_prefix(&name.to_ascii_lowercase())?;
    domain.starts_with('.').then_some(full)
}

fn canonical_name(name: &str) -> Option<String> {
    let hints = AddrInfoHints { flags: CANONICAL_NAME, ..AddrInfoHints::default() };
    getaddrinfo(Some(name), None, Some(hints)).ok()?.next()?.ok()?.canonname
}

/// The address to listen on for a host.
///
/// # Errors
/// The host has no address, or cannot be resolved.
pub(crate) fn address_of(host: &str, port: u16) -> io::Result<SocketAddr> {
    let addresses: Vec<SocketAddr> = (host, port).to_socket_addrs()?.collect();
    preferred(&addresses).ok_or_else(|| io::Error::other("the host name has no address"))
}

/// Java takes the IPv4 address of a host that has both kinds, to listen and to connect, and does
/// not try the other.
fn preferred(addresses: &[SocketAddr]) -> Option<SocketAddr> {
    addresses.iter().find(|address| address.is_ipv4()).or(addresses.first()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_with_both_kinds_of_address_listens_on_ipv4() {
        let parse = |texts: &[&str]| -> Vec<SocketAddr> {
            texts.iter().map(|text| text.parse().expect("an address")).collect()
        };
        let both = parse(&["[::1]:9092", "127.0.0.1:9092", "127.0.0.2:9092"]);
        assert_eq!(preferred(&both), Some(both[1]));
        let new = parse(&["[::1]:9092", "[::2]:9092"]);
        assert_eq!(preferred(&new), Some(new[0]));
        assert_eq!(preferred(&[]), None);
    }

    #[test]
    fn the_full_name_is_the_own_one_with_a_domain() {
        let full = |canonical: &str| full_name("kafka1", Some(canonical.to_owned()));
        assert_eq!(full("kafka1.example.com").as_deref(), Some("kafka1.example.com"));
        assert_eq!(full("Kafka1.example.com.").as_deref(), Some("kafka1.example.com"));
        for other in ["kafka1", "localhost", "kafka10.example.com", ""] {
            assert_eq!(full(other), None, "{other}");
        }
        assert_eq!(full_name("kafka1", None), None);
    }
}
