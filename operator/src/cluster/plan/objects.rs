//! Diffs observed and desired objects into ordered actions. No I/O. [`roll`](super::roll) decides
//! pod restarts.
//!
//! Every deletion is a separate action and targets only an observed object.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Pod, PodSpec, Service};
use kube::ResourceExt;
use kube::core::ApiResource;
use serde_json::Value;

use super::cutover::is_deferred;
use super::resize;
use super::step::{KubeAction, RESTARTED};
use super::unbound_claims::{self, requested};
use crate::cluster::conflict::Conflict;
use crate::cluster::disruption_budget::Budget;
use crate::cluster::ownership::check_owner;
use crate::cluster::resources::endpoints::LISTENER;
use crate::cluster::resources::pod::{CONFIG, SETTINGS_FINGERPRINT};
use crate::cluster::resources::{CLAIM_METADATA, CLUSTER_ID, pod_disruption_budget, routes};
use crate::cluster::spec::{Pool, image};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::quantity;
use crate::k8s::rendered::{APPLIED, Rendered, rendered};

/// Returns the actions that lead from the observed to the desired objects.
///
/// # Errors
///
/// Fails if an object of the same name has another owner.
pub(crate) fn changes(
    target: &Target,
    desired: &[Rendered],
    observed: &Observed,
) -> Result<Vec<KubeAction>, Conflict> {
    let mut actions: Vec<KubeAction> = drop_policy(target, observed).into_iter().collect();
    actions.extend(delete_external_objects(target, desired, observed));
    // Create pools in name order. If two clusters compete for names, the one that creates the first
    // object gets them all.
    let mut desired: Vec<&Rendered> = desired.iter().collect();
    let is_of_pool = |it: &Rendered| matches!(it.api.kind.as_str(), "ConfigMap" | "StatefulSet");
    desired.sort_by_key(|object| is_of_pool(object).then_some(&object.name));
    for rendered in desired {
        let Some(live) = observed.object(rendered) else {
            let is_set = rendered.api.kind == "StatefulSet";
            let is_match = |pool: &&Pool| is_set && pool.full_name == rendered.name;
            let pool = target.pools.iter().find(is_match);
            if pool.is_none_or(|pool| blocking_leftover(pool, observed).is_none()) {
                actions.push(KubeAction::Apply(rendered.clone().only_if_new()));
                actions.extend(pool.and_then(|pool| keep_restarted(pool, observed)));
            }
            continue;
        };
        let metadata = check_owner(target, &rendered.title(), live)?;
        if metadata.deletion_timestamp.is_some() {
            continue;
        }
        match observed.stateful_sets.get(&rendered.name) {
            Some(set) if rendered.api.kind == "StatefulSet" => {
                actions.extend(stateful_set(target, rendered, set, live, observed));
            }
            _ if is_deferred(target, observed, &metadata, live, Some(&rendered.value)) => {}
            _ if differs(rendered, live, observed) => {
                actions.push(KubeAction::Apply(rendered.clone()));
            }
            _ => {}
        }
    }
    Ok(actions)
}

/// Updates an existing PodDisruptionBudget, apart from the other objects.
pub(crate) fn budget_change(
    target: &Target,
    budget: &Budget,
    observed: &Observed,
) -> Option<KubeAction> {
    let object = rendered(pod_disruption_budget::build(target, budget));
    check_owner(target, &object.title(), observed.object(&object)?).ok()?;
    (observed.budget().as_ref() != Some(budget)).then_some(KubeAction::Apply(object))
}

/// Deletes the NetworkPolicy if the spec disables it.
fn drop_policy(target: &Target, observed: &Observed) -> Option<KubeAction> {
    let live = observed.objects.get(&("NetworkPolicy".to_owned(), target.name.clone()))?;
    let uid = check_owner(target, "NetworkPolicy", live).ok()?.uid?;
    (!target.network_policy).then(|| KubeAction::DropPolicy { name: target.name.clone(), uid })
}

