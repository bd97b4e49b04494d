//! Checks admin results: acknowledged metadata persists, and a topic is rejected for its
//! replication factor only if brokers are missing.

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::ConfigResource;
use tokio::time::Instant;

use super::{History, ViolationKind};

/// A piece of metadata that no client of the simulation removes or changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MetadataFact {
    /// The broker with this id is registered.
    Broker(i32),
    /// A partition exists.
    Partition {
        /// The topic's name.
        topic: String,
        /// The topic's id.
        id: [u8; 16],
        /// The partition's index.
        number: i32,
    },
    /// A config has a value.
    Config {
        /// The topic or group.
        resource: ConfigResource,
        /// The config's name.
        name: String,
        /// The config's value.
        value: String,
    },
}

#[derive(Debug, Default)]
pub(super) struct Catalog {
    acknowledged: Vec<MetadataFact>,
    /// Start of the period in which every broker was observed to be eligible for new replicas.
    placeable_since: Option<Instant>,
    /// The voters whose removal was requested.
    removed_voters: BTreeSet<i32>,
}

impl MetadataFact {
    /// Whether the image contains this piece of metadata.
    #[must_use]
    pub fn holds(&self, image: &Image) -> bool {
        match self {
            Self::Broker(id) => image.cluster.broker(*id).is_some(),
            Self::Partition { topic, id, number } => {
                let topic = image.topics.by_name(topic).filter(|topic| topic.id.0 == *id);
                topic.is_some_and(|topic| topic.partition(*number).is_some())
            }
            Self::Config { resource, name, value } => {
                image.configs.value(resource, name) == Some(value.as_str())
            }
        }
    }
}

impl History {
    /// The request that established this fact was acknowledged.
    pub fn metadata_acknowledged(&self, fact: MetadataFact) {
        self.trace.event(|| format!("acknowledged {fact:?}"));
        self.state().catalog.acknowledged.push(fact);
    }

    /// Checks the newest image, after all faults have ended, against what was acknowledged.
    pub fn check_metadata(&self, image: &Image) {
        let mut state = self.state();
        let lost = state.catalog.acknowledged.iter().find(|fact| !fact.holds(image));
        if let Some(text) = lost.map(|fact| format!("{fact:?} was acknowledged and is gone")) {
            state.report(ViolationKind::MetadataLost, text);
        }
    }

    /// An administrator is about to request the removal of a voter.
    pub fn removing_voter(&self, id: i32) {
        self.state().catalog.removed_voters.insert(id);
    }

    /// The number of different voters whose removal was requested so far.
    #[must_use]
    pub fn voter_removals(&self) -> usize {
        self.state().catalog.removed_voters.len()
    }

    /// Records whether every broker could take replicas since the observer's last sample.
    pub fn brokers_placeable(&self, are_placeable: bool) {
        let since = &mut self.state().catalog.placeable_since;
        *since = are_placeable.then(|| since.unwrap_or_else(Instant::now));
    }

    /// A topic with no more replicas than brokers, requested at `requested`, was rejected with
    /// INVALID_REPLICATION_FACTOR.
    pub fn placement_rejected(&self, requested: Instant, message: &str) {
        let mut state = self.state();
        self.trace.event(|| format!("a topic is rejected: {message}"));
        if state.catalog.placeable_since.is_some_and(|since| since < requested) {
            let text = format!("a topic was rejected while no broker was shutting down: {message}");
            state.report(ViolationKind::Misplaced, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::{ConfigRecord, MetadataRecord};

    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    fn history() -> History {
        History::new(Trace::new(false), ClusterGuarantees { durable: true })
    }

    #[test]
    fn detects_lost_metadata() {
        let mut delta = Delta::new(&Image::default());
        let resource = ConfigResource::group("g");
        let record = ConfigRecord {
            resource_type: resource.resource_type.value(),
            resource_name: "g".to_owned(),
            name: "n".to_owned(),
            value: Some("v".to_owned()),
        };
        delta.replay(&MetadataRecord::Config(record)).unwrap();
        let history = history();
        let (name, value) = ("n".to_owned(), "v".to_owned());
        history.metadata_acknowledged(MetadataFact::Config { resource, name, value });
        history.check_metadata(&delta.finish(Provenance::default()).0);
        assert_eq!(history.violations(), []);
        history.check_metadata(&Image::default());
        assert_eq!(history.violations()[0].kind, ViolationKind::MetadataLost);
    }

    #[test]
    fn detects_unjustified_placement_rejection() {
        let history = history();
        let later = Instant::now() + Duration::from_secs(3_600);
        let earlier = Instant::now();
        history.brokers_placeable(true);
        history.placement_rejected(earlier, "");
        history.brokers_placeable(false);
        history.placement_rejected(later, "");
        assert_eq!(history.violations(), []);
        history.brokers_placeable(true);
        history.placement_rejected(later, "");
        assert_eq!(history.violations()[0].kind, ViolationKind::Misplaced);
    }
}
