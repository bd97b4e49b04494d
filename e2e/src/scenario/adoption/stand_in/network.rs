//! The Services, the NetworkPolicy and the PodDisruptionBudget.

use serde_json::{Value, json};

use super::{Node, POOL_NAME, Resources, name, object, selector, text};

pub(super) fn port_name(listener: &Value) -> String {
    match text(listener, "/name") {
        "plain" => "tcp-clients".to_owned(),
        "tls" => "tcp-clientstls".to_owned(),
        other => format!("tcp-{other}"),
    }
}

/// The Service of an external listener for one broker.
pub(super) fn broker_service(listener: &Value, node: &Node<'_>) -> String {
    match text(listener, "/name") {
        "external" => node.pod.clone(),
        other => format!("shop-{}-{other}-{}", name(node.pool), node.id),
    }
}

pub(super) fn objects(resources: &Resources) -> Vec<Value> {
    let kafka = resources.kafka();
    let port =
        |name: &str, number: &Value| json!({"name": name, "port": number, "targetPort": name});
    let of_listener = |it: &Value| port(&port_name(it), &it["port"]);
    let mut brokers = selector();
    brokers["strimzi.io/broker-role"] = json!("true");
    let mut ports = vec![port("tcp-replication", &json!(9091))];
    ports.extend(resources.listeners().filter(|it| it["type"] == "internal").map(of_listener));
    let bootstrap = json!({"selector": brokers, "ports": ports});
    ports.extend([port("tcp-ctrlplane", &json!(9090)), port("tcp-kafkaagent", &json!(8443))]);
    let headless = json!({
        "clusterIP": "None", "publishNotReadyAddresses": true,
        "selector": selector(), "ports": ports,
    });
    let nodes = json!({"matchLabels": selector()});
    let public = Vec::from_iter(resources.listeners().map(|it| json!({"port": it["port"]})));
    let internal =
        json!({"from": [{"podSelector": nodes}], "ports": [{"port": 9090}, {"port": 9091}]});
    let policy = json!({"podSelector": nodes, "ingress": [internal, {"ports": public}]});
    let budget = json!({"selector": nodes, "minAvailable": resources.nodes().len() - 1});
    let mut all = vec![
        object("Service", "shop-kafka-bootstrap", kafka, &bootstrap),
        object("Service", "shop-kafka-brokers", kafka, &headless),
        object("networking.k8s.io/v1 NetworkPolicy", "shop-network-policy-kafka", kafka, &policy),
        object("policy/v1 PodDisruptionBudget", "shop-kafka", kafka, &budget),
    ];
    for listener in resources.listeners().filter(|it| it["type"] != "internal") {
        let kind = if listener["type"] == "nodeport" { "NodePort" } else { "LoadBalancer" };
        let ports = [of_listener(listener)];
        let spec = |pods: &Value| json!({"type": kind, "selector": pods, "ports": ports});
        let bootstrap = format!("shop-kafka-{}-bootstrap", text(listener, "/name"));
        all.push(object("Service", &bootstrap, kafka, &spec(&brokers)));
        for node in resources.nodes().iter().filter(|it| it.has_role("broker")) {
            let mut pod = selector();
            pod["strimzi.io/pod-name"] = json!(node.pod);
            pod[POOL_NAME] = json!(name(node.pool));
            all.push(object("Service", &broker_service(listener, node), node.pool, &spec(&pod)));
        }
    }
    all
}
