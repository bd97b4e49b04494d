//! A resource of Strimzi, out of which fields are taken. What is left in the end is reported. Pure.

use std::collections::BTreeMap;
use std::fmt::Write;

use serde_json::{Value, json};

use super::advice::advice;
use super::numbers;

/// What the API server and Strimzi's operators write.
const WRITTEN: [&str; 9] = [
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

/// What people have to know: the resources that a text is about, by their kind and the text.
#[derive(Default)]
pub(super) struct Notes(BTreeMap<(String, String), Vec<String>>);

impl Notes {
    /// Adds a text about a resource, or about all of them if `kind` is empty.
    pub(super) fn add(&mut self, kind: &str, name: &str, text: &str) {
        let names = self.0.entry((kind.to_owned(), text.to_owned())).or_default();
        // A resource can have the same note several times, such as one for each of its disks.
        if names.last().is_none_or(|last| last != name) {
            names.push(name.to_owned());
        }
    }

    /// One line for each text.
    pub(super) fn lines(self) -> Vec<String> {
        let line = |((kind, text), names): ((String, String), Vec<String>)| {
            if kind.is_empty() { text } else { format!("{kind} {}: {text}", names.join(", ")) }
        };
        self.0.into_iter().map(line).collect()
    }
}

/// A resource. Its fields have paths as in a JSON pointer.
pub(super) struct Object {
    pub version: String,
    pub kind: String,
    pub name: String,
    /// Empty if it is not known.
    pub namespace: String,
    /// The Kafka that it belongs to, by its label; empty if there is none.
    pub cluster: String,
    fields: Value,
    notes: Vec<String>,
}

impl Object {
    pub(super) fn read(mut fields: Value) -> Self {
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
        let mut object = Self { version, kind, name, namespace, cluster, fields, notes };
        for path in WRITTEN {
            object.take(path);
        }
        object
    }

    /// Takes a field out: it is used.
    pub(super) fn take(&mut self, path: &str) -> Value {
        self.fields.pointer_mut(path).map(Value::take).unwrap_or_default()
    }

    /// Takes a field that is a text.
    pub(super) fn text(&mut self, path: &str) -> Option<String> {
        match self.take(path) {
            Value::Null => None,
            Value::String(text) => Some(text),
            other => Some(other.to_string()),
        }
    }

    /// Takes a number, and moves it into the bounds that it has here.
    pub(super) fn number(&mut self, path: &str, least: i64, most: i64) -> Value {
        let given = self.take(path);
        if given.is_null() {
            return given;
        }
        let whole = given.as_i64().or_else(|| Some(given.as_f64()?.ceil() as i64));
        let Some(near) = whole.map(|number| number.clamp(least, most)) else {
            self.note(path, &given, "left out: it is no number");
            return Value::Null;
        };
        if given.as_i64() != Some(near) {
            self.note(path, &given, &format!("becomes {near}"));
        }
        json!(near)
    }

    /// Whether a field has this value.
    pub(super) fn is(&self, path: &str, expected: &str) -> bool {
        self.fields.pointer(path).is_some_and(|value| value == expected)
    }

    /// Takes a field if it has this value. Any other one is left to be reported.
    pub(super) fn says(&mut self, path: &str, expected: &str) -> bool {
        let is_so = self.is(path, expected);
        if is_so {
            self.take(path);
        }
        is_so
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.fields.pointer(path).is_some_and(|value| !value.is_null())
    }

    /// How many items a list has.
    pub(super) fn count(&self, path: &str) -> usize {
        self.fields.pointer(path).and_then(Value::as_array).map_or(0, Vec::len)
    }

    /// Says what became of a field that was taken.
    pub(super) fn note(&mut self, path: &str, value: &Value, text: &str) {
        self.notes.push(line(&shown(path), value, text));
    }

    /// Says something about the whole resource.
    pub(super) fn remark(&mut self, text: &str) {
        self.notes.push(text.to_owned());
    }

    /// Reports all that has not been taken.
    pub(super) fn finish(self, notes: &mut Notes) {
        let mut texts = self.notes;
        report_left(&self.fields, "", &mut texts);
        for text in texts {
            notes.add(&self.kind, &self.name, &text);
        }
    }
}

/// Sets a field if there is something to set.
pub(super) fn put(object: &mut Value, name: &str, value: Value) {
    if !value.is_null() {
        object[name] = value;
    }
}

/// Values of lists and objects are left out: there may be passwords in them.
fn line(path: &str, value: &Value, text: &str) -> String {
    match value {
        Value::Null | Value::Array(_) | Value::Object(_) => format!("{path}: {text}"),
        value => format!("{path}={value}: {text}"),
    }
}

/// `/spec/listeners/0/tls` as `spec.listeners[0].tls`.
fn shown(pointer: &str) -> String {
    let mut shown = String::new();
    for part in pointer.split('/').skip(1) {
        if part.parse::<usize>().is_ok() {
            let _ = write!(shown, "[{part}]");
        } else {
            let dot = if shown.is_empty() { "" } else { "." };
            let _ = write!(shown, "{dot}{}", part.replace("~1", "/"));
        }
    }
    shown
}

/// An empty list or object says nothing, unless there is something to say about its field.
fn report_left(value: &Value, path: &str, texts: &mut Vec<String>) {
    if is_spent(value) {
        return;
    }
    match (value, advice(path)) {
        (Value::Object(fields), None) => {
            for (name, field) in fields {
                let dot = if path.is_empty() { "" } else { "." };
                report_left(field, &format!("{path}{dot}{name}"), texts);
            }
        }
        (Value::Array(items), None) => {
            for (index, item) in items.iter().enumerate() {
                report_left(item, &format!("{path}[{index}]"), texts);
            }
        }
        (value, known) => {
            texts.push(line(path, value, known.unwrap_or("left out: Barnabas has no such field")));
        }
    }
}

/// Whether all that was in it has been taken.
fn is_spent(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => !items.is_empty() && items.iter().all(is_spent),
        Value::Object(fields) => !fields.is_empty() && fields.values().all(is_spent),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn left(mut object: Object, taken: &[&str]) -> Vec<String> {
        for path in taken {
            object.take(path);
        }
        let mut notes = Notes::default();
        object.finish(&mut notes);
        notes.lines()
    }

    #[test]
    fn what_is_not_taken_is_reported() {
        let object = || {
            let spec = json!({"a": 1, "b": [{"c": "x", "d": null}], "e": {}});
            Object::read(json!({"kind": "K", "metadata": {"name": "n", "uid": "1"}, "spec": spec}))
        };
        let text = "left out: Barnabas has no such field";
        let all = [format!("K n: spec.a=1: {text}"), format!("K n: spec.b[0].c=\"x\": {text}")];
        assert_eq!(left(object(), &[]), all);
        assert_eq!(left(object(), &["/spec/a"]), all[1..]);
        assert!(left(object(), &["/spec/a", "/spec/b/0/c"]).is_empty());
    }

    #[test]
    fn resources_with_the_same_note_share_a_line() {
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
    fn numbers_out_of_bounds_are_moved_and_reported() {
        let spec = json!({"a": 0, "b": 2.5, "c": 7});
        let mut object =
            Object::read(json!({"kind": "K", "metadata": {"name": "n"}, "spec": spec}));
        let found = ["a", "b", "c", "d"].map(|it| object.number(&format!("/spec/{it}"), 1, 9));
        assert_eq!(found, [json!(1), json!(3), json!(7), Value::Null]);
        assert_eq!(left(object, &[]), ["K n: spec.a=0: becomes 1", "K n: spec.b=2.5: becomes 3"]);
    }
}
