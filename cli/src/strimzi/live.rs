//! Reads Strimzi resources from a Kubernetes namespace.

use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::object::Object;
use super::watched::watches;
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, Namespace};
use crate::text::print_note;

const GROUP: &str = "kafka.strimzi.io";
/// Strimzi serves one or both versions. The older is tried first because it includes the deprecated
/// fields.
const VERSIONS: [&str; 2] = ["v1beta2", "v1"];
/// Kinds that must be readable, with their plurals.
const IMPORTED: [(&str, &str); 4] = [
    ("Kafka", "kafkas"),
    ("KafkaNodePool", "kafkanodepools"),
    ("KafkaTopic", "kafkatopics"),
    ("KafkaUser", "kafkausers"),
];
/// Kinds that the user may lack permission to list, which results in a note.
const OPTIONAL: [(&str, &str); 5] = [
    ("KafkaBridge", "kafkabridges"),
    ("KafkaConnect", "kafkaconnects"),
    ("KafkaConnector", "kafkaconnectors"),
    ("KafkaMirrorMaker2", "kafkamirrormaker2s"),
    ("KafkaRebalance", "kafkarebalances"),
];

/// Lists all Strimzi resources as manifests, with those that its clusters watch elsewhere.
pub(crate) async fn read(namespace: &Namespace) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for kind in IMPORTED.into_iter().chain(OPTIONAL) {
        match list_kind(namespace, kind).await {
            Ok(found) => all.extend(found),
            Err(error) if OPTIONAL.contains(&kind) => print_note(&error.to_string()),
            Err(error) => return Err(error),
        }
    }
    for watch in Vec::from_iter(all.iter().flat_map(watches)) {
        for kind in IMPORTED.into_iter().filter(|kind| kind.0 == watch.kind) {
            let found = list_kind(&namespace.other(&watch.namespace), kind).await?.into_iter();
            all.extend(found.filter(|it| watch.selects(&Object::read(it.clone()))));
        }
    }
    Ok(all)
}

/// Lists the resources of one kind. The list is empty if the CRD is not installed.
async fn list_kind(
    namespace: &Namespace,
    (name, plural): (&'static str, &'static str),
) -> Result<Vec<Value>> {
    for version in VERSIONS {
        match namespace.list_unlimited(ApiKind::new(GROUP, version, name, plural)).await {
            Ok(found) => return Ok(found.iter().map(|it| document(it, version, name)).collect()),
            Err(Error::NotFound(_)) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(Vec::new())
}

/// Converts an object to a manifest without server-generated metadata.
fn document(object: &DynamicObject, version: &str, kind: &str) -> Value {
    let metadata = &object.metadata;
    json!({
        "apiVersion": format!("{GROUP}/{version}"),
        "kind": kind,
        "metadata": {
            "name": metadata.name,
            "namespace": metadata.namespace,
            "labels": metadata.labels,
            "annotations": metadata.annotations,
        },
        "spec": object.data["spec"],
        "status": object.data["status"],
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::mock;

    #[tokio::test]
    async fn lists_the_users_of_a_watched_namespace() {
        let spec = json!({"entityOperator": {"userOperator": {"watchedNamespace": "apps"}}});
        let user =
            |name| json!({"metadata": {"name": name, "labels": {"strimzi.io/cluster": name}}});
        let mut routes = json!({
            "kafkas": [{"metadata": {"name": "own"}, "spec": spec}],
            "apps/kafkausers": [user("own"), user("other")],
        });
        let all = read(&mock::serve(routes.clone()).await).await.unwrap();
        let found = all.iter().map(|it| json!([it["kind"], it["metadata"]["name"]]));
        assert_eq!(found.collect::<Value>(), json!([["Kafka", "own"], ["KafkaUser", "own"]]));
        routes["apps/kafkausers"] = json!(403);
        assert!(read(&mock::serve(routes).await).await.is_err());
    }

    #[test]
    fn drops_only_server_generated_metadata() {
        let written = json!({
            "apiVersion": "kafka.strimzi.io/v1",
            "kind": "KafkaTopic",
            "metadata": {
                "name": "orders",
                "namespace": "kafka",
                "labels": {"strimzi.io/cluster": "shop"},
                "annotations": {"strimzi.io/managed": "false"},
            },
            "spec": {"partitions": 3, "later": [true]},
            "status": {"topicName": "orders"},
        });
        let mut listed = written.clone();
        listed["metadata"]["resourceVersion"] = json!("7");
        let listed: DynamicObject = serde_json::from_value(listed).unwrap();
        assert_eq!(document(&listed, "v1", "KafkaTopic"), written);
    }
}
