//! Takes objects out of reach of Strimzi's garbage collection, and puts them back.

use barnabas_crds::cluster::Layout;
use barnabas_crds::labels::{CLUSTER, MANAGED_BY};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use serde_json::{Value, json};

use super::found::{Found, Objects};
use super::objects::{POLICY, Resource, SAVED_POD, Scope, annotation, label, name_in, parse};
use crate::error::Result;
use crate::kubernetes::{CLAIM, SECRET, SERVICE};

/// Annotation with the merge patch that undoes [`release`].
const RELEASED: &str = "kafka.barnabas.dev/strimzi-metadata";
/// Argo CD prunes objects that have this label and no owner.
pub(super) const INSTANCE: &str = "app.kubernetes.io/instance";
/// Strimzi also copies other labels by which Argo CD may track its resources.
const SYNC: &str = "argocd.argoproj.io/sync-options";
const COMPARE: &str = "argocd.argoproj.io/compare-options";

/// Applies the patch that `edit` returns to each object without which the nodes lose their data or
/// their clients.
pub(super) async fn edit_all(
    scope: &Scope,
    found: &Found,
    edit: impl Fn(&Resource) -> Value,
) -> Result<()> {
    let Objects { name, claims, services, policies, .. } = &found.objects;
    for ca in Layout::Strimzi.ca_secrets(name).into_iter().flatten() {
        scope.edit::<Resource>(SECRET, &ca, &edit).await?;
        scope.edit::<Resource>(SECRET, &format!("{ca}-cert"), &edit).await?;
    }
    let claims = claims.iter().map(|it| (CLAIM, &it.metadata));
    let services = services.iter().map(|it| (SERVICE, &it.metadata));
    let policies = policies.iter().map(|it| (POLICY, &it.metadata));
    for (kind, metadata) in claims.chain(services).chain(policies) {
        scope.edit::<Resource>(kind, name_in(metadata), &edit).await?;
    }
    Ok(())
}

/// Removes an object's owners.
pub(super) fn release(Resource { metadata, .. }: &Resource) -> Value {
    let Some(owners) = &metadata.owner_references else { return Value::Null };
    let undo = json!({"metadata": {
        "ownerReferences": owners,
        "labels": {INSTANCE: label(metadata, INSTANCE)},
        "annotations": {SYNC: annotation(metadata, SYNC), COMPARE: annotation(metadata, COMPARE)},
    }});
    let undo = annotation(metadata, RELEASED).map_or_else(|| undo.to_string(), str::to_owned);
    json!({"metadata": {
        "ownerReferences": null,
        "labels": {INSTANCE: null},
        "annotations": {
            RELEASED: undo, SYNC: "Prune=false,Delete=false", COMPARE: "IgnoreExtraneous",
        },
    }})
}

/// Undoes [`release`]. An owner that no longer exists would get the object deleted.
pub(super) fn restore(found: &Found, object: &Resource) -> Value {
    let undo = annotation(&object.metadata, RELEASED).and_then(|it| serde_json::from_str(it).ok());
    let mut patch: Value = undo.unwrap_or_default();
    let mut owners: Vec<OwnerReference> =
        parse(&patch["metadata"]["ownerReferences"]).unwrap_or_default();
    owners.retain(|owner| {
        let pools = found.pools.iter().map(|it| &it.metadata);
        let mut all = pools.chain(found.kafka.iter().map(|it| &it.metadata));
        all.any(|it| it.uid.as_ref() == Some(&owner.uid) && it.deletion_timestamp.is_none())
    });
    if owners.is_empty() {
        patch["metadata"] = json!({});
    } else {
        patch["metadata"]["ownerReferences"] = json!(owners);
    }
    for name in [RELEASED, SAVED_POD] {
        patch["metadata"]["annotations"][name] = Value::Null;
    }
    patch
}

/// The operator manages Services and CA certificates with its labels, and finds PVCs by name.
pub(super) fn take_over(cluster: &str, object: &Resource) -> Value {
    let mut patch = json!({"metadata": {"annotations": {RELEASED: null, SAVED_POD: null}}});
    if object.kind == SERVICE.name {
        patch["metadata"]["labels"] = json!({MANAGED_BY.0: MANAGED_BY.1, CLUSTER: cluster});
    } else if object.kind == SECRET.name && name_in(&object.metadata).ends_with("-cert") {
        patch["metadata"]["labels"][CLUSTER] = json!(cluster);
    }
    patch
}
