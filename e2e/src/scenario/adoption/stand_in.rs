//! Does what Strimzi 1.2's operators do with a manifest, as far as an adoption can tell.
//!
//! Only the pod controller keeps running. Names are spelled out, so that they check the product's.

mod certificates;
mod network;
mod nodes;

use barnabas_security::sasl::ScramMechanism;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{connect, image};
use serde_json::{Value, json};

use super::clients::Credentials;
use super::{TIMEOUT, access, list, text};
use crate::scenario::context::Fixture;
use crate::scenario::strimzi_acls;
use certificates::Authorities;

const CLUSTER_ID: &str = "W4SffVPhQFumCqohLai8Fg";
const PASSWORD: &str = "a-password-that-Strimzi-generated";
const POOL_NAME: &str = "strimzi.io/pool-name";

/// The objects of a manifest.
pub(super) struct Resources(pub Vec<Value>);

impl Resources {
    fn of_kind(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.0.iter().filter(move |it| it["kind"] == kind)
    }

    fn kafka(&self) -> &Value {
        &self.0[0]
    }

    fn listeners(&self) -> impl Iterator<Item = &Value> {
        items(&self.kafka()["spec"]["kafka"]["listeners"])
    }

    fn nodes(&self) -> Vec<Node<'_>> {
        let mut nodes = Vec::new();
        for pool in self.of_kind("KafkaNodePool") {
            for id in items(&pool["status"]["nodeIds"]).filter_map(Value::as_u64) {
                nodes.push(Node { id, pod: format!("shop-{}-{id}", name(pool)), pool });
            }
        }
        nodes
    }
}

struct Node<'a> {
    id: u64,
    pod: String,
    pool: &'a Value,
}

impl Node<'_> {
    fn has_role(&self, role: &str) -> bool {
        items(&self.pool["spec"]["roles"]).any(|it| it == role)
    }
}

/// Starts the cluster. `assign` runs once the Services exist.
pub(super) fn start(
    fixture: &Fixture<'_>,
    manifest: &Resources,
    assign: impl FnOnce() -> Result<()>,
) -> Result<()> {
    connect::load_kafka_image(fixture.local_cluster)?;
    define_kinds(fixture)?;
    let resources = create_resources(fixture, manifest)?;
    create(fixture, &network::objects(&resources))?;
    assign()?;
    let services = list(fixture, "services")?;
    let authorities = Authorities::create()?;
    create(fixture, &authorities.secrets(&resources, &services, &fixture.namespace)?)?;
    create(fixture, &nodes::objects(&resources, &services, &fixture.namespace))?;
    create(fixture, &[entity_operator(resources.kafka())])?;
    let is_ready = |pod: &&Value| pod["status"]["containerStatuses"][0]["ready"] == true;
    fixture.kubernetes.until("Kafka runs", TIMEOUT, || {
        Ok(list(fixture, "pods")?.iter().filter(is_ready).count() > resources.nodes().len())
    })?;
    create_members(fixture, &resources)
}

fn define_kinds(fixture: &Fixture<'_>) -> Result<()> {
    for kind in ["Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser", "StrimziPodSet"] {
        let group = if kind == "StrimziPodSet" { "core.strimzi.io" } else { "kafka.strimzi.io" };
        let plural = format!("{}s", kind.to_lowercase());
        let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
        let version = json!({
            "name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema},
        });
        let definition = json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": format!("{plural}.{group}")},
            "spec": {
                "group": group, "scope": "Namespaced", "versions": [version],
                "names": {"kind": kind, "plural": plural},
            },
        });
        fixture.apply(&definition.to_string())?;
        fixture.kubectl(&[
            "wait",
            &format!("crd/{plural}.{group}"),
            "--for=condition=Established",
        ])?;
    }
    Ok(())
}

/// Creates the resources with their status, and returns them with their UIDs.
fn create_resources(fixture: &Fixture<'_>, manifest: &Resources) -> Result<Resources> {
    let (mut created, mut next_id) = (Vec::new(), 0);
    for mut resource in manifest.0.clone() {
        let mut status =
            json!({"observedGeneration": 1, "conditions": [{"type": "Ready", "status": "True"}]});
        match text(&resource, "/kind") {
            "Kafka" => {
                status["clusterId"] = json!(CLUSTER_ID);
                status["clusterSecurity"] = json!({"authentication": {"type": "strimzi-mtls"}});
            }
            "KafkaNodePool" => {
                let first = next_id;
                next_id += resource["spec"]["replicas"].as_u64().context("no replicas")?;
                status = json!({"nodeIds": Vec::from_iter(first..next_id)});
            }
            "KafkaTopic" => {
                resource["metadata"]["finalizers"] = json!(["strimzi.io/topic-operator"]);
            }
            _ => {}
        }
        resource["status"] = status;
        fixture.apply(&resource.to_string())?;
        let kind = text(&resource, "/kind");
        created.push(fixture.get(&format!("{kind}.v1.kafka.strimzi.io/{}", name(&resource)))?);
    }
    Ok(Resources(created))
}

