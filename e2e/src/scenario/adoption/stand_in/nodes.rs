//! The PVCs, ConfigMaps and StrimziPodSets.

use barnabas_testkit::connect::KAFKA_IMAGE;
use serde_json::{Value, json};

use super::network::{broker_service, port_name};
use super::{CLUSTER_ID, Node, Resources, items, name, object, text};

const SUPER_USERS: [&str; 6] = [
    "shop-kafka",
    "shop-entity-topic-operator",
    "shop-entity-user-operator",
    "shop-kafka-exporter",
    "shop-cruise-control",
    "cluster-operator",
];
/// Like Strimzi, this deletes `quorum-state` before each start.
const START: &str = r#"set -e
cat /certs/issued.key /certs/issued.crt > /tmp/node.pem
sed "s/HOST_IP/$HOST_IP/" /config/server.config > /tmp/server.config
java="/opt/java/bin/java -Xmx384m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp /opt/kafka/libs/*"
set -f
$java kafka.tools.StorageTool format -g -t "$CLUSTER_ID" -r 4.3-IV0 -c /tmp/server.config
rm -f "$LOG_DIR/__cluster_metadata-0/quorum-state"
exec $java kafka.Kafka /tmp/server.config"#;

pub(super) fn restricted() -> Value {
    json!({
        "runAsNonRoot": true, "runAsUser": 1001, "runAsGroup": 0, "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"},
    })
}

pub(super) fn objects(resources: &Resources, services: &[Value], namespace: &str) -> Vec<Value> {
    let (nodes, mut all) = (resources.nodes(), Vec::new());
    for node in &nodes {
        let size = json!({"requests": {"storage": "2Gi"}});
        let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": size});
        let claim = format!("{}-{}", volume(node), node.pod);
        let mut claim = object("PersistentVolumeClaim", &claim, node.pool, &spec);
        if node.pool["spec"]["storage"]["volumes"][0]["deleteClaim"] != true {
            claim["metadata"]["ownerReferences"].take();
        }
        let config = json!({"server.config": config(resources, node, services, namespace)});
        all.extend([claim, object("ConfigMap", &node.pod, node.pool, &config)]);
    }
    for pool in resources.of_kind("KafkaNodePool") {
        let pods = nodes.iter().filter(|it| it.pool == pool).map(|it| pod(resources, it));
        let (spec, name) = (json!({"pods": Vec::from_iter(pods)}), format!("shop-{}", name(pool)));
        let mut set = object("core.strimzi.io/v1 StrimziPodSet", &name, pool, &spec);
        set["metadata"]["annotations"] = json!({"strimzi.io/kafka-version": "4.3.1"});
        all.push(set);
    }
    all
}

