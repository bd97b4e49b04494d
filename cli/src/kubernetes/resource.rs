//! Field accessors for untyped KafkaCluster and KafkaUser resources.
//!
//! Only the required fields are read, for compatibility with newer operators.

use std::collections::BTreeSet;

use barnabas_crds::cluster::ListenerAuthenticationType;
use serde_json::Value;

/// The default listener type, for clients inside Kubernetes.
const INTERNAL: &str = "internal";

/// Returns the port of the first listener without TLS or authentication.
pub(super) fn open_port(cluster: &Value) -> Option<u16> {
    let is_open = |listener: &&Value| {
        listener["authentication"].is_null() && listener["tls"].as_bool() != Some(true)
    };
    port(items(&cluster["spec"]["listeners"]).find(is_open)?)
}

/// Whether the spec keeps unauthenticated clients from tenants and administration.
pub(super) fn limits_anonymous(cluster: &Value) -> bool {
    let spec = &cluster["spec"];
    spec["anonymousAccess"] != "Full"
        && spec["layout"] != "Strimzi"
        && items(&spec["listeners"]).any(|it| !it["authentication"].is_null())
}

/// Returns the port of the first listener that accepts this type of credential. Prefers `internal`
/// listeners, because the other types advertise external addresses.
pub(super) fn port_for(cluster: &Value, authentication: ListenerAuthenticationType) -> Option<u16> {
    let matching = authentication.accepted_by().iter().flat_map(|type_| {
        let listeners = items(&cluster["spec"]["listeners"]);
        listeners.filter(|listener| listener["authentication"]["type"] == type_.name())
    });
    let is_outside = |listener: &Value| listener["type"].as_str().unwrap_or(INTERNAL) != INTERNAL;
    port(matching.min_by_key(|it| (it["allowPlaintext"] == true, is_outside(it)))?)
}

fn port(listener: &Value) -> Option<u16> {
    u16::try_from(listener["port"].as_u64()?).ok()
}

/// Whether a resource in `namespace` refers to the KafkaCluster `cluster` in the same namespace.
pub(super) fn belongs_to(object: &Value, cluster: &str, namespace: &str) -> bool {
    let cluster_ref = &object["spec"]["clusterRef"];
    cluster_ref["name"] == cluster
        && cluster_ref["namespace"].as_str().is_none_or(|name| name == namespace)
}

/// Name and namespace of a tenant's KafkaCluster; `None` if the cluster is in the resource's own
/// `namespace`.
pub(super) fn shared_cluster<'a>(object: &'a Value, namespace: &str) -> Option<(&'a str, &'a str)> {
    let cluster_ref = &object["spec"]["clusterRef"];
    let cluster_namespace = cluster_ref["namespace"].as_str().filter(|name| *name != namespace)?;
    Some((cluster_ref["name"].as_str()?, cluster_namespace))
}

/// Whether `address` is a Service DNS name, which only pods can resolve.
pub(super) fn is_service(address: &str) -> bool {
    address.split(['.', ':']).nth(2) == Some("svc")
}

/// Whether a KafkaUser's Secret holds its credentials. External certificates and tokens are
/// stored elsewhere.
pub(super) fn has_credentials(user: &Value) -> bool {
    let kind = user["spec"]["authentication"]["type"].as_str();
    kind.is_some_and(|kind| {
        !["tls-external", "service-account", "oauth", "oauth-group"].contains(&kind)
    })
}

/// An entry of a KafkaCluster's `status.nodes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Node<'a> {
    pub id: i64,
    pub pod: &'a str,
    pub state: &'a str,
    /// False for a dedicated controller.
    pub is_broker: bool,
}

impl Node<'_> {
    pub(crate) fn is_serving(&self) -> bool {
        ["Running", "CatchingUp"].contains(&self.state)
    }
}

/// Returns the pod names of the serving brokers.
pub(super) fn broker_pods(cluster: &Value) -> Vec<String> {
    let brokers = nodes(cluster).into_iter().filter(|node| node.is_broker && node.is_serving());
    brokers.map(|node| node.pod.to_owned()).collect()
}

