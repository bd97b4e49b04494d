//! A KafkaCluster, out of a Kafka and its KafkaNodePools. Pure.

use serde_json::{Value, json};

use super::configs::{BROKER, configs};
use super::listeners::listeners;
use super::names::cluster_name;
use super::object::{Object, put};
use super::pools::node_pools;
use super::user::principal;

/// The principals that may do everything. `None` if all may, since there is no access control.
pub(super) fn super_users(kafka: &mut Object, users: &[Object]) -> Option<Vec<String>> {
    let path = "/spec/kafka/authorization";
    if !kafka.has(path) {
        return None;
    }
    kafka.says(&format!("{path}/type"), "simple");
    let path = format!("{path}/superUsers");
    let given = kafka.take(&path);
    let names = given.as_array().into_iter().flatten().filter_map(Value::as_str);
    let names: Vec<String> = names.map(str::to_owned).collect();
    for name in &names {
        if !users.iter().any(|user| user.cluster == kafka.name && principal(user) == *name) {
            let text = "left out: no KafkaUser logs in with this name (`CN=` is for certificates). \
                        Create one with all rights if it is needed";
            kafka.note(&path, &json!(name), text);
        }
    }
    Some(names)
}

/// The spec of ours, or why there is none.
pub(super) fn spec(
    kafka: &mut Object,
    pools: &mut [Object],
    is_authorized: bool,
) -> Result<Value, String> {
    kafka.says("/metadata/annotations/strimzi.io~1kraft", "enabled");
    let has_pools = kafka.says("/metadata/annotations/strimzi.io~1node-pools", "enabled");
    if has_pools && pools.is_empty() {
        let text = "has the annotation strimzi.io/node-pools: its KafkaNodePools have to be in \
                    the input";
        return Err(text.to_owned());
    }
    let name = cluster_name(&kafka.name);
    if name != kafka.name {
        kafka.remark(&format!("becomes the KafkaCluster {name}: its name has to be shorter"));
    }
    let pools = node_pools(kafka, pools, &name)?;
    let listeners = listeners(kafka, is_authorized);
    if listeners.is_empty() {
        return Err("has no list of listeners: add spec.kafka.listeners to the input".to_owned());
    }
    let mut spec = json!({"nodePools": pools, "listeners": listeners});
    if let Some(label) = kafka.text("/spec/kafka/rack/topologyKey") {
        kafka.says("/spec/kafka/rack/type", "topology-label");
        spec["rack"] = json!({"topologyKey": label});
    }
    put(&mut spec, "config", configs(kafka, "/spec/kafka/config", BROKER));
    kafka.remark(
        "clients get new addresses, which `status.listeners` of the KafkaCluster has, and brokers \
         new authorities, which the Secrets of KafkaUsers have",
    );
    Ok(spec)
}
