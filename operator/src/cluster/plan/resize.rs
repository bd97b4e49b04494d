//! Plans and monitors volume expansion. No I/O.
//!
//! An unsatisfiable request stays pending and may succeed much later, when a quota is raised. The
//! request is therefore lowered with the spec, which Kubernetes allows for any size above the
//! current capacity.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;

use super::step::KubeAction;
use super::unbound_claims::{never_bound, requested};
use crate::cluster::spec::Pool;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::quantity::less;
use crate::reason::Reason;

/// How long a volume expansion may take.
const EXPANSION_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);

/// PVC conditions that explain a pending expansion, most informative first.
const RESIZE_CONDITIONS: [&str; 4] =
    ["ControllerResizeError", "NodeResizeError", "FileSystemResizePending", "Resizing"];

/// Returns the condition reason and message of a size problem that needs user action.
#[must_use]
pub(crate) fn size_error(target: &Target, observed: &Observed) -> Option<(Reason, String)> {
    if let Some(why) = too_large(target, observed) {
        return Some((Reason::StorageCannotShrink, why));
    }
    match expansion(target, observed)? {
        Expansion::Failed(why) => Some((Reason::StorageCannotGrow, why)),
        Expansion::Pending(_) => None,
    }
}

/// Returns the resize actions for a pool's PVCs.
#[must_use]
pub(crate) fn steps(pool: &Pool, observed: &Observed) -> Vec<KubeAction> {
    let differs = |claim: &&PersistentVolumeClaim| {
        let Some(request) = requested(claim).filter(|_| !never_bound(claim)) else { return false };
        let can_lower = capacity(claim).is_some_and(|current| less(current, &pool.volume_size));
        less(request, &pool.volume_size) || can_lower && less(&pool.volume_size, request)
    };
    let resize = |claim: &PersistentVolumeClaim| KubeAction::ResizeClaim {
        name: claim.name_any(),
        size: pool.volume_size.clone(),
    };
    claims(pool, observed).filter(differs).map(resize).collect()
}

/// The state of a volume that is smaller than its PVC requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Expansion {
    /// The expansion is in progress.
    Pending(String),
    /// The expansion failed and needs user action.
    Failed(String),
}

/// Returns the first incomplete expansion, preferring failed ones.
#[must_use]
pub(crate) fn expansion(target: &Target, observed: &Observed) -> Option<Expansion> {
    let of_pool = |pool| {
        claims(pool, observed).filter_map(move |claim| claim_expansion(pool, claim, observed))
    };
    let mut growing: Vec<Expansion> = target.pools.iter().flat_map(of_pool).collect();
    growing.sort_by_key(|growth| matches!(growth, Expansion::Pending(_)));
    growing.into_iter().next()
}

fn claim_expansion(
    pool: &Pool,
    claim: &PersistentVolumeClaim,
    observed: &Observed,
) -> Option<Expansion> {
    let (current, request) = capacity(claim).zip(requested(claim))?;
    if !less(current, request) {
        return None;
    }
    let name = claim.name_any();
    let why = resize_message(claim).map_or_default(|why| format!(": {why}"));
    let timed_out = last_resize_time(claim)
        .is_some_and(|since| observed.at.duration_since(since) > EXPANSION_TIMEOUT);
    if !timed_out && !is_infeasible(claim) {
        return Some(Expansion::Pending(format!("waiting for PVC {name} to expand{why}")));
    }
    let advice = if less(current, &pool.volume_size) {
        "to a size that the storage can provide"
    } else {
        "to slightly more, since Kubernetes only accepts a request above the capacity"
    };
    // Otherwise the operator would request the failed size again.
    let fields = match pool.auto_expand {
        Some(_) => "storage.size and storage.autoExpand.maxSize",
        None => "storage.size",
    };
    Some(Expansion::Failed(format!(
        "PVC {name} has {} and failed to expand to {}{why}; set {fields} of pool {} {advice}",
        current.0, request.0, pool.name
    )))
}

/// Returns a message if the spec tries to shrink a volume. Ignores volumes that were expanded
/// externally.
fn too_large(target: &Target, observed: &Observed) -> Option<String> {
    let too_large = |pool: &Pool| {
        let largest = max_requested(pool, observed);
        let claim = claims(pool, observed).find(|claim| is_larger(claim, pool))?;
        let current = capacity(claim).or_else(|| requested(claim))?;
        less(&pool.volume_size, &largest).then(|| {
            format!(
                "PVC {} has {} and cannot shrink: set storage.size of pool {} to {} or more",
                claim.name_any(),
                current.0,
                pool.name,
                largest.0
            )
        })
    };
    target.pools.iter().find_map(too_large)
}

/// Returns the largest size that the spec has requested for the existing volumes. It comes from the
/// status or, right after a change, from the StatefulSet.
#[must_use]
pub(crate) fn max_requested(pool: &Pool, observed: &Observed) -> Quantity {
    if !claims(pool, observed).any(|claim| is_larger(claim, pool)) {
        return pool.volume_size.clone();
    }
    let set = observed.stateful_sets.get(&pool.full_name).and_then(|set| set.spec.as_ref());
    let template = set.and_then(|spec| spec.volume_claim_templates.as_ref()?.first());
    let earlier = [pool.max_requested_size.as_ref(), template.and_then(requested)];
    earlier.into_iter().flatten().fold(pool.volume_size.clone(), |largest, size| {
        if less(&largest, size) { size.clone() } else { largest }
    })
}

/// Whether a volume is larger than its pool requests, ignoring rounding by the provisioner.
fn is_larger(claim: &PersistentVolumeClaim, pool: &Pool) -> bool {
    requested(claim).is_some_and(|request| less(&pool.volume_size, request))
        && capacity(claim).is_none_or(|current| less(&pool.volume_size, current))
}

fn claims<'a>(
    pool: &'a Pool,
    observed: &'a Observed,
) -> impl Iterator<Item = &'a PersistentVolumeClaim> {
    pool.node_ids().filter_map(move |id| observed.claims.get(&pool.claim(id)))
}

pub(super) fn capacity(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.status.as_ref()?.capacity.as_ref()?.get("storage")
}

/// Returns when the PVC's requested size last changed.
fn last_resize_time(claim: &PersistentVolumeClaim) -> Option<Timestamp> {
    let size = "/f:spec/f:resources/f:requests/f:storage";
    let fields = claim.metadata.managed_fields.iter().flatten();
    let sizes = fields.filter(|entry| {
        entry.fields_v1.as_ref().is_some_and(|fields| fields.0.pointer(size).is_some())
    });
    sizes.filter_map(|entry| Some(entry.time.as_ref()?.0)).max()
}

/// Whether the storage driver reported the expansion as infeasible.
fn is_infeasible(claim: &PersistentVolumeClaim) -> bool {
    let statuses = claim
        .status
        .as_ref()
        .and_then(|status| status.allocated_resource_statuses.as_ref()?.get("storage"));
    statuses.is_some_and(|status| status.ends_with("ResizeInfeasible"))
}

/// Returns the message of the most informative resize condition.
fn resize_message(claim: &PersistentVolumeClaim) -> Option<&str> {
    let conditions = claim.status.as_ref()?.conditions.as_ref()?;
    RESIZE_CONDITIONS.iter().find_map(|type_| {
        let condition = conditions.iter().find(|condition| condition.type_ == *type_)?;
        condition.message.as_deref().filter(|message| !message.is_empty())
    })
}

#[cfg(test)]
mod tests;
