//! Self-healing: cordoned Nodes, filling volumes and lost volumes. No I/O.

mod expand;
mod rebuild;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use super::schedule::Proposal;
use super::step::{KubeAction, PlanStep};
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;

/// Returns the brokers on cordoned Nodes.
#[must_use]
pub(crate) fn demoted(target: &Target, state: &ClusterState) -> BTreeSet<i32> {
    let on_cordoned = state.observed.pods.iter().filter(|(_, pod)| {
        let node = pod.spec.as_ref().and_then(|spec| spec.node_name.as_ref());
        node.is_some_and(|node| state.healing.cordoned.contains(node))
    });
    let id = |pod| target.pools.iter().filter(|it| it.broker).find_map(|it| it.node_id(pod));
    on_cordoned.filter_map(|(name, _)| id(name.as_str())).collect()
}

/// Returns the housekeeping, which includes volume expansions, and the rebuild.
#[must_use]
pub(crate) fn propose(target: &Target, state: &ClusterState) -> [Proposal; 2] {
    let bookkeeping = rebuild::housekeeping(target, state).into_iter().map(KubeAction::Rebuild);
    let steps = expand::steps(target, state).into_iter().chain(bookkeeping);
    [Proposal::housekeeping(steps.map(PlanStep::Kubernetes)), rebuild::propose(target, state)]
}

/// Returns additions to the condition message.
pub(crate) fn status_notes(target: &Target, state: &ClusterState) -> Vec<String> {
    let notes = [rebuild::status_note(target, state), expand::status_note(target, state)];
    notes.into_iter().flatten().collect()
}
