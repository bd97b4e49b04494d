//! A hash that detects topic metadata changes, even across coordinator failovers.

use twox_hash::XxHash64;

use crate::cluster::Cluster;
use crate::counts::Counts;

/// Hashes the ids and partition counts of `topics`. Apache Kafka's hash differs, so a group
/// migrated from Kafka gets a new epoch but keeps its assignment.
pub(crate) fn topics_hash(topics: &Counts, cluster: &dyn Cluster) -> i64 {
    let mut bytes = Vec::new();
    for topic in topics.names().filter_map(|name| cluster.topic_by_name(name)) {
        bytes.extend(topic.id.0);
        bytes.extend(topic.partitions.to_be_bytes());
    }
    if bytes.is_empty() { 0 } else { XxHash64::oneshot(0, &bytes).cast_signed() }
}
