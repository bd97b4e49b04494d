//! Fields that the schema declares only to reject them.
//!
//! Helm and other clients without strict field validation let the API server prune unknown fields.
//! Pruning one of these Strimzi fields or common misspellings would leave a listener more open than
//! its manifest suggests, or reset the retention. Declared fields are validated instead of pruned.

use std::collections::BTreeSet;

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
type Field<'a> = (&'a str, FieldType, &'a str);

const USE_TLS: &str = "set tls: true on the listener";
const USE_AUTHENTICATION: &str = "set tls: true and authentication on the listener";
const USE_ACLS: &str = "the acls of KafkaUsers apply on every listener with authentication";
const USE_NETWORK_POLICY: &str = "list namespaces and IP ranges in networkPolicy of the listener";

const SPEC_FIELDS: &[Field<'_>] = &[
    ("authentication", FieldType::Object, USE_AUTHENTICATION),
    ("kafka", FieldType::Object, "convert Strimzi resources with barnabas import-strimzi"),
    ("networkPolicyPeers", FieldType::Objects, USE_NETWORK_POLICY),
    ("quotas", FieldType::Object, "use defaultUserQuotas, or quotas of a KafkaUser"),
    ("tls", FieldType::Boolean, USE_TLS),
];

const LISTENER_FIELDS: &[Field<'_>] = &[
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
    let configs = ["brokerConfig", "conf", "configuration"];
    declare_near_misses(spec, "authorization", &["authorisation"]);
    declare_near_misses(spec, "config", &configs);
    declare_near_misses(&mut spec["properties"]["nodePools"]["items"], "config", &configs);
}

/// Rejects `synonyms` of the object field `name`, its plural, its capitalized form, and the name
/// with one letter omitted or two adjacent letters swapped.
fn declare_near_misses(object: &mut Value, name: &str, synonyms: &[&str]) {
    let mut misses: BTreeSet<String> = synonyms.iter().map(|&it| it.to_owned()).collect();
    misses.extend([format!("{name}s"), name[..1].to_uppercase() + &name[1..]]);
    for at in 0..name.len() {
        let (before, letter, after) = (&name[..at], &name[at..=at], &name[at + 1..]);
        misses.insert(format!("{before}{after}"));
        if let Some((next, rest)) = after.split_at_checked(1) {
            misses.insert(format!("{before}{next}{letter}{rest}"));
        }
    }
    let advice = format!("use {name}");
    for miss in &misses {
        declare(object, &[(miss, FieldType::Object, &advice)]);
    }
}

fn declare(object: &mut Value, fields: &[Field<'_>]) {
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
