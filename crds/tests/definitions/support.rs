//! Emulates API server admission: structural schema validation, strict field validation as
//! requested by `kubectl`, and CEL rules.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex};

use kube_cel::{CompiledSchema, ErrorKind, Validator, compile_schema};
use regex::Regex;
use serde_json::Value;

/// The schema of each kind. Compiling its rules takes much longer than evaluating them.
static SCHEMAS: LazyLock<BTreeMap<String, (Value, CompiledSchema)>> = LazyLock::new(|| {
    let schemas = barnabas_crds::definitions().into_iter().map(|crd| {
        let schema = crd.spec.versions[0].schema.as_ref().unwrap();
        // This CEL implementation lacks `type()` and `dyn()`, and an absent `oldSelf` is null.
        let schema = serde_json::to_string(&schema.open_api_v3_schema)
            .unwrap()
            .replace("oldSelf.hasValue()", "oldSelf != null")
            .replace("dyn(self)", "self")
            .replace("oldSelf.value()", "oldSelf")
            .replace("type(self) in [int]", "string(self) != self")
            .replace("type(self[k]) in [int]", "string(self[k]) != self[k]")
            .replace("type(self[p[0]]) in [int]", "string(self[p[0]]) != self[p[0]]")
            .replace("type(self) in [string]", "string(self) == self");
        let schema = serde_json::from_str(&schema).unwrap();
        let rules = compile_schema(&schema);
        (crd.spec.names.kind, (schema, rules))
    });
    schemas.collect()
});
static PATTERNS: Mutex<BTreeMap<String, Regex>> = Mutex::new(BTreeMap::new());

/// Validates `object`, as an update of `old` if given. The result is empty if it is accepted.
pub(crate) fn admission_errors(object: &Value, old: Option<&Value>) -> Vec<String> {
    let (schema, rules) = schema_of(object);
    let mut violations = Vec::new();
    check(schema, object, "", &mut violations);
    if violations.is_empty()
        && let Err(errors) = Validator::new().validate_compiled(rules, object, old)
    {
        violations.extend(errors.iter().map(|error| match error.kind {
            ErrorKind::EvaluationError => format!("{error}: {}", message_of(schema, &error.rule)),
            _ => error.to_string(),
        }));
    }
    violations
}

/// Prunes unknown fields, as the API server does for Helm (`fieldValidation=Warn`).
pub(crate) fn pruned(object: &Value) -> Value {
    let mut pruned = object.clone();
    prune(&schema_of(object).0["properties"]["spec"], &mut pruned["spec"]);
    pruned
}

fn prune(schema: &Value, value: &mut Value) {
    match value {
        Value::Object(fields) => fields.retain(|name, field| {
            let Some(nested) = field_schema(schema, name) else { return preserves_unknown(schema) };
            prune(nested, field);
            !field.is_null()
        }),
        Value::Array(items) => items.iter_mut().for_each(|item| prune(&schema["items"], item)),
        _ => {}
    }
}

fn schema_of(object: &Value) -> &'static (Value, CompiledSchema) {
    &SCHEMAS[object["kind"].as_str().unwrap()]
}

fn field_schema<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    schema["properties"].get(name).or_else(|| schema.get("additionalProperties"))
}

fn preserves_unknown(schema: &Value) -> bool {
    schema["x-kubernetes-preserve-unknown-fields"] == true
}

/// The message of a rule; an API server adds it when the rule itself cannot be evaluated.
fn message_of(schema: &Value, rule: &str) -> String {
    match schema {
        Value::Object(fields) if fields.get("rule").is_some_and(|value| value == rule) => {
            fields["message"].as_str().unwrap().to_owned()
        }
        Value::Object(fields) => fields.values().map(|field| message_of(field, rule)).collect(),
        Value::Array(items) => items.iter().map(|item| message_of(item, rule)).collect(),
        _ => String::new(),
    }
}

