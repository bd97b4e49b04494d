//! Log errors on followers.

use barnabas_partitions::follower::FetchSource;
use barnabas_partitions::{PartitionError, Replica};
use barnabas_replication::LeaderEpoch;
use barnabas_storage::AppendError;

use crate::node::Node;

/// Stops, suspends or delays fetching a partition after a log error.
pub(super) fn handle_log_error(
    node: &Node,
    source: &FetchSource,
    replica: &Replica,
    leader_epoch: LeaderEpoch,
    cause: &PartitionError,
) {
    let (topic, partition) = (replica.topic(), replica.key.partition);
    match cause {
        // The metadata has changed since the fetch.
        PartitionError::NotLeader => {}
        PartitionError::Offline
        | PartitionError::Append(AppendError::Offline | AppendError::OffsetOutOfOrder { .. }) => {
            tracing::error!(topic, partition, error = %cause, "stopped replicating a partition");
            source.core().fail(replica.key, leader_epoch);
        }
        // The log directory logs this once. Suspend long enough for the leader to consider the
        // follower stopped and continue without it.
        cause if cause.is_out_of_space() => {
            let until_ms =
                node.clock.monotonic_ms() + 2 * node.replicas.replication.silence_max_ms();
            source.core().suspend(replica.key, leader_epoch, until_ms);
        }
        _ => {
            tracing::warn!(topic, partition, error = %cause, "failed to replicate a partition");
            source.core().delay(replica.key, leader_epoch, node.clock.monotonic_ms());
        }
    }
}
