//! Computes the desired state for the current reconciliation. No I/O.
//!
//! A spec cannot always be applied at once: brokers hold replicas, controllers are voters, and node
//! IDs or names may be in use. Resources and plans are built from this intermediate state.

use std::collections::BTreeSet;

use super::nodes::nodes;
use super::step::{KubeAction, PlanStep};
use super::{
    addresses, config_files, healing, http_apis, image_history, metadata_version, pools, quorum,
    racks, roll, scale, scaling, tls_migration, unbound_claims,
};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{build, egress};
use crate::cluster::spec::{Cluster, Spec, TlsStage};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::k8s::rendered::Rendered;

/// The desired state for the current reconciliation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DesiredState {
    /// The cluster, with the nodes that it currently needs.
    pub cluster: Cluster,
    /// The desired Kubernetes objects.
    pub objects: Vec<Rendered>,
    /// Condition reason and message if user action is needed before nodes can be removed.
    pub blocked: Option<(&'static str, String)>,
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
pub(crate) fn desired_state(
    spec: &Spec,
    cluster_state: &ClusterState,
) -> Result<DesiredState, Conflict> {
    let (observed, live) = (&cluster_state.observed, cluster_state.live.as_ref());
    let FeasibleSpec { mut cluster, excluded, .. } = feasible(spec, observed, live)?;
    if cluster_state.lacks_certificates {
        cluster.stage = TlsStage::Plaintext;
    }
    let excluded = excluded.or(tls_migration::exclude_conflicting(&mut cluster, observed, live)?);
    cluster.quorum_formed |= quorum::formed_before(observed);
    let scaling::ScalingProgress { waits, blocked } = scaling::adjust(&mut cluster, cluster_state);
    cluster.disruptions = disruptions(&cluster, observed, live);
    cluster.demoted = healing::demoted(&cluster, cluster_state);
    cluster.egress = egress::rules(&cluster, &observed.egress, &observed.pods);
    cluster.closed_ports = http_apis::closed_ports(&cluster, observed);
    config_files::pin(&mut cluster, observed);
    let objects = build(&cluster);
    Ok(DesiredState { cluster, objects, blocked, waits, excluded })
}

/// Returns the steps to run before querying the brokers. Some brokers cannot start without them,
/// which can delay the others' responses.
///
/// # Errors
///
/// See [`desired_state`].
pub(crate) fn early_steps(spec: &Spec, observed: &Observed) -> Result<Vec<PlanStep>, Conflict> {
    let FeasibleSpec { cluster, abandoned, .. } = feasible(spec, observed, None)?;
    let racks = racks::rack_actions(&cluster, observed);
    let addresses = addresses::address_actions(&cluster, observed);
    Ok(abandoned.into_iter().chain(racks).chain(addresses).map(PlanStep::Kubernetes).collect())
}

/// Returns whether restarts are pending and which brokers to cordon. Both require extra broker
/// queries.
#[must_use]
pub(crate) fn pending_changes(spec: &Spec, cluster_state: &ClusterState) -> (bool, BTreeSet<i32>) {
    let (observed, live) = (&cluster_state.observed, cluster_state.live.as_ref());
    let Ok(FeasibleSpec { cluster, .. }) = feasible(spec, observed, live) else {
        return Default::default();
    };
    let mut nodes = nodes(&cluster, observed);
    racks::mark_outdated(&mut nodes, &cluster, observed, live);
    addresses::mark_outdated(&mut nodes, &cluster, observed);
    let restarts = cluster_state.rolling || nodes.iter().any(roll::is_outdated);
    (restarts, &scale::leaving(&cluster, observed) | &cluster.drained)
}

/// The part of a spec that can be applied.
struct FeasibleSpec {
    cluster: Cluster,
    /// Actions that delete the leftovers of removed pools.
    abandoned: Vec<KubeAction>,
    /// The conflict that excludes a pool.
    excluded: Option<Conflict>,
}

fn feasible(
    spec: &Spec,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Result<FeasibleSpec, Conflict> {
    let mut cluster = spec.cluster().clone();
    cluster.stage = tls_migration::stage(&cluster, observed, live);
    image_history::carry_over(&mut cluster, observed);
    cluster.initial_metadata_version = metadata_version::initial(&cluster, observed);
    let (abandoned, abandoned_conflict) = unbound_claims::abandoned(&cluster, observed)?;
    let excluded = if abandoned.is_empty() {
        pools::exclude_conflicting(&mut cluster, observed)?
    } else {
        None
    };
    Ok(FeasibleSpec { cluster, abandoned, excluded: excluded.or(abandoned_conflict) })
}

/// Returns how many pods may be evicted: none while a partition is under-replicated or a voter
/// is not caught up. Keeps the current value if the Kafka state is unknown.
fn disruptions(cluster: &Cluster, observed: &Observed, live: Option<&KafkaState>) -> i32 {
    match live {
        _ if cluster.nodes().count() == 1 => 1,
        Some(live) => {
            let mut controllers =
                cluster.nodes().filter(|(id, pool)| pool.controller && cluster.votes(*id));
            // Two voters, which occur during a change, have none to spare.
            let votes = controllers.all(|(id, _)| live.quorum.is_caught_up_voter(id))
                && live.quorum.voters.len() != 2;
            i32::from(votes && live.under_replicated().next().is_none())
        }
        None => observed.disruptions().unwrap_or(1),
    }
}

#[cfg(test)]
mod tests {
    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};

    #[test]
    fn allows_no_eviction_while_replica_or_voter_is_missing() {
        let cluster = three_node_cluster();
        let observed = running(&cluster);
        let allowed = |live: &KafkaState| disruptions(&cluster, &observed, Some(live));
        let in_sync = healthy();
        assert_eq!(allowed(&in_sync), 1);
        let mut shrunk_isr = in_sync.clone();
        shrunk_isr.partitions[0].isr.pop();
        assert_eq!(allowed(&shrunk_isr), 0);
        // A ready node with an empty volume that is not a voter yet, and a lagging voter.
        let (mut joins, mut behind) = (in_sync.clone(), in_sync);
        joins.quorum.voters.remove(&2);
        behind.quorum.voters.insert(2, false);
        assert_eq!((allowed(&joins), allowed(&behind)), (0, 0));
    }
}
