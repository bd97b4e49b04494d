//! Keeps removed pools running, and cleans up after removed nodes. No I/O.
//!
//! A node leaves in this order: replicas, vote, pod, registrations, PVC (with `deleteClaim`).
//! The StatefulSet of a removed pool goes last, because it records the pool's spec.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{ActionType, MetadataVersion, NodePool};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, KubeAction, PlanStep};
use super::{scale, unbound_claims};
use crate::cluster::ownership::check_owner;
use crate::cluster::spec::{Pool, Spec, set_name};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::is_emptied;
use crate::cluster::target::Target;

/// Returns the pools that left the spec but have volumes. [`unbound_claims`] deletes the others.
#[must_use]
pub(crate) fn removed_pools(spec: &Spec, observed: &Observed) -> Vec<NodePool> {
    let is_removed = |name: &&String| {
        spec.pools.iter().all(|pool| pool.full_name != **name)
            && !unbound_claims::bound_claims(name, observed).is_empty()
    };
    let recorded = |name: &String| {
        let pool = observed.recorded_pool(name)?;
        (*name == set_name(&spec.name, &pool.name)).then_some(pool)
    };
    let maps = observed.objects.iter().filter(|((kind, name), live)| {
        kind == "ConfigMap" && check_owner(spec, name, live).is_ok()
    });
    let names = maps.map(|((_, name), _)| name).chain(observed.stateful_sets.keys());
    names.collect::<BTreeSet<_>>().into_iter().filter(is_removed).filter_map(recorded).collect()
}

/// Lists the surplus nodes in the plan. [`scale`] removes them by shrinking their StatefulSet.
#[must_use]
pub(crate) fn propose(target: &Target) -> Proposal {
    let mut proposal = Proposal::idle(Operation::RemoveNodes);
    let surplus = &target.scaling.surplus;
    if !surplus.is_empty() {
        let reason = "the spec no longer has these nodes";
        proposal.actions.push(action(ActionType::RemoveNodes, reason, surplus.iter().copied()));
    }
    proposal
}

/// Returns the steps that delete what removed nodes and pools left behind.
#[must_use]
pub(crate) fn clean_up(target: &Target, state: &ClusterState) -> Vec<PlanStep> {
    let observed = &state.observed;
    let live = state.live.as_ref().filter(|live| live.quorum.leader.is_some());
    let Some(live) = live else { return Vec::new() };
    let brokers = scale::to_unregister(target, observed, Some(live)).into_iter();
    let deletions = target.pools.iter().flat_map(|pool| deletions(pool, target, observed, live));
    let controllers = controllers_to_unregister(target, observed, live).into_iter();
    let controllers = controllers.map(AdminRequest::UnregisterController);
    let requests = brokers.map(AdminRequest::Unregister).chain(controllers).map(PlanStep::Kafka);
    requests.chain(deletions.map(PlanStep::Kubernetes)).collect()
}

/// Describes a removal that only waits for pods to stop or for [`clean_up`].
#[must_use]
pub(crate) fn progress(target: &Target, state: &ClusterState) -> Option<String> {
    let is_stopping = |pod: &&String| {
        target.pools.iter().any(|pool| pool.node_id(pod).is_some_and(|id| !pool.has_node(id)))
    };
    if let Some(pod) = state.observed.pods.keys().find(is_stopping) {
        return Some(format!("waiting for removed pod {pod} to shut down"));
    }
    if let Some(pool) = target.removed_pools.first() {
        return Some(format!("removing pool {pool}"));
    }
    // A restarted operator repeats this request for each retained PVC, which is no removal.
    let is_removal =
        |step: &PlanStep| !matches!(step, PlanStep::Kafka(AdminRequest::UnregisterController(_)));
    let is_cleaning = clean_up(target, state).iter().any(is_removal);
    is_cleaning.then(|| "cleaning up after removed nodes".to_owned())
}

/// Returns the controllers of which only a PVC is left, if the cluster can unregister them. A
/// running controller would register again.
pub(super) fn controllers_to_unregister(
    target: &Target,
    observed: &Observed,
    live: &KafkaState,
) -> BTreeSet<i32> {
    let version = live.metadata_levels.as_ref().and_then(|it| MetadataVersion::at_most(it.current));
    if !version.is_some_and(MetadataVersion::supports_controller_unregistration) {
        return BTreeSet::new();
    }
    let is_due = |id: &i32| {
        target.pools.iter().all(|pool| !pool.has_node(*id))
            && !observed.has_pod_of(*id)
            && !live.quorum.voters.contains_key(id)
            && !live.unregistered_controllers.contains(id)
    };
    let pools = target.pools.iter().filter(|pool| pool.controller);
    let ids = pools.flat_map(|pool| observed.claims.keys().filter_map(|it| pool.node_of_claim(it)));
    ids.filter(is_due).collect()
}

fn deletions(
    pool: &Pool,
    target: &Target,
    observed: &Observed,
    live: &KafkaState,
) -> Vec<KubeAction> {
    let Some(set) = observed.stateful_sets.get(&pool.full_name) else { return Vec::new() };
    let ids = observed.id_range(pool);
    let is_member = |id: i32| {
        live.brokers.contains_key(&id)
            || live.quorum.voters.contains_key(&id)
            || live.partitions.iter().any(|partition| partition.replicas.contains(&id))
    };
    let is_reused = |id: i32| target.pools.iter().any(|other| other.has_node(id));
    let claims = || {
        let claims = observed.claims.iter();
        claims.filter_map(|(name, claim)| Some((pool.node_of_claim(name)?, claim)))
    };
    let is_disposable = |(id, claim): &(i32, &PersistentVolumeClaim)| {
        pool.delete_claim
            && !ids.contains(id)
            && !observed.pods.contains_key(&pool.pod(*id))
            && (!pool.broker || is_emptied(claim))
            && !is_member(*id)
    };
    let delete = |(_, claim): (i32, &PersistentVolumeClaim)| KubeAction::DeleteEmptyClaim {
        name: claim.name_any(),
        uid: claim.uid().unwrap_or_default(),
    };
    let mut actions: Vec<KubeAction> = claims().filter(is_disposable).map(delete).collect();
    if target.removed_pools.contains(&pool.name)
        && actions.is_empty()
        && ids.is_empty()
        && observed.pods.keys().all(|pod| pool.node_id(pod).is_none())
        && claims().all(|(id, _)| !is_member(id) || is_reused(id))
    {
        let (name, uid) = (set.name_any(), set.uid().unwrap_or_default());
        actions.push(KubeAction::DropPool { name, uid });
    }
    actions
}
