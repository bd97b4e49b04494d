//! A partition as the brokers describe it.

use std::sync::Arc;

use barnabas_wire::api::metadata::MetadataResponsePartition;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Partition {
    /// Name of its topic, which all of them share.
    pub topic: Arc<str>,
    pub index: i32,
    /// Who leads it, if anybody does.
    pub leader: Option<i32>,
    /// Who has it; the first is to lead it.
    pub replicas: Vec<i32>,
    /// Who has all of it.
    pub isr: Vec<i32>,
    /// Of the replicas, those that a move has made, where that was asked: nobody misses them yet.
    pub adding: Vec<i32>,
}

impl Partition {
    /// Whether fewer replicas are in sync than there ought to be.
    #[must_use]
    pub(crate) fn under_replicated(&self) -> bool {
        self.missing().next().is_some()
    }

    /// How many replicas have to be in sync where `min.insync.replicas` is `wanted`: at most all
    /// that there are, without those that a move has made.
    #[must_use]
    pub(crate) fn min_isr(&self, wanted: usize) -> usize {
        wanted.min(self.replicas.len().saturating_sub(self.adding.len()))
    }

    /// The replicas that ought to be in sync and are not.
    pub(crate) fn missing(&self) -> impl Iterator<Item = i32> {
        let known = |id: &i32| self.isr.contains(id) || self.adding.contains(id);
        self.replicas.iter().copied().filter(move |id| !known(id))
    }
}

/// The partitions of a topic.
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
