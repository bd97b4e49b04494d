//! The levels of the features that only Barnabas has.
//!
//! Clients see feature levels. They are stored as configs, because Apache Kafka cannot run a
//! cluster that has finalized a feature unknown to it.

use crate::image::{ConfigResource, ConfigResourceType, Image};
use crate::record::MetadataRecord;
use crate::reserved::{self, EXTENSIONS_FEATURE, FORMAT_FEATURE, LEVELS_RESOURCE, NodeSoftware};

/// The level of [`FORMAT_FEATURE`] that nodes write, whichever is stored. They read every level.
pub const FORMAT_LEVEL: i16 = 1;
/// The level of [`EXTENSIONS_FEATURE`] in a cluster that has tenants or links.
pub const EXTENSIONS_LEVEL: i16 = 2;
/// The name, lowest level and highest level of each feature.
pub const OWN_FEATURES: [(&str, i16, i16); 2] =
    [(FORMAT_FEATURE, 0, FORMAT_LEVEL), (EXTENSIONS_FEATURE, 0, EXTENSIONS_LEVEL)];

impl Image {
    /// Whether [`EXTENSIONS_FEATURE`] is raised.
    #[must_use]
    pub fn has_extensions(&self) -> bool {
        self.extensions_level() > 0
    }

    /// The level of [`EXTENSIONS_FEATURE`].
    #[must_use]
    pub fn extensions_level(&self) -> i16 {
        self.stored_level(EXTENSIONS_FEATURE).unwrap_or(0)
    }

    /// The level of [`FORMAT_FEATURE`]. Apache Kafka and releases up to 0.3.0 store none.
    #[must_use]
    pub fn format_level(&self) -> i16 {
        self.stored_level(FORMAT_FEATURE).unwrap_or_else(|| {
            if self.cluster.has_node_of(NodeSoftware::EarlyBarnabas) { 0 } else { FORMAT_LEVEL }
        })
    }

    /// The level that [`level_record`] has stored.
    #[must_use]
    pub fn stored_level(&self, feature: &str) -> Option<i16> {
        let resource_type = ConfigResourceType::Broker;
        let resource = ConfigResource { resource_type, name: LEVELS_RESOURCE.to_owned() };
        self.configs.value(&resource, feature)?.parse().ok()
    }

    /// An unfenced broker of a release before 0.5.0, which cannot read what this one writes.
    #[must_use]
    pub fn outdated_broker(&self) -> Option<i32> {
        let mut serving = self.cluster.brokers().filter(|broker| !broker.fenced);
        let found = serving.find(|broker| {
            is_outdated(broker.features.iter().map(|it| (&it.name, it.max_supported_version)))
        });
        found.map(|broker| broker.id)
    }
}

/// Whether the names and highest levels of a node's features show a release before 0.5.0.
pub fn is_outdated<'a>(mut features: impl Iterator<Item = (&'a String, i16)> + Clone) -> bool {
    match NodeSoftware::of(features.clone().map(|(name, _)| name)) {
        NodeSoftware::EarlyBarnabas => true,
        NodeSoftware::Barnabas => {
            features.any(|(name, max)| name == EXTENSIONS_FEATURE && max < EXTENSIONS_LEVEL)
        }
        NodeSoftware::Kafka | NodeSoftware::Unknown => false,
    }
}

/// The record that stores the level of a feature that Apache Kafka does not have.
#[must_use]
pub fn level_record(feature: &str, level: i16) -> MetadataRecord {
    reserved::record(LEVELS_RESOURCE, feature, Some(level.to_string()))
}
