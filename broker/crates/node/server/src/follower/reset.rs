//! Truncates or resets follower logs that diverge from the leader's.

use std::sync::Arc;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_partitions::follower::FetchSource;
use barnabas_partitions::{PartitionError, Replica};
use barnabas_replication::{FetchPosition, FetchTimeout, LeaderEpoch, OutOfRangeAction};
use barnabas_runtime::machine;
use barnabas_storage::EpochEnd;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};

use super::failure::handle_log_error;
use crate::node::Node;

/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
/// `ListOffsetsRequest.EARLIEST_LOCAL_TIMESTAMP`.
const EARLIEST_LOCAL: i64 = -4;

/// Truncates the log according to the leader's diverging epoch.
pub(super) fn truncate(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    replica: Arc<Replica>,
    requested: FetchPosition,
    leader_end: EpochEnd,
) {
    let clock = Arc::clone(&node.clock);
    let truncation =
        move |replica: &Replica| replica.truncate_diverging(requested, leader_end, clock.as_ref());
    let (node, source) = (Arc::clone(node), Arc::clone(source));
    machine::spawn(async move {
        change(&node, &source, replica, requested.leader_epoch, truncation).await;
    });
}

/// Queries the leader's log start and end offsets and moves the follower into that range.
pub(super) fn reset(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    replica: Arc<Replica>,
    requested: FetchPosition,
) {
    let (node, source) = (Arc::clone(node), Arc::clone(source));
    machine::spawn(async move {
        let FetchPosition { leader_epoch, offset, .. } = requested;
        let end = list_offset(&node, &source, &replica, leader_epoch, LATEST).await;
        let start = list_offset(&node, &source, &replica, leader_epoch, EARLIEST_LOCAL).await;
        let action = start.zip(end).map(|(start, end)| OutOfRangeAction::new(offset, start, end));
        // An unchanged log may be rejected again: without a pause that would be a busy loop.
        let Some(action) = action.filter(|action| *action != OutOfRangeAction::Continue) else {
            source.core().delay(replica.key, leader_epoch, node.clock.monotonic_ms());
            return source.changed.notify_one();
        };
        let clock = Arc::clone(&node.clock);
        let apply_action =
            move |replica: &Replica| replica.handle_out_of_range(requested, action, clock.as_ref());
        change(&node, &source, replica, leader_epoch, apply_action).await;
    });
}

/// Changes the log on a disk thread, then resumes the fetcher.
async fn change<F>(
    node: &Node,
    source: &FetchSource,
    replica: Arc<Replica>,
    leader_epoch: LeaderEpoch,
    change: F,
) where
    F: FnOnce(&Replica) -> Result<FetchPosition, PartitionError> + Send + 'static,
{
    let threads = replica.dir().threads.clone();
    let changing = Arc::clone(&replica);
    match threads.run(move || change(&changing)).await {
        Ok(Ok(position)) => source.core().update_position(replica.key, position),
        Ok(Err(error)) => handle_log_error(node, source, &replica, leader_epoch, &error),
        Err(_) => source.core().delay(replica.key, leader_epoch, node.clock.monotonic_ms()),
    }
    source.changed.notify_one();
}

/// Queries an offset of the leader's log. `None` on failure.
async fn list_offset(
    node: &Node,
    source: &FetchSource,
    replica: &Replica,
    leader_epoch: LeaderEpoch,
    timestamp: i64,
) -> Option<i64> {
    let image = node.cluster.image.load_full();
    let broker = image.cluster.broker(source.broker)?;
    let endpoint = node.replicas.replication.endpoint(broker)?;
    let (host, port) = (endpoint.host.clone(), endpoint.port);
    let to = PeerAddress { id: source.broker, host, port };
    let request = ListOffsetsRequest {
        replica_id: node.cluster.identity.node_id,
        topics: vec![ListOffsetsTopic {
            name: replica.topic().to_owned(),
            partitions: vec![ListOffsetsPartition {
                partition_index: replica.key.partition,
                current_leader_epoch: leader_epoch.0,
                timestamp,
            }],
        }],
        ..ListOffsetsRequest::default()
    };
    let timeout_ms = FetchTimeout::new(node.replicas.replication.socket_timeout_ms).ms();
    let limit = Duration::from_millis(timeout_ms.unsigned_abs());
    let response = node.cluster.peers.call(&to, request, limit).await;
    let response = response.inspect_err(|error| {
        tracing::debug!(broker = source.broker, %error, "failed to list the leader's offsets");
    });
    let topic = response.ok()?.topics.pop()?;
    let found = topic.partitions.first()?;
    (found.error_code == ErrorCode::NONE && found.offset >= 0).then_some(found.offset)
}
