//! Converts the values of connector configs. No I/O.
//!
//! References to Secrets get Barnabas's syntax. Literal credentials, and references without an
//! equivalent, point to a Secret that the user creates. No note contains a value.

use std::collections::BTreeSet;

use barnabas_crds::connect::config_text;
use serde_json::{Value, json};

use super::credentials::{REFERENCE, is_inline};
use super::providers::{Providers, Resolved, SecretKey, is_key_character};
use crate::strimzi::object::Object;

pub(super) const NOT_SCALAR: &str = "left out: write the value as a string";

/// Converts the values of one connector or mirror.
pub(super) struct ValueConverter<'a> {
    providers: &'a Providers,
    /// Name of the Secret that the user creates.
    new_secret: String,
    /// The keys of that Secret so far.
    new_keys: BTreeSet<String>,
    /// Collects the names of all referenced Secrets.
    secrets: &'a mut BTreeSet<String>,
}

impl<'a> ValueConverter<'a> {
    pub(super) fn new(
        providers: &'a Providers,
        owner: &str,
        secrets: &'a mut BTreeSet<String>,
    ) -> Self {
        let new_secret = format!("{owner}-imported");
        Self { providers, new_secret, new_keys: BTreeSet::new(), secrets }
    }

    /// Converts the value of the config `name`, which was taken from `path`. Null omits it.
    pub(super) fn convert(
        &mut self,
        object: &mut Object,
        path: &str,
        name: &str,
        value: Value,
    ) -> Value {
        let Some(text) = config_text(&value) else {
            object.note(path, &Value::Null, NOT_SCALAR);
            return Value::Null;
        };
        if let Some(secret) = self.providers.file(&text) {
            return json!(self.reference("secretFile", &secret));
        }
        let parts = split(&text, self.providers);
        if is_inline(name, &masked(&parts)) {
            let what = "may contain a credential, which is not copied: put the whole value";
            return json!(self.new_reference(object, path, name, "secret", what));
        }
        if !value.is_string() {
            return value;
        }
        let provider = if name.ends_with("jaas.config") { "secretJaas" } else { "secret" };
        let (mut converted, mut notes) = (String::new(), BTreeSet::new());
        for part in parts {
            converted += &match part {
                Resolved::Secret(secret) => {
                    if let Some(other) =
                        secret.namespace.as_ref().filter(|it| **it != object.namespace)
                    {
                        notes.insert(format!(
                            "copy the Secret {} from the namespace {other}",
                            secret.name
                        ));
                    }
                    self.reference(provider, &secret)
                }
                Resolved::Text(text) => {
                    notes.extend(literal_advice(&text).map(str::to_owned));
                    text
                }
                Resolved::Elsewhere => {
                    let what = "has a reference that is not a key of a Secret: put its value";
                    self.new_reference(object, path, name, provider, what)
                }
            };
        }
        for note in notes {
            object.note(path, &Value::Null, &note);
        }
        json!(converted)
    }

    fn reference(&mut self, provider: &str, secret: &SecretKey) -> String {
        self.secrets.insert(secret.name.clone());
        format!("${{{provider}:{}:{}}}", secret.name, secret.key)
    }

    /// References an unused key of the new Secret, and asks for its value.
    fn new_reference(
        &mut self,
        object: &mut Object,
        path: &str,
        name: &str,
        provider: &str,
        what: &str,
    ) -> String {
        let stem = name.replace(|it| !is_key_character(it), "-");
        let (mut key, mut number) = (stem.clone(), 1);
        while !self.new_keys.insert(key.clone()) {
            number += 1;
            key = format!("{stem}.{number}");
        }
        let name = self.new_secret.clone();
        object.note(path, &Value::Null, &format!("{what} in the key {key} of a new Secret {name}"));
        self.reference(provider, &SecretKey { namespace: None, name, key })
    }
}

/// Splits a value into literal text and references. Unknown expressions count as text.
fn split(mut text: &str, providers: &Providers) -> Vec<Resolved> {
    let mut parts = Vec::new();
    while let Some((before, after)) = text.split_once("${")
        && let Some((expression, rest)) = after.split_once('}')
    {
        parts.push(Resolved::Text(before.to_owned()));
        let resolved = providers.resolve(expression);
        parts.push(resolved.unwrap_or_else(|| Resolved::Text(format!("${{{expression}}}"))));
        text = rest;
    }
    parts.push(Resolved::Text(text.to_owned()));
    parts
}

/// The literal text, with a marker for each reference.
fn masked(parts: &[Resolved]) -> String {
    let text = |part: &Resolved| match part {
        Resolved::Text(text) => text.clone(),
        _ => REFERENCE.to_string(),
    };
    parts.iter().map(text).collect()
}

fn literal_advice(text: &str) -> Option<&'static str> {
    if text.starts_with("${") && text.contains(':') {
        Some(
            "has an expression of no known config provider, which is kept: if it is a reference, \
             replace it with `${secret:NAME:KEY}`",
        )
    } else if ["/mnt/", "/opt/kafka/"].iter().any(|dir| text.contains(dir)) {
        Some(
            "names a path in Strimzi's pods, which is kept: if the new workers lack the file, put \
             it in a Secret and use `${secretFile:NAME:KEY}`",
        )
    } else {
        None
    }
}
