//! Computes the desired state for the current reconciliation. No I/O.
//!
//! A spec cannot always be applied at once: brokers hold replicas, controllers are voters, and node
//! IDs or names may be in use. Resources and plans are built from this intermediate state.

use std::collections::BTreeSet;

use super::nodes::nodes;
use super::step::{KubeAction, PlanStep};
use super::{
    addresses, auto_join, budget, client_hold, config_files, cordon, healing, http_apis,
    image_history, metadata_version, pools, quorum, racks, recovery, roll, scale, scaling,
    unbound_claims,
};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{build, egress};
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::k8s::rendered::Rendered;
use crate::reason::Reason;

/// The desired state for the current reconciliation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DesiredState {
    /// The cluster, with the nodes that it currently needs.
    pub target: Target,
    /// The desired Kubernetes objects.
    pub objects: Vec<Rendered>,
    /// Condition reason and message if user action is needed before nodes can be removed.
    pub blocked: Option<(Reason, String)>,
    /// Pending changes that need no user action.
    pub waits: Vec<String>,
    /// The conflict that excludes a pool.
    pub excluded: Option<Conflict>,
}

/// Computes the desired state.
///
/// # Errors
///
/// Fails if a conflict blocks the whole spec.
pub(super) fn desired_state(spec: &Spec, state: &ClusterState) -> Result<DesiredState, Conflict> {
    let observed = &state.observed;
    let FeasibleSpec { mut target, excluded, .. } = feasible(spec, state)?;
    target.quorum_formed |= quorum::formed_before(observed);
    target.static_voters = quorum::static_voters(&target, observed);
    let scaling::ScalingProgress { waits, blocked } = scaling::adjust(&mut target, state);
    target.budget = budget::desired(&target, state);
    target.demoted = healing::demoted(&target, state);
    target.egress = egress::rules(&target, &observed.egress, &observed.pods);
    target.metrics_peers.clone_from(&observed.metrics_peers);
    target.closed_ports = http_apis::closed_ports(&target, observed);
    target.client_hold = client_hold::desired(spec, &target, state);
    config_files::pin(&mut target, observed);
    let objects = build(&target);
    Ok(DesiredState { target, objects, blocked, waits, excluded })
}

/// Returns the steps to run before querying the brokers. Some brokers cannot start without them,
/// which can delay the others' responses.
pub(super) fn early_steps(spec: &Spec, state: &ClusterState) -> Vec<PlanStep> {
    let abandoned = feasible(spec, state).map_or_default(|it| it.abandoned);
    abandoned.into_iter().map(PlanStep::Kubernetes).chain(startup_steps(spec, state)).collect()
}

/// Returns the steps that give new pods their racks and addresses.
pub(super) fn startup_steps(spec: &Spec, state: &ClusterState) -> Vec<PlanStep> {
    let (target, observed) = (as_observed(spec, state), &state.observed);
    let racks = racks::rack_actions(&target, observed).into_iter();
    racks.chain(addresses::address_actions(&target, observed)).map(PlanStep::Kubernetes).collect()
}

/// Returns a target with exactly the nodes that exist.
pub(super) fn as_observed(spec: &Spec, state: &ClusterState) -> Target {
    let (mut target, observed) = (Target::draft(spec, &state.remembered), &state.observed);
    target.scaling.auto_join = auto_join::is_enabled(&target, observed);
    for pool in &mut target.pools {
        pool.replicas = observed.replicas(pool).unwrap_or_default();
    }
    target.budget = budget::desired(&target, state);
    target
}

/// Returns whether restarts are pending and which brokers to cordon. Both require extra broker
/// queries.
#[must_use]
pub(super) fn pending_changes(spec: &Spec, state: &ClusterState) -> (bool, BTreeSet<i32>) {
    let (observed, live) = (&state.observed, state.live.as_ref());
    let Ok(FeasibleSpec { target, .. }) = feasible(spec, state) else {
        return Default::default();
    };
    let mut nodes = nodes(&target, observed);
    racks::mark_outdated(&mut nodes, &target, observed, live);
    addresses::mark_outdated(&mut nodes, &target, observed);
    let restarts = state.remembered.rolling || nodes.iter().any(roll::is_outdated);
    (
        restarts,
        &cordon::marked(&target, &scale::leaving(&target, observed), observed) | &target.drained,
    )
}

/// The part of a spec that can be applied.
struct FeasibleSpec {
    target: Target,
    /// Actions that delete the leftovers of removed pools.
    abandoned: Vec<KubeAction>,
    /// The conflict that excludes a pool.
    excluded: Option<Conflict>,
}

fn feasible(spec: &Spec, state: &ClusterState) -> Result<FeasibleSpec, Conflict> {
    let (observed, live) = (&state.observed, state.live.as_ref());
    let mut target = Target::draft(spec, &state.remembered);
    image_history::carry_over(&mut target, observed);
    target.initial_metadata_version = metadata_version::initial(&target, observed);
    let (abandoned, abandoned_conflict) = unbound_claims::abandoned(&target, observed)?;
    let excluded = if abandoned.is_empty() {
        pools::exclude_conflicting(&mut target, observed, live)?
    } else {
        None
    };
    let left_out = match recovery::left_out(spec, observed, live) {
        // New controllers would wait forever for the missing voters.
        Some(conflict) if target.pools.iter().all(|it| !observed.has_nodes(it)) => {
            return Err(conflict);
        }
        left_out => left_out,
    };
    Ok(FeasibleSpec { target, abandoned, excluded: excluded.or(abandoned_conflict).or(left_out) })
}
