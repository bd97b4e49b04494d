//! Whole configs. A scope is a subject or a context, or empty for the global config.

use barnabas_registry_client::{Method, RegistryClient};
use barnabas_schema::{Format, Schema, SchemaError};
use serde_json::{Map, Value};

use crate::error::Result;
use crate::output::Report;
use crate::output::undo::Undo;
use crate::registry::optional;

pub(super) const LEVEL: &str = "compatibilityLevel";
pub(super) const VALIDATE_NEW: &str = "validateNewSchemas";

pub(super) type Fields = Map<String, Value>;

/// The scope's own config.
pub(super) async fn read(client: &RegistryClient, scope: &str) -> Result<Option<Fields>> {
    optional(client.call(Method::GET, &path(scope), &[], None).await)
}

/// The config in force.
pub(super) async fn effective(client: &RegistryClient, scope: &str) -> Result<Value> {
    let query = [("defaultToGlobal", "true")];
    match optional(client.call(Method::GET, &path(scope), &query, None).await)? {
        Some(config) => Ok(config),
        // Older registries ignore `defaultToGlobal`.
        None => Ok(client.call(Method::GET, &["config"], &[], None).await?),
    }
}

/// The rule for new schemas that `schema` breaks, unless the subject's config lifts it.
pub(super) async fn broken_rule(
    client: &RegistryClient,
    subject: &str,
    schema: &Schema,
) -> Option<SchemaError> {
    let error = schema.check_new().err()?;
    let is_lifted = schema.format() == Format::Avro
        && effective(client, subject).await.is_ok_and(|it| it[VALIDATE_NEW] == Value::Bool(false));
    (!is_lifted).then_some(error)
}

pub(super) fn path(scope: &str) -> Vec<&str> {
    if scope.is_empty() { vec!["config"] } else { vec!["config", scope] }
}

/// Drops false and empty values, which registries may or may not print.
pub(super) fn without_defaults(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let fields = fields.into_iter().map(|(name, it)| (name, without_defaults(it)));
            let fields: Fields = fields.filter(|(_, it)| !it.is_null()).collect();
            if fields.is_empty() { Value::Null } else { fields.into() }
        }
        Value::Array(items) if !items.is_empty() => {
            items.into_iter().map(without_defaults).collect()
        }
        Value::Array(_) | Value::Bool(false) => Value::Null,
        other => other,
    }
}

/// Adds the command that restores the level of `previous`. If the whole config `is_replaced`, a
/// warning lists the fields that the command cannot set.
pub(super) fn add_undo(
    report: &mut Report,
    scope: &str,
    previous: Option<&Fields>,
    is_replaced: bool,
) {
    let mut others = previous.cloned().unwrap_or_default();
    let level = others.remove(LEVEL);
    report.undo.push(restore("schema config", scope, level.as_ref().and_then(Value::as_str)));
    if !others.is_empty() && (is_replaced || level.is_none()) {
        // Metadata and rules can hold secrets.
        others.values_mut().filter(|it| it.is_object()).for_each(|it| *it = "(hidden)".into());
        let (path, body) = (path(scope).join("/"), Value::from(others));
        report
            .warnings
            .push(format!("to restore the config's other fields, PUT {body} to /{path}"));
    }
}

/// The `schema config` or `schema mode` command that gives a scope its previous value.
pub(super) fn restore(command: &'static str, scope: &str, previous: Option<&str>) -> Undo {
    let undo = match previous {
        Some(mode @ "IMPORT") => Undo::new(command).option("set", mode).flag("force"),
        Some(value) => Undo::new(command).option("set", value),
        None => Undo::new(command).flag("unset"),
    };
    if scope.is_empty() { undo.flag("global") } else { undo.argument(scope) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undo_hides_data_contracts() {
        let previous = serde_json::json!({
            "normalize": true,
            "defaultMetadata": {"properties": {"token": "hunter2"}, "sensitive": ["token"]},
        });
        let mut report = Report::default();
        add_undo(&mut report, "orders", previous.as_object(), true);
        let note = report.warnings.concat();
        assert!(note.contains(r#""normalize":true"#) && note.contains("defaultMetadata"), "{note}");
        assert!(!note.contains("hunter2"), "{note}");
    }
}
