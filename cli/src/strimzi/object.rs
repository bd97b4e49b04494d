//! Tracks which fields of a Strimzi resource were converted, and reports the rest. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use serde_json::{Value, json};

use super::advice::advice;
use super::numbers;

/// Fields written by the API server and by Strimzi's operators.
const GENERATED: [&str; 9] = [
    "/status",
    "/metadata/uid",
    "/metadata/resourceVersion",
    "/metadata/generation",
    "/metadata/creationTimestamp",
    "/metadata/managedFields",
    "/metadata/selfLink",
    "/metadata/finalizers",
    "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration",
];

/// Notes for the user: maps a kind and a message to the names of the affected resources.
#[derive(Default)]
pub(crate) struct Notes(BTreeMap<(String, String), Vec<String>>);

impl Notes {
    /// Adds a note about a resource, or a general note if `kind` is empty.
    pub(crate) fn add(&mut self, kind: &str, name: &str, text: &str) {
        let names = self.0.entry((kind.to_owned(), text.to_owned())).or_default();
        // A resource can get the same note repeatedly, for example once per volume.
        if names.last().is_none_or(|last| last != name) {
            names.push(name.to_owned());
        }
    }

    /// Renders one line per note.
    pub(crate) fn lines(self) -> Vec<String> {
        let line = |((kind, text), names): ((String, String), Vec<String>)| {
            if kind.is_empty() { text } else { format!("{kind} {}: {text}", names.join(", ")) }
        };
        self.0.into_iter().map(line).collect()
    }
}

/// The purpose of a conversion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// A new cluster.
    Copy,
    /// A new cluster that keeps SCRAM listeners without TLS.
    CopyWithPlaintext,
    /// An adoption, in which every note is a difference that clients might notice.
    InPlace,
}

/// A Strimzi resource whose fields are addressed by JSON pointer.
pub(crate) struct Object {
    pub version: String,
    pub kind: String,
    pub name: String,
    /// Empty if unknown.
    pub namespace: String,
    /// Value of the `strimzi.io/cluster` label, or empty.
    pub cluster: String,
    pub(super) mode: Mode,
    fields: Value,
    notes: Vec<String>,
}

impl Object {
    pub(crate) fn read(fields: Value) -> Self {
        Self::read_as(fields, Mode::Copy)
    }

    pub(crate) fn read_as(mut fields: Value, mode: Mode) -> Self {
        numbers::normalize(&mut fields);
        let mut taken = |path: &str| match fields.pointer_mut(path).map(Value::take) {
            Some(Value::String(text)) => text,
            _ => String::new(),
        };
        let version = taken("/apiVersion");
        let (kind, name) = (taken("/kind"), taken("/metadata/name"));
        let namespace = taken("/metadata/namespace");
        let cluster = taken("/metadata/labels/strimzi.io~1cluster");
        let notes = Vec::new();
        let mut object = Self { version, kind, name, namespace, cluster, mode, fields, notes };
        for path in GENERATED {
            object.take(path);
        }
        object
    }

    /// Whether this resource describes Connect workers or a connector.
    pub(super) fn is_connect(&self) -> bool {
        ["KafkaConnect", "KafkaConnector", "KafkaMirrorMaker2"].contains(&self.kind.as_str())
    }

    /// Removes and returns a field, which marks it as converted.
    pub(crate) fn take(&mut self, path: &str) -> Value {
        self.fields.pointer_mut(path).map_or_default(Value::take)
    }

    /// Returns a field without marking it as converted.
    pub(crate) fn peek(&self, path: &str) -> &Value {
        self.fields.pointer(path).unwrap_or(&Value::Null)
    }

    /// Takes a field as a string.
    pub(super) fn take_string(&mut self, path: &str) -> Option<String> {
        match self.take(path) {
            Value::Null => None,
            Value::String(text) => Some(text),
            other => Some(other.to_string()),
        }
    }

