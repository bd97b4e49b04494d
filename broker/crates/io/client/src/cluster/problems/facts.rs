//! The observations from which problems follow.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::usage::TenantUsage;

use crate::cluster::{Metadata, Moves, is_lagging};

/// The number of topics that are named as the largest.
const LARGEST_MAX: usize = 3;

/// What is known besides the partitions. An absent fact causes no problem.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// The brokers. Those with a replica need not be listed.
    pub brokers: BTreeSet<i32>,
    /// The effective `min.insync.replicas` by topic. Needed only for under-replicated topics.
    pub min_isr: BTreeMap<String, usize>,
    /// By topic, partition and broker: whether a damaged replica has lost records.
    pub damage: BTreeMap<String, BTreeMap<(i32, i32), bool>>,
    /// One for each measured log directory.
    pub volumes: Vec<Volume>,
    /// Whether the brokers write until no byte is left, as Apache Kafka does.
    pub lacks_reserve: bool,
    /// Raises the threshold of a nearly full volume, so that retention does not toggle the warning.
    pub was_nearly_full: bool,
    /// Sorted by name.
    pub tenants: Vec<TenantUsage>,
    /// Whether the cluster is known to have no bucket.
    pub lacks_bucket: bool,
    /// Why the last attempt to back up failed, by broker.
    pub backup_errors: BTreeMap<i32, String>,
}

/// The state of a partition.
#[derive(Clone, Copy, Debug)]
pub struct PartitionFacts<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// The partition's index.
    pub index: i32,
    /// Whether a live broker leads the partition.
    pub has_leader: bool,
    /// The assigned replicas.
    pub replicas: &'a [i32],
    /// The in-sync replicas.
    pub isr: &'a [i32],
    /// The replicas that are not expected to be in sync yet.
    pub adding: &'a [i32],
    /// The number of replicas before the current reassignment, if any.
    pub replication_factor: usize,
}

/// The volume of a log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// The broker's ID.
    pub broker: i32,
    /// The size of the file system in bytes.
    pub total: u64,
    /// The bytes that the broker's process may still write.
    pub usable: u64,
    /// The size of all replicas in bytes.
    pub log_bytes: u64,
    /// The result of [`Volume::largest`], for the topics that the user may describe.
    pub largest: Vec<(String, u64)>,
}

impl<'a> PartitionFacts<'a> {
    /// Returns the partitions in `metadata`.
    pub fn all(metadata: &'a Metadata, moves: &'a Moves) -> impl Iterator<Item = Self> {
        metadata.topics.iter().flat_map(move |(topic, it)| {
            it.partitions.iter().map(move |it| {
                let (adding, added) = moves.adding(topic, it.partition_index);
                Self {
                    topic,
                    index: it.partition_index,
                    has_leader: metadata.brokers.contains_key(&it.leader_id),
                    replicas: &it.replica_nodes,
                    isr: &it.isr_nodes,
                    adding,
                    replication_factor: it.replica_nodes.len().saturating_sub(added),
                }
            })
        })
    }

    pub(super) fn lagging(self) -> impl Iterator<Item = i32> {
        self.replicas.iter().copied().filter(move |id| is_lagging(*id, self.isr, self.adding))
    }
}

impl Volume {
    /// Selects the largest of these topics and sizes, in descending order.
    pub fn largest<'a>(topics: impl IntoIterator<Item = (&'a str, u64)>) -> Vec<(String, u64)> {
        let mut topics: Vec<_> = topics.into_iter().filter(|(_, bytes)| *bytes > 0).collect();
        topics.sort_unstable_by_key(|&(name, bytes)| (Reverse(bytes), name));
        topics.into_iter().take(LARGEST_MAX).map(|(name, bytes)| (name.to_owned(), bytes)).collect()
    }
}
