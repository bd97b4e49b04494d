//! Applies a manifest as a server-side dry run.

use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KubernetesArguments};

/// The annotation in which `kubectl apply` stores the manifest.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns the stored resource, if any, and the one that the API server would store.
pub(super) async fn dry_run(
    kubernetes: &KubernetesArguments,
    kind: ApiKind,
    manifest: &Value,
) -> Result<(Option<DynamicObject>, DynamicObject)> {
    let metadata = &manifest["metadata"];
    let name = metadata["name"].as_str().unwrap_or_default();
    let namespace = kubernetes.namespace_of_manifest(metadata["namespace"].as_str()).await?;
    let old = match namespace.get(kind, name).await {
        Err(Error::NotFound(_)) => None,
        found => Some(found?),
    };
    let mut patch = editable(manifest);
    if let Some(old) = &old {
        // Without the annotation, as with Helm, the manifest replaces the whole spec.
        let last = old.annotations().get(LAST_APPLIED).and_then(|it| it.parse::<Value>().ok());
        let last = last.map_or_else(|| json!({"spec": old.data["spec"]}), |it| editable(&it));
        mark_removed(&mut patch, &last);
    }
    let new = namespace.dry_run(kind, name, &patch, old.is_some()).await?;
    Ok((old, new))
}

/// Drops what `kubectl get -o yaml` adds to a manifest.
fn editable(manifest: &Value) -> Value {
    let mut fields = manifest.as_object().cloned().unwrap_or_default();
    let metadata = &manifest["metadata"];
    let [labels, annotations] =
        ["labels", "annotations"].map(|key| metadata[key].as_object().cloned().unwrap_or_default());
    let metadata = json!({"name": metadata["name"], "labels": labels, "annotations": annotations});
    fields.insert("metadata".to_owned(), metadata);
    fields.remove("status");
    Value::Object(fields)
}

/// Turns a manifest into the JSON merge patch that `kubectl apply` would send.
fn mark_removed(patch: &mut Value, last: &Value) {
    let (Value::Object(patch), Value::Object(last)) = (patch, last) else { return };
    for (key, last) in last {
        mark_removed(patch.entry(key).or_insert(Value::Null), last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_removes_only_previously_applied_fields() {
        let last = json!({"spec": {"image": "a", "config": {"x": 1, "y": 2}}});
        let saved = json!({
            "metadata": {"name": "a", "resourceVersion": "7"},
            "spec": {"config": {"y": 3}},
            "status": {},
        });
        let mut patch = editable(&saved);
        mark_removed(&mut patch, &editable(&last));
        let expected = json!({
            "metadata": {"name": "a", "labels": {}, "annotations": {}},
            "spec": {"image": null, "config": {"x": null, "y": 3}},
        });
        assert_eq!(patch, expected);
    }
}
