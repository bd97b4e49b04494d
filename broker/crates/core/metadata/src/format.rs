//! The features that only Barnabas has: the version of stored formats, and extensions.
//!
//! Clients see feature levels. They are stored as configs, because Apache Kafka cannot run a
//! cluster that has finalized a feature unknown to it.

use crate::feature::MetadataVersion;
use crate::image::{ConfigResource, ConfigResourceType, Image};
use crate::link_state::EXTENSIONS_LINKS_V2;
use crate::record::MetadataRecord;
use crate::reserved::{self, EXTENSIONS_FEATURE, FORMAT_FEATURE, LEVELS_RESOURCE, NodeSoftware};

/// The highest level of [`EXTENSIONS_FEATURE`]. Level 1 enables tenants and cluster links.
pub const EXTENSIONS_LATEST: i16 = EXTENSIONS_LINKS_V2;
/// The name, lowest level and highest level of each feature that only Barnabas has.
pub const OWN_FEATURES: [(&str, i16, i16); 2] = [
    (FormatVersion::FEATURE, 0, FormatVersion::LATEST.level()),
    (EXTENSIONS_FEATURE, 0, EXTENSIONS_LATEST),
];

/// The formats that nodes may write. Never decreases. Readers accept every version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum FormatVersion {
    /// Only what Barnabas 0.3.0 reads, so that an upgrade can be rolled back.
    #[default]
    V0_3,
    /// The formats of Barnabas 0.4.0.
    V0_4,
}

impl FormatVersion {
    /// The feature name in requests and registrations.
    pub const FEATURE: &str = FORMAT_FEATURE;
    /// The highest version of this release.
    pub const LATEST: Self = Self::V0_4;

    /// The version of a new cluster. A `metadata.version` that Barnabas 0.2.0 supports keeps the
    /// cluster open to earlier releases.
    #[must_use]
    pub fn initial(version: MetadataVersion) -> Self {
        if version >= MetadataVersion::V4_4_IV0 { Self::LATEST } else { Self::V0_3 }
    }

    /// The level of [`Self::FEATURE`].
    #[must_use]
    pub const fn level(self) -> i16 {
        match self {
            Self::V0_3 => 0,
            Self::V0_4 => 1,
        }
    }

    /// The version with this level, if any.
    #[must_use]
    pub fn from_level(level: i16) -> Option<Self> {
        [Self::V0_3, Self::V0_4].into_iter().find(|version| version.level() == level)
    }

    /// The version in the metadata log, capped at [`Self::LATEST`]. `None` until a controller that
    /// knows format versions has been active.
    #[must_use]
    pub fn stored(image: &Image) -> Option<Self> {
        Self::from_level(stored_level(image, Self::FEATURE)?.min(Self::LATEST.level()))
    }

    /// The record that stores this version.
    #[must_use]
    pub fn record(self) -> MetadataRecord {
        level_record(Self::FEATURE, self.level())
    }
}

impl Image {
    /// Whether [`EXTENSIONS_FEATURE`] is raised.
    #[must_use]
    pub fn has_extensions(&self) -> bool {
        self.extensions_level() > 0
    }

    /// The level of [`EXTENSIONS_FEATURE`].
    #[must_use]
    pub fn extensions_level(&self) -> i16 {
        stored_level(self, EXTENSIONS_FEATURE).unwrap_or(0)
    }

    /// The formats that nodes may write. Meaningful only once the image has caught up with the log.
    #[must_use]
    pub fn format_version(&self) -> FormatVersion {
        match FormatVersion::stored(self) {
            Some(version) => version,
            None if self.comes_from_kafka() => FormatVersion::V0_4,
            None => FormatVersion::V0_3,
        }
    }

    /// Without a stored version, the last active controller was Apache Kafka or an early release,
    /// and its registration is still in the image.
    fn comes_from_kafka(&self) -> bool {
        let mut nodes: Vec<_> = self.cluster.brokers().map(|it| it.software()).collect();
        nodes.extend(self.cluster.controllers().map(|it| it.software()));
        // If controllers do not register, an upgraded broker may have an early one behind it.
        let may_hide_early_release = nodes.contains(&NodeSoftware::Barnabas)
            && !self.features.metadata_version_or_oldest().supports_controller_registration();
        nodes.contains(&NodeSoftware::Kafka)
            && !nodes.contains(&NodeSoftware::EarlyBarnabas)
            && !may_hide_early_release
    }
}

/// The record that stores a level of [`EXTENSIONS_FEATURE`].
#[must_use]
pub fn extensions_record(level: i16) -> MetadataRecord {
    level_record(EXTENSIONS_FEATURE, level)
}

fn stored_level(image: &Image, feature: &str) -> Option<i16> {
    let resource_type = ConfigResourceType::Broker;
    let resource = ConfigResource { resource_type, name: LEVELS_RESOURCE.to_owned() };
    image.configs.value(&resource, feature)?.parse().ok()
}

fn level_record(feature: &str, level: i16) -> MetadataRecord {
    reserved::record(LEVELS_RESOURCE, feature, Some(level.to_string()))
}
