//! Whose an object in Kubernetes is: pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::conflict::Conflict;
use super::resources::labels;
use super::spec::Cluster;
use crate::k8s::ownership::{Owner, controller_of};

/// Whether an object in Kubernetes belongs to a cluster.
///
/// # Errors
/// It belongs to somebody else.
pub(super) fn belongs(cluster: &Cluster, title: &str, live: &Value) -> Result<(), Conflict> {
    let metadata = ObjectMeta::deserialize(&live["metadata"]).unwrap_or_default();
    if is_ours(&metadata, &cluster.name, Some(&cluster.owner.uid)) {
        return Ok(());
    }
    let owner = controller_of(&metadata).map_or_else(
        || "exists and belongs to nobody that the operator knows".to_owned(),
        |owner| format!("belongs to {} {}", owner.kind, owner.name),
    );
    Err(Conflict::Foreign { object: title.to_owned(), owner })
}

/// Whether an object belongs to the KafkaCluster `name` with this `uid`. One that nobody controls
/// and that has the operator's labels came back from a backup, or outlived a resource that was
/// deleted alone: it is taken over, with the brokers and disks that depend on it.
#[must_use]
pub(super) fn is_ours(object: &ObjectMeta, name: &str, uid: Option<&str>) -> bool {
    Owner { label: labels::CLUSTER, name, uid }.owns(object)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn is_of_events(owners: &Value, managed_by: &str, cluster: &str) -> bool {
        let object = json!({
            "ownerReferences": owners,
            "labels": {
                "app.kubernetes.io/managed-by": managed_by,
                "kafka.barnabas.dev/cluster": cluster,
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
    fn what_lost_its_owner_is_taken_back() {
        assert!(is_of_events(&json!([]), "barnabas-operator", "events"));
        assert!(is_of_events(&owner("two", false), "barnabas-operator", "events"));
        assert!(is_of_events(&owner("one", true), "somebody", ""));
    }

    #[test]
    fn what_somebody_else_made_or_controls_is_not() {
        assert!(!is_of_events(&owner("two", true), "barnabas-operator", "events"));
        assert!(!is_of_events(&json!([]), "Helm", "events"));
        assert!(!is_of_events(&json!([]), "barnabas-operator", "orders"));
    }
}