    /// Takes a number, rounds it up and clamps it to `min..=max`. Notes any change.
    pub(super) fn take_clamped_int(&mut self, path: &str, min: i64, max: i64) -> Value {
        let given = self.take(path);
        if given.is_null() {
            return given;
        }
        let integer = given.as_i64().or_else(|| Some(given.as_f64()?.ceil() as i64));
        let Some(clamped) = integer.map(|number| number.clamp(min, max)) else {
            self.note(path, &given, "left out: not a number");
            return Value::Null;
        };
        if given.as_i64() != Some(clamped) {
            self.note(path, &given, &format!("becomes {clamped}"));
        }
        json!(clamped)
    }

    /// Whether a field has this value.
    pub(crate) fn field_equals(&self, path: &str, expected: &str) -> bool {
        self.fields.pointer(path).is_some_and(|value| value == expected)
    }

    /// Takes a field if it equals `expected`. Any other value remains and is reported.
    pub(crate) fn take_if(&mut self, path: &str, expected: &str) -> bool {
        let matches = self.field_equals(path, expected);
        if matches {
            self.take(path);
        }
        matches
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.fields.pointer(path).is_some_and(|value| !value.is_null())
    }

    /// Returns the length of the list at `path`.
    pub(crate) fn count(&self, path: &str) -> usize {
        self.fields.pointer(path).and_then(Value::as_array).map_or(0, Vec::len)
    }

    /// Adds a note about a field that was taken.
    pub(super) fn note(&mut self, path: &str, value: &Value, text: &str) {
        self.notes.push(line(&dotted_path(path), value, text));
    }

    /// Adds a note that concerns only a new cluster, about a field or, without a `path`, about the
    /// resource.
    pub(super) fn note_for_copy(&mut self, path: &str, value: &Value, text: &str) {
        match (self.mode, path) {
            (Mode::InPlace, _) => {}
            (_, "") => self.note_resource(text),
            _ => self.note(path, value, text),
        }
    }

    /// Adds a note about the whole resource.
    pub(super) fn note_resource(&mut self, text: &str) {
        self.notes.push(text.to_owned());
    }

    /// Emits the notes and reports all remaining fields.
    pub(crate) fn finish(self, notes: &mut Notes) {
        let is_connect = self.is_connect();
        let mut texts = self.notes;
        report_remaining(&self.fields, "", is_connect, &mut texts);
        for text in texts {
            notes.add(&self.kind, &self.name, &text);
        }
    }
}

