//! Metadata and rule sets. The registry stores and merges them; clients evaluate the rules.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::error::{Code, Error};

/// The property that pins a schema to its version.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";
/// Spellings of one rule set field. Confluent renamed it in 8.0.6, 8.1.4 and 8.2.2.
pub(crate) const ENABLE_AT: [&str; 2] = ["enableAt", "enableOnlyAt"];
const RULE_LISTS: [&str; 3] = ["migrationRules", "domainRules", "encodingRules"];
const KINDS: [&str; 2] = ["TRANSFORM", "CONDITION"];
const MODES: [&str; 6] = ["UPGRADE", "DOWNGRADE", "UPDOWN", "WRITE", "READ", "WRITEREAD"];
const ENVIRONMENTS: [&str; 5] = ["ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"];

/// Tags and properties of a schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(from = "NullableMetadata")]
pub struct Metadata {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    tags: BTreeMap<String, BTreeSet<String>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) properties: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    sensitive: BTreeSet<String>,
}

#[derive(Deserialize)]
struct NullableMetadata {
    tags: Option<BTreeMap<String, BTreeSet<String>>>,
    properties: Option<Map<String, Value>>,
    sensitive: Option<BTreeSet<String>>,
}

impl From<NullableMetadata> for Metadata {
    fn from(metadata: NullableMetadata) -> Self {
        let properties = metadata.properties.into_iter().flatten();
        Self {
            tags: metadata.tags.unwrap_or_default(),
            properties: properties.map(|(name, value)| (name, text(&value))).collect(),
            sensitive: metadata.sensitive.unwrap_or_default(),
        }
    }
}

impl Metadata {
    /// Merges layers; later ones win. Returns `None` if the result is empty.
    pub(crate) fn merge(layers: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        let mut merged = Self::default();
        for layer in layers.into_iter().flatten() {
            merged.tags.extend(layer.tags);
            merged.properties.extend(layer.properties);
            merged.sensitive.extend(layer.sensitive);
        }
        (merged != Self::default()).then_some(merged)
    }

    /// All strings, in the order in which Confluent hashes them.
    pub(crate) fn strings(&self) -> impl Iterator<Item = &String> {
        let tags = self.tags.iter().flat_map(|(path, tags)| std::iter::once(path).chain(tags));
        let properties = self.properties.iter().flat_map(|(name, value)| [name, value]);
        tags.chain(properties).chain(&self.sensitive)
    }
}

/// Migration, domain and encoding rules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct RuleSet(Map<String, Value>);

impl RuleSet {
    /// Merges layers; a later rule replaces an earlier one of the same name. Fields that have their
    /// default value are dropped, because clients and registries differ in whether they write them.
    pub(crate) fn merge(layers: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        let mut merged = Map::new();
        for (field, mut value) in layers.into_iter().flatten().flat_map(|layer| layer.0) {
            for rule in value.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut)
            {
                rule.retain(|_, value| !is_default(value));
            }
            match (merged.get_mut(&field), value) {
                (_, value) if is_default(&value) => {}
                (Some(Value::Array(rules)), Value::Array(added)) => {
                    let names: BTreeSet<_> = added.iter().map(name).collect();
                    rules.retain(|rule| !names.contains(name(rule)));
                    rules.extend(added);
                }
                (_, value) => drop(merged.insert(field, value)),
            }
        }
        (!merged.is_empty()).then_some(Self(merged))
    }

    pub(crate) fn validate(&self) -> Result<(), Error> {
        for list in RULE_LISTS {
            let mut names = BTreeSet::from([""]);
            match self.0.get(list) {
                None | Some(Value::Null) => {}
                Some(Value::Array(rules)) if rules.iter().all(|it| names.insert(name(it))) => {}
                Some(_) => {
                    let message = format!("{list} must be a list of rules with distinct names");
                    return Err(Code::InvalidRuleSet.with(message));
                }
            }
        }
        Ok(())
    }

    /// Rejects values that clients cannot deserialize. Stored and imported versions are exempt.
    pub(crate) fn check_new(&self) -> Result<(), Error> {
        self.validate()?;
        let own = ENABLE_AT.into_iter().filter_map(|field| self.0.get_key_value(field));
        for (field, value) in own.chain(self.rules().filter_map(Value::as_object).flatten()) {
            if let Some(expected) = expectation(field, value) {
                return Err(Code::InvalidRuleSet.with(format!(
                    "Invalid rule set: {field} must be {expected}, not {:.100}. Send a corrected \
                     rule set; a version also inherits the rules of the latest one and the config.",
                    value.to_string()
                )));
            }
        }
        Ok(())
    }

    /// The input of Confluent's `RuleSet.updateHash`, with its defaults for omitted fields.
    pub(crate) fn hashed_text(&self, enable_at: &[&str]) -> String {
        let mut parts = Vec::new();
        for rule in self.rules() {
            let field = |name: &str| rule.get(name).filter(|it| !it.is_null()).map(text);
            parts.extend(["name", "doc"].into_iter().filter_map(field));
            parts.push(field("kind").unwrap_or_else(|| "TRANSFORM".to_owned()));
            parts.push(field("mode").unwrap_or_else(|| "WRITEREAD".to_owned()));
            parts.extend(field("type"));
            let tags = rule["tags"].as_array().into_iter().flatten();
            parts.extend(tags.map(text).collect::<BTreeSet<_>>());
            let params: BTreeMap<_, _> = rule["params"].as_object().into_iter().flatten().collect();
            for (name, value) in params {
                parts.extend([name.clone(), text(value)]);
            }
            parts.extend(["expr", "onSuccess", "onFailure"].into_iter().filter_map(field));
            if rule["disabled"].as_bool() == Some(true) {
                parts.push("\u{1}".to_owned());
            }
        }
        parts.extend(enable_at.iter().find_map(|it| self.0.get(*it)?.as_str()).map(str::to_owned));
        parts.concat()
    }

    fn rules(&self) -> impl Iterator<Item = &Value> {
        RULE_LISTS.into_iter().filter_map(move |list| self.0.get(list)?.as_array()).flatten()
    }

    /// Whether any rule has this `type`.
    #[must_use]
    pub fn has_rule_type(&self, rule_type: &str) -> bool {
        self.rules().any(|rule| rule["type"] == rule_type)
    }
}

/// Describes what a known field must be, unless `value` is valid.
fn expectation(field: &str, value: &Value) -> Option<String> {
    let is_scalar = |it: &Value| it.is_string() || it.is_number() || it.is_boolean();
    let one_of = |names: &[&str]| {
        (names.iter().any(|name| value == name), format!("one of {}", names.join(", ")))
    };
    let (is_valid, expected) = match field {
        "kind" => one_of(&KINDS),
        "mode" => one_of(&MODES),
        "enableAt" | "enableOnlyAt" => one_of(&ENVIRONMENTS),
        "doc" | "type" | "expr" | "onSuccess" | "onFailure" => {
            (is_scalar(value), "a string".into())
        }
        "tags" => (
            value.as_array().is_some_and(|it| it.iter().all(is_scalar)),
            "a list of strings".into(),
        ),
        "params" => (
            value.as_object().is_some_and(|it| it.values().all(is_scalar)),
            "a map of strings".into(),
        ),
        "disabled" => (value.is_boolean(), "true or false".into()),
        _ => return None,
    };
    (!is_valid && !value.is_null()).then_some(expected)
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn name(rule: &Value) -> &str {
    rule["name"].as_str().unwrap_or_default()
}

fn is_default(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}
