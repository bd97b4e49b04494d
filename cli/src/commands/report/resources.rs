//! Redacts Kubernetes objects for the support bundle.
//!
//! Fields are allowlisted, because a pod's environment, arguments, annotations and any future field
//! may hold secrets.

use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::kubernetes::items;

pub(super) const HIDDEN: &str = "[hidden]";
/// Substrings that mark a Kafka config name as sensitive.
const SENSITIVE: [&str; 5] = ["password", "secret", "jaas", "token", "keystore.key"];

/// Returns the redacted metadata, spec and status of a custom resource.
pub(super) fn custom_resource(object: &DynamicObject) -> Value {
    let mut redacted = json!({
        "metadata": metadata(object),
        "spec": object.data["spec"],
        "status": object.data["status"],
    });
    // The text of a KafkaSchema describes the user's data.
    if let Some(spec) = redacted["spec"].as_object_mut() {
        spec.remove("schema");
    }
    hide_process_inputs(&mut redacted["spec"]);
    redact(&mut redacted);
    redacted
}

/// Variables and arguments can hold credentials under any name, as in a proxy's URL.
fn hide_process_inputs(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                if field.is_array() && ["env", "command", "args", "jvmOptions"].contains(&&**name) {
                    *field = json!(HIDDEN);
                }
                hide_process_inputs(field);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(hide_process_inputs),
        _ => {}
    }
}

pub(super) fn pod(pod: &DynamicObject) -> Value {
    let spec = &pod.data["spec"];
    let containers =
        items(&spec["containers"]).map(|it| select_fields(it, &["name", "image", "resources"]));
    json!({
        "metadata": metadata(pod),
        "spec": {"nodeName": spec["nodeName"], "containers": containers.collect::<Value>()},
        "status": select_fields(&pod.data["status"], &["phase", "reason", "message", "conditions",
            "podIP", "startTime", "containerStatuses"]),
    })
}

pub(super) fn event(event: &DynamicObject) -> Value {
    let fields = ["type", "reason", "message", "count", "firstTimestamp", "lastTimestamp"];
    let mut redacted = select_fields(&event.data, &fields);
    redacted["eventTime"] = event.data["eventTime"].clone();
    redacted["series"] = event.data["series"].clone();
    redacted["about"] =
        select_fields(&event.data["involvedObject"], &["kind", "namespace", "name"]);
    redacted
}

/// Whether an Event concerns a Kafka custom resource or an object created for `cluster`.
pub(super) fn is_about(event: &DynamicObject, cluster: &str) -> bool {
    let object = &event.data["involvedObject"];
    let text = |field: &str| object[field].as_str().unwrap_or_default();
    let name = text("name");
    text("kind").starts_with("Kafka")
        || name.starts_with(&format!("{cluster}-"))
        || name.contains(&format!("-{cluster}-"))
}

/// Returns the name and restart count of each container listed in `names`.
pub(super) fn containers<'a>(
    pod: &'a DynamicObject,
    names: &'a [&str],
) -> impl Iterator<Item = (&'a str, u64)> {
    let all = items(&pod.data["status"]["containerStatuses"]);
    let all = all.filter_map(|it| {
        Some((it["name"].as_str()?, it["restartCount"].as_u64().unwrap_or_default()))
    });
    all.filter(move |(name, _)| names.contains(name))
}

/// Returns the metrics port of a broker or operator container.
pub(super) fn metrics_port(pod: &DynamicObject, container: &str) -> Option<u16> {
    let container = items(&pod.data["spec"]["containers"]).find(|it| it["name"] == container)?;
    let port = items(&container["ports"]).find(|port| port["name"] == "http")?;
    u16::try_from(port["containerPort"].as_u64()?).ok()
}

fn metadata(object: &DynamicObject) -> Value {
    let metadata = &object.metadata;
    json!({
        "name": object.name_any(),
        "namespace": metadata.namespace,
        "generation": metadata.generation,
        "creationTimestamp": metadata.creation_timestamp,
        "deletionTimestamp": metadata.deletion_timestamp,
        "finalizers": metadata.finalizers,
    })
}

