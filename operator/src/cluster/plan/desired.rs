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
    tls_migration, unbound_claims,
};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{build, egress};
use crate::cluster::spec::{Spec, TlsStage};
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::k8s::rendered::Rendered;
use crate::reason::Reason;

/// The desired state for the current reconciliation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DesiredState {
    /// The cluster, with the nodes that it currently needs.
    pub cluster: Target,
    /// The desired Kubernetes objects.
    pub objects: Vec<Rendered>,
    /// Condition reason and message if user action is needed before nodes can be removed.
    pub blocked: Option<(Reason, String)>,
    /// Pending changes that need no user action.
    pub waits: Vec<String>,
    /// The conflict that excludes a pool or listener.
    pub excluded: Option<Conflict>,
}

/// Computes the desired state.
///
/// # Errors
///
/// Fails if a conflict blocks the whole spec.
pub(super) fn desired_state(
    spec: &Spec,
    cluster_state: &ClusterState,
) -> Result<DesiredState, Conflict> {
    let (observed, live) = (&cluster_state.observed, cluster_state.live.as_ref());
    let FeasibleSpec { mut cluster, excluded, .. } = feasible(spec, cluster_state)?;
    if cluster_state.lacks_certificates {
        cluster.stage = TlsStage::Plaintext;
    }
    let excluded = excluded.or(tls_migration::exclude_conflicting(&mut cluster, observed, live)?);
    cluster.quorum_formed |= quorum::formed_before(observed);
    let scaling::ScalingProgress { waits, blocked } = scaling::adjust(&mut cluster, cluster_state);
    cluster.budget = budget::desired(&cluster, cluster_state);
    cluster.demoted = healing::demoted(&cluster, cluster_state);
    cluster.egress = egress::rules(&cluster, &observed.egress, &observed.pods);
    cluster.closed_ports = http_apis::closed_ports(&cluster, observed);
    cluster.client_hold = client_hold::desired(spec, &cluster, cluster_state);
    config_files::pin(&mut cluster, observed);
    let objects = build(&cluster);
    Ok(DesiredState { cluster, objects, blocked, waits, excluded })
}

/// Returns the steps to run before querying the brokers. Some brokers cannot start without them,
/// which can delay the others' responses.
pub(super) fn early_steps(spec: &Spec, state: &ClusterState) -> Vec<PlanStep> {
    let abandoned = feasible(spec, state).map(|it| it.abandoned).unwrap_or_default();
    abandoned.into_iter().map(PlanStep::Kubernetes).chain(startup_steps(spec, state)).collect()
}

/// Returns the steps that give new pods their racks and addresses.
pub(super) fn startup_steps(spec: &Spec, state: &ClusterState) -> Vec<PlanStep> {
    let (cluster, observed) = (as_observed(spec, state), &state.observed);
    let racks = racks::rack_actions(&cluster, observed).into_iter();
    racks.chain(addresses::address_actions(&cluster, observed)).map(PlanStep::Kubernetes).collect()
}

/// Returns a target with exactly the nodes that exist.
pub(super) fn as_observed(spec: &Spec, state: &ClusterState) -> Target {
    let (mut cluster, observed) = (Target::draft(spec, &state.remembered), &state.observed);
    cluster.scaling.auto_join = auto_join::is_enabled(&cluster, observed);
    for pool in &mut cluster.pools {
        pool.replicas = observed.replicas(pool).unwrap_or_default();
    }
    cluster.budget = budget::desired(&cluster, state);
    cluster
}

/// Returns whether restarts are pending and which brokers to cordon. Both require extra broker
/// queries.
#[must_use]
pub(super) fn pending_changes(spec: &Spec, cluster_state: &ClusterState) -> (bool, BTreeSet<i32>) {
    let (observed, live) = (&cluster_state.observed, cluster_state.live.as_ref());
    let Ok(FeasibleSpec { cluster, .. }) = feasible(spec, cluster_state) else {
        return Default::default();
    };
    let mut nodes = nodes(&cluster, observed);
    racks::mark_outdated(&mut nodes, &cluster, observed, live);
    addresses::mark_outdated(&mut nodes, &cluster, observed);
    let restarts = cluster_state.remembered.rolling || nodes.iter().any(roll::is_outdated);
    (
        restarts,
        &cordon::marked(&cluster, &scale::leaving(&cluster, observed), observed) | &cluster.drained,
    )
}

/// The part of a spec that can be applied.
struct FeasibleSpec {
    cluster: Target,
    /// Actions that delete the leftovers of removed pools.
    abandoned: Vec<KubeAction>,
    /// The conflict that excludes a pool.
    excluded: Option<Conflict>,
}

fn feasible(spec: &Spec, state: &ClusterState) -> Result<FeasibleSpec, Conflict> {
    let (observed, live) = (&state.observed, state.live.as_ref());
    let mut cluster = Target::draft(spec, &state.remembered);
    cluster.stage = tls_migration::stage(&cluster, observed, live);
    image_history::carry_over(&mut cluster, observed);
    cluster.initial_metadata_version = metadata_version::initial(&cluster, observed);
    let (abandoned, abandoned_conflict) = unbound_claims::abandoned(&cluster, observed)?;
    let excluded = if abandoned.is_empty() {
        pools::exclude_conflicting(&mut cluster, observed, live)?
    } else {
        None
    };
    let left_out = match recovery::left_out(spec, observed, live) {
        // New controllers would wait forever for the missing voters.
        Some(conflict) if cluster.pools.iter().all(|it| !observed.has_nodes(it)) => {
            return Err(conflict);
        }
        left_out => left_out,
    };
    Ok(FeasibleSpec { cluster, abandoned, excluded: excluded.or(abandoned_conflict).or(left_out) })
}
