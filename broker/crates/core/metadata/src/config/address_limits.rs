//! Per-IP connection limits (`max.connections.per.ip.overrides`).

use std::collections::BTreeMap;
use std::net::IpAddr;

/// Parses `address:count,…`. The count follows the last colon, so IPv6 needs no brackets. Returns
/// `None` for any malformed entry. Unlike in Apache Kafka, host names are not supported.
#[must_use]
pub fn address_limits(text: &str) -> Option<BTreeMap<IpAddr, usize>> {
    let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
    let limits = parts.map(|part| {
        let (address, count) = part.rsplit_once(':')?;
        let address: IpAddr = address.trim().parse().ok()?;
        let count: i32 = count.trim().parse().ok()?;
        Some((address.to_canonical(), usize::try_from(count).ok()?))
    });
    limits.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_per_address_limits() {
        let limits = address_limits("10.0.0.1:5, ::1 : 7,::ffff:10.0.0.2:0,").unwrap();
        let expected = [("10.0.0.1", 5), ("10.0.0.2", 0), ("::1", 7)]
            .map(|(address, count)| (address.parse::<IpAddr>().unwrap(), count));
        assert_eq!(limits, BTreeMap::from(expected));
        assert_eq!(address_limits(""), Some(BTreeMap::new()));
    }

    #[test]
    fn rejects_malformed_entries() {
        for text in ["localhost:5", "10.0.0.1", "10.0.0.1:", "10.0.0.1:-1", "10.0.0.1:5;::1:5"] {
            assert_eq!(address_limits(text), None, "{text}");
        }
    }
}
