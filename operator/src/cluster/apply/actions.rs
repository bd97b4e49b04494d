//! Carries out a plan against the API server.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{
    Api, DeleteParams, DynamicObject, Patch, PatchParams, Preconditions, PropagationPolicy,
};
use kube::core::Status;
use kube::{Client, Error, ResourceExt};
use serde_json::{Value, json};

use crate::MANAGER;
use crate::cluster::plan::step::{Action, RESTARTED};
use crate::cluster::resources::{
    ADVERTISED, LEAVING, NO_RACK, QUORUM_FORMED, RACK, Rendered, VOTES_IN,
};
use crate::cluster::state::observed::Observed;

/// Takes one step in Kubernetes. Done twice, it does nothing the second time.
///
/// # Errors
/// The API server refused it or did not answer.
pub(crate) async fn apply(
    client: &Client,
    namespace: &str,
    action: &Action,
    observed: &Observed,
) -> kube::Result<()> {
    let manager = PatchParams::apply(MANAGER).force();
    match action {
        Action::Apply(rendered) => {
            let api: Api<DynamicObject> =
                Api::namespaced_with(client.clone(), namespace, &rendered.api);
            api.patch(&rendered.name, &manager, &Patch::Apply(&rendered.value)).await?;
        }
        Action::ResizeClaim { name, .. }
        | Action::MarkClaim { name, .. }
        | Action::MarkLeaving { name, .. } => {
            let claim = observed.claims.get(name);
            patch_claim(client, namespace, claim, claim_patch(action)).await?;
        }
        Action::DropClaim { name, uid, version, pod } => {
            let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, (uid, Some(version)), PropagationPolicy::Background).await?;
            if let Some((pod, uid)) = pod {
                restart(client, namespace, pod, uid).await?;
            }
        }
        Action::DropPool { name, uid } => {
            let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, (uid, None), PropagationPolicy::Background).await?;
            let api: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
            match api.delete(name, &DeleteParams::default()).await {
                Err(Error::Api(status)) if status.code == 404 => {}
                other => other.map(|_| ())?,
            }
        }
        Action::DropPolicy { name, uid } => {
            let api: Api<NetworkPolicy> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, (uid, None), PropagationPolicy::Background).await?;
        }
        Action::DropWay { api, name, uid } => {
            let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), namespace, api);
            delete(&api, name, (uid, None), PropagationPolicy::Background).await?;
        }
        Action::Replace { name, uid, successor } => {
            try_out(client, namespace, successor).await?;
            let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, (uid, None), PropagationPolicy::Orphan).await?;
        }
        Action::KeepRestarted { name, at } => {
            let annotations = json!({"metadata": {"annotations": {RESTARTED: at}}});
            let patch = Patch::Merge(json!({"spec": {"template": annotations}}));
            // As from kubectl: what the operator had written, its next apply would take away.
            let manager = Some("kubectl-rollout".to_owned());
            let manager = PatchParams { field_manager: manager, ..PatchParams::default() };
            let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
            api.patch(name, &manager, &patch).await?;
        }
        Action::Restart { pod, uid, .. } => restart(client, namespace, pod, uid).await?,
        Action::SetRack { pod, uid, rack } => {
            let rack = if rack.is_empty() { NO_RACK } else { rack };
            annotate(client, namespace, (pod, uid), (RACK, rack)).await?;
        }
        Action::SetAddresses { pod, uid, addresses } => {
            annotate(client, namespace, (pod, uid), (ADVERTISED, addresses)).await?;
        }
    }
    Ok(())
}

/// Writes an annotation on exactly the pod that was seen.
async fn annotate(
    client: &Client,
    namespace: &str,
    (pod, uid): (&str, &str),
    (name, value): (&str, &str),
) -> kube::Result<()> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    let patch = json!({"metadata": {"uid": uid, "annotations": {name: value}}});
    match api.patch(pod, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Err(Error::Api(status)) if is_another(&status) => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Deletes a pod, which its StatefulSet makes again. In the background: a foreground deletion lets
/// some networks cut the pod off before it has shut down.
async fn restart(client: &Client, namespace: &str, pod: &str, uid: &str) -> kube::Result<()> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    delete(&api, pod, (uid, None), PropagationPolicy::Background).await
}

