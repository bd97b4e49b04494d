//! This machine's name and the addresses of its listeners.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::Path;
use std::sync::LazyLock;

use dns_lookup::{AddrInfoHints, getaddrinfo};

/// `AI_CANONNAME`: getaddrinfo returns the canonical name, too.
const CANONICAL_NAME: i32 = 2;

/// The default advertised host: the FQDN, or the short host name if the FQDN cannot be resolved.
pub(crate) fn local_hostname() -> String {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        let name = std::fs::read_to_string(Path::new("/proc/sys/kernel/hostname"));
        let name = name.map_or_default(|name| name.trim().to_owned());
        if name.is_empty() {
            return "localhost".to_owned();
        }
        full_name(&name, canonical_name(&name)).unwrap_or(name)
    });
    NAME.clone()
}

/// Returns the canonical name if it is `name` plus a domain. The canonical name can be unrelated,
/// such as `localhost` when the hosts file lists `name` as its alias.
fn full_name(name: &str, canonical: Option<String>) -> Option<String> {
    let full = canonical?.trim_end_matches('.').to_ascii_lowercase();
    let domain = full.strip_prefix(&name.to_ascii_lowercase())?;
    domain.starts_with('.').then_some(full)
}

fn canonical_name(name: &str) -> Option<String> {
    let hints = AddrInfoHints { flags: CANONICAL_NAME, ..AddrInfoHints::default() };
    getaddrinfo(Some(name), None, Some(hints)).ok()?.next()?.ok()?.canonname
}

/// Resolves the address to listen on.
///
/// # Errors
///
/// Fails if the host cannot be resolved or has no address.
pub(crate) fn resolve(host: &str, port: u16) -> io::Result<SocketAddr> {
    let addresses: Vec<SocketAddr> = (host, port).to_socket_addrs()?.collect();
    preferred(&addresses).ok_or_else(|| io::Error::other("the host name has no address"))
}

/// Prefers IPv4, because Java uses only the IPv4 address of a dual-stack host.
fn preferred(addresses: &[SocketAddr]) -> Option<SocketAddr> {
    addresses.iter().find(|address| address.is_ipv4()).or(addresses.first()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dual_stack_host_listens_on_ipv4() {
        let parse = |texts: &[&str]| -> Vec<SocketAddr> {
            texts.iter().map(|text| text.parse().expect("address should be valid")).collect()
        };
        let both = parse(&["[::1]:9092", "127.0.0.1:9092", "127.0.0.2:9092"]);
        assert_eq!(preferred(&both), Some(both[1]));
        let new = parse(&["[::1]:9092", "[::2]:9092"]);
        assert_eq!(preferred(&new), Some(new[0]));
        assert_eq!(preferred(&[]), None);
    }

    #[test]
    fn fqdn_must_extend_host_name() {
        let full = |canonical: &str| full_name("kafka1", Some(canonical.to_owned()));
        assert_eq!(full("kafka1.example.com").as_deref(), Some("kafka1.example.com"));
        assert_eq!(full("Kafka1.example.com.").as_deref(), Some("kafka1.example.com"));
        for other in ["kafka1", "localhost", "kafka10.example.com", ""] {
            assert_eq!(full(other), None, "{other}");
        }
        assert_eq!(full_name("kafka1", None), None);
    }
}
