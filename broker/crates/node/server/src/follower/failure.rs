//! Logs that do not do what they should.

use barnabas_partitions::follower::Source;
use barnabas_partitions::{Fault, Replica};
use barnabas_replication::LeaderEpoch;
use barnabas_storage::AppendError;

use crate::node::Node;

/// What a follower does about a log that did not do what it should.
pub(super) fn failed(
    node: &Node,
    source: &Source,
    replica: &Replica,
    leader_epoch: LeaderEpoch,
    fault: &Fault,
) {
    let (topic, partition) = (replica.topic(), replica.key.partition);
    match fault {
        // Metadata moved on.
        Fault::NotLeader => {}
        Fault::Offline
        | Fault::Append(AppendError::Offline | AppendError::OffsetOutOfOrder { .. }) => {
            tracing::error!(topic, partition, error = %fault, "gave up following a leader");
            source.core().fail(replica.key, leader_epoch);
        }
        // The log directory logs this once. The pause is so long that the leader considers the
        // follower stopped, and goes on without it.
        fault if fault.is_for_space() => {
            let until_ms =
                node.clock.monotonic_ms() + 2 * node.replicas.replication.silence_max_ms();
            source.core().suspend(replica.key, leader_epoch, until_ms);
        }
        _ => {
            tracing::warn!(topic, partition, error = %fault, "cannot follow a leader");
            source.core().delay(replica.key, leader_epoch, node.clock.monotonic_ms());
        }
    }
}
