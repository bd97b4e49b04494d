//! Executes planned actions against the API server.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, PropagationPolicy};
use kube::{Client, Error, ResourceExt};
use serde_json::{Value, json};

use crate::cluster::plan::step::{KubeAction, RESTARTED};
use crate::cluster::resources::{ADVERTISED, LEAVING, NO_RACK, QUORUM_FORMED, RACK, VOTES_IN};
use crate::cluster::state::observed::Observed;
use crate::k8s::apply::{
    annotate_pod, apply_object, delete, dry_run_replacement, merge_patch, restart_pod,
};
use crate::k8s::rendered::Rendered;

/// Executes one action. Idempotent.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn apply(
    client: &Client,
    namespace: &str,
    action: &KubeAction,
    observed: &Observed,
) -> kube::Result<()> {
    let dynamic = |api| Api::<DynamicObject>::namespaced_with(client.clone(), namespace, api);
    match action {
        KubeAction::Apply(rendered) => {
            apply_object(client, namespace, &if_unchanged(rendered, observed)).await?;
        }
        KubeAction::Patch { api, name, patch, .. } => {
            merge_patch(&dynamic(api), name, None, patch.clone()).await?;
        }
        KubeAction::ResizeClaim { name, .. }
        | KubeAction::MarkClaim { name, .. }
        | KubeAction::MarkLeaving { name, .. } => {
            let claim = observed.claims.get(name);
            patch_claim(client, namespace, claim, claim_patch(action)).await?;
        }
        KubeAction::Rebuild(step) => {
            super::healing::apply(client, namespace, step, observed).await?;
        }
        KubeAction::DropClaim { name, uid, version, pod } => {
            let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, uid, Some(version), PropagationPolicy::Background).await?;
            if let Some((pod, uid)) = pod {
                restart_pod(client, namespace, pod, uid).await?;
            }
        }
        KubeAction::DeleteEmptyClaim { name, uid } => {
            let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, uid, None, PropagationPolicy::Background).await?;
        }
        KubeAction::DropPool { name, uid } => {
            let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, uid, None, PropagationPolicy::Background).await?;
            let api: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
            match api.delete(name, &DeleteParams::default()).await {
                Err(Error::Api(status)) if status.code == 404 => {}
                other => other.map(|_| ())?,
            }
        }
        KubeAction::DropPolicy { name, uid } => {
            let api: Api<NetworkPolicy> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, uid, None, PropagationPolicy::Background).await?;
        }
        KubeAction::DeleteExternalObject { api, name, uid } => {
            delete(&dynamic(api), name, uid, None, PropagationPolicy::Background).await?;
        }
        KubeAction::Replace { name, uid, successor } => {
            dry_run_replacement(client, namespace, successor).await?;
            let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
            delete(&api, name, uid, None, PropagationPolicy::Orphan).await?;
        }
        KubeAction::KeepRestarted { name, at } => {
            keep_restarted(client, namespace, name, at).await?;
        }
        KubeAction::Restart { pod, uid, .. } => restart_pod(client, namespace, pod, uid).await?,
        KubeAction::SetRack { pod, uid, rack } => {
            let rack = if rack.is_empty() { NO_RACK } else { rack };
            annotate_pod(client, namespace, pod, uid, RACK, rack).await?;
        }
        KubeAction::SetAddresses { pod, uid, addresses } => {
            annotate_pod(client, namespace, pod, uid, ADVERTISED, addresses).await?;
        }
    }
    Ok(())
}

/// Makes an apply fail with a conflict if the object has changed since it was observed.
fn if_unchanged(rendered: &Rendered, observed: &Observed) -> Rendered {
    let mut rendered = rendered.clone();
    if let Some(live) = observed.object(&rendered) {
        rendered.value["metadata"]["resourceVersion"] = live["metadata"]["resourceVersion"].clone();
    }
    rendered
}

/// Builds the PVC patch for an action.
fn claim_patch(action: &KubeAction) -> Value {
    let annotations = match action {
        KubeAction::ResizeClaim { size, .. } => {
            return json!({"spec": {"resources": {"requests": {"storage": size}}}});
        }
        KubeAction::MarkClaim { votes_in, .. } => {
            json!({QUORUM_FORMED: "true", VOTES_IN: votes_in})
        }
        KubeAction::MarkLeaving { mark, .. } => json!({LEAVING: mark}),
        _ => Value::Null,
    };
    json!({"metadata": {"annotations": annotations}})
}

/// Patches the observed PVC by UID, so that its annotations never land on an empty replacement.
async fn patch_claim(
    client: &Client,
    namespace: &str,
    claim: Option<&PersistentVolumeClaim>,
    patch: Value,
) -> kube::Result<()> {
    let Some(claim) = claim else { return Ok(()) };
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    merge_patch(&api, &claim.name_any(), claim.uid().as_deref(), patch).await
}

async fn keep_restarted(
    client: &Client,
    namespace: &str,
    name: &str,
    at: &str,
) -> kube::Result<()> {
    let annotations = json!({"metadata": {"annotations": {RESTARTED: at}}});
    let patch = Patch::Merge(json!({"spec": {"template": annotations}}));
    // Use kubectl's field manager, or the operator's next apply would remove the field.
    let manager = Some("kubectl-rollout".to_owned());
    let manager = PatchParams { field_manager: manager, ..PatchParams::default() };
    let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
    api.patch(name, &manager, &patch).await.map(drop)
}
