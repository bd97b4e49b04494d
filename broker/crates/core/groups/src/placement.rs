//! Maps groups to partitions of `__consumer_offsets`.

/// The scheme that maps the Java hash of a group id to a partition.
///
/// The schemes differ for negative hashes, about half of all groups. Each broker registers the
/// scheme found in its logs as the level of the feature [`Placement::FEATURE`], or 0 until it has
/// seen such a group.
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
    /// The feature name in broker registrations.
    pub const FEATURE: &str = "barnabas.group.placement";

    /// The partition of a group.
    #[must_use]
    pub fn partition_of(self, group_id: &str, partitions: i32) -> i32 {
        self.partition_for_hash(hash(group_id), partitions)
    }

    /// Derives the cluster-wide scheme from the level that each broker registered. `None` is a
    /// broker that predates the feature.
    #[must_use]
    pub fn from_broker_levels(levels: impl IntoIterator<Item = Option<i16>>) -> Self {
        let (mut is_known, mut is_mixed) = (false, false);
        for level in levels {
            match level.map(Self::from_level) {
                Some(Some(Self::Masked)) => return Self::Masked,
                Some(Some(Self::Absolute)) => is_known = true,
                Some(None) => {}
                None => is_mixed = true,
            }
        }
        // During an upgrade, follow the brokers that predate the feature.
        if is_mixed && !is_known { Self::Masked } else { Self::Absolute }
    }

    /// The feature level of this scheme.
    #[must_use]
    pub const fn level(self) -> i16 {
        match self {
            Self::Masked => 1,
            Self::Absolute => 2,
        }
    }

    fn from_level(level: i16) -> Option<Self> {
        [Self::Masked, Self::Absolute].into_iter().find(|placement| placement.level() == level)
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

    /// Whether no scheme has been inferred yet.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The level to register.
    #[must_use]
    pub fn level(&self) -> i16 {
        self.0.map_or(0, |(_, placement)| placement.level())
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
        assert!(evidence.is_empty() && evidence.level() == 0);
        note(&mut evidence, Placement::Masked, 5);
        note(&mut evidence, Placement::Absolute, 4);
        assert_eq!(Placement::from_level(evidence.level()), Some(Placement::Masked));
        note(&mut evidence, Placement::Absolute, 6);
        assert_eq!(Placement::from_level(evidence.level()), Some(Placement::Absolute));
    }

    #[test]
    fn derives_placement_from_registered_levels() {
        let (none, masked, absolute) = (Some(0), Some(1), Some(2));
        let cases: &[(&[Option<i16>], Placement)] = &[
            (&[], Placement::Absolute),
            (&[none, none, none], Placement::Absolute),
            // An upgrade from an early release, before and after a record reveals the scheme.
            (&[none, None, None], Placement::Masked),
            (&[none, masked, None], Placement::Masked),
            (&[none, masked, none], Placement::Masked),
            (&[absolute, None, None], Placement::Absolute),
        ];
        for (levels, placement) in cases {
            assert_eq!(
                Placement::from_broker_levels(levels.iter().copied()),
                *placement,
                "{levels:?}"
            );
        }
    }
}
