//! Initializes share state on behalf of a group.

use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{GroupError, InitialStates};

use super::{Results, by_topic, requests};
use crate::node::Node;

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
