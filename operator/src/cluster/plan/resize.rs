//! Sizes of disks: what is asked for, what there is, and what cannot be: pure.
//!
//! A claim that asks for more than its storage can give asks for it for ever, and gets it one day,
//! when a quota is raised. So a request goes down again with the spec, as far as Kubernetes takes
//! it back: to anything above the disk's capacity.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;

use super::step::Action;
use super::unbound_claims::{never_bound, requested};
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::observed::Observed;
use crate::k8s::quantity::less;

/// How long a disk may take to grow.
const GROWING_MAX: SignedDuration = SignedDuration::from_mins(5);

/// Conditions of a claim that say why it does not grow, the most informative first.
const RESIZE_CONDITIONS: [&str; 4] =
    ["ControllerResizeError", "NodeResizeError", "FileSystemResizePending", "Resizing"];

/// What is the matter with the sizes of disks that somebody has to change, and the reason for
/// programs.
#[must_use]
pub(crate) fn trouble(cluster: &Cluster, observed: &Observed) -> Option<(&'static str, String)> {
    if let Some(why) = too_large(cluster, observed) {
        return Some(("StorageCannotShrink", why));
    }
    match growth(cluster, observed)? {
        Growth::Fails(why) => Some(("StorageCannotGrow", why)),
        Growth::Waits(_) => None,
    }
}

/// Claims of a pool that have to ask for another size.
#[must_use]
pub(crate) fn steps(pool: &Pool, observed: &Observed) -> Vec<Action> {
    let differs = |claim: &&PersistentVolumeClaim| {
        let Some(asks) = requested(claim).filter(|_| !never_bound(claim)) else { return false };
        let can_wait = capacity(claim).is_some_and(|has| less(has, &pool.disk));
        less(asks, &pool.disk) || can_wait && less(&pool.disk, asks)
    };
    let resize = |claim: &PersistentVolumeClaim| Action::ResizeClaim {
        name: claim.name_any(),
        size: pool.disk.clone(),
    };
    claims(pool, observed).filter(differs).map(resize).collect()
}

/// A disk that is smaller than its claim asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Growth {
    /// It grows.
    Waits(String),
    /// It does not, and somebody has to do something.
    Fails(String),
}

/// The first disk that is to grow, in words; one that fails to goes before others.
#[must_use]
pub(crate) fn growth(cluster: &Cluster, observed: &Observed) -> Option<Growth> {
    let of_pool =
        |pool| claims(pool, observed).filter_map(move |claim| grows(pool, claim, observed));
    let mut growing: Vec<Growth> = cluster.pools.iter().flat_map(of_pool).collect();
    growing.sort_by_key(|growth| matches!(growth, Growth::Waits(_)));
    growing.into_iter().next()
}

fn grows(pool: &Pool, claim: &PersistentVolumeClaim, observed: &Observed) -> Option<Growth> {
    let (has, asks) = capacity(claim).zip(requested(claim))?;
    if !less(has, asks) {
        return None;
    }
    let name = claim.name_any();
    let why = quote(claim).map(|why| format!(": {why}")).unwrap_or_default();
    let lasts = since(claim).is_some_and(|since| observed.at.duration_since(since) > GROWING_MAX);
    if !lasts && !is_infeasible(claim) {
        return Some(Growth::Waits(format!("waiting for disk {name} to grow{why}")));
    }
    let advice = if less(has, &pool.disk) {
        "to a size that its storage can give"
    } else {
        "to a little more, since Kubernetes takes the request back only for that"
    };
    Some(Growth::Fails(format!(
        "disk {name} has {} and does not grow to {}{why}; set storage.size of pool {} {advice}",
        has.0, asks.0, pool.name
    )))
}

/// Which disks are larger than the spec asks for, after it asked for more, and what to do: none of
/// them can shrink. Disks that something else made larger are nobody's mistake.
fn too_large(cluster: &Cluster, observed: &Observed) -> Option<String> {
    let too_large = |pool: &Pool| {
        let asked = asked(pool, observed);
        let claim = claims(pool, observed).find(|claim| is_larger(claim, pool))?;
        let has = capacity(claim).or_else(|| requested(claim))?;
        less(&pool.disk, &asked).then(|| {
            format!(
                "disk {} has {} and cannot shrink: set storage.size of pool {} to {} or more",
                claim.name_any(),
                has.0,
                pool.name,
                asked.0
            )
        })
    };
    cluster.pools.iter().find_map(too_large)
}

/// The largest size that the spec has asked for since there are disks of that size. The status
/// remembers it, and for the first pass after a change the StatefulSet does.
#[must_use]
pub(crate) fn asked(pool: &Pool, observed: &Observed) -> Quantity {
    if !claims(pool, observed).any(|claim| is_larger(claim, pool)) {
        return pool.disk.clone();
    }
    let set = observed.stateful_sets.get(&pool.full_name).and_then(|set| set.spec.as_ref());
    let template = set.and_then(|spec| spec.volume_claim_templates.as_ref()?.first());
    let earlier = [pool.asked_disk.as_ref(), template.and_then(requested)];
    earlier.into_iter().flatten().fold(pool.disk.clone(), |largest, size| {
        if less(&largest, size) { size.clone() } else { largest }
    })
}

/// Whether a disk is larger than its pool asks for. Storage that rounds up makes it no larger.
fn is_larger(claim: &PersistentVolumeClaim, pool: &Pool) -> bool {
    requested(claim).is_some_and(|asks| less(&pool.disk, asks))
        && capacity(claim).is_none_or(|has| less(&pool.disk, has))
}

fn claims<'a>(
    pool: &'a Pool,
    observed: &'a Observed,
) -> impl Iterator<Item = &'a PersistentVolumeClaim> {
    pool.node_ids().filter_map(move |id| observed.claims.get(&pool.claim(id)))
}

/// The size that a disk has.
fn capacity(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.status.as_ref()?.capacity.as_ref()?.get("storage")
}

/// When somebody last changed the size that a claim asks for.
fn since(claim: &PersistentVolumeClaim) -> Option<Timestamp> {
    let size = "/f:spec/f:resources/f:requests/f:storage";
    let fields = claim.metadata.managed_fields.iter().flatten();
    let sizes = fields.filter(|entry| {
        entry.fields_v1.as_ref().is_some_and(|fields| fields.0.pointer(size).is_some())
    });
    sizes.filter_map(|entry| Some(entry.time.as_ref()?.0)).max()
}

/// Whether the storage has said that it cannot do it.
fn is_infeasible(claim: &PersistentVolumeClaim) -> bool {
    let statuses = claim
        .status
        .as_ref()
        .and_then(|status| status.allocated_resource_statuses.as_ref()?.get("storage"));
    statuses.is_some_and(|status| status.ends_with("ResizeInfeasible"))
}

/// What Kubernetes says about the growth of a disk.
fn quote(claim: &PersistentVolumeClaim) -> Option<&str> {
    let conditions = claim.status.as_ref()?.conditions.as_ref()?;
    RESIZE_CONDITIONS.iter().find_map(|type_| {
        let condition = conditions.iter().find(|condition| condition.type_ == *type_)?;
        condition.message.as_deref().filter(|message| !message.is_empty())
    })
}

#[cfg(test)]
mod tests;