/// Deletes the Services and routes of removed listeners and brokers, since load balancers cost
/// money.
fn delete_external_objects(
    target: &Target,
    desired: &[Rendered],
    observed: &Observed,
) -> Vec<KubeAction> {
    let deletion = |((kind, name), live): (&(String, String), &Value)| {
        if desired.iter().any(|it| it.api.kind == *kind && it.name == *name) {
            return None;
        }
        let metadata = check_owner(target, name, live).ok()?;
        if metadata.deletion_timestamp.is_some()
            || !metadata.labels.as_ref()?.contains_key(LISTENER)
            || is_deferred(target, observed, &metadata, live, None)
        {
            return None;
        }
        let service = ApiResource::erase::<Service>(&());
        let api = routes().into_iter().chain([service]).find(|api| api.kind == *kind)?;
        Some(KubeAction::DeleteExternalObject { api, name: name.clone(), uid: metadata.uid? })
    };
    // Delete routes first, because they are only listed while Services exist.
    let is_service = |((kind, _), _): &(&(String, String), &Value)| kind == "Service";
    let (services, others): (Vec<_>, Vec<_>) = observed.objects.iter().partition(is_service);
    others.into_iter().chain(services).filter_map(deletion).collect()
}

/// Returns a pod or PVC of an earlier cluster that must be deleted before the pool's StatefulSet is
/// created. Otherwise pod creation fails and the StatefulSet controller backs off for up to 16
/// minutes.
#[must_use]
pub(crate) fn blocking_leftover<'a>(pool: &Pool, observed: &'a Observed) -> Option<&'a str> {
    let lacks_pod = |id: &i32| !observed.pods.contains_key(&pool.pod(*id));
    let names = pool.node_ids().filter(lacks_pod).flat_map(|id| [pool.pod(id), pool.claim(id)]);
    names.into_iter().find_map(|name| observed.terminating.get(&name)).map(String::as_str)
}

fn keep_restarted(pool: &Pool, observed: &Observed) -> Option<KubeAction> {
    let pods = pool.node_ids().filter_map(|id| observed.pods.get(&pool.pod(id)));
    let at = pods.filter_map(|pod| pod.annotations().get(RESTARTED)).max()?;
    Some(KubeAction::KeepRestarted { name: pool.full_name.clone(), at: at.clone() })
}

fn stateful_set(
    target: &Target,
    rendered: &Rendered,
    set: &StatefulSet,
    live: &Value,
    observed: &Observed,
) -> Vec<KubeAction> {
    let Some(pool) = target.pools.iter().find(|pool| pool.full_name == rendered.name) else {
        return Vec::new();
    };
    let mut actions = resize::steps(pool, observed);
    // If the spec is the one that was applied last, the API server caused the difference.
    let templates_differ = claim_templates_differ(set, rendered);
    if !is_last_applied(rendered, live) && templates_differ {
        // The pods keep running. The next reconciliation recreates the StatefulSet, which takes
        // them over.
        let (name, uid) = (rendered.name.clone(), set.uid().unwrap_or_default());
        actions.push(KubeAction::Replace { name, uid, successor: rendered.clone() });
        return actions;
    }
    if differs(rendered, live, observed) {
        actions.push(KubeAction::Apply(rendered.clone()));
    }
    if !templates_differ {
        actions.extend(unbound_claims::delete_mismatched(pool, set, observed));
    }
    actions
}

/// Returns the update revision, once the StatefulSet controller has observed the latest generation.
#[must_use]
pub(crate) fn current_revision(set: &StatefulSet) -> Option<&str> {
    let status = set.status.as_ref()?;
    let is_observed = status.observed_generation >= set.metadata.generation;
    is_observed.then_some(status.update_revision.as_deref()).flatten()
}

/// Whether a pod is at this StatefulSet revision.
#[must_use]
pub(crate) fn runs_revision(pod: &Pod, revision: &str) -> bool {
    pod.labels().get("controller-revision-hash").is_some_and(|running| running == revision)
}

