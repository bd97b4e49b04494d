//! Broker loads and normalized topic names, so that creating a topic does not scan the others.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::image::{ImageChanges, TopicChange, TopicImage, TopicsImage};
use barnabas_wire::Uuid;

use crate::placement::{Load, Loads};

/// Built when a controller becomes active, and updated with every batch that it writes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicIndex {
    /// The load of each broker that has replicas.
    pub(crate) loads: BTreeMap<i32, Load>,
    /// Pairs of normalized and actual name. Replay does not reject names that collide.
    names: BTreeSet<(String, String)>,
}

impl TopicIndex {
    pub(crate) fn new(topics: &TopicsImage) -> Self {
        let mut index = Self::default();
        topics.iter().for_each(|topic| index.add_topic(topic));
        index
    }

    /// Visits only the partitions in `changes`.
    pub(crate) fn update(&mut self, old: &TopicsImage, new: &TopicsImage, changes: &ImageChanges) {
        // Removals come first, because a new topic may reuse a name.
        let removed = changes.topics.keys().filter(|id| new.by_id(Uuid(**id)).is_none());
        for topic in removed.filter_map(|id| old.by_id(Uuid(*id))) {
            self.names.remove(&(normalize(&topic.name), topic.name.to_string()));
            topic.partitions.values().for_each(|it| self.remove_replicas(&it.replicas));
        }
        for (id, change) in &changes.topics {
            let TopicChange::Changed(partitions) = change else { continue };
            let Some(topic) = new.by_id(Uuid(*id)) else { continue };
            let Some(previous) = old.by_id(topic.id) else {
                self.add_topic(topic);
                continue;
            };
            for partition in partitions.iter().filter_map(|it| topic.partition(*it)) {
                Loads::count(&mut self.loads, &partition.replicas);
            }
            for partition in partitions.iter().filter_map(|it| previous.partition(*it)) {
                self.remove_replicas(&partition.replicas);
            }
        }
    }

    /// Finds a topic with the same normalized name.
    pub(crate) fn collision(&self, name: &str) -> Option<&str> {
        let (normalized, other) = self.names.range((normalize(name), String::new())..).next()?;
        (*normalized == normalize(name)).then_some(other.as_str())
    }

    fn add_topic(&mut self, topic: &TopicImage) {
        self.names.insert((normalize(&topic.name), topic.name.to_string()));
        topic.partitions.values().for_each(|it| Loads::count(&mut self.loads, &it.replicas));
    }

    fn remove_replicas(&mut self, replicas: &[i32]) {
        for (n, broker) in replicas.iter().enumerate() {
            let Some(load) = self.loads.get_mut(broker) else { continue };
            load.replicas -= 1;
            load.leaders -= usize::from(n == 0);
            if load.replicas == 0 {
                self.loads.remove(broker);
            }
        }
    }
}

/// The name of a topic in metrics, where `.` and `_` are equivalent.
pub(crate) fn normalize(name: &str) -> String {
    name.replace('.', "_")
}
