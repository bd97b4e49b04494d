//! Which topics there are.

use barnabas_metadata::image::{TopicImage, is_internal};
use barnabas_partitions::PartitionKey;
use serde::Serialize;

use crate::source::PageSource;

/// Topics that are listed.
const TOPICS_MAX: usize = 500;

/// The first topics by name, without those of the brokers' own.
#[derive(Debug, Serialize)]
pub(super) struct Topics {
    topics: Vec<Topic>,
    /// Topics that are not listed.
    left_out: usize,
}

#[derive(Debug, Serialize)]
struct Topic {
    name: String,
    partitions: usize,
    /// Offsets that can be read: as many records, unless some were compacted away.
    records: i64,
    bytes: u64,
}

pub(super) fn list(node: &dyn PageSource) -> Topics {
    let image = node.image();
    let mut all = image.topics.iter().filter(|topic| !is_internal(&topic.name));
    let topics = all.by_ref().take(TOPICS_MAX).map(|topic| measured(node, topic)).collect();
    Topics { topics, left_out: all.count() }
}

fn measured(node: &dyn PageSource, image: &TopicImage) -> Topic {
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
