//! Decides the next step of a check. No I/O.

use barnabas_backup_core::status::FOREIGN_BACKUP_LABEL;
use k8s_openapi::api::core::v1::Pod;
use serde::Deserialize;
use serde_json::Value;

use crate::cluster::ownership::check_owner;
use crate::cluster::resources::bucket_check::pod_name;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::k8s::pods;
use crate::k8s::rendered::{APPLIED, Rendered};
use crate::reason::Reason;

/// The next step of a check.
pub(super) enum CheckStep {
    /// Create the pod, after the objects that it uses.
    Apply(Vec<Rendered>),
    /// Delete a pod that checks other settings, or that was evicted.
    Delete(Rendered),
    /// An object of the check has another owner.
    Conflict(Health),
    Running,
    /// The check has failed for this reason, and is retried.
    Failed(String),
    /// The check has passed.
    Accept,
}

/// Compares the `objects` of a check, which end with the pod, with the observed ones.
pub(super) fn next(spec: &Spec, mut objects: Vec<Rendered>, observed: &Observed) -> CheckStep {
    let conflict = |it: &Rendered| check_owner(spec, &it.title(), observed.object(it)?).err();
    if let Some(conflict) = objects.iter().find_map(conflict) {
        return CheckStep::Conflict(Health::stalled(conflict.reason(), conflict.to_string()));
    }
    let Some((desired, live)) = objects.last().and_then(|it| Some((it, observed.object(it)?)))
    else {
        objects.retain(|it| !is_applied(it, observed));
        return CheckStep::Apply(objects);
    };
    let is_evicted = live["status"]["phase"] == "Failed";
    if is_evicted || !objects.iter().all(|it| is_applied(it, observed)) {
        return CheckStep::Delete(desired.clone());
    }
    let pod = Pod::deserialize(live).unwrap_or_default();
    if pods::has_succeeded(&pod, BROKER_CONTAINER) {
        return CheckStep::Accept;
    }
    let cause = pods::last_error(&pod, BROKER_CONTAINER)
        .or_else(|| pods::stuck(&pod, BROKER_CONTAINER).map(|(why, text)| format!("{why} {text}")))
        .or_else(|| pods::unschedulable(&pod))
        .filter(|_| !pods::is_transient_failure(&pod, BROKER_CONTAINER, observed.at));
    cause.map_or(CheckStep::Running, |cause| {
        let cause = with_restore_advice(&cause, spec, observed).unwrap_or(cause);
        CheckStep::Failed(format!("pod {} reports: {}", desired.name, cause.trim()))
    })
}

/// Replaces the check's advice if it has found another cluster's backup.
fn with_restore_advice(cause: &str, spec: &Spec, observed: &Observed) -> Option<String> {
    let (owner, rest) = cause.split_once(FOREIGN_BACKUP_LABEL)?;
    let (backup, _) = rest.split_once(';')?;
    let has_volumes = observed.has_any_nodes(spec) || !observed.claims.is_empty();
    let advice = spec.bucket.as_ref()?.restore_advice(has_volumes);
    Some(format!(
        "{owner}{FOREIGN_BACKUP_LABEL}{backup}. {advice}. For an unrelated cluster, only change \
         tieredStorage.url"
    ))
}

pub(super) fn running(spec: &Spec) -> Health {
    let message = format!("pod {} is checking the bucket settings", pod_name(spec));
    Health::reconciling(Reason::CheckingBucket, message)
}

pub(super) fn failed(cause: &str) -> Health {
    Health::stalled(
        Reason::BucketCheckFailed,
        format!("the bucket settings are not applied: {cause}"),
    )
}

fn is_applied(object: &Rendered, observed: &Observed) -> bool {
    let fingerprint = |object: &Value| object["metadata"]["annotations"][APPLIED].clone();
    observed.object(object).is_some_and(|live| fingerprint(live) == fingerprint(&object.value))
}
