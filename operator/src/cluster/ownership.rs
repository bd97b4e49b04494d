//! Ownership checks for Kubernetes objects. No I/O.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::conflict::Conflict;
use super::resources::labels;
use crate::cluster::spec::Spec;
use crate::k8s::ownership::{Owner, controller_of};

/// Returns the metadata of an object that belongs to the cluster.
///
/// # Errors
///
/// Fails if the cluster does not own the object, or the metadata cannot be parsed.
pub(super) fn check_owner(spec: &Spec, title: &str, live: &Value) -> Result<ObjectMeta, Conflict> {
    let metadata = ObjectMeta::deserialize(&live["metadata"]).unwrap_or_default();
    if is_ours(&metadata, &spec.name, Some(&spec.owner.uid)) {
        return Ok(metadata);
    }
    let owner = controller_of(&metadata).map_or_else(
        || "exists and is not managed by the operator".to_owned(),
        |owner| format!("belongs to {} {}", owner.kind, owner.name),
    );
    Err(Conflict::Foreign { object: title.to_owned(), owner })
}

/// Whether an object belongs to the KafkaCluster `name` with this `uid`. An object with the
/// operator's labels and no controller was restored from a backup or orphaned. It is taken over,
/// along with its brokers and PVCs.
#[must_use]
pub(super) fn is_ours(object: &ObjectMeta, name: &str, uid: Option<&str>) -> bool {
    [labels::CLUSTER, labels::FENCED]
        .into_iter()
        .any(|label| Owner { label, name, uid }.owns(object))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn is_of_events(owners: &Value, managed_by: &str, name: &str) -> bool {
        let object = json!({
            "ownerReferences": owners,
            "labels": {
                "app.kubernetes.io/managed-by": managed_by,
                "kafka.barnabas.dev/cluster": name,
            },
        });
        is_ours(&serde_json::from_value(object).unwrap(), "events", Some("one"))
    }

    fn owner(uid: &str, controller: bool) -> Value {
        json!([{
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": "KafkaCluster",
            "name": "events",
            "uid": uid,
            "controller": controller,
        }])
    }

    #[test]
    fn takes_over_orphaned_objects() {
        assert!(is_of_events(&json!([]), "barnabas-operator", "events"));
        assert!(is_of_events(&owner("two", false), "barnabas-operator", "events"));
        assert!(is_of_events(&owner("one", true), "somebody", ""));
    }

    #[test]
    fn does_not_take_over_foreign_objects() {
        assert!(!is_of_events(&owner("two", true), "barnabas-operator", "events"));
        assert!(!is_of_events(&json!([]), "Helm", "events"));
        assert!(!is_of_events(&json!([]), "barnabas-operator", "orders"));
    }
}
