//! Writes the statuses and finalizers of resources.
//!
//! JSON patches remove obsolete status fields, fail if the resource was recreated or its finalizers
//! changed, and cost the API server several times less than server-side apply.

use std::fmt::Debug;

use barnabas_crds::topic::ClusterRef;
use kube::api::{Api, Patch, PatchParams};
use kube::{Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::MANAGER;

/// Maximum attempts when finalizers change concurrently.
const ATTEMPTS: usize = 3;
/// Status code of a patch whose `test` operation fails.
const UNPROCESSABLE: u16 = 422;

/// Replaces a resource's status. Does nothing if the resource was deleted or recreated.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn status<K, S>(api: &Api<K>, resource: &K, status: &S) -> kube::Result<()>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug,
    S: Serialize,
{
    write_status(api, resource, status_patch(resource, status)).await
}

/// Like [`status`], for a resource that can move to another cluster.
///
/// # Errors
///
/// Also fails if `spec.clusterRef` is no longer `cluster`, whose worker would otherwise overwrite
/// the status from the new one.
pub(crate) async fn status_in<K, S>(
    api: &Api<K>,
    resource: &K,
    cluster: &ClusterRef,
    status: &S,
) -> kube::Result<()>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug,
    S: Serialize,
{
    let mut patch = status_patch(resource, status);
    if let Some(operations) = patch.as_array_mut() {
        operations.push(json!({"op": "test", "path": "/spec/clusterRef", "value": cluster}));
    }
    write_status(api, resource, patch).await
}

async fn write_status<K>(api: &Api<K>, resource: &K, patch: Value) -> kube::Result<()>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug,
{
    let patch = json_patch(patch)?;
    let manager = PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
    match api.patch_status(&resource.name_any(), &manager, &patch).await {
        Err(error) if has_code(&error, UNPROCESSABLE) => {
            if reread(api, resource).await?.is_some() {
                Err(error)
            } else {
                Ok(())
            }
        }
        Err(error) if has_code(&error, 404) => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Adds or removes one finalizer. Returns whether the resource still exists.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn finalizer<K>(
    api: &Api<K>,
    resource: &K,
    finalizer: &str,
    desired: bool,
) -> kube::Result<bool>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug,
{
    let mut current = resource.clone();
    for attempt in 1.. {
        let Some(patch) = finalizer_patch(&current, finalizer, desired) else { break };
        let patch = json_patch(patch)?;
        match api.patch(&current.name_any(), &PatchParams::default(), &patch).await {
            Err(error) if has_code(&error, UNPROCESSABLE) => match reread(api, resource).await? {
                Some(_) if attempt == ATTEMPTS => return Err(error),
                Some(read) => current = read,
                None => return Ok(false),
            },
            Err(error) if has_code(&error, 404) => return Ok(false),
            other => return other.map(|_| true),
        }
    }
    Ok(true)
}

/// Returns the message of a permanent rejection of a finalizer.
///
/// # Errors
///
/// Returns `error` if it is transient or not specific to the resource.
pub(crate) fn permanent_rejection(error: kube::Error) -> kube::Result<String> {
    match error {
        kube::Error::Api(status)
            if (400..500).contains(&status.code) && ![409, 429].contains(&status.code) =>
        {
            Ok(status.message.trim_end_matches('.').to_owned())
        }
        error => Err(error),
    }
}

fn status_patch<K: Resource>(resource: &K, status: &impl Serialize) -> Value {
    json!([
        {"op": "test", "path": "/metadata/uid", "value": resource.uid()},
        {"op": "add", "path": "/status", "value": status},
    ])
}

/// Returns `None` if nothing would change.
fn finalizer_patch<K: Resource>(resource: &K, finalizer: &str, desired: bool) -> Option<Value> {
    let found = resource.finalizers();
    if found.iter().any(|found| found == finalizer) == desired {
        return None;
    }
    let others = found.iter().map(String::as_str).filter(|found| *found != finalizer);
    let finalizers: Vec<&str> = others.chain(desired.then_some(finalizer)).collect();
    let path = "/metadata/finalizers";
    // The API server omits an empty list, which then matches null.
    let before = (!found.is_empty()).then_some(found);
    Some(json!([
        {"op": "test", "path": "/metadata/uid", "value": resource.uid()},
        {"op": "test", "path": path, "value": before},
        {"op": "add", "path": path, "value": finalizers},
    ]))
}

fn json_patch(operations: Value) -> kube::Result<Patch<()>> {
    serde_json::from_value(operations).map(Patch::Json).map_err(kube::Error::SerdeError)
}

/// Rereads the resource. Returns `None` if it was deleted or recreated.
async fn reread<K>(api: &Api<K>, before: &K) -> kube::Result<Option<K>>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug,
{
    let found = api.get_opt(&before.name_any()).await?;
    Ok(found.filter(|found| found.uid() == before.uid()))
}

fn has_code(error: &kube::Error, code: u16) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == code)
}

#[cfg(test)]
mod tests {
    use barnabas_crds::{KafkaTopic, KafkaTopicStatus};
    use json_patch::{Patch, PatchError};

    use super::*;

    const FINALIZER: &str = "kafka.barnabas.dev/topic";

    fn topic(metadata: &Value) -> KafkaTopic {
        let mut topic = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": "orders", "uid": "1"},
            "spec": {"clusterRef": {"name": "events"}},
            "status": {"conditions": [], "topicId": "old", "partitions": 3},
        });
        json_patch::merge(&mut topic["metadata"], metadata);
        serde_json::from_value(topic).unwrap()
    }

    /// Applies a patch like the API server.
    fn patched(object: &KafkaTopic, patch: Value) -> Result<Value, PatchError> {
        let mut object = serde_json::to_value(object).unwrap();
        let patch: Patch = serde_json::from_value(patch).unwrap();
        json_patch::patch(&mut object, &patch).map(|()| object)
    }

    #[test]
    fn status_patch_removes_obsolete_fields() {
        let before = topic(&json!({}));
        let status =
            KafkaTopicStatus { topic_name: Some("orders".to_owned()), ..Default::default() };
        let after = patched(&before, status_patch(&before, &status)).unwrap();
        assert_eq!(after["status"], json!({"conditions": [], "topicName": "orders"}));
        let recreated = topic(&json!({"uid": "2"}));
        assert!(patched(&recreated, status_patch(&before, &status)).is_err());
    }

    #[test]
    fn distinguishes_permanent_and_transient_errors() {
        let rejection = |code: u16| {
            let status = json!({"status": "Failure", "code": code, "message": "no finalizers."});
            permanent_rejection(kube::Error::Api(serde_json::from_value(status).unwrap()))
        };
        assert_eq!(rejection(403).unwrap(), "no finalizers");
        assert!([409, 429, 500, 503].into_iter().all(|code| rejection(code).is_err()));
    }

    #[test]
    fn preserves_other_finalizers() {
        let finalizers = |names: &[&str]| topic(&json!({"finalizers": names}));
        let change = |topic: &KafkaTopic, desired| finalizer_patch(topic, FINALIZER, desired);
        let before = finalizers(&["a", FINALIZER]);
        let after = patched(&before, change(&before, false).unwrap()).unwrap();
        assert_eq!(after["metadata"]["finalizers"], json!(["a"]));
        let after = patched(&finalizers(&["a"]), change(&finalizers(&["a"]), true).unwrap());
        assert_eq!(after.unwrap()["metadata"]["finalizers"], json!(["a", FINALIZER]));
        assert_eq!(change(&before, true), None);
        // A finalizer was added after the read.
        let meanwhile = finalizers(&["a", FINALIZER, "b"]);
        assert!(patched(&meanwhile, change(&before, false).unwrap()).is_err());
    }
}
