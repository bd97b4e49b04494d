//! Misspelled fields, applied as Helm does: unknown fields are pruned before validation. Where that
//! would grant more, the resource is rejected or its status states the wider grant.

use barnabas_crds::{KafkaTenant, KafkaUser};
use serde_json::{Value, json};

use crate::admission::documents;
use crate::support;

const TENANT: &str = "
kind: KafkaTenant
spec:
  clusterRef: {name: events}
  namespaceSelector:
    matchLabels: {team: shop}
    matchExpressions: [{key: stage, operator: NotIn, values: [test]}]
  topicPrefixes: [public.]
  groupPrefixes: [shop.]
  topicConfigs: [retention.ms]
  limits: {partitions: 10, storageBytes: 1Ki}
";
const USER: &str = "
kind: KafkaUser
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [orders], operations: [Read], host: 10.0.0.1}
  - {resource: {type: Topic, name: hr., pattern: Prefixed}, operations: [All], permission: Deny}
  quotas: {producerByteRate: 100, consumerByteRate: 200}
";

/// A manifest as the API server stores it, or why it is rejected.
fn store(manifest: &str) -> Result<Value, String> {
    let mut object = documents(manifest).remove(0);
    object["apiVersion"] = json!("kafka.barnabas.dev/v1alpha1");
    object["metadata"] = json!({"name": "shop"});
    let stored = support::pruned(&object);
    let admission_errors = support::admission_errors(&stored, None);
    if admission_errors.is_empty() { Ok(stored) } else { Err(admission_errors.join("\n")) }
}

/// The `status.effectiveGrant` of a manifest, or why the API server rejects it.
fn install(manifest: &str) -> Result<Value, String> {
    let stored = store(manifest)?;
    Ok(if stored["kind"] == "KafkaTenant" {
        json!(serde_json::from_value::<KafkaTenant>(stored).unwrap().spec.effective_grant())
    } else {
        json!(serde_json::from_value::<KafkaUser>(stored).unwrap().spec.effective_grant())
    })
}

fn install_with(manifest: &str, right: &str, wrong: &str) -> Result<Value, String> {
    assert_eq!(manifest.matches(right).count(), 1, "{right}");
    install(&manifest.replace(right, wrong))
}

#[test]
fn effective_grant_includes_all_fields() {
    let tenant = json!({
        "namespaces": "team=shop,stage notin (test)",
        "topicPrefixes": ["public."],
        "groupPrefixes": ["shop."],
        "topicConfigs": "retention.ms",
        "limits": {
            "topics": "unlimited", "partitions": 10, "storageBytes": 1024,
            "producerByteRate": "unlimited", "consumerByteRate": "unlimited",
            "requestPercentage": "unlimited", "remoteStorageBytes": "unlimited",
            "storedBytes": "unlimited", "sharedProducerByteRate": "unlimited",
            "sharedConsumerByteRate": "unlimited", "sharedRequestPercentage": "unlimited",
            "connections": "unlimited", "producerIdRate": "unlimited",
            "groups": "unlimited", "transactionalIds": "unlimited",
            "schemas": "unlimited",
        },
    });
    assert_eq!(install(TENANT), Ok(tenant));
    let user = json!({
        "acls": [
            "Allow Read from 10.0.0.1 on topics orders",
            "Deny All from any host on every Topic with the prefix hr.",
        ],
        "quotas": {
            "producerByteRate": 100, "consumerByteRate": 200,
            "requestPercentage": "unlimited", "controllerMutationRate": "unlimited",
        },
    });
    assert_eq!(install(USER), Ok(user));
}