/// Redacts annotations and sensitive configs. A dot distinguishes config names from field names.
fn redact(value: &mut Value) {
    let is_sensitive =
        |name: &str| name.contains('.') && SENSITIVE.iter().any(|part| name.contains(part));
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                if name == "annotations" || is_sensitive(name) {
                    *member = json!(HIDDEN);
                } else {
                    redact(member);
                }
            }
        }
        Value::Array(all) => all.iter_mut().for_each(redact),
        _ => {}
    }
}

fn select_fields(object: &Value, fields: &[&str]) -> Value {
    let fields = fields.iter().map(|field| ((*field).to_owned(), object[*field].clone()));
    Value::Object(fields.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(value: Value) -> DynamicObject {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn redacts_secrets_in_custom_resources() {
        let cluster = object(json!({
            "metadata": {"name": "events", "annotations": {"last-applied": "hunter2"}},
            "spec": {
                "config": {"ssl.key.password": "hunter2", "log.retention.ms": 5},
                "nodePools": [{"template": {"metadata": {"annotations": {"a": "hunter2"}}}}],
            },
            "status": {"secretName": "events-app"},
        }));
        let redacted = custom_resource(&cluster);
        assert!(!redacted.to_string().contains("hunter2"), "{redacted}");
        assert_eq!(redacted["spec"]["config"]["log.retention.ms"], 5);
        assert_eq!(redacted["status"]["secretName"], "events-app");
    }

    #[test]
    fn omits_pod_environment_and_arguments() {
        let shown_pod = object(json!({
            "metadata": {"name": "events-brokers-0"},
            "spec": {"nodeName": "n", "containers": [{
                "name": "broker", "image": "i", "args": ["hunter2"],
                "env": [{"name": "PASSWORD", "value": "hunter2"}],
            }]},
            "status": {"phase": "Running", "containerStatuses": [
                {"name": "broker", "restartCount": 2}, {"name": "proxy", "restartCount": 0},
            ]},
        }));
        let redacted = pod(&shown_pod);
        assert!(!redacted.to_string().contains("hunter2"), "{redacted}");
        assert_eq!(redacted["spec"]["containers"][0]["image"], "i");
        let found: Vec<_> = containers(&shown_pod, &["broker"]).collect();
        assert_eq!(found, [("broker", 2)]);
    }

    #[test]
    fn finds_metrics_port_by_container() {
        let ports = json!([
            {"name": "tcp-clients", "containerPort": 9092}, {"name": "http", "containerPort": 8080},
        ]);
        let pod = object(json!({"metadata": {}, "spec": {"containers": [
            {"name": "proxy", "ports": [{"name": "http", "containerPort": 80}]},
            {"name": "broker", "ports": ports},
            {"name": "operator"},
        ]}}));
        let found = ["broker", "operator", "other"].map(|name| metrics_port(&pod, name));
        assert_eq!(found, [Some(8080), None, None]);
    }

    #[test]
    fn omits_unrelated_events() {
        let is_about = |kind: &str, name: &str| {
            let about = json!({"kind": kind, "name": name});
            is_about(&object(json!({"metadata": {}, "involvedObject": about})), "events")
        };
        assert!(is_about("Pod", "events-brokers-0"));
        assert!(is_about("PersistentVolumeClaim", "data-events-brokers-0"));
        assert!(is_about("KafkaTopic", "orders"));
        assert!(!is_about("Pod", "shop-0"));
    }

    #[test]
    fn hides_variables_and_arguments() {
        let template = json!({"env": [{"value": "hunter2"}], "sidecars": [{"args": ["hunter2"]}]});
        let spec = json!({"nodePools": [{"template": template}], "jvmOptions": ["-Da=hunter2"]});
        let redacted = custom_resource(&object(json!({"metadata": {}, "spec": spec})));
        assert!(!redacted.to_string().contains("hunter2"));
    }
}
