//! Initializes and deletes share state on behalf of a group.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{GroupError, InitialStates, Partitions};
use barnabas_wire::ErrorCode;

use super::{Results, by_topic, requests};
use crate::node::Node;

/// The error for state that changed during its deletion. Clients retry it.
const CHANGED: ErrorCode = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;

/// Initializes the share state of partitions, and reports the results to the group. Until then, no
/// member gets these partitions.
pub(crate) async fn initialize_group(
    node: &Node,
    shard: &Arc<GroupShard>,
    group: &str,
    initial: &InitialStates,
) -> Results<()> {
    if initial.start_offsets.is_empty() {
        return Results::new();
    }
    let mut results = requests::initialize(node, group, initial).await;
    let partitions_by_success = |is_ok: bool| {
        let chosen = results.iter().filter(|(_, result)| result.is_ok() == is_ok);
        by_topic(chosen.map(|(partition, _)| *partition))
    };
    let (initialized, rejected) = (partitions_by_success(true), partitions_by_success(false));
    if let Some(error) = results.values().copied().find_map(Result::err) {
        let topics = rejected.len();
        tracing::warn!(
            group,
            topics,
            %error,
            "failed to initialize the share state of some partitions; retrying on the next \
             heartbeat"
        );
    }
    let recorded = shard.write(|core, now_ms, output| {
        core.complete_share_initialization(group, &initialized, &rejected, now_ms, output)
    });
    if let Err(error) = recorded.await.and_then(|recorded| recorded.map_err(GroupError::code)) {
        // The next group coordinator has no record of the state and initializes it again.
        results.values_mut().for_each(|result| *result = Err(error));
    }
    results
}

/// Deletes the share state of partitions whose deletion the group has begun.
///
/// The group confirms the deletion after the revisions are read. Any state that it initializes
/// later has a higher revision, so a delayed request cannot delete it.
pub(crate) async fn delete(
    node: &Node,
    shard: &Arc<GroupShard>,
    group: &str,
    partitions: &Partitions,
) -> Results<()> {
    let summaries = requests::summaries(node, group, partitions).await;
    let is_deleting = shard.query(|core, _| core.is_deleting_share_state(group, partitions)).await;
    let confirmed = is_deleting.and_then(|is_deleting| is_deleting.then_some(()).ok_or(CHANGED));
    let (mut results, mut revisions) = (Results::new(), BTreeMap::new());
    for (partition, summary) in summaries {
        if let Ok(summary) = confirmed.and(summary) {
            revisions.insert(partition, summary.revision);
        }
        results.insert(partition, confirmed.and(summary).map(drop));
    }
    for (partition, result) in requests::delete(node, group, revisions).await {
        let is_changed = result == Err(ErrorCode::FENCED_STATE_EPOCH);
        results.insert(partition, if is_changed { Err(CHANGED) } else { result });
    }
    results
}
