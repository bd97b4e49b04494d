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
pub(crate) fn adjust(cluster: &mut Target, state: &ClusterState) -> ScalingProgress {
    let (observed, live) = (&state.observed, state.live.as_ref());
    // Exclude pools that are waiting for node IDs first: they have no nodes to retain.
    let mut waits = Vec::from_iter(scale::wait_for_ids(cluster, observed, live));
    cluster.scaling.auto_join = auto_join::is_enabled(cluster, observed);
    let surplus = cluster.pools.iter().flat_map(|pool| scale::surplus(pool, observed));
    cluster.scaling.surplus = surplus.collect();
    let staying = cluster.brokers();
    let blocked = infeasible(cluster).map(|why| (Reason::ScaleDownImpossible, why));
    let awaited = awaited_node(cluster, state);
    waits.extend(awaited.map(|id| format!("the scale-down is waiting for new node {id} to join")));
    let may_start = blocked.is_none() && awaited.is_none();
    if may_start {
        cluster.leaving = scale::leaving(cluster, observed);
        // Brokers retained for their replicas do not also wait for the cordon.
        waits.extend(scale::hold(cluster, observed, live));
        waits.extend(cordon::hold(cluster, observed, live));
    }
    if !may_start || !maintenance::allows(cluster, state, ActionType::RemoveNodes) {
        for pool in &mut cluster.pools {
            scale::keep(pool, observed);
        }
    }
    voters::hold(cluster, observed, live);
    if cluster.brokers() > staying {
        // Counting old and new brokers together would raise replication factors for a while.
        let before = nominal_brokers(observed).unwrap_or(i32::MAX);
        cluster.scaling.nominal_brokers = Some(before.clamp(staying, cluster.brokers()));
    }
    if waits.is_empty() {
        waits.extend(removal::progress(cluster, state));
    }
    ScalingProgress { waits, blocked }
}

/// Explains why the surplus nodes cannot leave: their replacements cannot be created.
fn infeasible(cluster: &Target) -> Option<String> {
    let counts = [("controller", cluster.controllers()), ("broker", cluster.brokers())];
    let (role, _) = counts.into_iter().find(|(_, count)| *count == 0)?;
    (!cluster.scaling.surplus.is_empty()).then(|| {
        format!(
            "no {role} would remain, so no node is removed: give the new pool an unused name and \
             node IDs, or restore the old pool"
        )
    })
}

/// Returns a new node that must join before a scale-down starts, since it may have to take over
/// replicas or a vote.
fn awaited_node(cluster: &Target, state: &ClusterState) -> Option<i32> {
    let observed = &state.observed;
    let live = state.live.as_ref().filter(|live| live.quorum.leader.is_some())?;
    let is_member =
        |id: i32| live.brokers.contains_key(&id) || live.quorum.voters.contains_key(&id);
    let surplus = || {
        let pools = cluster.pools.iter();
        pools.flat_map(|pool| scale::surplus(pool, observed).map(move |id| (id, pool)))
    };
    let mut claims = surplus().filter_map(|(id, pool)| observed.claims.get(&pool.claim(id)));
    if claims.any(is_marked_for_removal) {
        return None;
    }
    let loses_broker = surplus().any(|(id, _)| live.brokers.contains_key(&id));
    let loses_voter = surplus().any(|(id, _)| live.quorum.voters.contains_key(&id));
    let mut missing = cluster.nodes().filter(|(id, _)| !is_member(*id));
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
