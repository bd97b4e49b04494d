//! The client addresses that an ACL applies to.

use std::net::{IpAddr, Ipv6Addr};

use ipnet::IpNet;

/// The host of an ACL in canonical form, so that equivalent notations are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    /// `*`.
    Any,
    /// A single address.
    Address(IpAddr),
    /// A CIDR range of one address family. Ranges sort last, by prefix length.
    Range {
        /// Number of leading bits that must match.
        prefix_len: u8,
        /// The first address.
        network: IpAddr,
    },
}

impl Host {
    /// Parses an ACL's host. Returns `None` for text that matches no client, such as a host name.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(Self::Any);
        }
        let Some((address, prefix_len)) = text.split_once('/') else {
            return Some(Self::Address(text.parse::<IpAddr>().ok()?.to_canonical()));
        };
        let address = if address.contains(':') {
            ipv6_network(address)?.into()
        } else {
            // Apache Kafka accepts leading zeros in an IPv4 range, up to three digits.
            let is_short = address.split('.').all(|octet| octet.len() <= 3);
            let range = format!("{}/{prefix_len}", unpadded(address));
            range.parse::<IpNet>().ok().filter(|_| is_short)?.addr()
        };
        Self::range(address, prefix_len.parse().ok()?)
    }

    /// The range around `address`, unless the prefix is longer than the address.
    pub(super) fn range(address: IpAddr, prefix_len: u8) -> Option<Self> {
        Some(Self::Range { prefix_len, network: IpNet::new(address, prefix_len).ok()?.network() })
    }
}

/// Whether an ACL's host is written as a CIDR range, valid or not.
#[must_use]
pub fn is_range(host: &str) -> bool {
    host.contains('/')
}

/// Accepts brackets, a zone and extra leading zeros, but no IPv4-mapped address, as Apache Kafka
/// does. A range that only one of the systems understands would disable its Deny in a migration.
fn ipv6_network(text: &str) -> Option<Ipv6Addr> {
    let text = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let address: Ipv6Addr = unpadded(text.split('%').next()?).parse().ok()?;
    address.to_ipv4_mapped().is_none().then_some(address)
}

fn unpadded(address: &str) -> String {
    address.split_inclusive([':', '.']).map(without_padding).collect()
}

fn without_padding(mut group: &str) -> &str {
    while let Some(rest) = group.strip_prefix('0')
        && rest.starts_with(|next: char| next.is_ascii_hexdigit())
    {
        group = rest;
    }
    group
}
