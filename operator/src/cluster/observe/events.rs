//! What Kubernetes says only in Events: why it makes no pod, and why a claim gets no disk.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaim};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::Client;
use kube::api::{Api, ListParams};

use crate::cluster::plan::unbound_claims::never_bound;

/// Claims that are asked about in a pass: what is wrong with the first is wrong with all.
const CLAIMS_MAX: usize = 3;

/// Reasons of Events that say why a claim gets no disk.
const REASONS: [&str; 2] = ["ProvisioningFailed", "FailedBinding"];

/// Why the StatefulSets could not make the pods that they lack, from the last Event of each. A
/// quota or an admission rule refuses them, and no object but an Event says so.
///
/// # Errors
/// The API server did not answer.
pub(crate) async fn refused_pods(
    client: &Client,
    namespace: &str,
    stateful_sets: &BTreeMap<String, StatefulSet>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    let mut pods = BTreeMap::new();
    for (name, set) in stateful_sets {
        let wanted = set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or_default();
        let created = set.status.as_ref().map_or(0, |status| status.replicas);
        if created >= wanted {
            continue;
        }
        let about = format!("involvedObject.kind=StatefulSet,involvedObject.name={name}");
        let events = match api.list(&ListParams::default().fields(&about)).await {
            Ok(events) => events.items,
            // Installed by somebody who gives no such right: the status says less.
            Err(kube::Error::Api(status)) if status.code == 403 => return Ok(pods),
            Err(error) => return Err(error),
        };
        pods.extend(refused(events));
    }
    Ok(pods)
}

/// The pods that a StatefulSet could not make when it last tried, with why, from its Events.
#[must_use]
pub(crate) fn refused(events: Vec<Event>) -> BTreeMap<String, String> {
    let mut last: BTreeMap<String, (Option<Time>, Option<String>)> = BTreeMap::new();
    for event in events {
        // As in "create Pod events-0 in StatefulSet events failed error: pods …".
        let text = event.message.unwrap_or_default();
        let Some((pod, rest)) =
            text.strip_prefix("create Pod ").and_then(|rest| rest.split_once(' '))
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

/// Why claims get no disk, by name.
///
/// # Errors
/// The API server did not answer.
pub(crate) async fn refused_claims(
    client: &Client,
    namespace: &str,
    claims: &BTreeMap<String, PersistentVolumeClaim>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    let mut said = BTreeMap::new();
    let waiting = claims.iter().filter(|(_, claim)| never_bound(claim));
    for (name, _) in waiting.take(CLAIMS_MAX) {
        let about = format!("involvedObject.kind=PersistentVolumeClaim,involvedObject.name={name}");
        let events = match api.list(&ListParams::default().fields(&about)).await {
            Ok(events) => events.items,
            // Installed by somebody who gives no such right: the status says less.
            Err(kube::Error::Api(status)) if status.code == 403 => return Ok(said),
            Err(error) => return Err(error),
        };
        said.extend(why(events).map(|why| (name.clone(), why)));
    }
    Ok(said)
}

/// What was said last.
fn why(events: Vec<Event>) -> Option<String> {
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
    fn the_last_reason_counts() {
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
        assert_eq!(why(events), failed.message);
        assert_eq!(why(Vec::new()), None);
    }
}
