//! Rejects unknown fields in the objects where a pruned field would grant access or delete data.
//!
//! Helm and other clients without strict field validation let the API server prune unknown fields.
//! A CRD cannot set `additionalProperties: false`, and CEL rules cannot name an unknown field. So
//! these objects preserve unknown fields, and a rule counts them.

use serde_json::{Value, json};

/// The kind, and the path of each object. The path of a list stands for its items.
///
/// A KafkaCluster's `spec` and pools are left out. OpenAPI v2 omits the schema of an object that
/// preserves fields, so Argo CD would report the defaults in `nodePools` as drift. They declare
/// misspellings instead, in `cluster::rejected`.
const CLOSED: &[(&str, &[&str])] = &[
    (
        "KafkaCluster",
        &[
            "spec.listeners",
            "spec.restProxy",
            "spec.schemaRegistry",
            "spec.tieredStorage",
            "spec.tieredStorage.backup",
        ],
    ),
    ("KafkaClusterLink", &["spec"]),
    ("KafkaConnect", &["spec"]),
    ("KafkaTopic", &["spec"]),
    ("KafkaUser", &["spec", "spec.acls", "spec.acls.resource", "spec.authentication"]),
];

/// Adds the rules to the schema of `kind`, which must already declare all of its fields.
pub(crate) fn reject_unknown_fields(kind: &str, schema: &mut Value) {
    let paths = CLOSED.iter().filter(|(of, _)| *of == kind).flat_map(|(_, paths)| *paths);
    for path in paths {
        close(path.split('.').fold(&mut *schema, |object, name| {
            let field = &mut object["properties"][name];
            if field["type"] == "array" { &mut field["items"] } else { field }
        }));
    }
}

fn close(object: &mut Value) {
    let required = object["required"].as_array().cloned().unwrap_or_default();
    let (mut count, mut supported) = (vec![required.len().to_string()], Vec::new());
    for (name, field) in object["properties"].as_object().into_iter().flatten() {
        if !required.contains(&json!(name)) {
            count.push(format!("(has(dyn(self).{name}) ? 1 : 0)"));
        }
        let description = field["description"].as_str().unwrap_or_default();
        if !description.starts_with("Not supported:") && !description.contains("Strimzi's field") {
            supported.push(name.as_str());
        }
    }
    // Only an untyped object has a size, and fields without a CEL type such as Connect's `config`.
    let rule = json!({
        "rule": format!("size(dyn(self)) <= {}", count.join(" + ")),
        "message": format!("has an unknown field: use only {}", supported.join(", ")),
    });
    let mut rules = object["x-kubernetes-validations"].as_array().cloned().unwrap_or_default();
    rules.push(rule);
    object["x-kubernetes-validations"] = Value::Array(rules);
    object["x-kubernetes-preserve-unknown-fields"] = json!(true);
}
