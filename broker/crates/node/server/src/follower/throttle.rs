//! Follower-side replication throttling: `follower.replication.throttled.rate` (KIP-73).

use barnabas_partitions::follower::FetchSource;
use barnabas_partitions::{PartitionKey, Replica};

use crate::node::Node;

/// How soon a change of the rate or of the throttled replicas takes effect, in milliseconds.
const RECHECK_MS: i64 = 1_000;

/// Releases the partitions that one fetcher holds for the throttle.
#[derive(Debug, Default)]
pub(super) struct ThrottledPartitions {
    recheck_at_ms: i64,
}

impl ThrottledPartitions {
    /// Releases as many partitions as the quota allows, in order, and all that are no longer
    /// throttled. Returns when to call again, if any are still held.
    pub(super) fn release(
        &mut self,
        node: &Node,
        source: &FetchSource,
        now_ms: i64,
    ) -> Option<i64> {
        source.core().held().next()?;
        let bytes_per_partition = node.replicas.replication.fetch_max_bytes.max(1).unsigned_abs();
        let capacity = node
            .replicas
            .throttles
            .follower_bytes()
            .unsigned_abs()
            .div_ceil(bytes_per_partition.into());
        let capacity = usize::try_from(capacity).unwrap_or(usize::MAX);
        let mut released: Vec<PartitionKey> = source.core().held().take(capacity).collect();
        if now_ms >= self.recheck_at_ms {
            self.recheck_at_ms = now_ms + RECHECK_MS;
            let held: Vec<PartitionKey> = source.core().held().collect();
            released.extend(held.into_iter().filter(|key| {
                node.replicas
                    .partitions
                    .get(key)
                    .is_none_or(|replica| !is_throttled(node, &replica))
            }));
        }
        let wait_ms = node.replicas.throttles.follower_wait_ms();
        let mut core = source.core();
        released.into_iter().for_each(|key| core.release(key));
        core.held().next().map(|_| now_ms.saturating_add(wait_ms).min(self.recheck_at_ms))
    }
}

/// Whether the replica is throttled. In-sync replicas are exempt.
pub(super) fn is_throttled(node: &Node, replica: &Replica) -> bool {
    let local_id = node.cluster.identity.node_id;
    let key = replica.key;
    if !replica.settings().follower_throttled.contains(key.partition, local_id) {
        return false;
    }
    let image = node.cluster.image.load();
    let topic = image.topics.by_id(key.topic);
    let partition = topic.and_then(|topic| topic.partition(key.partition));
    partition.is_some_and(|partition| !partition.isr.contains(&local_id))
}
