//! Truncates or resets follower logs that diverge from the leader's.

use std::sync::Arc;

use barnabas_partitions::follower::FetchSource;
use barnabas_partitions::{PartitionError, Replica};
use barnabas_records::BatchHeader;
use barnabas_replication::{FetchPosition, LeaderEpoch, OutOfRangeAction};
use barnabas_runtime::machine;
use barnabas_storage::EpochEnd;
use barnabas_wire::api::fetch::PartitionData;
use barnabas_wire::{ErrorCode, Records};

use super::failure::handle_log_error;
use super::queries::LeaderLog;
use crate::node::Node;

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

/// Handles the response to a [probe](Replica::is_probe).
pub(super) fn compare(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    replica: Arc<Replica>,
    requested: FetchPosition,
    data: &PartitionData,
) {
    let records = data.records.as_ref().and_then(Records::bytes);
    let header = records.and_then(|records| BatchHeader::parse(records).ok());
    if header.is_none() && data.error_code == ErrorCode::NONE {
        // The response was full or throttled.
        return;
    }
    source.core().set_busy(replica.key, requested.leader_epoch);
    let clock = Arc::clone(&node.clock);
    let comparison =
        move |replica: &Replica| replica.compare_probed(requested, header, clock.as_ref());
    let (node, source) = (Arc::clone(node), Arc::clone(source));
    machine::spawn(async move {
        change(&node, &source, replica, requested.leader_epoch, comparison).await;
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
        let leader =
            LeaderLog { node: &node, broker: source.broker, replica: &replica, leader_epoch };
        let (end, start) = (leader.end().await, leader.start().await);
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
pub(super) async fn change<F>(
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
