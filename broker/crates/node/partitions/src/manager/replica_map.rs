//! The local replicas by key.

use std::sync::Arc;

use arc_swap::ArcSwap;
use imbl::OrdMap;

use crate::{LogDir, PartitionKey, Replica};

/// The partitions of a topic that share a node of the tree.
const CHUNK_PARTITIONS: i32 = 64;

/// A topic and a chunk of its partitions. Sorts like [`PartitionKey`], without `memcmp`.
type ChunkKey = (u64, u64, i32);
/// Replicas by partition number, up to the last one that is present.
type Chunk = Arc<[Option<Arc<Replica>>]>;

#[derive(Clone, Debug, Default)]
struct Tree {
    chunks: OrdMap<ChunkKey, Chunk>,
    count: usize,
}

/// Readers take no lock. The tree is persistent, so a change copies only the path to its entry.
#[derive(Debug, Default)]
pub(super) struct ReplicaMap(ArcSwap<Tree>);

impl ReplicaMap {
    pub(super) fn get(&self, key: &PartitionKey) -> Option<Arc<Replica>> {
        self.0.load().get(key).cloned()
    }

    pub(super) fn count(&self) -> usize {
        self.0.load().count
    }

    pub(super) fn count_in(&self, dir: &Arc<LogDir>) -> usize {
        self.0.load().replicas().filter(|replica| replica.is_in(dir)).count()
    }

    /// All replicas, sorted by key.
    pub(super) fn all(&self) -> Vec<Arc<Replica>> {
        self.0.load().replicas().cloned().collect()
    }

    pub(super) fn insert(&self, replica: &Arc<Replica>) {
        self.0.rcu(|tree| tree.with(&replica.key, Some(Arc::clone(replica))));
    }

    pub(super) fn remove(&self, key: &PartitionKey) -> Option<Arc<Replica>> {
        // Most calls are for partitions of other brokers.
        self.get(key)?;
        self.0.rcu(|tree| tree.with(key, None)).get(key).cloned()
    }
}

impl Tree {
    fn get(&self, key: &PartitionKey) -> Option<&Arc<Replica>> {
        let (chunk, index) = locate(key);
        self.chunks.get(&chunk)?.get(index)?.as_ref()
    }

    fn replicas(&self) -> impl Iterator<Item = &Arc<Replica>> {
        self.chunks.values().flat_map(|chunk| chunk.iter().flatten())
    }

    fn with(&self, key: &PartitionKey, replica: Option<Arc<Replica>>) -> Self {
        let (chunk_key, index) = locate(key);
        let mut chunk = self.chunks.get(&chunk_key).map_or_else(Vec::new, |chunk| chunk.to_vec());
        chunk.resize(chunk.len().max(index + 1), None);
        let count =
            self.count + usize::from(replica.is_some()) - usize::from(chunk[index].is_some());
        chunk[index] = replica;
        chunk.truncate(chunk.iter().rposition(Option::is_some).map_or(0, |last| last + 1));
        let chunks = if chunk.is_empty() {
            self.chunks.without(&chunk_key)
        } else {
            self.chunks.update(chunk_key, chunk.into())
        };
        Self { chunks, count }
    }
}

fn locate(key: &PartitionKey) -> (ChunkKey, usize) {
    let topic = u128::from_be_bytes(key.topic.0);
    let chunk = ((topic >> 64) as u64, topic as u64, key.partition.div_euclid(CHUNK_PARTITIONS));
    (chunk, key.partition.rem_euclid(CHUNK_PARTITIONS).unsigned_abs() as usize)
}
