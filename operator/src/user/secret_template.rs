//! Applies `spec.secretTemplate` to a user's Secret. No I/O.
//!
//! Server-side apply cannot remove a key that another manager also owns, as after a restore.
//! A leftover annotation could keep replicating credentials, so the Secret lists the keys
//! and the operator removes them explicitly.

use std::collections::BTreeMap;

use barnabas_crds::user::SecretTemplate;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use serde_json::{Map, Value, json};

/// Annotations with the comma-separated keys that came from the template.
const LABEL_KEYS: &str = "kafka.barnabas.dev/template-labels";
const ANNOTATION_KEYS: &str = "kafka.barnabas.dev/template-annotations";

type Entries = BTreeMap<String, String>;

/// Adds the template's entries. The operator's own entries take precedence.
pub(super) fn add(secret: &mut Secret, template: &SecretTemplate) {
    for (key, value) in &template.labels {
        secret.labels_mut().entry(key.clone()).or_insert_with(|| value.clone());
    }
    for (key, value) in &template.annotations {
        secret.annotations_mut().entry(key.clone()).or_insert_with(|| value.clone());
    }
    for (list, entries) in
        [(LABEL_KEYS, &template.labels), (ANNOTATION_KEYS, &template.annotations)]
    {
        if !entries.is_empty() {
            let keys: Vec<&str> = entries.keys().map(String::as_str).collect();
            secret.annotations_mut().insert(list.to_owned(), keys.join(","));
        }
    }
}

/// Whether `found` has exactly the template entries of `desired`. Other entries are ignored.
#[must_use]
pub(super) fn is_applied(found: &Secret, desired: &Secret) -> bool {
    let is_same = |list: &str, actual: &Entries, expected: &Entries| {
        keys(found, list).eq(keys(desired, list))
            && keys(desired, list).all(|key| actual.get(key) == expected.get(key))
    };
    is_same(LABEL_KEYS, found.labels(), desired.labels())
        && is_same(ANNOTATION_KEYS, found.annotations(), desired.annotations())
}

/// A merge patch that removes the entries of an earlier template, if there are any.
#[must_use]
pub(super) fn removal(found: &Secret, desired: &Secret) -> Option<Value> {
    let lists = [LABEL_KEYS, ANNOTATION_KEYS];
    let lists = lists.into_iter().filter(|list| found.annotations().contains_key(*list));
    let labels = nulls(keys(found, LABEL_KEYS), desired.labels());
    let annotations = nulls(keys(found, ANNOTATION_KEYS).chain(lists), desired.annotations());
    (!labels.is_empty() || !annotations.is_empty())
        .then(|| json!({"metadata": {"labels": labels, "annotations": annotations}}))
}

fn keys<'a>(secret: &'a Secret, list: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    secret.annotations().get(list).into_iter().flat_map(|keys| keys.split(','))
}

/// Maps the keys that are not in `desired` to null.
fn nulls<'a>(keys: impl Iterator<Item = &'a str>, desired: &Entries) -> Map<String, Value> {
    let stale = keys.filter(|key| !desired.contains_key(*key));
    stale.map(|key| (key.to_owned(), Value::Null)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(template: Value) -> Secret {
        let mut secret = Secret::default();
        secret.labels_mut().insert("own".to_owned(), "operator".to_owned());
        add(&mut secret, &serde_json::from_value(template).unwrap());
        secret
    }

    #[test]
    fn detects_added_changed_and_removed_entries() {
        for kind in ["labels", "annotations"] {
            let mut found = secret(json!({kind: {"a": "1"}}));
            found.labels_mut().insert("foreign".to_owned(), String::new());
            assert!(is_applied(&found, &secret(json!({kind: {"a": "1"}}))));
            for other in [json!({"a": "2"}), json!({"a": "1", "b": "1"}), json!({})] {
                assert!(!is_applied(&found, &secret(json!({kind: other}))), "{kind} {other}");
            }
        }
    }

    #[test]
    fn removes_only_entries_of_earlier_template() {
        let labels = json!({"a": "1", "b": "1", "own": "user"});
        let mut found = secret(json!({"labels": labels, "annotations": {"c": "1"}}));
        assert_eq!(found.labels()["own"], "operator");
        assert_eq!(removal(&found, &found), None);
        found.annotations_mut().insert("foreign".to_owned(), String::new());
        let expected = json!({"metadata": {
            "labels": {"b": null},
            "annotations": {"c": null, ANNOTATION_KEYS: null},
        }});
        let desired = secret(json!({"labels": {"a": "2"}}));
        assert_eq!(removal(&found, &desired), Some(expected));
    }
}
