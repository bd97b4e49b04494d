//! Fixtures: the KafkaConnect `cdc` in the tenant namespace `shop`.

use barnabas_crds::KafkaConnect;
use barnabas_crds::connect::{ConnectNames, ConnectStorage};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::context::Defaults;
use crate::tenant::{Grant, tenant};

pub(super) fn names() -> ConnectNames {
    ConnectNames { namespace: "shop".to_owned(), name: "cdc".to_owned() }
}

pub(super) fn defaults() -> Defaults {
    Defaults { image: "apache/kafka:1".to_owned(), assigned_users: false, operator_namespace: None }
}

/// A resource in the namespace `shop`, whose spec is `base` with the merge patch `changes`.
pub(super) fn resource<K: DeserializeOwned>(
    kind: &str,
    name: &str,
    mut base: Value,
    changes: &Value,
) -> K {
    json_patch::merge(&mut base, changes);
    let metadata = json!({"name": name, "namespace": "shop", "uid": name, "generation": 1});
    let version = "kafka.barnabas.dev/v1alpha1";
    let object = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": base});
    serde_json::from_value(object).unwrap()
}

pub(super) fn connect(changes: &Value) -> KafkaConnect {
    let base = json!({"clusterRef": {"name": "events", "namespace": "kafka"}});
    resource("KafkaConnect", "cdc", base, changes)
}

/// A grant with Connect, changed by a merge patch for the KafkaTenant's spec.
pub(super) fn grant(changes: &Value) -> Grant {
    let mut spec = json!({"connect": {"maxReplicas": 3, "images": ["ok/*"], "secrets": ["db*"]}});
    json_patch::merge(&mut spec, changes);
    Grant::new(tenant("teams", &spec), "shop")
}

pub(super) fn storage() -> ConnectStorage {
    ConnectStorage {
        group_id: "shop.cdc-connect".to_owned(),
        config_topic: "shop.cdc-connect-configs".to_owned(),
        offset_topic: "shop.cdc-connect-offsets".to_owned(),
        status_topic: "shop.cdc-connect-status".to_owned(),
    }
}