/// Returns the restart reason for a pod at an older revision.
#[must_use]
pub(crate) fn restart_reason(target: &Target, set: &StatefulSet, pod: &Pod) -> &'static str {
    let template = set.spec.as_ref().map(|spec| &spec.template);
    let desired = |name: &str| {
        let annotations = template?.metadata.as_ref()?.annotations.as_ref()?;
        annotations.get(name)
    };
    let differs = |name: &str| desired(name) != pod.annotations().get(name);
    let desired_image = template.and_then(|template| image::from_pod_spec(template.spec.as_ref()?));
    let runs = pod.spec.as_ref().and_then(image::from_pod_spec);
    let was_default = runs.is_some_and(|image| image::defaults(set).contains(image));
    // The user's part of the spec is unchanged, so the operator caused the difference.
    let upgraded = !differs(SETTINGS_FINGERPRINT);
    match (desired_image != runs, upgraded) {
        (true, true) if !target.image_given && was_default => {
            "the operator was upgraded, which changed the default image"
        }
        (true, _) => "its image changed",
        (false, true) if differs(RESTARTED) => "kubectl rollout restart was run",
        (false, true) if has_other_variables(set, pod) => {
            "its variables differ from its StatefulSet"
        }
        (false, true) => "the operator was upgraded",
        (false, false) if differs(CONFIG) => "its configuration changed",
        (false, false) => "its pod template changed",
    }
}

/// Detects `kubectl set env`. Variables that admission adds to pods look the same.
fn has_other_variables(set: &StatefulSet, pod: &Pod) -> bool {
    let literals = |spec: Option<&PodSpec>| {
        let all =
            spec.into_iter().flat_map(|it| &it.containers).filter(|it| it.name == image::CONTAINER);
        all.flat_map(|it| it.env.iter().flatten())
            .filter(|it| it.value.is_some())
            .cloned()
            .collect::<Vec<_>>()
    };
    literals(set.spec.as_ref().and_then(|it| it.template.spec.as_ref()))
        != literals(pod.spec.as_ref())
}

/// Whether an object must be applied, because it has drifted or the desired fields have changed.
fn differs(rendered: &Rendered, live: &Value, observed: &Observed) -> bool {
    !is_last_applied(rendered, live)
        || has_drifted(rendered, live) && !observed.is_converged(rendered)
}

/// Whether the object has drifted since the last apply, through a manual edit or mutating
/// admission.
#[must_use]
pub(crate) fn has_drifted(rendered: &Rendered, live: &Value) -> bool {
    is_last_applied(rendered, live) && !is_superset(live, &rendered.value)
}

fn is_last_applied(rendered: &Rendered, live: &Value) -> bool {
    let applied = |object: &Value| object["metadata"]["annotations"][APPLIED].clone();
    applied(live) == applied(&rendered.value)
}

/// Whether `live` has every field of `desired` with its value. The API server adds fields, also
/// within the items of lists.
fn is_superset(live: &Value, desired: &Value) -> bool {
    match (live, desired) {
        (Value::Null, desired) => is_omitted_value(desired),
        (Value::Object(live), Value::Object(desired)) => desired.iter().all(|(name, desired)| {
            live.get(name)
                .map_or_else(|| is_omitted_value(desired), |live| is_superset(live, desired))
        }),
        (Value::Array(live), Value::Array(desired)) => {
            live.len() == desired.len() && live.iter().zip(desired).all(|(l, w)| is_superset(l, w))
        }
        (Value::String(live), Value::String(desired)) => {
            live == desired || quantity::is_equal(live, desired)
        }
        _ => live == desired,
    }
}

/// Whether the API server omits this value.
fn is_omitted_value(desired: &Value) -> bool {
    match desired {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Object(fields) => fields.values().all(is_omitted_value),
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}

/// Whether the claim templates differ, which cannot be changed.
fn claim_templates_differ(set: &StatefulSet, desired: &Rendered) -> bool {
    let desired = serde_json::from_value::<StatefulSet>(desired.value.clone());
    let template = |set: &StatefulSet| {
        let claim = set.spec.as_ref()?.volume_claim_templates.as_ref()?.first()?.clone();
        let class = claim.spec.as_ref()?.storage_class_name.clone();
        let recorded = [CLUSTER_ID, CLAIM_METADATA].map(|it| claim.annotations().get(it).cloned());
        Some(((claim.metadata.labels.clone(), recorded, class), requested(&claim)?.clone()))
    };
    let templates = desired.ok().as_ref().and_then(template).zip(template(set));
    templates.is_some_and(|((desired, size), (live, live_size))| {
        desired != live || !quantity::is_equal(&size.0, &live_size.0)
    })
}

#[cfg(test)]
mod tests;