/// A Barnabas resource.
pub(crate) fn resource(kind: &str, name: &str, spec: &Value) -> Value {
    let version = "kafka.barnabas.dev/v1alpha1";
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

/// Sets a field unless `value` is null.
pub(crate) fn put(object: &mut Value, name: &str, value: Value) {
    if !value.is_null() {
        object[name] = value;
    }
}

/// Formats a note. Lists and objects are not printed, since they may contain passwords.
fn line(path: &str, value: &Value, text: &str) -> String {
    match value {
        Value::Null | Value::Array(_) | Value::Object(_) => format!("{path}: {text}"),
        value => format!("{path}={value}: {text}"),
    }
}

/// Formats `/spec/listeners/0/tls` as `spec.listeners[0].tls`.
pub(crate) fn dotted_path(pointer: &str) -> String {
    let mut dotted_path = String::new();
    for part in pointer.split('/').skip(1) {
        if part.parse::<usize>().is_ok() {
            let _ = write!(dotted_path, "[{part}]");
        } else {
            let dot = if dotted_path.is_empty() { "" } else { "." };
            let _ = write!(dotted_path, "{dot}{}", part.replace("~1", "/"));
        }
    }
    dotted_path
}

/// Reports the remaining fields. An empty list or object is reported only if its path has a hint.
fn report_remaining(value: &Value, path: &str, is_connect: bool, texts: &mut Vec<String>) {
    if is_consumed(value) {
        return;
    }
    match (value, advice(path, is_connect)) {
        (Value::Object(fields), None) => {
            for (name, field) in fields {
                let dot = if path.is_empty() { "" } else { "." };
                report_remaining(field, &format!("{path}{dot}{name}"), is_connect, texts);
            }
        }
        (Value::Array(items), None) => {
            for (index, item) in items.iter().enumerate() {
                report_remaining(item, &format!("{path}[{index}]"), is_connect, texts);
            }
        }
        // Parts of a listener's settings are converted, so the note names the others.
        (Value::Object(_) | Value::Array(_), Some(hint)) if path.contains(".listeners[") => {
            let names = Vec::from_iter(remaining_names(value)).join(", ");
            let fields = if names.is_empty() { names } else { format!(" (fields: {names})") };
            texts.push(format!("{path}: {hint}{fields}"));
        }
        (value, hint) => {
            // Strimzi passes some unknown fields to connectors, so they can hold credentials.
            let value = if is_connect { &Value::Null } else { value };
            texts.push(line(path, value, hint.unwrap_or("left out: Barnabas has no such field")));
        }
    }
}

/// The names of the unconverted fields of an object, or of a list's objects.
fn remaining_names(value: &Value) -> BTreeSet<&str> {
    match value {
        Value::Array(items) => items.iter().flat_map(remaining_names).collect(),
        Value::Object(fields) => {
            let remaining = fields.iter().filter(|(_, field)| !is_consumed(field));
            remaining.map(|(name, _)| name.as_str()).collect()
        }
        _ => BTreeSet::new(),
    }
}

/// Whether all nested fields have been taken.
fn is_consumed(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => !items.is_empty() && items.iter().all(is_consumed),
        Value::Object(fields) => !fields.is_empty() && fields.values().all(is_consumed),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remaining_notes(mut object: Object, taken: &[&str]) -> Vec<String> {
        for path in taken {
            object.take(path);
        }
        let mut notes = Notes::default();
        object.finish(&mut notes);
        notes.lines()
    }

    #[test]
    fn reports_remaining_fields() {
        let object = || {
            let spec = json!({"a": 1, "b": [{"c": "x", "d": null}], "e": {}});
            Object::read(json!({"kind": "K", "metadata": {"name": "n", "uid": "1"}, "spec": spec}))
        };
        let text = "left out: Barnabas has no such field";
        let all = [format!("K n: spec.a=1: {text}"), format!("K n: spec.b[0].c=\"x\": {text}")];
        assert_eq!(remaining_notes(object(), &[]), all);
        assert_eq!(remaining_notes(object(), &["/spec/a"]), all[1..]);
        assert!(remaining_notes(object(), &["/spec/a", "/spec/b/0/c"]).is_empty());
    }

    #[test]
    fn groups_resources_by_note() {
        let mut notes = Notes::default();
        notes.add("KafkaTopic", "a", "text");
        notes.add("KafkaUser", "a", "text");
        notes.add("KafkaUser", "a", "text");
        notes.add("KafkaTopic", "b", "text");
        notes.add("", "", "all");
        notes.add("", "", "all");
        assert_eq!(notes.lines(), ["all", "KafkaTopic a, b: text", "KafkaUser a: text"]);
    }

    #[test]
    fn clamps_and_reports_out_of_range_numbers() {
        let spec = json!({"a": 0, "b": 2.5, "c": 7});
        let mut object =
            Object::read(json!({"kind": "K", "metadata": {"name": "n"}, "spec": spec}));
        let found =
            ["a", "b", "c", "d"].map(|it| object.take_clamped_int(&format!("/spec/{it}"), 1, 9));
        assert_eq!(found, [json!(1), json!(3), json!(7), Value::Null]);
        assert_eq!(
            remaining_notes(object, &[]),
            ["K n: spec.a=0: becomes 1", "K n: spec.b=2.5: becomes 3"]
        );
    }
}
