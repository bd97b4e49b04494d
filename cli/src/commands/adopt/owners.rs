//! Takes objects out of reach of Strimzi's garbage collection, and puts them back.

use barnabas_crds::cluster::Layout;
use serde_json::{Value, json};

use super::found::{Found, POLICY, Scope, annotation, name_of};
use crate::error::Result;
use crate::kubernetes::{ApiKind, CLAIM, SECRET, SERVICE, items};

/// Annotation with the merge patch that undoes [`release`].
pub(super) const RELEASED: &str = "kafka.barnabas.dev/strimzi-metadata";
/// PVC annotation with the pod that Strimzi ran on it.
pub(super) const SAVED_POD: &str = "kafka.barnabas.dev/strimzi-pod";
/// Argo CD prunes objects that have this label and no owner.
pub(super) const INSTANCE: &str = "app.kubernetes.io/instance";
/// Strimzi also copies other labels by which Argo CD may track its resources.
const SYNC: &str = "argocd.argoproj.io/sync-options";
const COMPARE: &str = "argocd.argoproj.io/compare-options";
const POOL_NAME: &str = "strimzi.io/pool-name";
/// The labels with the name of Strimzi's pods and of Barnabas's.
const POD_NAMES: [&str; 2] = ["strimzi.io/pod-name", "statefulset.kubernetes.io/pod-name"];

/// The objects without which the nodes lose their data or their clients.
fn essential(found: &Found) -> Vec<(ApiKind, &str)> {
    let cas = Layout::Strimzi.ca_secrets(&found.name).unwrap_or_default();
    let is_ca = |it: &&Value| cas.iter().any(|ca| ca == name_of(it).trim_end_matches("-cert"));
    let secrets = found.secrets.iter().filter(is_ca).map(|it| (SECRET, it));
    let others = [(CLAIM, &found.claims), (SERVICE, &found.services), (POLICY, &found.policies)];
    let others = others.into_iter().flat_map(|(kind, all)| all.iter().map(move |it| (kind, it)));
    secrets.chain(others).map(|(kind, it)| (kind, name_of(it))).collect()
}

/// Applies the patch that `edit` returns to each of the [`essential`] objects.
pub(super) async fn edit_all(
    scope: &Scope,
    found: &Found,
    edit: impl Fn(&Value) -> Value,
) -> Result<()> {
    for (kind, name) in essential(found) {
        scope.namespace.edit(kind, name, &edit).await?;
    }
    Ok(())
}

/// Removes an object's owners.
pub(super) fn release(object: &Value) -> Value {
    let metadata = &object["metadata"];
    if metadata["ownerReferences"].is_null() {
        return Value::Null;
    }
    let undo = json!({"metadata": {
        "ownerReferences": metadata["ownerReferences"],
        "labels": {INSTANCE: metadata["labels"][INSTANCE]},
        "annotations": {SYNC: annotation(object, SYNC), COMPARE: annotation(object, COMPARE)},
    }});
    json!({"metadata": {
        "ownerReferences": null,
        "labels": {INSTANCE: null},
        "annotations": {
            RELEASED: annotation(object, RELEASED).map_or_else(|| undo.to_string(), str::to_owned),
            SYNC: "Prune=false,Delete=false",
            COMPARE: "IgnoreExtraneous",
        },
    }})
}

/// Points a broker's own Services at Barnabas's pod, or else at Strimzi's. No label names both.
pub(super) async fn select_pod(
    scope: &Scope,
    found: &Found,
    pod: &str,
    is_own: bool,
) -> Result<()> {
    let [foreign, own] = POD_NAMES;
    let patch = |service: &Value| {
        let pool = &service["metadata"]["labels"][POOL_NAME];
        let selector = if is_own {
            json!({own: pod, foreign: null, POOL_NAME: null})
        } else {
            json!({own: null, foreign: pod, POOL_NAME: pool})
        };
        json!({"spec": {"selector": selector}})
    };
    let selects = |it: &&Value| POD_NAMES.iter().any(|label| it["spec"]["selector"][label] == pod);
    for service in found.services.iter().filter(selects) {
        scope.namespace.edit(SERVICE, name_of(service), patch).await?;
    }
    Ok(())
}

/// Undoes [`release`]. An owner that no longer exists would get the object deleted.
pub(super) fn restore(found: &Found, object: &Value) -> Value {
    let undo = annotation(object, RELEASED).and_then(|it| serde_json::from_str(it).ok());
    let mut patch: Value = undo.unwrap_or_default();
    let exists = |owner: &&Value| {
        let mut all = found.pools.iter().chain([&found.kafka]).map(|it| &it["metadata"]);
        all.any(|it| it["uid"] == owner["uid"] && it["deletionTimestamp"].is_null())
    };
    let owners: Vec<Value> =
        items(&patch["metadata"]["ownerReferences"]).filter(exists).cloned().collect();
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
