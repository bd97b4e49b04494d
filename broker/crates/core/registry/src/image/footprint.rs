//! Memory estimates, for `schema.registry.max.bytes`.

use serde_json::{Map, Value, json};

use crate::content::Entry;

/// Allocations and index slots of a version, or the first node of a map.
const NODE_BYTES: usize = 640;
/// The overhead of a string or other value in a collection.
const ITEM_BYTES: usize = 64;

/// Content that several versions share counts for each of them.
pub(super) fn of_entry(entry: &Entry) -> usize {
    let content = &entry.content;
    let annotations = [json!(content.references), json!(content.metadata), json!(content.rule_set)];
    of_scope(&entry.subject) + content.text.len() + annotations.iter().map(of_value).sum::<usize>()
}

pub(super) fn of_scope(scope: &str) -> usize {
    NODE_BYTES + scope.len()
}

pub(super) fn of_fields(fields: &Map<String, Value>) -> usize {
    let sizes = fields.iter().map(|(name, value)| 2 * ITEM_BYTES + name.len() + of_value(value));
    NODE_BYTES + sizes.sum::<usize>()
}

fn of_value(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(|item| ITEM_BYTES + of_value(item)).sum(),
        Value::Object(fields) => of_fields(fields),
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
    }
}
