//! Idempotent writes to the objects that a controller owns.

use barnabas_crds::quantity::less;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::api::{
    Api, DeleteParams, DynamicObject, Patch, PatchParams, Preconditions, PropagationPolicy,
};
use kube::core::Status;
use kube::{Client, Error};
use serde_json::{Value, json};

use super::rendered::Rendered;
use crate::MANAGER;

/// Creates or updates an object with server-side apply, taking over conflicting fields.
pub(crate) async fn apply_object(
    client: &Client,
    namespace: &str,
    rendered: &Rendered,
) -> kube::Result<()> {
    let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), namespace, &rendered.api);
    let manager = PatchParams::apply(MANAGER).force();
    api.patch(&rendered.name, &manager, &Patch::Apply(&rendered.value)).await.map(|_| ())
}

/// Sends a merge patch. Does nothing if the object is gone or has a different `uid`.
pub(crate) async fn merge_patch<K>(
    api: &Api<K>,
    name: &str,
    uid: Option<&str>,
    mut patch: Value,
) -> kube::Result<()>
where
    K: Clone + serde::de::DeserializeOwned + std::fmt::Debug,
{
    if let Some(uid) = uid {
        patch["metadata"]["uid"] = json!(uid);
    }
    match api.patch(name, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Err(Error::Api(status)) if is_gone_or_replaced(&status) => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Sets an annotation on a pod, unless the pod was deleted or replaced.
pub(crate) async fn annotate_pod(
    client: &Client,
    namespace: &str,
    pod: &str,
    uid: &str,
    name: &str,
    value: &str,
) -> kube::Result<()> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    merge_patch(&api, pod, Some(uid), json!({"metadata": {"annotations": {name: value}}})).await
}

/// Deletes a pod so that its StatefulSet recreates it. Uses background propagation: with foreground
/// deletion, some networks disconnect the pod before it has shut down.
pub(crate) async fn restart_pod(
    client: &Client,
    namespace: &str,
    pod: &str,
    uid: &str,
) -> kube::Result<()> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    delete(&api, pod, uid, None, PropagationPolicy::Background).await
}

/// Whether a patch with a UID failed because the object was deleted or recreated. UIDs are
/// immutable, so a mismatch makes the patch invalid.
fn is_gone_or_replaced(status: &Status) -> bool {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    let other_uid = || causes.into_iter().any(|cause| cause.field == "metadata.uid");
    matches!(status.code, 404 | 409) || status.code == 422 && other_uid()
}

/// Returns the object that an apply would store.
pub(crate) async fn dry_run<K, P>(api: &Api<K>, name: &str, object: &P) -> kube::Result<K>
where
    K: Clone + serde::de::DeserializeOwned + std::fmt::Debug,
    P: serde::Serialize + std::fmt::Debug,
{
    api.patch(name, &PatchParams::apply(MANAGER).force().dry_run(), &Patch::Apply(object)).await
}

/// Dry-runs a replacement under a temporary name, since the old object still exists.
pub(crate) async fn dry_run_replacement(
    client: &Client,
    namespace: &str,
    rendered: &Rendered,
) -> kube::Result<()> {
    let name = format!("{}-next", rendered.name);
    let mut object = rendered.value.clone();
    object["metadata"]["name"] = json!(name);
    let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), namespace, &rendered.api);
    match dry_run(&api, &name, &object).await {
        Err(Error::Api(status)) if may_fit_quota(&status.message) => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Whether a quota error may be due to the predecessor, with which the object never coexists.
pub(crate) fn may_fit_quota(message: &str) -> bool {
    let amounts = |label: &str| {
        let list = message.split_once(label).and_then(|it| it.1.split(' ').next());
        list.unwrap_or_default()
            .split(',')
            .filter_map(|it| Some(Quantity(it.split_once('=')?.1.to_owned())))
    };
    let mut pairs = amounts("limited: ").zip(amounts("requested: "));
    message.contains("exceeded quota") && !pairs.any(|(limit, request)| less(&limit, &request))
}

/// Uses a dry run to check whether an apply would change `live`.
///
/// # Errors
///
/// Fails if the API server does not respond.
pub(crate) async fn would_change(
    api: &Api<DynamicObject>,
    rendered: &Rendered,
    live: &Value,
) -> kube::Result<bool> {
    let after = match dry_run(api, &rendered.name, &rendered.value).await {
        Ok(after) => serde_json::to_value(&after).map_err(Error::SerdeError)?,
        // The real apply reports the error.
        Err(Error::Api(_)) => return Ok(true),
        Err(error) => return Err(error),
    };
    let normalized = |object: &Value| {
        let mut object = object.clone();
        object["status"] = Value::Null;
        for field in ["managedFields", "resourceVersion"] {
            object["metadata"][field] = Value::Null;
        }
        object
    };
    Ok(normalized(&after) != normalized(live))
}

/// Deletes an object with UID and optional version preconditions. Does nothing if it is gone or a
/// precondition fails.
pub(crate) async fn delete<K>(
    api: &Api<K>,
    name: &str,
    uid: &str,
    version: Option<&str>,
    propagation: PropagationPolicy,
) -> kube::Result<()>
where
    K: Clone + serde::de::DeserializeOwned + std::fmt::Debug,
{
    let parameters = DeleteParams {
        propagation_policy: Some(propagation),
        preconditions: Some(Preconditions {
            uid: Some(uid.to_owned()),
            resource_version: version.map(str::to_owned),
        }),
        ..DeleteParams::default()
    };
    match api.delete(name, &parameters).await {
        Err(Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(()),
        other => other.map(|_| ()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_above_whole_quota_never_fits() {
        let fits = ["512Mi", "512Gi"].map(|size| {
            may_fit_quota(&format!(
                "exceeded quota: q, requested: cpu=1,memory={size}, used: cpu=1,memory=1Gi, \
                 limited: cpu=1,memory=1Gi"
            ))
        });
        assert_eq!(fits, [true, false]);
    }

    #[test]
    fn ignores_errors_for_deleted_or_recreated_objects() {
        let rejected = |code: u16, field: &str| {
            let cause = json!({"reason": "FieldValueInvalid", "message": "", "field": field});
            let status = json!({"code": code, "message": "", "details": {"causes": [cause]}});
            is_gone_or_replaced(&serde_json::from_value(status).unwrap())
        };
        // The object was recreated, so the patch's UID is invalid.
        assert!(rejected(422, "metadata.uid"));
        assert!(rejected(404, "") && rejected(409, ""));
        assert!(!rejected(422, "metadata.annotations") && !rejected(403, ""));
    }
}
