//! Cluster-wide feature levels.

mod gates;
mod version;

#[cfg(test)]
mod tests;

pub use version::MetadataVersion;

/// Name of the feature that versions the metadata log.
pub const METADATA_VERSION: &str = "metadata.version";

/// Name of the feature that versions the quorum. Its level is stored in control records, never in a
/// `FeatureLevelRecord`.
pub const KRAFT_VERSION: &str = "kraft.version";

/// Name of the feature that versions transactions. From level 1 on, the log of transactions has
/// tagged fields; from level 2 on, clients get an epoch per transaction (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// Name of the feature that versions share groups. Level 1 enables them (KIP-932), and level 2 adds
/// dead-letter queues (KIP-1191).
pub const SHARE_VERSION: &str = "share.version";

/// `FeatureUpdate.UpgradeType.UPGRADE`.
pub const UPGRADE: i8 = 1;
/// `FeatureUpdate.UpgradeType.SAFE_DOWNGRADE`.
pub const SAFE_DOWNGRADE: i8 = 2;
/// `FeatureUpdate.UpgradeType.UNSAFE_DOWNGRADE`.
pub const UNSAFE_DOWNGRADE: i8 = 3;

/// A feature: its levels and when it is on by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Feature {
    /// Name in records and requests.
    pub name: &'static str,
    /// Lowest level.
    pub min_level: i16,
    /// Highest level of Apache Kafka 4.4.
    pub max_level: i16,
    /// The initial levels of new clusters, each with the `metadata.version` from which it applies,
    /// in ascending order. Below the first, the default is 0.
    pub defaults: &'static [(MetadataVersion, i16)],
    /// Lowest `metadata.version` under which a level above 0 may be finalized.
    pub requires: MetadataVersion,
}

/// Every feature of Apache Kafka 4.4 that `FeatureLevelRecord`s may finalize, except
/// `metadata.version`, by name.
pub const FEATURES: &[Feature] = &[
    Feature {
        name: "eligible.leader.replicas.version",
        min_level: 0,
        max_level: 1,
        defaults: &[(MetadataVersion::V4_1_IV0, 1)],
        requires: MetadataVersion::V4_0_IV1,
    },
    Feature {
        name: "group.version",
        min_level: 0,
        max_level: 1,
        defaults: &[(MetadataVersion::V4_0_IV0, 1)],
        requires: MetadataVersion::OLDEST,
    },
    Feature {
        name: SHARE_VERSION,
        min_level: 0,
        max_level: 2,
        defaults: &[(MetadataVersion::V4_2_IV0, 1), (MetadataVersion::V4_4_IV0, 2)],
        requires: MetadataVersion::OLDEST,
    },
    Feature {
        name: "streams.version",
        min_level: 0,
        max_level: 1,
        defaults: &[(MetadataVersion::V4_2_IV1, 1)],
        requires: MetadataVersion::OLDEST,
    },
    Feature {
        name: TRANSACTION_VERSION,
        min_level: 0,
        max_level: 2,
        defaults: &[(MetadataVersion::V4_0_IV2, 2)],
        requires: MetadataVersion::OLDEST,
    },
];

/// A feature by its name; none for an unknown one and for `metadata.version`.
#[must_use]
pub fn feature(name: &str) -> Option<&'static Feature> {
    FEATURES.iter().find(|feature| feature.name == name)
}

impl Feature {
    /// Level that a fresh cluster starts with under a `metadata.version`; 0 = not finalized.
    #[must_use]
    pub fn default_level(&self, version: MetadataVersion) -> i16 {
        self.defaults.iter().rfind(|(since, _)| version >= *since).map_or(0, |(_, level)| *level)
    }

    /// Whether a level exists and is allowed under a `metadata.version`.
    #[must_use]
    pub fn allows(&self, level: i16, version: MetadataVersion) -> bool {
        (self.min_level..=self.max_level).contains(&level)
            && (level == 0 || version >= self.requires)
    }
}
