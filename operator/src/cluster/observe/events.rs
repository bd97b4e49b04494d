//! Reads the failures that Kubernetes reports only in Events: pod creation and volume provisioning.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaim};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::Client;
use kube::api::{Api, ListParams};

use crate::cluster::plan::unbound_claims::never_bound;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods::creating_for;

/// Maximum number of PVCs or pods checked per reconciliation. They usually share one cause.
const OBJECTS_MAX: usize = 3;

/// Event reasons that explain an unbound PVC.
const REASONS: [&str; 2] = ["ProvisioningFailed", "FailedBinding"];

/// Returns the latest creation error of each missing pod, such as a quota or admission rejection.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn rejected_pods(
    client: &Client,
    namespace: &str,
    stateful_sets: &BTreeMap<String, StatefulSet>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    let mut pods = BTreeMap::new();
    for (name, set) in stateful_sets {
        let desired = set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or_default();
        let created = set.status.as_ref().map_or(0, |status| status.replicas);
        if created >= desired {
            continue;
        }
        let field_selector = format!("involvedObject.kind=StatefulSet,involvedObject.name={name}");
        let events = match api.list(&ListParams::default().fields(&field_selector)).await {
            Ok(events) => events.items,
            // Without permission to list Events, the status has less detail.
            Err(kube::Error::Api(status)) if status.code == 403 => return Ok(pods),
            Err(error) => return Err(error),
        };
        pods.extend(rejected(events));
    }
    Ok(pods)
}

/// Extracts from a StatefulSet's Events the pods whose last creation attempt failed, with the
/// errors.
#[must_use]
pub(crate) fn rejected(events: Vec<Event>) -> BTreeMap<String, String> {
    let mut last: BTreeMap<String, (Option<Time>, Option<String>)> = BTreeMap::new();
    for event in events {
        // As in "create Pod events-0 in StatefulSet events failed error: pods …".
        let text = event.message.unwrap_or_default();
        let Some((pod, rest)) = text
            .strip_prefix("create Pod ")
            .or(text.strip_prefix("Create Pod "))
            .and_then(|rest| rest.split_once(' '))
        else {
            continue;
        };
        let why = rest.split_once("failed error: ").map(|(_, why)| why.to_owned());
        let latest = last.entry(pod.to_owned()).or_default();
        if event.last_timestamp >= latest.0 {
            *latest = (event.last_timestamp, why);
        }
    }
    last.into_iter().filter_map(|(pod, (_, why))| Some((pod, why?))).collect()
}

/// Returns provisioning errors by PVC name.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn claim_errors(
    client: &Client,
    namespace: &str,
    claims: &BTreeMap<String, PersistentVolumeClaim>,
) -> kube::Result<BTreeMap<String, String>> {
    let waiting = claims.iter().filter(|(_, claim)| never_bound(claim)).map(|(name, _)| name);
    errors(client, namespace, "PersistentVolumeClaim", waiting.collect(), latest_failure).await
}

/// Returns the latest warning about each pod that is slow to create its broker container.
pub(super) async fn pod_errors(
    client: &Client,
    namespace: &str,
    observed: &Observed,
) -> kube::Result<BTreeMap<String, String>> {
    let is_slow =
        |pod| creating_for(pod, BROKER_CONTAINER, observed.at).is_some_and(|it| it.as_secs() >= 20);
    let waiting = observed.pods.iter().filter(|(_, pod)| is_slow(pod)).map(|(name, _)| name);
    let latest = |events: Vec<Event>| {
        events
            .into_iter()
            .max_by_key(|it| it.last_timestamp.clone())
            .filter(|it| it.type_.as_deref() == Some("Warning"))?
            .message
    };
    errors(client, namespace, "Pod", waiting.collect(), latest).await
}

async fn errors(
    client: &Client,
    namespace: &str,
    kind: &str,
    names: Vec<&String>,
    select: fn(Vec<Event>) -> Option<String>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    let mut errors = BTreeMap::new();
    for name in names.into_iter().take(OBJECTS_MAX) {
        let field_selector = format!("involvedObject.kind={kind},involvedObject.name={name}");
        let events = match api.list(&ListParams::default().fields(&field_selector)).await {
            Ok(events) => events.items,
            // Without permission to list Events, the status has less detail.
            Err(kube::Error::Api(status)) if status.code == 403 => return Ok(errors),
            Err(error) => return Err(error),
        };
        errors.extend(select(events).map(|why| (name.clone(), why)));
    }
    Ok(errors)
}

/// Returns the message of the latest failure Event.
fn latest_failure(events: Vec<Event>) -> Option<String> {
    let is_failure =
        |event: &Event| event.reason.as_deref().is_some_and(|it| REASONS.contains(&it));
    let last = events
        .into_iter()
        .filter(is_failure)
        .max_by_key(|event| event.last_timestamp.as_ref().map(|at| at.0));
    last?.message
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn uses_latest_failure() {
        let event = |reason: &str, second: u8, message: &str| -> Event {
            let at = format!("2026-11-21T12:00:0{second}Z");
            let event = json!({
                "metadata": {}, "involvedObject": {}, "reason": reason, "message": message,
                "lastTimestamp": at,
            });
            serde_json::from_value(event).unwrap()
        };
        let failed = event("ProvisioningFailed", 2, "storageclass \"standart\" not found");
        let events = vec![
            event("FailedBinding", 1, "no storage class is set"),
            failed.clone(),
            event("WaitForFirstConsumer", 3, "waiting for a pod"),
        ];
        assert_eq!(latest_failure(events), failed.message);
        assert_eq!(latest_failure(Vec::new()), None);
    }
}