fn create_members(fixture: &Fixture<'_>, resources: &Resources) -> Result<()> {
    let security =
        Credentials::read(fixture, "shop-entity-topic-operator-certs")?.files.access()?;
    let brokers = resources.nodes().iter().filter(|it| it.has_role("broker")).count();
    access::connected(fixture, (0, 9091), &security, |connection| {
        let are_registered = || Ok(connection.brokers()?.len() == brokers);
        fixture.kubernetes.until("all brokers are registered", TIMEOUT, are_registered)?;
        for topic in resources.of_kind("KafkaTopic") {
            let spec = &topic["spec"];
            let configs = spec["config"].as_object().into_iter().flatten();
            let configs = Vec::from_iter(configs.map(|(key, it)| (key.as_str(), it.to_string())));
            let configs = Vec::from_iter(configs.iter().map(|(key, it)| (*key, it.as_str())));
            let partitions = serde_json::from_value(spec["partitions"].clone())?;
            let replicas = serde_json::from_value(spec["replicas"].clone())?;
            connection.create_replicated(name(topic), partitions, replicas, &configs)?;
        }
        for user in resources.of_kind("KafkaUser") {
            let mut principal = name(user).to_owned();
            if has_certificate(user) {
                principal.insert_str(0, "CN=");
            } else {
                connection.add_user(ScramMechanism::Sha512, &principal, PASSWORD)?;
            }
            if !user["spec"]["authorization"].is_null() {
                strimzi_acls::create(connection, &principal, user)?;
            }
        }
        Ok(())
    })
}

/// An idle pod that the confirmation must stop.
fn entity_operator(kafka: &Value) -> Value {
    let labels = json!({"strimzi.io/name": "shop-entity-operator"});
    let mut container = json!({"name": "idle", "image": image::PAUSE});
    container["securityContext"] = nodes::restricted();
    let pod = json!({"terminationGracePeriodSeconds": 2, "containers": [container]});
    let spec = json!({
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    });
    let mut deployment = object("apps/v1 Deployment", "shop-entity-operator", kafka, &spec);
    deployment["metadata"]["labels"]["strimzi.io/name"] = json!("shop-entity-operator");
    deployment
}

/// Creates the pods that the StrimziPodSets list, and deletes the others that they select.
pub(super) fn reconcile_pods(fixture: &Fixture<'_>) -> Result<()> {
    let all = list(fixture, "pods,strimzipodsets")?;
    let pods = || all.iter().filter(|it| it["kind"] == "Pod");
    for set in all.iter().filter(|it| it["kind"] == "StrimziPodSet") {
        let listed = || items(&set["spec"]["pods"]);
        for pod in listed().filter(|pod| !pods().any(|it| name(it) == name(pod))) {
            let mut pod = pod.clone();
            pod["metadata"]["ownerReferences"] = json!([owner(set, true)]);
            fixture.apply(&pod.to_string())?;
        }
        let pool = |it: &Value| it["metadata"]["labels"][POOL_NAME].clone();
        for pod in pods().filter(|it| pool(it) == pool(set)) {
            let is_stopping = !pod["metadata"]["deletionTimestamp"].is_null();
            if !is_stopping && !listed().any(|it| name(it) == name(pod)) {
                fixture.kubectl(&["delete", "pod", name(pod), "--wait=false"])?;
            }
        }
    }
    Ok(())
}

fn create(fixture: &Fixture<'_>, objects: &[Value]) -> Result<()> {
    fixture.apply(&json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string())
}

/// The labels that select all nodes.
fn selector() -> Value {
    json!({
        "strimzi.io/cluster": "shop", "strimzi.io/kind": "Kafka", "strimzi.io/name": "shop-kafka",
    })
}

/// An object of the nodes, which belongs to the Kafka or to a pool. `kind` starts with its version.
fn object(kind: &str, object_name: &str, parent: &Value, spec: &Value) -> Value {
    let (version, kind) = kind.split_once(' ').unwrap_or(("v1", kind));
    let mut labels = selector();
    labels["app.kubernetes.io/instance"] = json!("shop");
    labels["app.kubernetes.io/managed-by"] = json!("strimzi-cluster-operator");
    if parent["kind"] == "KafkaNodePool" {
        labels[POOL_NAME] = json!(name(parent));
    }
    let metadata =
        json!({"name": object_name, "labels": labels, "ownerReferences": [owner(parent, false)]});
    let field = if ["ConfigMap", "Secret"].contains(&kind) { "data" } else { "spec" };
    json!({"apiVersion": version, "kind": kind, "metadata": metadata, field: spec})
}

fn owner(parent: &Value, is_controller: bool) -> Value {
    json!({
        "apiVersion": parent["apiVersion"], "kind": parent["kind"], "name": name(parent),
        "uid": parent["metadata"]["uid"], "controller": is_controller,
    })
}

fn has_certificate(user: &Value) -> bool {
    user["spec"]["authentication"]["type"] == "tls"
}

fn name(object: &Value) -> &str {
    text(object, "/metadata/name")
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
