//! Cordons brokers that are being removed or drained. No I/O.
//!
//! Otherwise a broker could receive replicas after the operator found it empty, and they would be
//! lost. A PVC annotation records that the operator set the cordon. A broker that stays or returns
//! is thus uncordoned, and cordons set by users are left alone.

use std::collections::BTreeSet;

use barnabas_crds::cluster::ActionType;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::maintenance::allows;
use super::scale::{keep, surplus};
use super::step::{AdminRequest, KubeAction, PlanStep};
use crate::cluster::resources::{DRAINED, LEAVING, MOVING, REMOVING};
use crate::cluster::spec::Pool;
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::{is_emptied, is_marked_for_removal, is_moving};
use crate::cluster::target::Target;

/// Retains leaving brokers until they are cordoned. Returns a status message while waiting.
pub(crate) fn hold(
    target: &mut Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<String> {
    let mut pending_ids = Vec::new();
    for pool in target.pools.iter_mut().filter(|pool| pool.broker) {
        let leaving = surplus(pool, observed);
        let is_marked = |id: i32| observed.claims.get(&pool.claim(id)).is_none_or(is_emptied);
        let cordoned = live.is_some_and(|live| live.cordoned) && leaving.clone().all(is_marked);
        if leaving.is_empty() || cordoned {
            continue;
        }
        pending_ids.extend(leaving.map(|id| id.to_string()));
        keep(pool, observed);
    }
    (!pending_ids.is_empty()).then(|| {
        format!("waiting for brokers {} to be cordoned before removal", pending_ids.join(", "))
    })
}

/// Returns the leaving brokers to cordon. A cordon can keep clients from creating topics, so it
/// waits until the removal is feasible and `spec.maintenance` admits it.
#[must_use]
pub(crate) fn admitted(target: &Target, state: &ClusterState) -> BTreeSet<i32> {
    if target.leaving.is_empty() {
        return BTreeSet::new();
    }
    let is_empty = state.live.as_ref().is_some_and(|live| {
        live.partitions.iter().flat_map(|it| &it.replicas).all(|id| !target.leaving.contains(id))
    });
    match is_empty.then_some(true).or(state.moves.targets.as_ref().and_then(|it| it.can_scale_in)) {
        Some(false) => BTreeSet::new(),
        Some(true) if allows(target, state, ActionType::RemoveNodes) => target.leaving.clone(),
        _ => marked(target, &target.leaving, &state.observed),
    }
}

/// Returns those of the `leaving` brokers whose removal has begun, or that never had a volume.
#[must_use]
pub(crate) fn marked(
    target: &Target,
    leaving: &BTreeSet<i32>,
    observed: &Observed,
) -> BTreeSet<i32> {
    let mut marked = leaving.clone();
    for pool in &target.pools {
        marked.retain(|id| {
            observed
                .claims
                .get(&pool.claim(*id))
                .is_none_or(|it| is_marked_for_removal(it) || !observed.id_range(pool).contains(id))
        });
    }
    marked
}

/// Returns the steps that cordon leaving and drained brokers and uncordon the rest.
#[must_use]
pub(crate) fn steps(
    target: &Target,
    leaving: &BTreeSet<i32>,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Vec<PlanStep> {
    let Some(live) = live.filter(|live| live.quorum.leader.is_some()) else { return Vec::new() };
    let with_claim = |(id, pool): (i32, &Pool)| Some((id, observed.claims.get(&pool.claim(id))?));
    let (to_cordon, others): (Vec<_>, Vec<_>) = target
        .nodes()
        .filter_map(with_claim)
        .partition(|(id, _)| leaving.contains(id) || target.drained.contains(id));
    // A broker that never started is not registered, but is removed like the others.
    let is_registered = |(id, _): &&(i32, &PersistentVolumeClaim)| live.brokers.contains_key(id);
    let desired_mark = |id: i32, claim: &PersistentVolumeClaim| match live.partitions_left(id) {
        _ if !leaving.contains(&id) => DRAINED,
        Some(0) if mark_of(claim).is_some() => REMOVING,
        _ => MOVING,
    };
    let unmarked: Vec<_> = to_cordon
        .iter()
        .filter(|(id, claim)| mark_of(claim) != Some(desired_mark(*id, claim)))
        .collect();
    let marked: Vec<_> =
        others.iter().filter(is_registered).filter(|(_, claim)| mark_of(claim).is_some()).collect();
    let mark = |claim: &PersistentVolumeClaim, mark: Option<&'static str>| {
        PlanStep::Kubernetes(KubeAction::MarkLeaving { name: claim.name_any(), mark })
    };
    let cordon = |brokers: Vec<i32>, leaving: bool| {
        (!brokers.is_empty()).then_some(PlanStep::Kafka(AdminRequest::Cordon { brokers, leaving }))
    };
    // The mark is set before the cordon and removed after it: a cordoned broker always has one.
    let mut steps: Vec<PlanStep> =
        unmarked.iter().map(|(id, claim)| mark(claim, Some(desired_mark(*id, claim)))).collect();
    if !unmarked.is_empty() || !live.cordoned {
        steps.extend(cordon(
            to_cordon.iter().filter(is_registered).map(|(id, _)| *id).collect(),
            true,
        ));
    }
    steps.extend(cordon(marked.iter().map(|(id, _)| *id).collect(), false));
    steps.extend(marked.iter().map(|(_, claim)| mark(claim, None)));
    steps.extend(stranded(target, observed, live).map(|claim| mark(claim, Some(MOVING))));
    steps
}

/// The PVCs of stopped brokers to which Kafka still assigns replicas. The mark restarts them.
fn stranded<'a>(
    target: &'a Target,
    observed: &'a Observed,
    live: &'a KafkaState,
) -> impl Iterator<Item = &'a PersistentVolumeClaim> {
    observed.claims.iter().filter_map(|(name, claim)| {
        let mut pools = target.pools.iter().filter(|pool| pool.broker);
        let id = pools.find_map(|pool| pool.node_of_claim(name))?;
        let is_stranded = !is_moving(claim)
            && target.pools.iter().all(|pool| !pool.has_node(id))
            && live.partitions.iter().any(|it| it.replicas.contains(&id));
        is_stranded.then_some(claim)
    })
}

fn mark_of(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.annotations().get(LEAVING).map(String::as_str)
}

#[cfg(test)]
mod tests;
