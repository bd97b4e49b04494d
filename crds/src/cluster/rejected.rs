//! Fields that the schema declares only to reject them.
//!
//! Helm and other clients without strict field validation let the API server prune unknown fields.
//! Without one of these, known from Strimzi or a usual misspelling, a listener would be more open
//! than its manifest suggests. The API server validates a declared field instead of pruning it.

use serde_json::{Value, json};

/// The type of a rejected field. The API server allows rules only on fields with a type, and
/// rejects a value of another type by itself.
#[derive(Clone, Copy)]
enum Shape {
    Boolean,
    Object,
    Objects,
    Strings,
}

/// Name, type, and what to do instead.
type Field = (&'static str, Shape, &'static str);

const USE_TLS: &str = "set tls: true on the listener";
const USE_AUTHENTICATION: &str = "set tls: true and authentication on the listener";
const USE_ACLS: &str = "the acls of KafkaUsers apply on every listener with authentication";
const USE_NETWORK_POLICY: &str = "list namespaces and IP ranges in networkPolicy of the listener";

const OF_SPEC: &[Field] = &[
    ("authentication", Shape::Object, USE_AUTHENTICATION),
    ("authorization", Shape::Object, USE_ACLS),
    ("kafka", Shape::Object, "convert Strimzi resources with barnabas import-strimzi"),
    ("networkPolicyPeers", Shape::Objects, USE_NETWORK_POLICY),
    ("quotas", Shape::Object, "use defaultUserQuotas, or quotas of a KafkaUser"),
    ("tls", Shape::Boolean, USE_TLS),
];

const OF_LISTENER: &[Field] = &[
    ("auth", Shape::Object, USE_AUTHENTICATION),
    ("authentification", Shape::Object, USE_AUTHENTICATION),
    ("authorization", Shape::Object, USE_ACLS),
    (
        "configuration",
        Shape::Object,
        "use networkPolicy for loadBalancerSourceRanges, and certificate for brokerCertChainAndKey",
    ),
    ("loadBalancerSourceRanges", Shape::Strings, USE_NETWORK_POLICY),
    ("networkPolicies", Shape::Strings, USE_NETWORK_POLICY),
    ("networkPolicyPeers", Shape::Objects, USE_NETWORK_POLICY),
    ("sasl", Shape::Object, USE_AUTHENTICATION),
    ("ssl", Shape::Boolean, USE_TLS),
];

/// Adds the rejected fields to the schema of a KafkaCluster.
pub(crate) fn declare_rejected_fields(schema: &mut Value) {
    let spec = &mut schema["properties"]["spec"];
    declare(spec, OF_SPEC);
    declare(&mut spec["properties"]["listeners"]["items"], OF_LISTENER);
}

fn declare(object: &mut Value, fields: &[Field]) {
    // With strict validation, unknown fields inside would be reported instead of the rule.
    let anything = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    for (name, shape, advice) in fields {
        let mut field = match shape {
            Shape::Boolean => json!({"type": "boolean"}),
            Shape::Object => anything.clone(),
            Shape::Objects => json!({"type": "array", "items": anything}),
            Shape::Strings => json!({"type": "array", "items": {"type": "string"}}),
        };
        field["description"] = json!(format!("Not supported: {advice}."));
        let message = format!("{name} is not supported here: {advice}");
        // Charts render `false` and `[]` for features that are off. Ignoring these opens nothing.
        let rule = match shape {
            Shape::Boolean => "self == false",
            Shape::Object => "false",
            Shape::Objects | Shape::Strings => "size(self) == 0",
        };
        field["x-kubernetes-validations"] = json!([{"rule": rule, "message": message}]);
        object["properties"][*name] = field;
    }
}
