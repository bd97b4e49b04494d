//! The Kafka Connect part of the support bundle.
//!
//! A plugin may keep a credential under any config name, and may log it. So all config values are
//! hidden, and the workers' logs are not collected.

use std::cmp::Reverse;

use barnabas_crds::connect::config_text;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::archive::Archive;
use super::json;
use super::resources::{self, HIDDEN};
use crate::error::Error;
use crate::kubernetes::{
    ConnectResources, KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR, Namespace,
};

const CONFIG_PATHS: [&str; 3] =
    ["/spec/config", "/spec/mirrorMaker/sourceConfig", "/spec/mirrorMaker/checkpointConfig"];
/// Shorter values, such as `true`, also occur in messages by chance.
const QUOTED_BYTES_MIN: usize = 6;

/// Adds the kinds that have resources or could not be listed, and the workers' pods.
pub(super) async fn add(namespace: &Namespace, found: &ConnectResources, archive: &mut Archive) {
    for kind in [KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR] {
        let all: Vec<DynamicObject> = found.of_kind(kind).cloned().collect();
        let content = match found.gaps.iter().find(|gap| gap.0 == kind) {
            Some((_, cause)) => Err(Error::Failed(cause.clone())),
            None if all.is_empty() => continue,
            None => Ok(json(&all, resource)),
        };
        let file = format!("kubernetes/{}s.json", kind.name.to_lowercase());
        archive.add(&file, &format!("the {}s, without config values", kind.name), content);
    }
    for name in found.of_kind(KAFKA_CONNECT).map(ResourceExt::name_any) {
        let pods = namespace.worker_pods(&name).await.map(|pods| json(&pods, worker));
        archive.add(&format!("kubernetes/pods-{name}-connect.json"), "pods: Connect workers", pods);
    }
}

/// Redacts an Event. The message is hidden if it is about a Connect resource whose configs are
/// unknown.
pub(super) fn event(event: &DynamicObject, found: &ConnectResources) -> Value {
    let mut redacted = resources::event(event);
    let about = &event.data["involvedObject"];
    if [KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR].iter().any(|it| about["kind"] == it.name) {
        let mut all = found.all.iter();
        match all.find(|(kind, it)| about["kind"] == kind.name && about["name"] == it.name_any()) {
            Some((_, owner)) => hide_quoted(&mut redacted, &config_values(owner)),
            None => redacted["message"] = json!(HIDDEN),
        }
    }
    redacted
}

fn resource(object: &DynamicObject) -> Value {
    let mut redacted = resources::custom_resource(object);
    for path in CONFIG_PATHS {
        let configs = redacted.pointer_mut(path).and_then(Value::as_object_mut);
        configs.into_iter().flatten().for_each(|(_, value)| *value = json!(HIDDEN));
    }
    hide_quoted(&mut redacted["status"], &config_values(object));
    redacted
}

/// A container's termination message is the end of its log.
fn worker(pod: &DynamicObject) -> Value {
    let mut redacted = resources::pod(pod);
    let containers = redacted["status"]["containerStatuses"].as_array_mut();
    for container in containers.into_iter().flatten() {
        for path in ["/state/terminated/message", "/lastState/terminated/message"] {
            if let Some(message) = container.pointer_mut(path) {
                *message = json!(HIDDEN);
            }
        }
    }
    redacted
}

/// Longest first, because one value may contain another.
fn config_values(object: &DynamicObject) -> Vec<String> {
    let configs = CONFIG_PATHS.iter().filter_map(|path| object.data.pointer(path)?.as_object());
    let mut values: Vec<String> = configs.flatten().filter_map(|it| config_text(it.1)).collect();
    values.retain(|value| value.len() >= QUOTED_BYTES_MIN);
    values.sort_by_key(|value| Reverse(value.len()));
    values
}

/// Removes config values from the messages and errors in `value`.
fn hide_quoted(value: &mut Value, values: &[String]) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                match member {
                    Value::String(text) if name == "message" || name == "error" => {
                        values.iter().for_each(|it| *text = text.replace(it, HIDDEN));
                    }
                    other => hide_quoted(other, values),
                }
            }
        }
        Value::Array(all) => all.iter_mut().for_each(|it| hide_quoted(it, values)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(value: Value) -> DynamicObject {
        serde_json::from_value(value).unwrap()
    }

    fn connector() -> DynamicObject {
        object(json!({
            "metadata": {"name": "orders"},
            "spec": {
                "class": "a.B",
                "config": {"url": "db://u:hunter2@h", "pin": 1234},
                "mirrorMaker": {"sourceConfig": {"a": "hunter2"}, "checkpointConfig": {"b": 1234}},
            },
            "status": {"tasks": [{"error": "cannot reach db://u:hunter2@h today"}]},
        }))
    }

    #[test]
    fn hides_all_config_values_and_their_quotes() {
        let redacted = resource(&connector());
        let text = redacted.to_string();
        assert!(!text.contains("hunter2") && !text.contains("1234"), "{text}");
        assert_eq!(redacted["spec"]["config"], json!({"url": HIDDEN, "pin": HIDDEN}));
        assert_eq!(redacted["spec"]["class"], "a.B");
        assert_eq!(redacted["status"]["tasks"][0]["error"], "cannot reach [hidden] today");
    }

    #[test]
    fn hides_config_values_in_events() {
        let found =
            ConnectResources { all: vec![(KAFKA_CONNECTOR, connector())], gaps: Vec::new() };
        let message = |kind: &str, name: &str| {
            let about = json!({"kind": kind, "name": name});
            let it = json!({"metadata": {}, "involvedObject": about, "message": "is hunter2"});
            event(&object(it), &found)["message"].clone()
        };
        assert_eq!(message("KafkaConnector", "orders"), "is [hidden]");
        assert_eq!(message("KafkaMirror", "deleted"), HIDDEN);
        assert_eq!(message("KafkaTopic", "orders"), "is hunter2");
    }

    #[test]
    fn hides_log_tail_of_worker() {
        let container = json!({"lastState": {"terminated": {"exitCode": 1, "message": "hunter2"}}});
        let pod = object(json!({"metadata": {}, "status": {"containerStatuses": [container]}}));
        let shown = &worker(&pod)["status"]["containerStatuses"][0]["lastState"]["terminated"];
        assert_eq!(*shown, json!({"exitCode": 1, "message": HIDDEN}));
    }
}
