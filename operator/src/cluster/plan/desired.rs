//! What a cluster is to be now, on its way from what there is to the spec: pure.
//!
//! Not everything that a spec asks for can be at once: brokers hold replicas, controllers vote, and
//! node ids or names are taken. Only a target is built, and planned for.

use std::collections::{BTreeMap, BTreeSet};

use super::drain::{self, Drain};
use super::nodes::nodes;
use super::step::{Action, Step};
use super::{
    addresses, cordon, image_history, pools, quorum, racks, roll, scale, tls_migration,
    unbound_claims, voters,
};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::build;
use crate::cluster::spec::{Cluster, Spec, Stage};
use crate::cluster::state::Facts;
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;
use crate::k8s::rendered::Rendered;
use crate::kafka::Assignment;

/// What a cluster is to be now.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Target {
    /// The cluster, with the nodes that it has to have now.
    pub cluster: Cluster,
    /// Its objects in Kubernetes.
    pub objects: Vec<Rendered>,
    /// Why brokers that are to go or are drained keep replicas until somebody does something, with
    /// the reason for programs.
    pub held: Option<(&'static str, String)>,
    /// What is not as the spec says yet, and will be by itself.
    pub waits: Vec<String>,
    /// Why a pool or a listener is not as the spec says.
    pub left_out: Option<Conflict>,
    /// The partitions that leave drained brokers now, with the replicas that they are to have.
    pub moves: BTreeMap<String, Assignment>,
}

/// What a cluster is to be now.
///
/// # Errors
/// Nothing of it can be as the spec says.
pub(crate) fn target(spec: &Spec, facts: &Facts) -> Result<Target, Conflict> {
    let (observed, live) = (&facts.observed, facts.live.as_ref());
    let Possible { mut cluster, left_out, .. } = possible(spec, observed, live)?;
    if facts.uncertified {
        cluster.stage = Stage::Open;
    }
    let left_out = left_out.or(tls_migration::leave_out(&mut cluster, observed, live)?);
    cluster.leaving = scale::leaving(&cluster, observed);
    cluster.quorum_formed |= quorum::formed_before(observed);
    // A pool that waits for its node ids has no nodes that could be kept.
    let mut waits: Vec<String> = scale::wait_for_ids(&mut cluster, observed).into_iter().collect();
    // Brokers that have to stay need not be cordoned before they go.
    let held = scale::hold(&mut cluster, observed, live);
    waits.extend(cordon::hold(&mut cluster, observed, live));
    let Drain { moves, waits: drains, held: stuck } =
        drain::next(&cluster, live, &facts.placements);
    waits.extend(drains);
    // Until the first quorum is formed, the controllers are those that it was begun with, whatever
    // the steps above keep.
    voters::hold(&mut cluster, observed, live);
    cluster.disruptions = disruptions(&cluster, observed, live);
    let objects = build(&cluster);
    let held = held.map(|why| ("BrokersHoldReplicas", why));
    let held = held.or(stuck.map(|why| ("DrainImpossible", why)));
    Ok(Target { cluster, objects, held, waits, left_out, moves })
}

/// What cannot wait until the brokers have answered: without it some do not start, and then the
/// others may take long to answer.
///
/// # Errors
/// As [`target`].
pub(crate) fn first(spec: &Spec, observed: &Observed) -> Result<Vec<Step>, Conflict> {
    let Possible { cluster, abandoned, .. } = possible(spec, observed, None)?;
    let racks = racks::missing(&cluster, observed);
    let addresses = addresses::missing(&cluster, observed);
    Ok(abandoned.into_iter().chain(racks).chain(addresses).map(Step::Kubernetes).collect())
}

/// Whether nodes have to be restarted, and which brokers are to get no new replicas, as far as is
/// known: the brokers are asked for more then.
#[must_use]
pub(crate) fn outlook(spec: &Spec, facts: &Facts) -> (bool, BTreeSet<i32>) {
    let (observed, live) = (&facts.observed, facts.live.as_ref());
    let Ok(Possible { cluster, .. }) = possible(spec, observed, live) else {
        return Default::default();
    };
    let mut nodes = nodes(&cluster, observed);
    racks::learn(&mut nodes, &cluster, observed, live);
    addresses::learn(&mut nodes, &cluster, observed);
    let restarts = facts.rolling || nodes.iter().any(roll::is_outdated);
    (restarts, &scale::leaving(&cluster, observed) | &cluster.drained)
}

/// What of a spec can be at all.
struct Possible {
    cluster: Cluster,
    /// The steps that take away what is left of pools that the spec no longer has.
    abandoned: Vec<Action>,
    /// Why a pool is not as the spec says.
    left_out: Option<Conflict>,
}

fn possible(spec: &Spec, observed: &Observed, live: Option<&Live>) -> Result<Possible, Conflict> {
    let mut cluster = spec.cluster().clone();
    cluster.stage = tls_migration::stage(&cluster, observed, live);
    image_history::carry_over(&mut cluster, observed);
    let (abandoned, stays) = unbound_claims::abandoned(&cluster, observed)?;
    let left_out =
        if abandoned.is_empty() { pools::leave_out(&mut cluster, observed)? } else { None };
    Ok(Possible { cluster, abandoned, left_out: left_out.or(stays) })
}

/// How many nodes a drain may take away: none while replicas are missing, or a controller that does
/// not vote with the newest metadata yet. Where that cannot be seen, it stays as it is.
fn disruptions(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> i32 {
    match live {
        _ if cluster.nodes().count() == 1 => 1,
        Some(live) => {
            let mut controllers = cluster.nodes().filter(|(_, pool)| pool.controller);
            let votes = controllers.all(|(id, _)| live.quorum.votes(id));
            i32::from(votes && live.under_replicated().next().is_none())
        }
        None => observed.disruptions().unwrap_or(1),
    }
}

#[cfg(test)]
mod tests {
    use super::super::roll::tests::well;
    use super::*;
    use crate::cluster::fixtures::{running, three};

    #[test]
    fn nothing_is_drained_while_a_replica_or_a_voter_is_missing() {
        let cluster = three();
        let observed = running(&cluster);
        let allowed = |live: &Live| disruptions(&cluster, &observed, Some(live));
        let well = well();
        assert_eq!(allowed(&well), 1);
        let mut short = well.clone();
        short.partitions[0].isr.pop();
        assert_eq!(allowed(&short), 0);
        // Ready with an empty disk, and not a voter yet; a voter that is behind.
        let (mut joins, mut behind) = (well.clone(), well);
        joins.quorum.voters.remove(&2);
        behind.quorum.voters.insert(2, false);
        assert_eq!((allowed(&joins), allowed(&behind)), (0, 0));
    }
}