/// All nodes of a cluster.
pub(crate) fn nodes(cluster: &Value) -> Vec<Node<'_>> {
    let (spec, status) = (&cluster["spec"], &cluster["status"]);
    let is_controller = |pool: &&Value| {
        let roles = &pool["roles"];
        !roles.is_null() && !items(roles).any(|role| role == "broker")
    };
    let controllers: BTreeSet<&str> = items(&spec["nodePools"])
        // Only the status lists a pool that is being removed.
        .chain(items(&status["nodePools"]))
        .filter(is_controller)
        .filter_map(|pool| pool["name"].as_str())
        .collect();
    let is_controller_pool =
        |pool: &&Value| pool["name"].as_str().is_some_and(|name| controllers.contains(name));
    let controller_ids: BTreeSet<i64> = items(&status["nodePools"])
        .filter(is_controller_pool)
        .flat_map(|pool| items(&pool["nodeIds"]).filter_map(Value::as_i64))
        .collect();
    let nodes = items(&status["nodes"]).filter_map(|node| {
        let (id, pod) = (node["id"].as_i64()?, node["pod"].as_str()?);
        let state = node["state"].as_str().unwrap_or_default();
        Some(Node { id, pod, state, is_broker: !controller_ids.contains(&id) })
    });
    nodes.collect()
}

/// Finds a status condition by type.
pub(crate) fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    items(&object["status"]["conditions"]).find(|it| it["type"] == kind)
}

/// Iterates over an array. Yields nothing for other JSON types.
pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lists_pods_of_serving_brokers() {
        let node =
            |id: i32, state: &str| json!({"id": id, "pod": format!("p-{id}"), "state": state});
        let cluster = json!({
            "spec": {"nodePools": [
                {"name": "both"}, {"name": "control", "roles": ["controller"]},
            ]},
            "status": {
                "nodePools": [
                    {"name": "both", "nodeIds": [0, 1, 2]}, {"name": "control", "nodeIds": [10]},
                ],
                "nodes": [
                    node(0, "Running"), node(1, "Failed"), node(2, "CatchingUp"),
                    node(10, "Running"),
                ],
            },
        });
        assert_eq!(broker_pods(&cluster), ["p-0", "p-2"]);
        assert!(broker_pods(&json!({})).is_empty());
    }

    #[test]
    fn filters_users_by_cluster_and_credentials() {
        let user = |cluster_ref: Value| json!({"spec": {"clusterRef": cluster_ref}});
        let belongs = |cluster_ref| belongs_to(&user(cluster_ref), "events", "kafka");
        assert!(belongs(json!({"name": "events"})));
        assert!(belongs(json!({"name": "events", "namespace": "kafka"})));
        assert!(!belongs(json!({"name": "events", "namespace": "other"})));
        assert!(!belongs(json!({"name": "other"})));
        let connects =
            |kind: &str| has_credentials(&json!({"spec": {"authentication": {"type": kind}}}));
        assert!(connects("scram-sha-512") && connects("tls"));
        assert!(!connects("tls-external") && !connects("service-account"));
    }

    #[test]
    fn detects_shared_clusters_and_service_addresses() {
        let user = json!({"spec": {"clusterRef": {"name": "events", "namespace": "kafka"}}});
        assert_eq!(shared_cluster(&user, "shop"), Some(("events", "kafka")));
        assert_eq!(shared_cluster(&user, "kafka"), None);
        let local = json!({"spec": {"clusterRef": {"name": "events"}}});
        assert_eq!(shared_cluster(&local, "shop"), None);
        assert!(is_service("events-bootstrap.kafka.svc:9093"));
        assert!(!is_service("kafka.example.com:443") && !is_service("10.0.0.1:9094"));
    }

    #[test]
    fn finds_unauthenticated_plaintext_port() {
        let listeners = json!([
            {"name": "a", "port": 9093, "tls": true},
            {"name": "b", "port": 9094, "tls": true, "authentication": {"type": "tls"}},
            {"name": "c", "port": 9092},
        ]);
        assert_eq!(open_port(&json!({"spec": {"listeners": listeners}})), Some(9092));
        assert_eq!(open_port(&json!({"spec": {"listeners": [listeners[1]]}})), None);
    }

    #[test]
    fn prefers_internal_listeners() {
        let cluster = json!({"spec": {"listeners": [
            {"port": 9092},
            {"port": 9093, "authentication": {"type": "scram-sha-512"}, "type": "sni"},
            {"port": 9094, "authentication": {"type": "scram-sha-512"}},
            {"port": 9095, "authentication": {"type": "scram-sha-512"}, "type": "internal"},
            {"port": 9096, "authentication": {"type": "tls"}, "type": "nodePort"},
        ]}});
        let port = |authentication| port_for(&cluster, authentication);
        assert_eq!(port(ListenerAuthenticationType::ScramSha512), Some(9094));
        assert_eq!(port(ListenerAuthenticationType::ScramSha256), Some(9094), "after a rotation");
        assert_eq!(port(ListenerAuthenticationType::Tls), Some(9096));
        assert_eq!(port(ListenerAuthenticationType::ServiceAccount), None);
    }
}
