//! Claims that never got a disk: pure. They hold nothing, so what the spec got wrong about them can
//! be corrected. Kubernetes changes neither the class nor the size of such a claim, but its
//! StatefulSet makes another in its place.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimStatus, Pod};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;

use super::step::Action;
use crate::cluster::conflict::Conflict;
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::observed::Observed;
use crate::k8s::quantity;

/// Whether a claim waits for its first disk.
#[must_use]
pub(crate) fn never_bound(claim: &PersistentVolumeClaim) -> bool {
    let has_volume = claim.spec.as_ref().is_some_and(|spec| spec.volume_name.is_some());
    let waits = |status: &PersistentVolumeClaimStatus| {
        status.phase.as_deref() == Some("Pending") && status.capacity.is_none()
    };
    !has_volume && claim.status.as_ref().is_some_and(waits)
}

/// The size that a claim asks for.
#[must_use]
pub(crate) fn requested(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")
}

/// How many nodes of a pool have a disk.
#[must_use]
pub(crate) fn disks(pool: &Pool, observed: &Observed) -> i32 {
    i32::try_from(with_disks(&pool.full_name, observed).len()).unwrap_or(i32::MAX)
}

/// The claims with disks, or what may be some, of a StatefulSet's nodes. A pod that has a
/// Kubernetes node has its disk, too.
fn with_disks(set: &str, observed: &Observed) -> BTreeSet<String> {
    let claims = observed.claims.iter().filter(|(_, claim)| !never_bound(claim));
    let claims = claims.map(|(name, _)| name.clone()).chain(observed.leaving.iter().cloned());
    let placed = |pod: &Pod| pod.spec.as_ref().is_some_and(|spec| spec.node_name.is_some());
    let pods = observed.pods.iter().filter(|(_, pod)| placed(pod));
    let names = claims.chain(pods.map(|(name, _)| format!("data-{name}")));
    names.filter(|name| is_of(name, set)).collect()
}

/// Claims of a pool without a disk that an earlier spec got wrong. What is younger than the
/// StatefulSet is as that wants it, or as admission does. Timestamps have whole seconds: of two
/// objects of the same second, the claim may be the older one.
#[must_use]
pub(crate) fn wrong(pool: &Pool, set: &StatefulSet, observed: &Observed) -> Vec<Action> {
    let created = |it: &ObjectMeta| it.creation_timestamp.as_ref().map(|at| at.0);
    let is_wrong = |claim: &&PersistentVolumeClaim| {
        let class = claim.spec.as_ref().and_then(|spec| spec.storage_class_name.as_ref());
        let other_class = pool.class.is_some() && class != pool.class.as_ref();
        let other_size =
            requested(claim).is_some_and(|asks| !quantity::same(&asks.0, &pool.disk.0));
        let younger = created(&claim.metadata) > created(&set.metadata);
        never_bound(claim) && !younger && (other_class || other_size)
    };
    let claims = pool.node_ids().filter_map(|id| observed.claims.get(&pool.claim(id)));
    claims.filter(is_wrong).map(|claim| drop_claim(claim, observed)).collect()
}

/// The step that deletes a claim without a disk, with the pod that waits for it.
fn drop_claim(claim: &PersistentVolumeClaim, observed: &Observed) -> Action {
    let name = claim.name_any();
    let pod = name.strip_prefix("data-").and_then(|pod| observed.pods.get(pod));
    let pod = pod.filter(|pod| pod.spec.as_ref().is_none_or(|spec| spec.node_name.is_none()));
    Action::DropClaim {
        uid: claim.uid().unwrap_or_default(),
        version: claim.resource_version().unwrap_or_default(),
        pod: pod.map(|pod| (pod.name_any(), pod.uid().unwrap_or_default())),
        name,
    }
}

/// The steps that take away what is left of pools that the spec no longer has, or has with other
/// node ids, and whose nodes never had a disk. Answers, too, with what has to stay.
///
/// # Errors
/// A pool has other node ids than its disks.
pub(crate) fn abandoned(
    cluster: &Cluster,
    observed: &Observed,
) -> Result<(Vec<Action>, Option<Conflict>), Conflict> {
    let (mut steps, mut stays) = (Vec::new(), None);
    for (uid, name) in &observed.sets {
        let pool = cluster.pools.iter().find(|pool| pool.full_name == *name);
        if pool.is_some_and(|pool| begins_there(pool, observed)) {
            continue;
        }
        let (set, uid) = (name.clone(), uid.clone());
        match (with_disks(name, observed).pop_first(), pool) {
            (Some(disk), Some(_)) => return Err(Conflict::Abandoned { set, disk }),
            (Some(disk), None) => stays = Some(Conflict::Abandoned { set, disk }),
            (None, _) => {
                steps.push(Action::DropPool { name: set, uid });
                let claims = observed.claims.iter().filter(|(claim, _)| is_of(claim, name));
                steps.extend(claims.map(|(_, claim)| drop_claim(claim, observed)));
            }
        }
    }
    Ok((steps, stays))
}

/// Whether the ids of a pool begin where they did.
fn begins_there(pool: &Pool, observed: &Observed) -> bool {
    let set = observed.stateful_sets.get(&pool.full_name).and_then(|set| set.spec.as_ref());
    set.is_none_or(|spec| {
        let start = spec.ordinals.as_ref().and_then(|ordinals| ordinals.start);
        start.unwrap_or_default() == pool.first_node_id
    })
}

/// Whether a claim is that of a node of a StatefulSet.
fn is_of(claim: &str, set: &str) -> bool {
    let pod = claim.strip_prefix("data-").and_then(|pod| pod.strip_prefix(set));
    pod.and_then(|id| id.strip_prefix('-')).is_some_and(|id| id.parse::<i32>().is_ok())
}

#[cfg(test)]
mod tests;
