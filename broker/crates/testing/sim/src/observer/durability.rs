//! Committed metadata is never lost: what any node has shown at one offset is in every image at or
//! above that offset, also after a restart or a snapshot.

use std::collections::BTreeMap;

use barnabas_metadata::Image;

use super::Finding;
use crate::client::{FETCHERS, REMADE_TOPIC};
use crate::history::{Fact, Kind};

#[derive(Debug, Default)]
pub(super) struct Durability {
    /// The end offset of the first image that had each fact.
    facts: BTreeMap<Fact, i64>,
    /// The end offset of each node's last image.
    looked: BTreeMap<i32, i64>,
    newest_end: i64,
}

impl Durability {
    /// A node shows this image.
    pub(super) fn look(&mut self, node: i32, image: &Image) -> Option<Finding> {
        let end = image.provenance.end_offset();
        if self.looked.insert(node, end) == Some(end) {
            return None;
        }
        let mut due = self.facts.iter().filter(|(_, since)| **since <= end);
        if let Some((fact, since)) = due.find(|(fact, _)| !fact.holds(image)) {
            let text = format!("{node} at offset {end} lacks {fact:?}, committed below {since}");
            return Some((Kind::MetadataLost, text));
        }
        if end > self.newest_end {
            self.newest_end = end;
            for fact in facts(image) {
                self.facts.entry(fact).or_insert(end);
            }
        }
        None
    }
}

/// Everything in the image that no client removes or changes.
fn facts(image: &Image) -> Vec<Fact> {
    let mut facts: Vec<Fact> = image.cluster.brokers().map(|it| Fact::Broker(it.id)).collect();
    for topic in image.topics.iter().filter(|topic| *topic.name != *REMADE_TOPIC) {
        facts.extend(topic.partitions.keys().map(|number| Fact::Partition {
            topic: topic.name.to_string(),
            id: topic.id.0,
            number: *number,
        }));
    }
    for (resource, configs) in image.configs.iter().filter(|(it, _)| it.name != REMADE_TOPIC) {
        let lasting = configs.iter().filter(|(name, _)| !is_changed(name));
        facts.extend(lasting.map(|(name, value)| Fact::Config {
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
