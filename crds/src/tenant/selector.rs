//! The label selector of a `KafkaTenant`, with the semantics of `metav1.LabelSelector`.

use std::collections::BTreeMap;
use std::fmt;

use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The label that Kubernetes sets to each namespace's name.
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// Selects the namespaces that meet all requirements. An empty selector selects all namespaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceSelector {
    /// Labels that a namespace must have. Use `kubernetes.io/metadata.name` to select by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "labels")]
    pub match_labels: BTreeMap<String, String>,

    /// Requirements that the labels of a namespace must meet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub match_expressions: Vec<LabelRequirement>,
}

/// A requirement on one label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new(
        "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
    )
    .message("In and NotIn need values, Exists and DoesNotExist take none: set or remove values")
)]
pub struct LabelRequirement {
    /// The key of the label.
    #[schemars(
        length(min = 1, max = 317),
        regex(pattern = r"^([a-z0-9][-a-z0-9.]*/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$")
    )]
    pub key: String,

    /// `In`, `NotIn`, `Exists` or `DoesNotExist`. `NotIn` also matches a namespace without the
    /// label.
    pub operator: LabelOperator,

    /// The values for `In` and `NotIn`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(max = 63), regex(pattern = r"^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"))
    )]
    pub values: Vec<String>,
}

/// A label selector operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum LabelOperator {
    /// The label has one of the values.
    In,
    /// The label is missing, or has none of the values.
    NotIn,
    /// The label is present.
    Exists,
    /// The label is missing.
    DoesNotExist,
}

impl NamespaceSelector {
    /// Whether a namespace with these labels is selected.
    #[must_use]
    pub fn selects(&self, labels: &BTreeMap<String, String>) -> bool {
        self.match_labels.iter().all(|(name, value)| labels.get(name) == Some(value))
            && self.match_expressions.iter().all(|requirement| requirement.is_met_by(labels))
    }

    /// Whether there is no requirement, so that all namespaces are selected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.match_labels.is_empty() && self.match_expressions.is_empty()
    }

    /// Whether `other` has all requirements of this selector, and therefore selects a subset.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        self.match_labels.iter().all(|(name, value)| other.match_labels.get(name) == Some(value))
            && self.match_expressions.iter().all(|it| other.match_expressions.contains(it))
    }

    /// The only namespaces that can be selected, if the selector lists names.
    #[must_use]
    pub fn names(&self) -> Option<&[String]> {
        if let Some(name) = self.match_labels.get(NAME_LABEL) {
            return Some(std::slice::from_ref(name));
        }
        let mut requirements = self.match_expressions.iter();
        let list = requirements.find(|it| it.key == NAME_LABEL && it.operator == LabelOperator::In);
        list.map(|list| list.values.as_slice())
    }

    /// The only namespace that can be selected, if the selector names exactly one.
    #[must_use]
    pub fn namespace(&self) -> Option<&str> {
        match self.names()? {
            [name] => Some(name.as_str()),
            _ => None,
        }
    }
}

/// The syntax of `kubectl get namespaces --selector`.
impl fmt::Display for NamespaceSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels = self.match_labels.iter().map(|(name, value)| format!("{name}={value}"));
        let expressions = self.match_expressions.iter().map(|it| match it.operator {
            LabelOperator::In => format!("{} in ({})", it.key, it.values.join(",")),
            LabelOperator::NotIn => format!("{} notin ({})", it.key, it.values.join(",")),
            LabelOperator::Exists => it.key.clone(),
            LabelOperator::DoesNotExist => format!("!{}", it.key),
        });
        f.write_str(&labels.chain(expressions).collect::<Vec<_>>().join(","))
    }
}

impl LabelRequirement {
    fn is_met_by(&self, labels: &BTreeMap<String, String>) -> bool {
        let value = labels.get(&self.key);
        let is_listed = value.is_some_and(|value| self.values.contains(value));
        match self.operator {
            LabelOperator::In => is_listed,
            LabelOperator::NotIn => !is_listed,
            LabelOperator::Exists => value.is_some(),
            LabelOperator::DoesNotExist => value.is_none(),
        }
    }
}

/// Makes the selector's schema reject unknown keys, also for clients such as Helm that let the API
/// server prune them. A pruned `matchLabel` would leave `{}`, which selects all namespaces.
///
/// A CRD cannot set `additionalProperties: false`, and CEL rules do not see unknown fields. So the
/// keys are preserved and counted.
pub(crate) fn reject_unknown_keys(schema: &mut Value) {
    schema["x-kubernetes-preserve-unknown-fields"] = json!(true);
    schema["anyOf"] = json!([
        {"required": ["matchLabels"], "maxProperties": 1},
        {"required": ["matchExpressions"], "maxProperties": 1},
        {"required": ["matchLabels", "matchExpressions"], "maxProperties": 2},
        {"maxProperties": 0},
    ]);
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "additionalProperties": {"type": "string", "maxLength": 63},
        "maxProperties": 16,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selector(value: Value) -> NamespaceSelector {
        serde_json::from_value(value).unwrap()
    }

    fn team(operator: &str, values: &[&str]) -> Value {
        json!([{"key": "team", "operator": operator, "values": values}])
    }

    #[test]
    fn matches_expressions_like_kubernetes() {
        let namespaces = [json!({"team": "shop"}), json!({"team": "bank"}), json!({})];
        let namespaces: [BTreeMap<String, String>; 3] =
            namespaces.map(|labels| serde_json::from_value(labels).unwrap());
        for (expressions, text, expected) in [
            (team("In", &["shop", "x"]), "team in (shop,x)", [true, false, false]),
            (team("NotIn", &["shop"]), "team notin (shop)", [false, true, true]),
            (team("Exists", &[]), "team", [true, true, false]),
            (team("DoesNotExist", &[]), "!team", [false, false, true]),
        ] {
            let selector = selector(json!({"matchExpressions": expressions}));
            assert_eq!(selector.to_string(), text);
            assert_eq!(namespaces.each_ref().map(|it| selector.selects(it)), expected, "{text}");
        }
        let both = json!({"matchLabels": {"team": "bank"}, "matchExpressions": team("In", &["x"])});
        assert!(!selector(both).selects(&namespaces[1]), "all requirements must be met");
    }

    #[test]
    fn extracts_names_only_from_in_operator() {
        let by_name = |operator: &str, values: &[&str]| {
            let requirement = json!({"key": NAME_LABEL, "operator": operator, "values": values});
            selector(json!({"matchExpressions": [requirement]}))
        };
        assert_eq!(by_name("In", &["shop"]).namespace(), Some("shop"));
        assert_eq!(by_name("In", &["a", "b"]).namespace(), None);
        assert_eq!(by_name("In", &["a", "b"]).names().unwrap(), ["a", "b"]);
        assert_eq!(by_name("NotIn", &["shop"]).names(), None);
    }
}
