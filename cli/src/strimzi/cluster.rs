//! Converts a Kafka and its KafkaNodePools to a KafkaCluster. No I/O.

use barnabas_crds::config::broker;
use serde_json::{Value, json};

use super::configs::configs;
use super::listeners::listeners;
use super::names::cluster_name;
use super::object::{Object, put};
use super::pools::node_pools;
use super::tiered_storage::tiered_storage;
use super::user::principal;

/// The configs that are 1 in Strimzi unless they are set, with the operator's defaults.
const ONE_BY_DEFAULT: [(&str, u8); 2] = [(REPLICAS, 3), ("min.insync.replicas", 2)];
pub(super) const REPLICAS: &str = "default.replication.factor";

/// Returns the super users, or `None` if the cluster does not use authorization.
pub(super) fn super_users(kafka: &mut Object, users: &[Object]) -> Option<Vec<String>> {
    let path = "/spec/kafka/authorization";
    if !kafka.has(path) {
        return None;
    }
    kafka.take_if(&format!("{path}/type"), "simple");
    let path = format!("{path}/superUsers");
    let given = kafka.take(&path);
    let names = given.as_array().into_iter().flatten().filter_map(Value::as_str);
    let names: Vec<String> = names.map(str::to_owned).collect();
    for name in &names {
        if !users.iter().any(|user| user.cluster == kafka.name && principal(user) == *name) {
            let text = "left out: no KafkaUser has this principal (`CN=` is for certificates). If \
                 needed, create a KafkaUser with full access";
            kafka.note(&path, &json!(name), text);
        }
    }
    Some(names)
}

/// Builds the KafkaCluster spec, or explains why the cluster cannot be converted.
pub(crate) fn spec(
    kafka: &mut Object,
    pools: &mut [Object],
    is_authorized: bool,
) -> Result<Value, String> {
    kafka.take_if("/metadata/annotations/strimzi.io~1kraft", "enabled");
    let has_pools = kafka.take_if("/metadata/annotations/strimzi.io~1node-pools", "enabled");
    if has_pools && pools.is_empty() {
        let text = "has the annotation strimzi.io/node-pools: its KafkaNodePools have to be in \
                    the input";
        return Err(text.to_owned());
    }
    let name = cluster_name(&kafka.name);
    if name != kafka.name {
        kafka
            .note_resource(&format!("becomes the KafkaCluster {name}: its name has to be shorter"));
    }
    let listeners = listeners(kafka, pools, is_authorized);
    let pools = node_pools(kafka, pools, &name)?;
    if listeners.is_empty() {
        return Err("has no list of listeners: add spec.kafka.listeners to the input".to_owned());
    }
    let mut spec = json!({"nodePools": pools, "listeners": listeners});
    if let Some(label) = kafka.take_string("/spec/kafka/rack/topologyKey") {
        kafka.take_if("/spec/kafka/rack/type", "topology-label");
        spec["rack"] = json!({"topologyKey": label});
    }
    put(&mut spec, "tieredStorage", tiered_storage(kafka, &name));
    put(&mut spec, "config", configs(kafka, "/spec/kafka/config", &broker::CONFIGS));
    for (name, recommended) in ONE_BY_DEFAULT {
        if spec["config"][name].is_null() {
            spec["config"][name] = json!(1);
            let text = format!(
                "stays 1, as in Strimzi, also for the topics of Connect and mirrors. With three \
                 brokers and enough disk space, {recommended} is safer"
            );
            kafka.note_for_copy(&format!("/spec/kafka/config/{name}"), &Value::Null, &text);
        }
    }
    kafka.note_for_copy(
        "",
        &Value::Null,
        "addresses and CAs change: see `status.listeners` of the KafkaCluster for the addresses, \
         and the KafkaUser Secrets for the CA certificates",
    );
    Ok(spec)
}