fn volume(node: &Node<'_>) -> &'static str {
    if node.pool["spec"]["storage"]["type"] == "jbod" { "data-0" } else { "data" }
}

fn log_dir(node: &Node<'_>) -> String {
    format!("/var/lib/kafka/{}/kafka-log{}", volume(node), node.id)
}

fn pod(resources: &Resources, node: &Node<'_>) -> Value {
    let port = |name: &str, number: &Value| json!({"name": name, "containerPort": number});
    let mut ports =
        vec![port("tcp-ctrlplane", &json!(9090)), port("tcp-replication", &json!(9091))];
    ports.extend(resources.listeners().map(|it| port(&port_name(it), &it["port"])));
    let probed = if node.has_role("broker") { 9091 } else { 9090 };
    let container = json!({
        "name": "kafka", "image": KAFKA_IMAGE, "command": ["/bin/sh", "-c", START], "ports": ports,
        "securityContext": restricted(),
        "readinessProbe": {"tcpSocket": {"port": probed}, "periodSeconds": 2},
        "env": [
            {"name": "CLUSTER_ID", "value": CLUSTER_ID},
            {"name": "LOG_DIR", "value": log_dir(node)},
            {"name": "HOST_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}},
        ],
        "volumeMounts": [
            {"name": "data", "mountPath": format!("/var/lib/kafka/{}", volume(node))},
            {"name": "config", "mountPath": "/config"},
            {"name": "certs", "mountPath": "/certs"},
            {"name": "tmp", "mountPath": "/tmp"},
        ],
    });
    let claim = json!({"claimName": format!("{}-{}", volume(node), node.pod)});
    let spec = json!({
        "hostname": node.pod, "subdomain": "shop-kafka-brokers", "containers": [container],
        "securityContext": {"fsGroup": 0},
        "volumes": [
            {"name": "data", "persistentVolumeClaim": claim},
            {"name": "config", "configMap": {"name": node.pod}},
            {"name": "certs", "secret": {"secretName": node.pod}},
            {"name": "tmp", "emptyDir": {}},
        ],
    });
    let mut pod = object("Pod", &node.pod, node.pool, &spec);
    pod["metadata"]["labels"]["strimzi.io/pod-name"] = json!(node.pod);
    pod["metadata"]["labels"]["strimzi.io/broker-role"] =
        json!(node.has_role("broker").to_string());
    pod
}

fn config(resources: &Resources, node: &Node<'_>, services: &[Value], namespace: &str) -> String {
    let kafka = &resources.kafka()["spec"]["kafka"];
    let host = |node: &Node<'_>| format!("{}.shop-kafka-brokers.{namespace}.svc", node.pod);
    let voters = resources.nodes().into_iter().filter(|it| it.has_role("controller"));
    let voters = Vec::from_iter(voters.map(|it| format!("{}@{}:9090", it.id, host(&it))));
    let roles = Vec::from_iter(items(&node.pool["spec"]["roles"]).filter_map(Value::as_str));
    let mut lines = vec![
        format!("node.id={}", node.id),
        format!("process.roles={}", roles.join(",")),
        format!("controller.quorum.voters={}", voters.join(",")),
        format!("log.dirs={}", log_dir(node)),
        "controller.listener.names=CONTROLPLANE-9090
inter.broker.listener.name=REPLICATION-9091
listener.name.controlplane-9090.ssl.client.auth=required
listener.name.replication-9091.ssl.client.auth=required
ssl.keystore.type=PEM
ssl.keystore.location=/tmp/node.pem
ssl.truststore.type=PEM
ssl.truststore.location=/certs/cluster-ca.crt"
            .to_owned(),
    ];
    lines.extend(listener_lines(resources, node, services, &host(node)));
    if !kafka["authorization"].is_null() {
        let mut users = Vec::from(SUPER_USERS.map(|it| format!("User:CN={it},O=io.strimzi")));
        let listed = items(&kafka["authorization"]["superUsers"]).filter_map(Value::as_str);
        users.extend(listed.map(|it| format!("User:{it}")));
        let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        lines.push(format!("authorizer.class.name={class}\nsuper.users={}", users.join(";")));
    }
    let configs = kafka["config"].as_object().into_iter().flatten();
    lines.extend(configs.map(|(key, value)| format!("{key}={value}")));
    lines.join("\n")
}

fn listener_lines(
    resources: &Resources,
    node: &Node<'_>,
    services: &[Value],
    host: &str,
) -> Vec<String> {
    let mut protocols = vec!["CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL".to_owned()];
    let (mut bound, mut advertised, mut lines) = (Vec::new(), Vec::new(), Vec::new());
    let mut listen = |name: &str, port: &Value, address: String| {
        bound.push(format!("{name}://0.0.0.0:{port}"));
        advertised.push(format!("{name}://{address}"));
    };
    for (role, name, port) in
        [("controller", "CONTROLPLANE-9090", 9090), ("broker", "REPLICATION-9091", 9091)]
    {
        if node.has_role(role) {
            listen(name, &json!(port), format!("{host}:{port}"));
        }
    }
    for listener in resources.listeners().filter(|_| node.has_role("broker")) {
        let port = &listener["port"];
        let lower = format!("{}-{port}", text(listener, "/name"));
        let service = services.iter().find(|it| name(it) == broker_service(listener, node));
        let address = match service {
            Some(it) if it["spec"]["type"] == "NodePort" => {
                format!("HOST_IP:{}", it["spec"]["ports"][0]["nodePort"])
            }
            Some(it) => format!("{}:{port}", text(it, "/status/loadBalancer/ingress/0/ip")),
            None => format!("{host}:{port}"),
        };
        listen(&lower.to_uppercase(), port, address);
        let authentication = text(listener, "/authentication/type");
        let sasl = if authentication == "scram-sha-512" { "SASL_" } else { "" };
        let transport = if listener["tls"] == true { "SSL" } else { "PLAINTEXT" };
        protocols.push(format!("{}:{sasl}{transport}", lower.to_uppercase()));
        if authentication == "tls" {
            let ssl = format!("listener.name.{lower}.ssl");
            lines.push(format!("{ssl}.client.auth=required"));
            lines.push(format!("{ssl}.truststore.location=/certs/clients-ca.crt"));
        } else if !sasl.is_empty() {
            let module = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
            lines.push(format!("listener.name.{lower}.sasl.enabled.mechanisms=SCRAM-SHA-512"));
            lines.push(format!("listener.name.{lower}.scram-sha-512.sasl.jaas.config={module}"));
        }
    }
    lines.push(format!("listener.security.protocol.map={}", protocols.join(",")));
    lines.push(format!("listeners={}", bound.join(",")));
    lines.push(format!("advertised.listeners={}", advertised.join(",")));
    lines
}
