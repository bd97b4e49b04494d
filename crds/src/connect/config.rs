//! Worker and connector configs. Connect validates them, so the CRD only bounds their number.

use std::collections::BTreeMap;

use schemars::{Schema, SchemaGenerator};
use serde_json::Value;

/// Maximum number of configs of a worker or a connector.
const CONFIGS_MAX: usize = 1000;

/// Configs by name. The values are untyped, so that booleans and decimals need no quotes.
pub type ConnectConfig = BTreeMap<String, Value>;

/// The text that Connect gets for a value. Returns `None` for a list or an object.
#[must_use]
pub fn config_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

pub(crate) fn config_schema(_: &mut SchemaGenerator) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "additionalProperties": {"x-kubernetes-preserve-unknown-fields": true},
        "maxProperties": CONFIGS_MAX,
    })
}
