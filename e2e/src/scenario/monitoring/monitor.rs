//! Converts the chart's PodMonitor to a scrape config, as the Prometheus Operator does.

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::ScrapeTarget;
use serde_json::{Map, Value, json};

use crate::scenario::context::Fixture;

/// Prefix of Kubernetes discovery labels, which Prometheus drops after relabeling.
const META_PREFIX: &str = "__meta_kubernetes";

/// The pods of this scenario that a monitor selects.
pub(super) fn targets(fixture: &Fixture<'_>, monitor: &Value) -> Result<Vec<ScrapeTarget>> {
    let expression = &monitor["spec"]["selector"]["matchExpressions"][0];
    let label = expression["key"].as_str().context("the monitor selects no pods")?;
    let listed = fixture.kubectl(&["get", "pods", "-l", label, "-o", "json"])?;
    let listed: Value = serde_json::from_str(&listed)?;
    let relabelings = relabelings(&monitor["spec"]);
    let target = |pod: &Value| -> Result<ScrapeTarget> {
        Ok(ScrapeTarget {
            address: address(pod, &monitor["spec"]["podMetricsEndpoints"][0]["port"])?,
            labels: discovery_labels(pod),
            relabelings: relabelings.clone(),
            namespace: fixture.namespace.clone(),
        })
    };
    list(&listed["items"]).map(target).collect()
}

/// Returns the address of a pod's named port.
fn address(pod: &Value, name: &Value) -> Result<String> {
    let containers = list(&pod["spec"]["containers"]);
    let mut ports = containers.flat_map(|container| list(&container["ports"]));
    let port = ports.find(|port| port["name"] == *name).context(format!("no port {name}"))?;
    let host = pod["status"]["podIP"].as_str().context("a pod without an address")?;
    Ok(format!("{host}:{}", port["containerPort"]))
}

/// Returns the discovery labels that monitors use.
fn discovery_labels(pod: &Value) -> Map<String, Value> {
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
    all.map(|(name, value)| (format!("{META_PREFIX}_{name}"), value.clone())).collect()
}

/// Returns the default relabelings, then the monitor's own.
fn relabelings(spec: &Value) -> Vec<Value> {
    let mut all = vec![
        copy("namespace", "namespace"),
        copy("pod_container_name", "container"),
        copy("pod_name", "pod"),
    ];
    let pod_labels = list(&spec["podTargetLabels"]).filter_map(Value::as_str).map(sanitized);
    all.extend(pod_labels.map(|label| copy(&format!("pod_label_{label}"), &label)));
    all.extend(list(&spec["podMetricsEndpoints"][0]["relabelings"]).map(to_relabel_config));
    all
}

fn copy(from: &str, to: &str) -> Value {
    json!({"source_labels": [format!("{META_PREFIX}_{from}")], "target_label": to})
}

/// Converts keys such as `targetLabel` to Prometheus's `target_label`.
fn to_relabel_config(relabeling: &Value) -> Value {
    let members = relabeling.as_object().into_iter().flatten();
    let members = members.map(|(name, value)| (to_snake_case(name), value.clone()));
    Value::Object(members.collect())
}

fn to_snake_case(name: &str) -> String {
    let mut text = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() {
            text.push('_');
        }
        text.push(letter.to_ascii_lowercase());
    }
    text
}

/// Converts a Kubernetes label name to a Prometheus one.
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
    fn converts_monitor_relabelings() {
        let custom = json!({"sourceLabels": ["a"], "targetLabel": "b", "replacement": "$1-c"});
        let all = relabelings(&json!({
            "podTargetLabels": ["kafka.example/cluster"],
            "podMetricsEndpoints": [{"port": "http", "relabelings": [custom]}],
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
