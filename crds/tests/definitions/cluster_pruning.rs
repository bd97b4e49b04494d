//! Helm lets the API server prune unknown fields. That must not open a listener unnoticed.

use serde_json::{Value, json};

use crate::support;

/// Why a KafkaCluster with `fields` added at `place` is rejected after pruning.
fn rejections(place: &str, fields: &Value) -> String {
    let mut cluster = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaCluster",
        "metadata": {"name": "events"},
        "spec": {
            "nodePools": [{"name": "brokers", "storage": {"size": "1Gi"}}],
            "listeners": [{"name": "clients", "port": 9092}],
        },
    });
    let object = cluster.pointer_mut(place).unwrap().as_object_mut().unwrap();
    object.extend(fields.as_object().unwrap().clone());
    let crds = barnabas_crds::definitions();
    let crd = crds.iter().find(|crd| crd.spec.names.kind == "KafkaCluster").unwrap();
    let schema = crd.spec.versions[0].schema.as_ref().unwrap();
    let schema = serde_json::to_value(schema.open_api_v3_schema.as_ref().unwrap()).unwrap();
    prune(&schema["properties"]["spec"], &mut cluster["spec"]);
    support::refusals(&crds, &cluster, None).join("\n")
}

/// Removes the fields that the schema does not declare.
fn prune(schema: &Value, value: &mut Value) {
    match value {
        Value::Object(fields) if schema.get("additionalProperties").is_none() => {
            fields.retain(|name, _| schema["properties"].get(name).is_some());
            for (name, field) in fields {
                prune(&schema["properties"][name], field);
            }
        }
        Value::Array(items) => {
            for item in items {
                prune(&schema["items"], item);
            }
        }
        _ => {}
    }
}

#[test]
fn a_listener_that_pruning_would_open_is_rejected() {
    let expression = json!({"key": "team", "operator": "In", "values": ["shop"]});
    let peers = json!([{"namespaceSelector": {"matchExpressions": [expression]}}]);
    let (login, ranges) = (json!({"type": "scram-sha-512"}), json!(["10.0.0.0/8"]));
    let cases = [
        (json!({"networkPolicyPeers": peers}), "in networkPolicy of the listener"),
        (json!({"networkPolicy": peers}), "must be of type"),
        (json!({"networkPolicies": ["shop"]}), "in networkPolicy of the listener"),
        (json!({"loadBalancerSourceRanges": ranges}), "in networkPolicy of the listener"),
        (json!({"configuration": {"loadBalancerSourceRanges": ranges}}), "use networkPolicy"),
        (json!({"tls": true, "auth": login}), "and authentication on the listener"),
        (json!({"tls": true, "authentification": login}), "and authentication on the listener"),
        (json!({"tls": true, "sasl": {"enabled": true}}), "and authentication on the listener"),
        (json!({"tls": true, "authentication": {"kind": "tls"}}), "type: required value"),
        (json!({"tls": true, "authentication": {"type": "oauth"}}), "unsupported value"),
        (json!({"tsl": true, "authentication": login}), "authentication needs tls: true"),
        (json!({"authorization": {"type": "simple"}}), "the acls of KafkaUsers"),
        (json!({"ssl": true}), "set tls: true"),
        (json!({"ssl": {"enabled": true}}), "must be of type"),
    ];
    for (fields, expected) in cases {
        let found = rejections("/spec/listeners/0", &fields);
        assert!(found.contains(expected), "{fields}: {found}");
    }
    assert_eq!(rejections("/spec/listeners/0", &json!({"comment": "is pruned"})), "");
}

#[test]
fn access_control_in_the_wrong_place_is_rejected() {
    let cases = [
        (json!({"authorization": {"type": "simple"}}), "the acls of KafkaUsers"),
        (json!({"authentication": {"type": "tls"}}), "and authentication on the listener"),
        (json!({"tls": true}), "set tls: true on the listener"),
        (json!({"kafka": {"authorization": {"type": "simple"}}}), "import-strimzi"),
        (json!({"networkPolicyPeers": [{"podSelector": {}}]}), "in networkPolicy of the listener"),
        (json!({"quotas": {"producerByteRate": 1024}}), "use defaultUserQuotas"),
        (json!({"defaultUserQuotas": {"producer_byte_rate": 1024}}), "has no known limit"),
    ];
    for (fields, expected) in cases {
        let found = rejections("/spec", &fields);
        assert!(found.contains(expected), "{fields}: {found}");
    }
}
