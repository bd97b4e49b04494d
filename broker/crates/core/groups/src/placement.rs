//! Maps groups to partitions of `__consumer_offsets`.

/// The scheme that maps the Java hash of a group id to a partition.
///
/// The schemes differ for negative hashes, about half of all groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Placement {
    /// Uses the absolute value, like Apache Kafka and its tools (`Utils.abs`).
    #[default]
    Absolute,
    /// Masks the sign bit, like the first releases of Barnabas. Clusters created with this scheme
    /// keep it, so that their offsets do not move.
    Masked,
}

impl Placement {
    /// The partition of a group.
    #[must_use]
    pub fn partition_of(self, group_id: &str, partitions: i32) -> i32 {
        self.partition_for_hash(hash(group_id), partitions)
    }

    fn partition_for_hash(self, hash: i32, partitions: i32) -> i32 {
        let positive = match self {
            Self::Absolute => hash.checked_abs().unwrap_or(0),
            Self::Masked => hash & i32::MAX,
        };
        positive % partitions.max(1)
    }
}

/// The scheme inferred from records in `__consumer_offsets`. The newest record wins, because the
/// cluster may have switched implementations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PlacementEvidence(Option<(i64, Placement)>);

impl PlacementEvidence {
    /// Infers the scheme from the key and timestamp of a record found in `partition` of
    /// `partitions`.
    pub fn observe(&mut self, key: &[u8], last_write_ms: i64, partition: i32, partitions: i32) {
        let Some(hash) = group_of(key).map(hash) else { return };
        let fits =
            |placement: Placement| placement.partition_for_hash(hash, partitions) == partition;
        let inferred = match (fits(Placement::Absolute), fits(Placement::Masked)) {
            (true, false) => Placement::Absolute,
            (false, true) => Placement::Masked,
            _ => return,
        };
        self.merge(Self(Some((last_write_ms, inferred))));
    }

    /// Keeps the newer of `self` and `other`.
    pub fn merge(&mut self, other: Self) {
        let newest = |evidence: &Self| evidence.0.map(|(last_write_ms, _)| last_write_ms);
        if newest(&other) > newest(self) {
            *self = other;
        }
    }

    /// The inferred scheme, if any.
    #[must_use]
    pub fn placement(&self) -> Option<Placement> {
        self.0.map(|(_, placement)| placement)
    }
}

/// Extracts the group id, which is the first field of every key type.
fn group_of(key: &[u8]) -> Option<&str> {
    let (_record_type, rest) = key.split_first_chunk::<2>()?;
    let (length, rest) = rest.split_first_chunk::<2>()?;
    let name = rest.get(..usize::from(u16::from_be_bytes(*length)))?;
    std::str::from_utf8(name).ok()
}

/// Java's `String.hashCode`.
fn hash(text: &str) -> i32 {
    text.encode_utf16()
        .fold(0_i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(group: &str) -> Vec<u8> {
        let length = u16::try_from(group.len()).unwrap().to_be_bytes();
        [&[0, 1][..], &length, group.as_bytes(), &[0, 0]].concat()
    }

    #[test]
    fn placement_matches_apache_kafka() {
        // Results of `Utils.abs(name.hashCode()) % 50` in Apache Kafka 4.3.1.
        let cases = [("", 0), ("console-consumer-1", 24), ("simple", 26), ("exactly-once", 20)];
        for (group, expected) in cases {
            assert_eq!(Placement::Absolute.partition_of(group, 50), expected, "{group}");
        }
        assert_eq!(hash("größe-€-😀"), -188_871_584);
        assert_eq!(Placement::Absolute.partition_for_hash(i32::MIN, 50), 0);
    }

    #[test]
    fn infers_placement_from_newest_record() {
        let mut evidence = PlacementEvidence::default();
        let group = "simple";
        let note = |evidence: &mut PlacementEvidence, by: Placement, last_write_ms| {
            evidence.observe(&key(group), last_write_ms, by.partition_of(group, 50), 50);
        };
        evidence.observe(&key("console-consumer-1"), 9, 24, 50);
        evidence.observe(b"no key", 9, 24, 50);
        assert_eq!(evidence.placement(), None);
        note(&mut evidence, Placement::Masked, 5);
        note(&mut evidence, Placement::Absolute, 4);
        assert_eq!(evidence.placement(), Some(Placement::Masked));
        note(&mut evidence, Placement::Absolute, 6);
        assert_eq!(evidence.placement(), Some(Placement::Absolute));
    }
}
