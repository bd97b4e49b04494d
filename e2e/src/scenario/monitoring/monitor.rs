//! The chart's PodMonitor for clusters, turned into the configuration that the Prometheus Operator
//! makes of it.

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::Target;
use serde_json::{Map, Value, json};

use crate::scenario::context::Stage;

/// How labels begin that hold what Kubernetes says of a pod. Prometheus drops them in the end.
const FOUND: &str = "__meta_kubernetes";

/// The pods of this scenario that a monitor selects.
pub(super) fn targets(stage: &Stage<'_>, monitor: &Value) -> Result<Vec<Target>> {
    let expression = &monitor["spec"]["selector"]["matchExpressions"][0];
    let label = expression["key"].as_str().context("the monitor selects no pods")?;
    let listed = stage.kubectl(&["get", "pods", "-l", label, "-o", "json"])?;
    let listed: Value = serde_json::from_str(&listed)?;
    let relabelings = relabelings(&monitor["spec"]);
    let target = |pod: &Value| -> Result<Target> {
        Ok(Target {
            address: address(pod, &monitor["spec"]["podMetricsEndpoints"][0]["port"])?,
            labels: found(pod),
            relabelings: relabelings.clone(),
            namespace: stage.namespace.clone(),
        })
    };
    list(&listed["items"]).map(target).collect()
}

/// Where a pod has the port of this name.
fn address(pod: &Value, name: &Value) -> Result<String> {
    let containers = list(&pod["spec"]["containers"]);
    let mut ports = containers.flat_map(|container| list(&container["ports"]));
    let port = ports.find(|port| port["name"] == *name).context(format!("no port {name}"))?;
    let host = pod["status"]["podIP"].as_str().context("a pod without an address")?;
    Ok(format!("{host}:{}", port["containerPort"]))
}

/// What Prometheus finds out about a pod, as far as monitors use it.
fn found(pod: &Value) -> Map<String, Value> {
    let metadata = &pod["metadata"];
    let labels = metadata["labels"].as_object().into_iter().flatten();
    let labels = labels.map(|(name, value)| (format!("pod_label_{}", sanitized(name)), value));
    let others = [
        ("namespace", &metadata["namespace"]),
        ("pod_name", &metadata["name"]),
        ("pod_node_name", &pod["spec"]["nodeName"]),
        ("pod_container_name", &pod["spec"]["containers"][0]["name"]),
    ];
    let others = others.map(|(name, value)| (name.to_owned(), value));
    let all = labels.chain(others);
    all.map(|(name, value)| (format!("{FOUND}_{name}"), value.clone())).collect()
}

/// What each monitor gets, and then its own.
fn relabelings(spec: &Value) -> Vec<Value> {
    let mut all = vec![
        copy("namespace", "namespace"),
        copy("pod_container_name", "container"),
        copy("pod_name", "pod"),
    ];
    let of_pods = list(&spec["podTargetLabels"]).filter_map(Value::as_str).map(sanitized);
    all.extend(of_pods.map(|label| copy(&format!("pod_label_{label}"), &label)));
    all.extend(list(&spec["podMetricsEndpoints"][0]["relabelings"]).map(in_prometheus));
    all
}

fn copy(from: &str, to: &str) -> Value {
    json!({"source_labels": [format!("{FOUND}_{from}")], "target_label": to})
}

/// `targetLabel` of a monitor is `target_label` of Prometheus.
fn in_prometheus(relabeling: &Value) -> Value {
    let members = relabeling.as_object().into_iter().flatten();
    let members = members.map(|(name, value)| (in_snake_case(name), value.clone()));
    Value::Object(members.collect())
}

fn in_snake_case(name: &str) -> String {
    let mut text = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() {
            text.push('_');
        }
        text.push(letter.to_ascii_lowercase());
    }
    text
}

/// A label of Kubernetes as one of Prometheus.
fn sanitized(label: &str) -> String {
    label.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_")
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_labels_of_a_monitor_are_those_of_prometheus() {
        let own = json!({"sourceLabels": ["a"], "targetLabel": "b", "replacement": "$1-c"});
        let all = relabelings(&json!({
            "podTargetLabels": ["kafka.example/cluster"],
            "podMetricsEndpoints": [{"port": "http", "relabelings": [own]}],
        }));
        let expected = [
            json!({
                "source_labels": ["__meta_kubernetes_pod_label_kafka_example_cluster"],
                "target_label": "kafka_example_cluster",
            }),
            json!({"source_labels": ["a"], "target_label": "b", "replacement": "$1-c"}),
        ];
        assert_eq!(all[3..], expected);
    }
}
