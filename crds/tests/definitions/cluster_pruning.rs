//! Helm lets the API server prune unknown fields. That must not open a listener unnoticed.

use serde_json::{Value, json};

use crate::support;

/// Returns the admission errors of a pruned KafkaCluster with `fields` added at `pointer`.
fn rejections(pointer: &str, fields: &Value) -> String {
    let mut cluster = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaCluster",
        "metadata": {"name": "events"},
        "spec": {
            "nodePools": [{"name": "brokers", "storage": {"size": "1Gi"}}],
            "listeners": [{"name": "clients", "port": 9092}],
        },
    });
    let object = cluster.pointer_mut(pointer).unwrap().as_object_mut().unwrap();
    object.extend(fields.as_object().unwrap().clone());
    support::admission_errors(&support::pruned(&cluster), None).join("\n")
}

#[test]
fn rejects_misspelled_listener_security_fields() {
    let expression = json!({"key": "team", "operator": "In", "values": ["shop"]});
    let peers = json!([{"namespaceSelector": {"matchExpressions": [expression]}}]);
    let (scram, ranges) = (json!({"type": "scram-sha-512"}), json!(["10.0.0.0/8"]));
    let cases = [
        (json!({"networkPolicyPeers": peers}), "in networkPolicy of the listener"),
        (json!({"networkPolicy": peers}), "must be of type"),
        (json!({"networkPolicies": ["shop"]}), "in networkPolicy of the listener"),
        (json!({"loadBalancerSourceRanges": ranges}), "in networkPolicy of the listener"),
        (json!({"configuration": {"loadBalancerSourceRanges": ranges}}), "use networkPolicy"),
        (json!({"tls": true, "auth": scram}), "and authentication on the listener"),
        (json!({"tls": true, "authentification": scram}), "and authentication on the listener"),
        (json!({"tls": true, "sasl": {"enabled": true}}), "and authentication on the listener"),
        (json!({"tls": true, "authentication": {"kind": "tls"}}), "type: required value"),
        (json!({"tls": true, "authentication": {"type": "custom"}}), "unsupported value"),
        (json!({"tsl": true, "authentication": scram}), "authentication needs tls: true"),
        (json!({"authorization": {"type": "simple"}}), "the acls of KafkaUsers"),
        (json!({"ssl": true}), "set tls: true"),
        (json!({"tls": true, "authenticaton": scram}), "unknown field: use only advertisedHost"),
        (json!({"networkpolicy": ["shop"]}), "unknown field"),
        (json!({"TLS": true}), "unknown field"),
        (json!({"ssl": {"enabled": true}}), "must be of type"),
    ];
    for (fields, expected) in cases {
        let errors = rejections("/spec/listeners/0", &fields);
        assert!(errors.contains(expected), "{fields}: {errors}");
    }
}

#[test]
fn rejects_misspelled_retention() {
    for pointer in ["/spec", "/spec/nodePools/0"] {
        let with = |name: &str| rejections(pointer, &json!({name: {"log.retention.ms": -1}}));
        assert_eq!(with("config"), "");
        for name in ["configs", "Config", "confg", "onfig", "confi", "cofnig", "configuration"] {
            assert!(with(name).contains("use config"), "{pointer} {name}");
        }
    }
    let with = |name: &str, backup: Value| {
        let bucket = json!({"url": "s3://kafka/events", "region": "eu-west-1", name: backup});
        rejections("/spec", &json!({"tieredStorage": bucket}))
    };
    assert!(!with("backup", json!({"generations": 288})).contains("unknown field"));
    assert!(with("backups", json!({"generations": 288})).contains("unknown field"));
    assert!(with("backup", json!({"generation": 288})).contains("unknown field"));
}

#[test]
fn rejects_misplaced_access_control_fields() {
    let cases = [
        (json!({"authorization": {"type": "simple"}}), "the acls of KafkaUsers"),
        (json!({"authentication": {"type": "tls"}}), "and authentication on the listener"),
        (json!({"authorizaton": {"type": "simple"}}), "use authorization"),
        (json!({"restProxy": {"listeners": "clients"}}), "unknown field"),
        (json!({"schemaRegistry": {"listner": "clients"}}), "unknown field"),
        (json!({"tls": true}), "set tls: true on the listener"),
        (json!({"kafka": {"authorization": {"type": "simple"}}}), "import-strimzi"),
        (json!({"networkPolicyPeers": [{"podSelector": {}}]}), "in networkPolicy of the listener"),
        (json!({"quotas": {"producerByteRate": 1024}}), "use defaultUserQuotas"),
        (json!({"defaultUserQuotas": {"producer_byte_rate": 1024}}), "has no known limit"),
    ];
    for (fields, expected) in cases {
        let errors = rejections("/spec", &fields);
        assert!(errors.contains(expected), "{fields}: {errors}");
    }
}

#[test]
fn accepts_disabled_or_empty_unsupported_fields() {
    let off = json!({"ssl": false, "networkPolicyPeers": [], "loadBalancerSourceRanges": []});
    assert_eq!(rejections("/spec/listeners/0", &off), "");
    assert_eq!(rejections("/spec", &json!({"tls": false, "networkPolicyPeers": []})), "");
}

#[test]
fn rejects_privileges_and_overrides_in_pod_templates() {
    let volumes = json!([{"name": "a", "emptyDir": {}}]);
    let mount = |name: &str, path: &str| {
        let mounts = json!([{"name": name, "mountPath": path}]);
        json!({"volumes": volumes, "volumeMounts": mounts})
    };
    let sidecar =
        |key: &str, it: Value| json!({"sidecars": [{"name": "a", "image": "a", key: it}]});
    for (template, expected) in [
        (json!({"volumes": [{"name": "a", "hostPath": {"path": "/"}}]}), "set exactly one of"),
        (json!({"env": [{"name": "NODE_ID", "value": "1"}]}), "the operator sets"),
        (json!({"securityContext": {"runAsUser": 0}}), "out of range"),
        (json!({"containerSecurityContext": {"privileged": true}}), "without privileges"),
        (sidecar("securityContext", json!({"capabilities": {"add": ["BPF"]}})), "capabilities"),
        (sidecar("volumeMounts", json!([{"name": "data", "mountPath": "/a"}])), "unknown volume"),
        (mount("tls", "/mnt/a"), "unknown volume"),
        (mount("a", "/var/lib/barnabas"), "is reserved"),
        (mount("a", "/mnt/config/a"), "is reserved"),
        (mount("a", "/mnt/../etc"), "should match"),
    ] {
        let errors = rejections("/spec/nodePools/0", &json!({"template": template}));
        assert!(errors.contains(expected), "{template}: {errors}");
    }
}
