//! Building blocks of `status.effectiveGrant`, which spells out what omitted fields grant.

use std::collections::BTreeMap;

use schemars::{Schema, SchemaGenerator};
use serde_json::{Value, json};

/// Maximum length of a string in an effective grant, in characters.
const TEXT_MAX: usize = 512;

/// Maps each key to its limit: an integer, or `unlimited`.
pub(crate) fn limits(all: &[(&str, Option<i64>)]) -> BTreeMap<String, Value> {
    let value = |limit: Option<i64>| limit.map_or_else(|| json!("unlimited"), Value::from);
    all.iter().map(|(key, limit)| ((*key).to_owned(), value(*limit))).collect()
}

/// The schema of [`limits`].
pub(crate) fn limits_schema(_: &mut SchemaGenerator) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "maxProperties": 16,
        "additionalProperties": {"x-kubernetes-int-or-string": true},
    })
}

/// Truncates a string to [`TEXT_MAX`] characters, including a trailing `...`.
pub(crate) fn truncated(text: String) -> String {
    if text.chars().count() <= TEXT_MAX {
        return text;
    }
    text.chars().take(TEXT_MAX - 3).chain("...".chars()).collect()
}
