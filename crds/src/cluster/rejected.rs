//! Fields that the schema declares only to reject them.
//!
//! Helm and other clients without strict field validation let the API server prune unknown fields.
//! Pruning one of these Strimzi fields or common misspellings would leave a listener more open than
//! its manifest suggests. Declared fields are validated instead of pruned.

use serde_json::{Value, json};

/// The type of a rejected field. The API server allows rules only on fields with a type, and
/// rejects a value of another type by itself.
#[derive(Clone, Copy)]
enum FieldType {
    Boolean,
    Object,
    Objects,
    Strings,
}

/// Name, type, and what to do instead.
type Field = (&'static str, FieldType, &'static str);

const USE_TLS: &str = "set tls: true on the listener";
const USE_AUTHENTICATION: &str = "set tls: true and authentication on the listener";
const USE_ACLS: &str = "the acls of KafkaUsers apply on every listener with authentication";
const USE_NETWORK_POLICY: &str = "list namespaces and IP ranges in networkPolicy of the listener";

const SPEC_FIELDS: &[Field] = &[
    ("authentication", FieldType::Object, USE_AUTHENTICATION),
    ("kafka", FieldType::Object, "convert Strimzi resources with barnabas import-strimzi"),
    ("networkPolicyPeers", FieldType::Objects, USE_NETWORK_POLICY),
    ("quotas", FieldType::Object, "use defaultUserQuotas, or quotas of a KafkaUser"),
    ("tls", FieldType::Boolean, USE_TLS),
];

const LISTENER_FIELDS: &[Field] = &[
    ("auth", FieldType::Object, USE_AUTHENTICATION),
    ("authentification", FieldType::Object, USE_AUTHENTICATION),
    ("authorization", FieldType::Object, USE_ACLS),
    (
        "configuration",
        FieldType::Object,
        "use networkPolicy for loadBalancerSourceRanges, and certificate for brokerCertChainAndKey",
    ),
    ("loadBalancerSourceRanges", FieldType::Strings, USE_NETWORK_POLICY),
    ("networkPolicies", FieldType::Strings, USE_NETWORK_POLICY),
    ("networkPolicyPeers", FieldType::Objects, USE_NETWORK_POLICY),
    ("sasl", FieldType::Object, USE_AUTHENTICATION),
    ("ssl", FieldType::Boolean, USE_TLS),
];

/// Adds the rejected fields to the schema of a KafkaCluster.
pub(crate) fn declare_rejected_fields(schema: &mut Value) {
    let spec = &mut schema["properties"]["spec"];
    declare(spec, SPEC_FIELDS);
    declare(&mut spec["properties"]["listeners"]["items"], LISTENER_FIELDS);
}

fn declare(object: &mut Value, fields: &[Field]) {
    // With strict validation, unknown fields inside would be reported instead of the rule.
    let anything = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    for (name, field_type, advice) in fields {
        let mut field = match field_type {
            FieldType::Boolean => json!({"type": "boolean"}),
            FieldType::Object => anything.clone(),
            FieldType::Objects => json!({"type": "array", "items": anything}),
            FieldType::Strings => json!({"type": "array", "items": {"type": "string"}}),
        };
        field["description"] = json!(format!("Not supported: {advice}."));
        let message = format!("{name} is not supported here: {advice}");
        // Charts render `false` and `[]` for disabled features. These values are safe to ignore.
        let rule = match field_type {
            FieldType::Boolean => "self == false",
            FieldType::Object => "false",
            FieldType::Objects | FieldType::Strings => "size(self) == 0",
        };
        field["x-kubernetes-validations"] = json!([{"rule": rule, "message": message}]);
        object["properties"][*name] = field;
    }
}
