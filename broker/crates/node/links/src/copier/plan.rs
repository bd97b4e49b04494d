//! The linked partitions that the metadata assigns to this broker.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_link_core::copy::Progress;
use barnabas_metadata::Image;
use barnabas_metadata::link::{Link, LinkedTopic, TopicAccess};
use barnabas_partitions::PartitionKey;
use barnabas_runtime::Unpoisoned;

/// The read-only partitions of one link that this broker leads.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) partitions: BTreeMap<PartitionKey, Arc<LedPartition>>,
    pub(super) throttle_bytes_per_second: Option<u64>,
}

#[derive(Debug)]
pub(super) struct LedPartition {
    pub(super) key: PartitionKey,
    pub(super) name: Arc<str>,
    pub(super) topic: Arc<LinkedTopic>,
    pub(super) leader_epoch: i32,
    pub(super) is_fetched: bool,
    pub(super) follows_log_start: bool,
    pub(super) is_first_copy: bool,
    progress: Arc<Mutex<Progress>>,
}

impl Plan {
    pub(super) fn new(image: &Image, link: &Link, node_id: i32, previous: &Self) -> Self {
        let mut partitions = BTreeMap::new();
        let topics = image.links.topics_of(&link.name);
        for linked in topics.filter(|it| it.access != TopicAccess::Released) {
            let Some(topic) = image.topics.by_id(linked.topic_id) else { continue };
            let is_fetched = link.is_copying()
                && linked.access == TopicAccess::Mirroring
                && linked.fault.is_none()
                && link.source_cluster_id.as_ref() == Some(&linked.source_cluster_id)
                && link.definition.selects_topic(&topic.name);
            let follows_log_start = is_fetched && link.definition.follows_log_start(&topic.name);
            let is_first_copy = link.is_first_copy(linked);
            for (index, partition) in topic.partitions.iter().filter(|it| it.1.leader == node_id) {
                let key = PartitionKey { topic: topic.id, partition: *index };
                let leader_epoch = partition.leader_epoch;
                let progress = match previous.partitions.get(&key) {
                    Some(led) if led.leader_epoch == leader_epoch => Arc::clone(&led.progress),
                    Some(led) => Arc::new(Mutex::new(led.progress().for_next_epoch())),
                    None => Arc::default(),
                };
                let led = LedPartition {
                    key,
                    name: Arc::clone(&topic.name),
                    topic: Arc::clone(linked),
                    leader_epoch,
                    is_fetched,
                    follows_log_start,
                    is_first_copy,
                    progress,
                };
                partitions.insert(key, Arc::new(led));
            }
        }
        Self { partitions, throttle_bytes_per_second: link.definition.throttle_bytes_per_second }
    }

    pub(super) fn fetched(&self) -> impl Iterator<Item = &Arc<LedPartition>> {
        self.partitions.values().filter(|led| led.is_fetched)
    }
}

impl LedPartition {
    pub(super) fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unpoisoned()
    }
}