fn check(schema: &Value, value: &Value, path: &str, violations: &mut Vec<String>) {
    let fits = match schema["type"].as_str() {
        _ if schema["x-kubernetes-int-or-string"] == true => value.is_i64() || value.is_string(),
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("integer") => value.is_i64(),
        Some("boolean") => value.is_boolean(),
        Some("number") => value.is_number(),
        _ => true,
    };
    if !fits {
        violations.push(format!("{path}: must be of type {}", schema["type"]));
        return;
    }
    if let Some(values) = schema["enum"].as_array()
        && !values.contains(value)
    {
        violations.push(format!("{path}: unsupported value"));
    }
    match value {
        Value::Object(_) => check_object(schema, value, path, violations),
        Value::Array(_) => check_array(schema, value, path, violations),
        Value::String(text) => check_text(schema, text, path, violations),
        Value::Number(number) => {
            let number = number.as_f64().unwrap();
            let within = schema["minimum"].as_f64().is_none_or(|min| number >= min)
                && schema["maximum"].as_f64().is_none_or(|max| number <= max);
            if !within {
                violations.push(format!("{path}: out of range"));
            }
        }
        _ => {}
    }
}

fn check_object(schema: &Value, value: &Value, path: &str, violations: &mut Vec<String>) {
    violations.extend(key_errors(schema, value, path));
    if let Some(branches) = schema["anyOf"].as_array()
        && !branches.iter().any(|branch| key_errors(branch, value, path).is_empty())
    {
        violations.push(format!("{path}: must validate at least one schema (anyOf)"));
    }
    for (name, field) in value.as_object().unwrap() {
        let at = join(path, name);
        match field_schema(schema, name) {
            Some(schema) => check(schema, field, &at, violations),
            None if path.is_empty() || path == "metadata" || preserves_unknown(schema) => {}
            None => violations.push(format!("unknown field {at}")),
        }
    }
}

/// Violations of `required` and `maxProperties`.
fn key_errors(schema: &Value, value: &Value, path: &str) -> Vec<String> {
    let mut violations = Vec::new();
    for required in schema["required"].as_array().into_iter().flatten() {
        let name = required.as_str().unwrap();
        if value.get(name).is_none() {
            violations.push(format!("{}: required value", join(path, name)));
        }
    }
    let count = value.as_object().unwrap().len() as u64;
    if schema["maxProperties"].as_u64().is_some_and(|max| count > max) {
        violations.push(format!("{path}: too many"));
    }
    violations
}

fn check_array(schema: &Value, value: &Value, path: &str, violations: &mut Vec<String>) {
    let items = value.as_array().unwrap();
    let count = items.len() as u64;
    if schema["minItems"].as_u64().is_some_and(|min| count < min)
        || schema["maxItems"].as_u64().is_some_and(|max| count > max)
    {
        violations.push(format!("{path}: wrong number of items"));
    }
    let key = |item: &Value| match schema["x-kubernetes-list-type"].as_str() {
        Some("map") => Some(item[schema["x-kubernetes-list-map-keys"][0].as_str()?].clone()),
        Some("set") => Some(item.clone()),
        _ => None,
    };
    for (index, item) in items.iter().enumerate() {
        let at = format!("{path}[{index}]");
        if key(item).is_some() && items[..index].iter().any(|before| key(before) == key(item)) {
            violations.push(format!("{at}: duplicate value"));
        }
        check(&schema["items"], item, &at, violations);
    }
}

fn check_text(schema: &Value, text: &str, path: &str, violations: &mut Vec<String>) {
    let length = text.chars().count() as u64;
    if schema["minLength"].as_u64().is_some_and(|min| length < min)
        || schema["maxLength"].as_u64().is_some_and(|max| length > max)
    {
        violations.push(format!("{path}: wrong length"));
    }
    if let Some(pattern) = schema["pattern"].as_str()
        && !is_match(pattern, text)
    {
        violations.push(format!("{path}: should match '{pattern}'"));
    }
}

fn is_match(pattern: &str, text: &str) -> bool {
    let mut patterns = PATTERNS.lock().unwrap();
    patterns
        .entry(pattern.to_owned())
        .or_insert_with(|| Regex::new(pattern).unwrap())
        .is_match(text)
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}
