//! Replaces PVCs that were never bound. No I/O.
//!
//! Such PVCs hold no data, so a wrong class or size can be corrected. Both are immutable, but the
//! StatefulSet recreates a deleted PVC.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimStatus, Pod};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;

use super::step::KubeAction;
use crate::cluster::conflict::Conflict;
use crate::cluster::spec::Pool;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::{claim_of_pod, parse_claim, pod_of_claim};
use crate::cluster::target::Target;
use crate::k8s::quantity;

/// Whether a PVC has never been bound to a volume.
#[must_use]
pub(crate) fn never_bound(claim: &PersistentVolumeClaim) -> bool {
    let has_volume = claim.spec.as_ref().is_some_and(|spec| spec.volume_name.is_some());
    let is_pending = |status: &PersistentVolumeClaimStatus| {
        status.phase.as_deref() == Some("Pending") && status.capacity.is_none()
    };
    !has_volume && claim.status.as_ref().is_some_and(is_pending)
}

/// Returns the PVC's requested size.
#[must_use]
pub(crate) fn requested(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")
}

/// Counts the pool's nodes that have a volume.
#[must_use]
pub(crate) fn disks(pool: &Pool, observed: &Observed) -> i32 {
    i32::try_from(bound_claims(&pool.full_name, observed).len()).unwrap_or(i32::MAX)
}

/// Returns a StatefulSet's PVCs that are or may be bound. A scheduled pod implies a bound PVC.
pub(super) fn bound_claims(set: &str, observed: &Observed) -> BTreeSet<String> {
    let claims = observed.claims.iter().filter(|(_, claim)| !never_bound(claim));
    let claims = claims.map(|(name, _)| name.clone()).chain(observed.terminating.iter().cloned());
    let is_scheduled = |pod: &Pod| pod.spec.as_ref().is_some_and(|spec| spec.node_name.is_some());
    let pods = observed.pods.iter().filter(|(_, pod)| is_scheduled(pod));
    let names = claims.chain(pods.map(|(name, pod)| claim_of_pod(name, pod)));
    names.filter(|name| belongs_to(name, set)).collect()
}

/// Deletes unbound PVCs that do not match the spec. PVCs newer than the StatefulSet are kept, since
/// any difference comes from admission. Timestamps have second precision, so a PVC from the same
/// second may be older.
#[must_use]
pub(crate) fn delete_mismatched(
    pool: &Pool,
    set: &StatefulSet,
    observed: &Observed,
) -> Vec<KubeAction> {
    let created = |it: &ObjectMeta| it.creation_timestamp.as_ref().map(|at| at.0);
    let is_wrong = |claim: &&PersistentVolumeClaim| {
        let class = claim.spec.as_ref().and_then(|spec| spec.storage_class_name.as_ref());
        let other_class = pool.class.is_some() && class != pool.class.as_ref();
        let other_size = requested(claim)
            .is_some_and(|request| !quantity::is_equal(&request.0, &pool.volume_size.0));
        let is_newer = created(&claim.metadata) > created(&set.metadata);
        never_bound(claim) && !is_newer && (other_class || other_size)
    };
    let claims = pool.node_ids().filter_map(|id| observed.claims.get(&pool.claim(id)));
    claims.filter(is_wrong).map(|claim| drop_claim(claim, observed)).collect()
}

/// Returns the action that deletes an unbound PVC and its pending pod.
fn drop_claim(claim: &PersistentVolumeClaim, observed: &Observed) -> KubeAction {
    let name = claim.name_any();
    let pod = pod_of_claim(&name).and_then(|pod| observed.pods.get(pod));
    let pod = pod.filter(|pod| pod.spec.as_ref().is_none_or(|spec| spec.node_name.is_none()));
    KubeAction::DropClaim {
        uid: claim.uid().unwrap_or_default(),
        version: claim.resource_version().unwrap_or_default(),
        pod: pod.map(|pod| (pod.name_any(), pod.uid().unwrap_or_default())),
        name,
    }
}

/// Returns the actions that delete removed or renumbered pools that never had a volume, and a
/// conflict for a removed pool that had one but whose spec was not recorded.
///
/// # Errors
///
/// Fails if a pool with volumes was renumbered or got other roles.
pub(crate) fn abandoned(
    target: &Target,
    observed: &Observed,
) -> Result<(Vec<KubeAction>, Option<Conflict>), Conflict> {
    let (mut steps, mut conflict) = (Vec::new(), None);
    for (uid, name) in &observed.sets {
        let pool = target.pools.iter().find(|pool| pool.full_name == *name);
        if pool.is_some_and(|pool| {
            has_same_first_id(target, pool, observed) && keeps_roles(pool, observed)
        }) {
            continue;
        }
        let (set, uid) = (name.clone(), uid.clone());
        match (bound_claims(name, observed).pop_first(), pool) {
            (Some(disk), Some(_)) => return Err(Conflict::Abandoned { set, disk }),
            (Some(disk), None) => conflict = Some(Conflict::Abandoned { set, disk }),
            (None, _) => {
                steps.push(KubeAction::DropPool { name: set, uid });
                let claims = observed.claims.iter().filter(|(claim, _)| belongs_to(claim, name));
                steps.extend(claims.map(|(_, claim)| drop_claim(claim, observed)));
            }
        }
    }
    Ok((steps, conflict))
}

/// Whether the pool's first node ID is unchanged.
fn has_same_first_id(target: &Target, pool: &Pool, observed: &Observed) -> bool {
    if target.layout.may_start_above_first_id()
        && let Some(recorded) = observed.recorded_pool(&pool.full_name)
    {
        return recorded.first_node_id == pool.first_node_id;
    }
    let set = observed.stateful_sets.get(&pool.full_name).and_then(|set| set.spec.as_ref());
    set.is_none_or(|spec| {
        let start = spec.ordinals.as_ref().and_then(|ordinals| ordinals.start);
        start.unwrap_or_default() == pool.first_node_id
    })
}

/// Whether the nodes with volumes keep their roles. Admission cannot check this for a pool that is
/// removed and added again.
fn keeps_roles(pool: &Pool, observed: &Observed) -> bool {
    disks(pool, observed) == 0
        || observed.recorded_pool(&pool.full_name).is_none_or(|it| it.roles == pool.roles())
}

/// Whether a PVC belongs to a StatefulSet.
fn belongs_to(claim: &str, set: &str) -> bool {
    parse_claim(claim).is_some_and(|(own, _)| own == set)
}

/// Returns the StorageClass of a pool's first PVC, to which the spec can always return.
#[must_use]
pub(crate) fn first_class(pool: &Pool, observed: &Observed) -> Option<String> {
    let claim = pool.node_ids().find_map(|id| observed.claims.get(&pool.claim(id)))?;
    claim.spec.as_ref()?.storage_class_name.clone()
}

#[cfg(test)]
mod tests;
