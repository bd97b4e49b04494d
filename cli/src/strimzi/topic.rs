//! Converts a Strimzi KafkaTopic. No I/O.

use barnabas_crds::config::topic::CONFIGS;
use serde_json::{Value, json};

use super::configs::{configs, integer};
use super::names::cluster_name;
use super::object::{Object, put};

const MIN_IN_SYNC: &str = "min.insync.replicas";

/// Builds the KafkaTopic spec, or explains why the topic is skipped.
pub(crate) fn spec(topic: &mut Object) -> Result<Value, &'static str> {
    if topic.take_if("/metadata/annotations/strimzi.io~1managed", "false") {
        return Err("left out: not managed by Strimzi");
    }
    let name = topic.take_string("/spec/topicName").filter(|name| *name != topic.name);
    if name.as_ref().is_some_and(|name| name.starts_with("__")) {
        return Err("left out: internal topic");
    }
    let mut spec = json!({"clusterRef": {"name": cluster_name(&topic.cluster)}});
    put(&mut spec, "topicName", json!(name));
    put(&mut spec, "partitions", topic.take_clamped_int("/spec/partitions", 1, 100_000));
    let replicas = topic.take_clamped_int("/spec/replicas", 1, 1000);
    let mut config = configs(topic, "/spec/config", CONFIGS);
    let in_sync = config.get(MIN_IN_SYNC).and_then(integer);
    if replicas.as_i64().is_some_and(|replicas| in_sync > Some(replicas)) {
        let value = config.as_object_mut().and_then(|config| config.remove(MIN_IN_SYNC));
        let text = "left out: exceeds the replica count, which would block producers";
        topic.note(&format!("/spec/config/{MIN_IN_SYNC}"), &json!(value), text);
    }
    put(&mut spec, "replicas", replicas);
    put(&mut spec, "config", config);
    Ok(spec)
}