#[test]
fn rejects_misspelled_and_strimzi_fields() {
    let selector = "spec.namespaceSelector";
    for (manifest, right, wrong, expected) in [
        (TENANT, "namespaceSelector:", "namespacesSelector:", selector),
        (TENANT, "matchLabels:", "matchLabel:", selector),
        (TENANT, "matchLabels:", "matchlabels:", selector),
        (TENANT, "matchLabels: {team: shop}", "team: shop", selector),
        (TENANT, "matchLabels: {team: shop}", "matchNames: [shop]", selector),
        (TENANT, "matchExpressions:", "matchExpression:", selector),
        (TENANT, "values:", "value:", "In and NotIn need values"),
        (TENANT, "NotIn", "notin", "operator"),
        (TENANT, "[test]", "['test, dev']", "values[0]"),
        (TENANT, "partitions:", "partition:", "limits has an unknown key"),
        (TENANT, "partitions:", "maxPartitions:", "limits has an unknown key"),
        (TENANT, "storageBytes:", "storage:", "limits has an unknown key"),
        (TENANT, "storageBytes:", "producer_byte_rate:", "limits has an unknown key"),
        (USER, "permission: Deny", "type: deny", "permission: Deny"),
        (USER, "permission: Deny", "type: DENY", "permission: Deny"),
        (USER, "permission: Deny", "type: deny, permission: Allow", "permission: Deny"),
        (USER, "permission: Deny", "permission: deny", "permission"),
        (USER, "pattern: Prefixed", "patternType: prefix", "pattern: Prefixed"),
        (USER, "permission:", "effect:", "unknown field: use only groups, host, operations, perm"),
        (USER, "permission:", "permissions:", "unknown field"),
        (USER, "pattern:", "patern:", "unknown field"),
        (USER, "host:", "hosts:", "unknown field"),
        (USER, "acls:", "acl:", "unknown field"),
        (USER, "quotas:", "quota:", "unknown field"),
        (USER, "sha-512}", "sha-512, revoked: 1}", "unknown field"),
    ] {
        let error = install_with(manifest, right, wrong).expect_err(wrong);
        assert!(error.contains(expected), "{wrong}: {error}");
    }
}

#[test]
fn rejects_misspelled_retention_and_connect_access() {
    let link = "topics: ['*'], source: {bootstrapServers: 'old:9092'}, topicConfig";
    for (kind, field, value) in [
        ("KafkaTopic", "config", "{retention.ms: -1}"),
        ("KafkaClusterLink", link, "{retention.ms: -1}"),
        ("KafkaConnect", "access", "{topics: [orders]}"),
    ] {
        let with = |fields: &str| {
            store(&format!("kind: {kind}\nspec: {{clusterRef: {{name: events}}, {fields}}}"))
        };
        with(&format!("{field}: {value}")).unwrap();
        let error = with(&format!("{field}s: {value}")).unwrap_err();
        assert!(error.contains("unknown field"), "{kind}: {error}");
    }
}

#[test]
fn effective_grant_reflects_pruned_fields() {
    for (manifest, right, wrong, pointer, expected) in [
        (TENANT, "limits:", "limit:", "/limits/partitions", "unlimited"),
        (TENANT, "limits:", "quotas:", "/limits/storageBytes", "unlimited"),
        (TENANT, "partitions: 10", "partitions: null", "/limits/partitions", "unlimited"),
        (TENANT, "topicConfigs:", "topicConfig:", "/topicConfigs", "all"),
        (TENANT, "groupPrefixes:", "groupPrefix:", "/groupPrefixes/0", "public."),
        (USER, "producerByteRate:", "producer_byte_rate:", "/quotas/producerByteRate", "unlimited"),
    ] {
        let grant = install_with(manifest, right, wrong).expect(wrong);
        assert_eq!(grant.pointer(pointer), Some(&json!(expected)), "{wrong}");
    }
}

#[test]
fn empty_selector_selects_all_namespaces() {
    for selector in ["{}", "{matchLabels: {}}", "{matchLabels: null}", "{matchExpressions: []}"] {
        let spec = format!(
            "clusterRef: {{name: events}}, topicPrefixes: [a.], namespaceSelector: {selector}"
        );
        let grant = install(&format!("kind: KafkaTenant\nspec: {{{spec}}}")).unwrap();
        assert_eq!(grant["namespaces"], "all namespaces", "{selector}");
    }
}

#[test]
fn truncated_acl_keeps_permission_and_host() {
    let names: Vec<String> = (0..64).map(|index| format!("{index:x>200}")).collect();
    let grant = install_with(USER, "[orders]", &json!(names).to_string()).unwrap();
    let line = grant["acls"][0].as_str().unwrap();
    assert!(line.starts_with("Allow Read from 10.0.0.1 on") && line.ends_with("..."), "{line}");
    assert_eq!(line.len(), 512);
}
