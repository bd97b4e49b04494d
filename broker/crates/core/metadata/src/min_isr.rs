//! `min.insync.replicas` in the nodes' files, which the stored cluster-wide value overrides.
//!
//! Nodes announce their values when they register. The highest one counts, so the order of restarts
//! and elections does not matter while files differ. The controller stores the value that it has
//! last handled, and applies only a higher one.

use crate::image::{ConfigResource, Image};
use crate::levels::level_record;
use crate::record::MetadataRecord;
use crate::reserved::FILE_MIN_ISR_FEATURE;

/// The name of the broker and topic config.
pub const MIN_ISR: &str = "min.insync.replicas";
/// The broker config that makes a node announce its file's value.
pub const RAISE_MIN_ISR: &str = "barnabas.min.insync.replicas.raise.enable";

/// The values in the files of the brokers and voters.
#[derive(Clone, Copy, Debug)]
pub struct FileMinIsr {
    /// The highest announced value.
    pub highest: i16,
    handled: i16,
    /// Whether every node has announced a value.
    is_complete: bool,
}

impl FileMinIsr {
    /// Reads the registrations. Only `voters` count, because controllers stay registered.
    #[must_use]
    pub fn of(image: &Image, voters: &[i32]) -> Self {
        let brokers = image.cluster.brokers().map(|broker| {
            let feature = broker.features.iter().find(|it| it.name == FILE_MIN_ISR_FEATURE);
            feature.map(|it| it.max_supported_version)
        });
        let controllers = voters.iter().filter_map(|id| image.cluster.controller(*id)).map(|it| {
            let mut features = it.registration.features.iter();
            features.find(|it| it.name == FILE_MIN_ISR_FEATURE).map(|it| it.max_supported_version)
        });
        let values: Vec<Option<i16>> = brokers.chain(controllers).collect();
        Self {
            highest: values.iter().flatten().copied().max().unwrap_or(1),
            handled: image.handled_min_isr(),
            is_complete: !values.is_empty() && !values.contains(&None),
        }
    }

    /// Whether a file has been raised since the last [`Self::handled_record`].
    #[must_use]
    pub fn is_raised(self) -> bool {
        self.highest > self.handled
    }

    /// The record that marks the files as handled, if they have changed. A node that announces
    /// nothing, as during a rollback, may still have the previous value.
    #[must_use]
    pub fn handled_record(self) -> Option<MetadataRecord> {
        let is_lowered = self.is_complete && self.highest < self.handled;
        (self.is_raised() || is_lowered).then(|| level_record(FILE_MIN_ISR_FEATURE, self.highest))
    }
}

impl Image {
    /// The cluster-wide `min.insync.replicas`. It is always set with eligible leader replicas.
    #[must_use]
    pub fn default_min_isr(&self) -> Option<i32> {
        self.configs.value(&ConfigResource::default_broker(), MIN_ISR)?.parse().ok()
    }

    /// The highest value in a file that no longer raises [`Self::default_min_isr`].
    #[must_use]
    pub fn handled_min_isr(&self) -> i16 {
        self.stored_level(FILE_MIN_ISR_FEATURE).unwrap_or(1)
    }
}
