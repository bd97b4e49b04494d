//! What the handlers of share groups have in common.

use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{GroupError, InitialStates};

use crate::node::Node;
use crate::share_states::{self, Results};

/// Initializes the share state of partitions, and reports the results to the group. Until then, no
/// member gets these partitions.
pub(super) async fn initialize(
    node: &Node,
    shard: &Arc<GroupShard>,
    group: &str,
    initial: &InitialStates,
) -> Results<()> {
    if initial.start_offsets.is_empty() {
        return Results::new();
    }
    let mut results = share_states::initialize(node, group, initial).await;
    let with = |is_ok: bool| {
        let chosen = results.iter().filter(|(_, result)| result.is_ok() == is_ok);
        share_states::by_topic(chosen.map(|(partition, _)| *partition))
    };
    let (initialized, refused) = (with(true), with(false));
    if let Some(error) = results.values().copied().find_map(Result::err) {
        let topics = refused.len();
        tracing::warn!(
            group,
            topics,
            %error,
            "share coordinators do not begin the state of some partitions: heartbeats try again"
        );
    }
    let taken = shard.change(|core, now_ms, step| {
        core.take_share_states(group, &initialized, &refused, now_ms, step)
    });
    if let Err(error) = taken.await.and_then(|taken| taken.map_err(GroupError::code)) {
        // The next coordinator of the group does not know of the state, and begins it anew.
        results.values_mut().for_each(|result| *result = Err(error));
    }
    results
}
