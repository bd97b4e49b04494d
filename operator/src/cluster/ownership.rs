//! Whose an object in Kubernetes is: pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::conflict::Conflict;
use super::resources::labels;
use super::spec::Cluster;

/// Whether an object in Kubernetes belongs to a cluster.
///
/// # Errors
/// It belongs to somebody else.
pub(super) fn belongs(cluster: &Cluster, title: &str, live: &Value) -> Result<(), Conflict> {
    let metadata = ObjectMeta::deserialize(&live["metadata"]).unwrap_or_default();
    if is_ours(&metadata, &cluster.name, Some(&cluster.owner.uid)) {
        return Ok(());
    }
    let mut owners = metadata.owner_references.iter().flatten();
    let owner = owners.find(|owner| owner.controller == Some(true));
    let owner = owner.map_or_else(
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
    let owners = object.owner_references.as_deref().unwrap_or_default();
    if owners.iter().any(|owner| Some(owner.uid.as_str()) == uid) {
        return true;
    }
    let controlled = owners.iter().any(|owner| owner.controller == Some(true));
    let has = |label: &str, value: &str| {
        object.labels.as_ref().and_then(|labels| labels.get(label)).is_some_and(|is| is == value)
    };
    let managed = labels::MANAGED.split_once('=').is_some_and(|(label, by)| has(label, by));
    !controlled && managed && has(labels::CLUSTER, name)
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
