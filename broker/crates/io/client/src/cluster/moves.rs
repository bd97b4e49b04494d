//! Tells replicas that lag from those that a reassignment is still copying (KIP-352).

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::list_partition_reassignments::OngoingTopicReassignment;
use barnabas_wire::api::metadata::MetadataResponsePartition;
use tokio::time::timeout;

use super::{Client, Metadata};

/// Short, because an unhealthy cluster may have no controller.
const LIST_TIMEOUT_MS: u16 = 2_000;

/// Whether a replica should be in sync, but is not.
pub fn is_lagging(broker: i32, isr: &[i32], adding: &[i32]) -> bool {
    !isr.contains(&broker) && !adding.contains(&broker)
}

/// The replicas that a reassignment is adding on live brokers, and the number on all brokers.
type Adding = (Vec<i32>, usize);

/// The replicas that reassignments are adding, by topic and partition.
#[derive(Clone, Debug, Default)]
pub struct Moves(BTreeMap<String, BTreeMap<i32, Adding>>);

impl Moves {
    /// Indexes a ListPartitionReassignments response. A replica on a broker that is down lags,
    /// because its move cannot finish.
    pub fn new(topics: Vec<OngoingTopicReassignment>, metadata: &Metadata) -> Self {
        let adding = |topic: OngoingTopicReassignment| {
            let partitions = topic.partitions.into_iter().map(|mut it| {
                let count = it.adding_replicas.len();
                it.adding_replicas.retain(|id| metadata.brokers.contains_key(id));
                (it.partition_index, (it.adding_replicas, count))
            });
            (topic.name, partitions.collect())
        };
        Self(topics.into_iter().map(adding).collect())
    }

    /// The number of partitions that are being moved.
    pub fn count(&self) -> usize {
        self.0.values().map(BTreeMap::len).sum()
    }

    /// See [`is_lagging`].
    pub fn is_lagging(&self, topic: &str, partition: &MetadataResponsePartition, id: i32) -> bool {
        is_lagging(id, &partition.isr_nodes, self.adding(topic, partition.partition_index).0)
    }

    /// See [`Adding`].
    pub(super) fn adding(&self, topic: &str, partition: i32) -> (&[i32], usize) {
        match self.0.get(topic).and_then(|it| it.get(&partition)) {
            Some((live, count)) => (live.as_slice(), *count),
            None => (&[], 0),
        }
    }

    /// Whether any replica of the partition lags.
    pub fn is_under_replicated(&self, topic: &str, partition: &MetadataResponsePartition) -> bool {
        partition.replica_nodes.iter().any(|id| self.is_lagging(topic, partition, *id))
    }
}

impl Client {
    /// The moves that may explain replicas outside the ISR. Empty if there are no such replicas, or
    /// if the moves cannot be listed.
    pub async fn moves(&self, metadata: &Metadata) -> Moves {
        let mut partitions = metadata.topics.values().flat_map(|topic| &topic.partitions);
        if partitions.all(|it| it.isr_nodes.len() >= it.replica_nodes.len()) {
            return Moves::default();
        }
        let list = Box::pin(self.reassignments(None, LIST_TIMEOUT_MS.into()));
        let listed = timeout(Duration::from_millis(LIST_TIMEOUT_MS.into()), list).await;
        Moves::new(listed.ok().and_then(Result::ok).unwrap_or_default(), metadata)
    }
}