/// Whether a change with a uid was refused because that object is gone, or another has its name: a
/// uid cannot change, which makes such a patch invalid.
fn is_another(status: &Status) -> bool {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    let other_uid = || causes.into_iter().any(|cause| cause.field == "metadata.uid");
    matches!(status.code, 404 | 409) || status.code == 422 && other_uid()
}

/// Asks whether an object would be taken while the one before it still has its name: under another
/// name, and nothing is made.
async fn try_out(client: &Client, namespace: &str, rendered: &Rendered) -> kube::Result<()> {
    let name = format!("{}-next", rendered.name);
    let mut object = rendered.value.clone();
    object["metadata"]["name"] = json!(name);
    let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), namespace, &rendered.api);
    let manager = PatchParams::apply(MANAGER).force().dry_run();
    match api.patch(&name, &manager, &Patch::Apply(&object)).await {
        // There is no room for two, and there will not be two.
        Err(Error::Api(status)) if status.message.contains("exceeded quota") => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Whether applying an object would make it another than `live`. Nothing is changed.
///
/// # Errors
/// The API server did not answer.
pub(crate) async fn would_change(
    api: &Api<DynamicObject>,
    rendered: &Rendered,
    live: &Value,
) -> kube::Result<bool> {
    let manager = PatchParams::apply(MANAGER).force().dry_run();
    let after = match api.patch(&rendered.name, &manager, &Patch::Apply(&rendered.value)).await {
        Ok(after) => serde_json::to_value(&after).map_err(Error::SerdeError)?,
        // The real apply reports the refusal.
        Err(Error::Api(_)) => return Ok(true),
        Err(error) => return Err(error),
    };
    let decided = |object: &Value| {
        let mut object = object.clone();
        object["status"] = Value::Null;
        for field in ["managedFields", "resourceVersion"] {
            object["metadata"][field] = Value::Null;
        }
        object
    };
    Ok(decided(&after) != decided(live))
}

/// What a step changes of a claim.
fn claim_patch(action: &Action) -> Value {
    let annotations = match action {
        Action::ResizeClaim { size, .. } => {
            return json!({"spec": {"resources": {"requests": {"storage": size}}}});
        }
        Action::MarkClaim { votes_in, .. } => json!({QUORUM_FORMED: "true", VOTES_IN: votes_in}),
        Action::MarkLeaving { mark, .. } => json!({LEAVING: mark}),
        _ => Value::Null,
    };
    json!({"metadata": {"annotations": annotations}})
}

/// Changes exactly the claim that was seen: the marks of a disk are not for the next, empty one.
async fn patch_claim(
    client: &Client,
    namespace: &str,
    claim: Option<&PersistentVolumeClaim>,
    mut patch: Value,
) -> kube::Result<()> {
    let Some(claim) = claim else { return Ok(()) };
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    if let Some(uid) = claim.uid() {
        patch["metadata"]["uid"] = json!(uid);
    }
    match api.patch(&claim.name_any(), &PatchParams::default(), &Patch::Merge(&patch)).await {
        Err(Error::Api(status)) if is_another(&status) => Ok(()),
        other => other.map(|_| ()),
    }
}

/// Deletes exactly the object that was seen, in exactly that version if one is given; one that is
/// gone or is another by now is left alone.
async fn delete<K>(
    api: &Api<K>,
    name: &str,
    (uid, version): (&str, Option<&str>),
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
    fn a_change_of_what_was_replaced_meanwhile_is_no_refusal() {
        let refused = |code: u16, field: &str| {
            let cause = json!({"reason": "FieldValueInvalid", "message": "", "field": field});
            let status = json!({"code": code, "message": "", "details": {"causes": [cause]}});
            is_another(&serde_json::from_value(status).unwrap())
        };
        // Another object has the name: the uid of the patch is invalid there.
        assert!(refused(422, "metadata.uid"));
        assert!(refused(404, "") && refused(409, ""));
        assert!(!refused(422, "metadata.annotations") && !refused(403, ""));
    }
}
