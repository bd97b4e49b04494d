//! Limits of single addresses (`max.connections.per.ip.overrides`).

use std::collections::BTreeMap;
use std::net::IpAddr;

/// Reads `address:count,…`. What follows the last colon is the count, so that IPv6 needs no
/// brackets. None if any part is something else: Apache Kafka also resolves host names.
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
    fn each_address_has_its_count() {
        let limits = address_limits("10.0.0.1:5, ::1 : 7,::ffff:10.0.0.2:0,").unwrap();
        let expected = [("10.0.0.1", 5), ("10.0.0.2", 0), ("::1", 7)]
            .map(|(address, count)| (address.parse::<IpAddr>().unwrap(), count));
        assert_eq!(limits, BTreeMap::from(expected));
        assert_eq!(address_limits(""), Some(BTreeMap::new()));
    }

    #[test]
    fn anything_else_is_refused() {
        for text in ["localhost:5", "10.0.0.1", "10.0.0.1:", "10.0.0.1:-1", "10.0.0.1:5;::1:5"] {
            assert_eq!(address_limits(text), None, "{text}");
        }
    }
}
