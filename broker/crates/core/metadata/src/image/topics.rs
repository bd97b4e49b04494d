//! Topics by id and by name.

use std::sync::Arc;

use barnabas_wire::Uuid;
use imbl::OrdMap;

use crate::record::{
    ClearElrRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord,
};

use super::{PartitionImage, ReplayError};

/// Topics by id and by name (Kafka: `TopicsImage`).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicsImage {
    by_id: OrdMap<[u8; 16], Arc<TopicImage>>,
    by_name: OrdMap<Arc<str>, Arc<TopicImage>>,
}

/// One topic (Kafka: `TopicImage`).
#[derive(Clone, Debug, PartialEq)]
pub struct TopicImage {
    /// Name: 1 to 249 of `[a-zA-Z0-9._-]`.
    pub name: Arc<str>,
    /// Topic id, never reused.
    pub id: Uuid,
    /// Partitions by number.
    pub partitions: OrdMap<i32, Arc<PartitionImage>>,
}

impl TopicsImage {
    /// Number of topics.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there is no topic.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// A topic by its id.
    #[must_use]
    pub fn by_id(&self, id: Uuid) -> Option<&Arc<TopicImage>> {
        self.by_id.get(&id.0)
    }

    /// A topic by its name.
    #[must_use]
    pub fn by_name(&self, name: &str) -> Option<&Arc<TopicImage>> {
        self.by_name.get(name)
    }

    /// Topics in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<TopicImage>> {
        self.by_name.values()
    }

    /// Topics in name order, starting after `name` if given.
    pub fn after<'a>(
        &'a self,
        name: Option<&str>,
    ) -> Box<dyn Iterator<Item = &'a Arc<TopicImage>> + 'a> {
        use std::ops::Bound;
        match name {
            None => Box::new(self.by_name.values()),
            Some(name) => Box::new(
                self.by_name
                    .range((Bound::Excluded(Arc::<str>::from(name)), Bound::Unbounded))
                    .map(|(_, topic)| topic),
            ),
        }
    }

    pub(super) fn create(&mut self, record: &TopicRecord) -> Result<(), ReplayError> {
        let existing = self.by_name(&record.name).or_else(|| self.by_id(record.topic_id));
        if let Some(existing) = existing {
            return Err(ReplayError::DuplicateTopic {
                name: record.name.clone(),
                existing: existing.id,
            });
        }
        self.put(TopicImage {
            name: Arc::from(record.name.as_str()),
            id: record.topic_id,
            partitions: OrdMap::new(),
        });
        Ok(())
    }

    pub(super) fn remove(&mut self, topic_id: Uuid) -> Result<Arc<TopicImage>, ReplayError> {
        let removed = self
            .by_id
            .remove(&topic_id.0)
            .ok_or(ReplayError::UnknownTopicId { record: "RemoveTopicRecord", topic_id })?;
        self.by_name.remove(&removed.name);
        Ok(removed)
    }

    pub(super) fn create_partition(&mut self, record: &PartitionRecord) -> Result<(), ReplayError> {
        let partition = Arc::new(PartitionImage::from_record(record)?);
        self.update(record.topic_id, "PartitionRecord", |topic| {
            topic.partitions.insert(record.partition_id, partition);
            Ok(())
        })
    }

    pub(super) fn change_partition(
        &mut self,
        record: &PartitionChangeRecord,
    ) -> Result<(), ReplayError> {
        self.update(record.topic_id, "PartitionChangeRecord", |topic| {
            let (topic_id, partition) = (record.topic_id, record.partition_id);
            let slot = topic
                .partitions
                .get_mut(&partition)
                .ok_or(ReplayError::UnknownPartition { topic_id, partition })?;
            *slot = Arc::new(slot.changed(record)?);
            Ok(())
        })
    }

    /// Clears the ELR of one topic or all topics, and returns the affected topic ids.
    pub(super) fn clear_elr(&mut self, record: &ClearElrRecord) -> Result<Vec<Uuid>, ReplayError> {
        let ids: Vec<Uuid> = if record.topic_name.is_empty() {
            self.iter().filter(|topic| topic.has_elr()).map(|topic| topic.id).collect()
        } else {
            let topic =
                self.by_name(&record.topic_name).ok_or_else(|| ReplayError::UnknownTopicName {
                    record: "ClearElrRecord",
                    name: record.topic_name.clone(),
                })?;
            vec![topic.id]
        };
        for id in &ids {
            self.update(*id, "ClearElrRecord", |topic| {
                let before = topic.partitions.clone();
                for (number, partition) in before.iter().filter(|(_, it)| has_elr(it)) {
                    let mut partition = PartitionImage::clone(partition);
                    partition.elr.clear();
                    partition.last_known_elr.clear();
                    topic.partitions.insert(*number, Arc::new(partition));
                }
                Ok(())
            })?;
        }
        Ok(ids)
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        for topic in self.iter() {
            records.push(MetadataRecord::Topic(TopicRecord {
                name: topic.name.to_string(),
                topic_id: topic.id,
            }));
            records.extend(topic.partitions.iter().map(|(partition_id, partition)| {
                MetadataRecord::Partition(partition.record(topic.id, *partition_id))
            }));
        }
    }

    /// Changes a topic in both maps. A topic that only this image refers to is changed in
    /// place, so that a batch of a thousand partitions does not copy the topic each time.
    fn update(
        &mut self,
        topic_id: Uuid,
        record: &'static str,
        change: impl FnOnce(&mut TopicImage) -> Result<(), ReplayError>,
    ) -> Result<(), ReplayError> {
        let unknown = || ReplayError::UnknownTopicId { record, topic_id };
        let topic = self.by_id.get_mut(&topic_id.0).ok_or_else(unknown)?;
        let named = self.by_name.get_mut(&topic.name).ok_or_else(unknown)?;
        // A placeholder releases the second reference without rebalancing either tree.
        let name = Arc::clone(&topic.name);
        *named = Arc::new(TopicImage { name, id: topic_id, partitions: OrdMap::new() });
        let result = change(Arc::make_mut(topic));
        *named = Arc::clone(topic);
        result
    }

    fn put(&mut self, topic: TopicImage) {
        let topic = Arc::new(topic);
        self.by_id.insert(topic.id.0, Arc::clone(&topic));
        self.by_name.insert(Arc::clone(&topic.name), topic);
    }
}

/// The Schema Registry's topic.
pub const SCHEMAS_TOPIC: &str = "_schemas";

/// Internal topics (`Topic.isInternal`).
const INTERNAL: [&str; 3] = ["__consumer_offsets", "__share_group_state", "__transaction_state"];

/// Whether `topic` is an internal topic.
#[must_use]
pub fn is_internal(topic: &str) -> bool {
    INTERNAL.contains(&topic)
}

/// Whether `topic` ignores the opt-out from durable acknowledgements.
#[must_use]
pub fn is_always_durable(topic: &str) -> bool {
    is_internal(topic) || topic == SCHEMAS_TOPIC
}

impl TopicImage {
    /// A partition by its number.
    #[must_use]
    pub fn partition(&self, id: i32) -> Option<&Arc<PartitionImage>> {
        self.partitions.get(&id)
    }

    /// Whether any partition [is restoring](PartitionImage::is_restoring).
    #[must_use]
    pub fn is_restoring(&self) -> bool {
        self.partitions.values().any(|partition| partition.is_restoring())
    }

    fn has_elr(&self) -> bool {
        self.partitions.values().any(|partition| has_elr(partition))
    }
}

fn has_elr(partition: &PartitionImage) -> bool {
    !partition.elr.is_empty() || !partition.last_known_elr.is_empty()
}
