//! Adjustments to the Secret of a `KafkaUser`.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Adjustments to the user's Secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretTemplate {
    /// Additional labels for the Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "labels")]
    pub labels: BTreeMap<String, String>,

    /// Additional annotations for the Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "annotations")]
    pub annotations: BTreeMap<String, String>,

    /// Set to `false` to omit the binary PKCS#12 stores and their password, so that a pod can load
    /// the Secret with `envFrom`. `client.properties` does not use them. Defaults to `true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pkcs12: Option<bool>,
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    let pattern = "^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$";
    string_map(&json!({"type": "string", "maxLength": 63, "pattern": pattern}))
}

fn annotations(_: &mut SchemaGenerator) -> Schema {
    string_map(&json!({"type": "string", "maxLength": 4096}))
}

fn string_map(value: &Value) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "maxProperties": 32,
        "additionalProperties": value,
        "x-kubernetes-validations": [{
            "rule": "self.all(k, k != 'app.kubernetes.io/managed-by' && \
                     !k.startsWith('kafka.barnabas.dev/'))",
            "message": "app.kubernetes.io/managed-by and keys under kafka.barnabas.dev/ are \
                 reserved for the operator: remove them",
        }, {
            "rule": "self.all(k, !k.matches('^[^/]{254}') && \
                     k.matches('^([a-z0-9]+((-+|[.])[a-z0-9]+)*/)?\
                     [A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",
            "message": "keys must be names of up to 63 letters, digits, '-', '_' and '.', with an \
                 optional DNS prefix, such as example.com/team",
        }],
    })
}
