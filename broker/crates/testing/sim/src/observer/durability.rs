//! Checks that committed metadata is never lost: anything published at one offset is in every image
//! at or above that offset, even after a restart or a snapshot.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::reserved::is_restore_resource;

use super::Finding;
use crate::client::{FETCHERS, RECREATED_TOPIC};
use crate::history::{MetadataFact, ViolationKind};

#[derive(Debug, Default)]
pub(super) struct DurabilityChecker {
    /// The end offset of the first image that had each fact.
    facts: BTreeMap<MetadataFact, i64>,
    /// The end offset of each node's last image.
    last_checked: BTreeMap<i32, i64>,
    newest_end: i64,
    /// Further configs that the clients of this seed change.
    pub(super) changed_configs: Vec<&'static str>,
}

impl DurabilityChecker {
    /// Checks the image that a node has published.
    pub(super) fn observe(&mut self, node: i32, image: &Image) -> Option<Finding> {
        let end = image.provenance.end_offset();
        if self.last_checked.insert(node, end) == Some(end) {
            return None;
        }
        let mut due = self.facts.iter().filter(|(_, since)| **since <= end);
        if let Some((fact, since)) = due.find(|(fact, _)| !fact.holds(image)) {
            let text = format!("{node} at offset {end} lacks {fact:?}, committed below {since}");
            return Some((ViolationKind::MetadataLost, text));
        }
        if end > self.newest_end {
            self.newest_end = end;
            for fact in facts(image, &self.changed_configs) {
                self.facts.entry(fact).or_insert(end);
            }
        }
        None
    }
}

/// Everything in the image that no client removes or changes.
fn facts(image: &Image, changed_configs: &[&str]) -> Vec<MetadataFact> {
    let mut facts: Vec<MetadataFact> =
        image.cluster.brokers().map(|it| MetadataFact::Broker(it.id)).collect();
    for topic in image.topics.iter().filter(|topic| *topic.name != *RECREATED_TOPIC) {
        facts.extend(topic.partitions.keys().map(|number| MetadataFact::Partition {
            topic: topic.name.to_string(),
            id: topic.id.0,
            number: *number,
        }));
    }
    // The controller stores the progress of restores as configs.
    let is_lasting = |name: &str| name != RECREATED_TOPIC && !is_restore_resource(name);
    for (resource, configs) in image.configs.iter().filter(|(it, _)| is_lasting(&it.name)) {
        let lasting = configs
            .iter()
            .filter(|(name, _)| !is_changed(name) && !changed_configs.contains(&name.as_str()));
        facts.extend(lasting.map(|(name, value)| MetadataFact::Config {
            resource: resource.clone(),
            name: name.clone(),
            value: value.clone(),
        }));
    }
    facts
}

/// Whether clients set a config more than once.
fn is_changed(config: &str) -> bool {
    config.contains(".throttled.") || config == FETCHERS
}
