//! The topic list.

use barnabas_metadata::image::{TopicImage, is_internal};
use barnabas_partitions::PartitionKey;
use serde::Serialize;

use crate::source::PageSource;

/// Maximum number of topics to list.
const TOPICS_MAX: usize = 500;

/// The first topics in name order, excluding internal topics.
#[derive(Debug, Serialize)]
pub(super) struct Topics {
    topics: Vec<Topic>,
    /// The number of omitted topics.
    left_out: usize,
}

#[derive(Debug, Serialize)]
struct Topic {
    name: String,
    partitions: usize,
    /// The number of readable offsets. Exceeds the record count after compaction.
    records: i64,
    bytes: u64,
}

pub(super) fn list(node: &dyn PageSource) -> Topics {
    let image = node.image();
    let mut all = image.topics.iter().filter(|topic| !is_internal(&topic.name));
    let topics = all.by_ref().take(TOPICS_MAX).map(|topic| summarize(node, topic)).collect();
    Topics { topics, left_out: all.count() }
}

fn summarize(node: &dyn PageSource, image: &TopicImage) -> Topic {
    let (name, partitions) = (image.name.to_string(), image.partitions.len());
    let mut topic = Topic { name, partitions, records: 0, bytes: 0 };
    for partition in image.partitions.keys() {
        let key = PartitionKey { topic: image.id, partition: *partition };
        let Some(replica) = node.replica(&key) else { continue };
        let stats = replica.log.stats();
        topic.records += (replica.high_watermark() - stats.start_offset).max(0);
        topic.bytes += stats.size;
    }
    topic
}
