//! A number that shows whether topics have changed, also after another broker has taken over.

use twox_hash::XxHash64;

use crate::cluster::Cluster;
use crate::counts::Counts;

/// Another number when one of the topics is created, deleted or extended. Apache Kafka computes its
/// own: a group that comes from there gets a new epoch, and keeps its assignment.
pub(crate) fn topics_hash(topics: &Counts, cluster: &dyn Cluster) -> i64 {
    let mut bytes = Vec::new();
    for topic in topics.names().filter_map(|name| cluster.topic_named(name)) {
        bytes.extend(topic.id.0);
        bytes.extend(topic.partitions.to_be_bytes());
    }
    if bytes.is_empty() { 0 } else { XxHash64::oneshot(0, &bytes).cast_signed() }
}
