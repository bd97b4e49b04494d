//! Turns the spec's nodes into the nodes and voters that the cluster needs now. No I/O.

use barnabas_crds::cluster::ActionType;
use kube::ResourceExt;

use super::{auto_join, cordon, maintenance, removal, scale, voters};
use crate::cluster::resources::NOMINAL_BROKERS;
use crate::cluster::state::ClusterState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::is_marked_for_removal;
use crate::cluster::target::Target;
use crate::reason::Reason;

/// The status of scaling.
pub(crate) struct ScalingProgress {
    /// Pending changes that need no user action.
    pub waits: Vec<String>,
    /// The reason and message of `Stalled`.
    pub blocked: Option<(Reason, String)>,
}

/// Retains the surplus nodes that are still needed, and sets the leaving brokers and the voters.
pub(crate) fn adjust(target: &mut Target, state: &ClusterState) -> ScalingProgress {
    let (observed, live) = (&state.observed, state.live.as_ref());
    // Exclude pools that are waiting for node IDs first: they have no nodes to retain.
    let mut waits = Vec::from_iter(scale::wait_for_ids(target, observed, live));
    target.scaling.auto_join = auto_join::is_enabled(target, observed);
    let surplus = target.pools.iter().flat_map(|pool| scale::surplus(pool, observed));
    target.scaling.surplus = surplus.collect();
    let staying = target.brokers();
    let blocked = infeasible(target).map(|why| (Reason::ScaleDownImpossible, why));
    let awaited = awaited_node(target, state);
    waits.extend(awaited.map(|id| format!("the scale-down is waiting for new node {id} to join")));
    let may_start = blocked.is_none() && awaited.is_none();
    if may_start {
        target.leaving = scale::leaving(target, observed);
        // Brokers retained for their replicas do not also wait for the cordon.
        waits.extend(scale::hold(target, observed, live));
        waits.extend(cordon::hold(target, observed, live));
    }
    if !may_start || !maintenance::allows(target, state, ActionType::RemoveNodes) {
        for pool in &mut target.pools {
            scale::keep(pool, observed);
        }
    }
    voters::hold(target, observed, live);
    if target.brokers() > staying {
        // Counting old and new brokers together would raise replication factors for a while.
        let before = nominal_brokers(observed).unwrap_or(i32::MAX);
        target.scaling.nominal_brokers = Some(before.clamp(staying, target.brokers()));
    }
    if waits.is_empty() {
        waits.extend(removal::progress(target, state));
    }
    ScalingProgress { waits, blocked }
}

/// Explains why the surplus nodes cannot leave: their replacements cannot be created.
fn infeasible(target: &Target) -> Option<String> {
    let counts = [("controller", target.controllers()), ("broker", target.brokers())];
    let (role, _) = counts.into_iter().find(|(_, count)| *count == 0)?;
    (!target.scaling.surplus.is_empty()).then(|| {
        format!(
            "no {role} would remain, so no node is removed: give the new pool an unused name and \
             node IDs, or restore the old pool"
        )
    })
}

/// Returns a new node that must join before a scale-down starts, since it may have to take over
/// replicas or a vote.
fn awaited_node(target: &Target, state: &ClusterState) -> Option<i32> {
    let observed = &state.observed;
    let live = state.live.as_ref().filter(|live| live.quorum.leader.is_some())?;
    let is_member =
        |id: i32| live.brokers.contains_key(&id) || live.quorum.voters.contains_key(&id);
    let surplus = || {
        let pools = target.pools.iter();
        pools.flat_map(|pool| scale::surplus(pool, observed).map(move |id| (id, pool)))
    };
    let mut claims = surplus().filter_map(|(id, pool)| observed.claims.get(&pool.claim(id)));
    if claims.any(is_marked_for_removal) {
        return None;
    }
    let loses_broker = surplus().any(|(id, _)| live.brokers.contains_key(&id));
    let loses_voter = surplus().any(|(id, _)| live.quorum.voters.contains_key(&id));
    let mut missing = target.nodes().filter(|(id, _)| !is_member(*id));
    let awaited = missing.find(|(id, pool)| {
        loses_broker && pool.broker
            || loses_voter && pool.controller && !live.quorum.is_current(*id)
    });
    awaited.map(|(id, _)| id)
}

/// Returns the broker count that the current config defaults assume.
fn nominal_brokers(observed: &Observed) -> Option<i32> {
    let sets = observed.stateful_sets.values();
    sets.filter_map(|set| set.annotations().get(NOMINAL_BROKERS)?.parse().ok()).max()
}

#[cfg(test)]
mod tests;
