//! Which partition of `__consumer_offsets` keeps a group.

/// How the partition of a group follows from the Java hash of its name.
///
/// The two ways differ for groups with a negative hash, about half of all. Brokers report
/// in their registration which one their logs show, as the level of the feature
/// [`Placement::FEATURE`]: 0 while they have seen no such group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Placement {
    /// By the absolute value, as Apache Kafka and its tools do (`Utils.abs`).
    #[default]
    Absolute,
    /// By the hash without its sign bit, as the first releases of Barnabas did. Clusters that began
    /// so go on so: their offsets stay where they are.
    Masked,
}

impl Placement {
    /// Names the level in a broker's registration.
    pub const FEATURE: &str = "barnabas.group.placement";

    /// The partition of a group.
    #[must_use]
    pub fn partition_of(self, group_id: &str, partitions: i32) -> i32 {
        self.place(hash(group_id), partitions)
    }

    /// What all brokers go by, from the level that each has registered; none is a process of the
    /// first releases, which do not know the feature.
    #[must_use]
    pub fn agreed(levels: impl IntoIterator<Item = Option<i16>>) -> Self {
        let (mut is_known, mut is_mixed) = (false, false);
        for level in levels {
            match level.map(Self::of_level) {
                Some(Some(Self::Masked)) => return Self::Masked,
                Some(Some(Self::Absolute)) => is_known = true,
                Some(None) => {}
                None => is_mixed = true,
            }
        }
        // During an upgrade, the brokers of such a release decide.
        if is_mixed && !is_known { Self::Masked } else { Self::Absolute }
    }

    /// The level that stands for it.
    #[must_use]
    pub const fn level(self) -> i16 {
        match self {
            Self::Masked => 1,
            Self::Absolute => 2,
        }
    }

    fn of_level(level: i16) -> Option<Self> {
        [Self::Masked, Self::Absolute].into_iter().find(|placement| placement.level() == level)
    }

    fn place(self, hash: i32, partitions: i32) -> i32 {
        let positive = match self {
            Self::Absolute => hash.checked_abs().unwrap_or(0),
            Self::Masked => hash & i32::MAX,
        };
        positive % partitions.max(1)
    }
}

/// What records in `__consumer_offsets` show: the newest one counts, because a cluster may have
/// changed hands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Evidence(Option<(i64, Placement)>);

impl Evidence {
    /// Looks at the key of a record in one of so many partitions, and when it was written.
    pub fn note(&mut self, key: &[u8], written_ms: i64, partition: i32, partitions: i32) {
        let Some(hash) = group_of(key).map(hash) else { return };
        let fits = |placement: Placement| placement.place(hash, partitions) == partition;
        let shown = match (fits(Placement::Absolute), fits(Placement::Masked)) {
            (true, false) => Placement::Absolute,
            (false, true) => Placement::Masked,
            _ => return,
        };
        self.merge(Self(Some((written_ms, shown))));
    }

    /// Adds what others have seen.
    pub fn merge(&mut self, other: Self) {
        let newest = |evidence: &Self| evidence.0.map(|(written_ms, _)| written_ms);
        if newest(&other) > newest(self) {
            *self = other;
        }
    }

    /// Whether no group has shown which placement is in use.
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

/// The group that a record is about: every type of key begins with it.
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
    fn groups_are_where_apache_kafka_looks_for_them() {
        // What `Utils.abs(name.hashCode()) % 50` gives in Apache Kafka 4.3.1.
        let places = [("", 0), ("console-consumer-1", 24), ("simple", 26), ("exactly-once", 20)];
        for (group, place) in places {
            assert_eq!(Placement::Absolute.partition_of(group, 50), place, "{group}");
        }
        assert_eq!(hash("größe-€-😀"), -188_871_584);
        assert_eq!(Placement::Absolute.place(i32::MIN, 50), 0);
    }

    #[test]
    fn logs_show_who_placed_their_groups() {
        let mut evidence = Evidence::default();
        let group = "simple";
        let note = |evidence: &mut Evidence, by: Placement, written_ms| {
            evidence.note(&key(group), written_ms, by.partition_of(group, 50), 50);
        };
        evidence.note(&key("console-consumer-1"), 9, 24, 50);
        evidence.note(b"no key", 9, 24, 50);
        assert!(evidence.is_empty() && evidence.level() == 0);
        note(&mut evidence, Placement::Masked, 5);
        note(&mut evidence, Placement::Absolute, 4);
        assert_eq!(Placement::of_level(evidence.level()), Some(Placement::Masked));
        note(&mut evidence, Placement::Absolute, 6);
        assert_eq!(Placement::of_level(evidence.level()), Some(Placement::Absolute));
    }

    #[test]
    fn brokers_agree_on_what_their_logs_show() {
        let (none, masked, absolute) = (Some(0), Some(1), Some(2));
        let cases: &[(&[Option<i16>], Placement)] = &[
            (&[], Placement::Absolute),
            (&[none, none, none], Placement::Absolute),
            // An upgrade from such a release, before and after the first group that shows it.
            (&[none, None, None], Placement::Masked),
            (&[none, masked, None], Placement::Masked),
            (&[none, masked, none], Placement::Masked),
            (&[absolute, None, None], Placement::Absolute),
        ];
        for (levels, placement) in cases {
            assert_eq!(Placement::agreed(levels.iter().copied()), *placement, "{levels:?}");
        }
    }
}
