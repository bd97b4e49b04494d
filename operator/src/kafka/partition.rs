//! The observed state of a partition.

use std::sync::Arc;

use barnabas_wire::api::metadata::MetadataResponsePartition;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Partition {
    /// The topic name, shared by all partitions of the topic.
    pub topic: Arc<str>,
    pub index: i32,
    pub leader: Option<i32>,
    /// The first replica is the preferred leader.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// Replicas that a reassignment is adding, which are not expected to be in sync yet. Empty
    /// unless reassignments were queried.
    pub adding: Vec<i32>,
}

impl Partition {
    /// Whether a replica is out of sync, ignoring those being added.
    #[must_use]
    pub(crate) fn under_replicated(&self) -> bool {
        self.out_of_sync_replicas().next().is_some()
    }

    /// Caps the `configured` `min.insync.replicas` at the replica count, ignoring those being
    /// added.
    #[must_use]
    pub(crate) fn min_isr(&self, configured: usize) -> usize {
        configured.min(self.replicas.len().saturating_sub(self.adding.len()))
    }

    /// The out-of-sync replicas, ignoring those being added.
    pub(crate) fn out_of_sync_replicas(&self) -> impl Iterator<Item = i32> {
        let is_in_sync_or_adding = |id: &i32| self.isr.contains(id) || self.adding.contains(id);
        self.replicas.iter().copied().filter(move |id| !is_in_sync_or_adding(id))
    }
}

pub(super) fn partitions_of(
    topic: &str,
    partitions: Vec<MetadataResponsePartition>,
) -> Vec<Partition> {
    let topic: Arc<str> = topic.into();
    let partition = |partition: MetadataResponsePartition| Partition {
        topic: Arc::clone(&topic),
        index: partition.partition_index,
        leader: (partition.leader_id >= 0).then_some(partition.leader_id),
        replicas: partition.replica_nodes,
        isr: partition.isr_nodes,
        adding: Vec::new(),
    };
    partitions.into_iter().map(partition).collect()
}
