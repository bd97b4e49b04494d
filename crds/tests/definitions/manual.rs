//! Validates the manifests in the README and in `docs/`. Fragments are merged into a sample first.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::admission::documents;
use crate::support;

/// Spec fields that appear as fragments, and the sample to merge each into.
const FIELDS: &[(&str, &str)] = &[
    ("acls", "user"),
    ("authentication", "user"),
    ("balancing", "cluster"),
    ("caSecretName", "cluster"),
    ("config", "cluster"),
    ("console", "cluster"),
    ("groupConfigs", "user"),
    ("listeners", "cluster"),
    ("nodePools", "cluster"),
    ("restProxy", "cluster"),
    ("schemaRegistry", "cluster"),
    ("secretTemplate", "user"),
    ("selfHealing", "cluster"),
    ("tieredStorage", "cluster"),
];
/// Kinds and fields that mark YAML blocks to skip: manifests of other APIs, chart values, and
/// fragments of a pod.
const SKIPPED: [&str; 7] =
    ["Certificate", "Cluster", "Deployment", "Ingress", "env", "monitoring", "serviceAccountName"];

#[test]
fn accepts_manifests_in_docs() {
    let mut checked = 0;
    for page in pages(Path::new("../docs")).into_iter().chain(["../README.md".into()]) {
        for (line, block) in manifests(&fs::read_to_string(&page).unwrap()) {
            let location = format!("{}:{line}", page.display());
            for object in documents(&block).into_iter().filter_map(|it| complete(it, &location)) {
                assert_eq!(object["apiVersion"], "kafka.barnabas.dev/v1alpha1", "{location}");
                let admission_errors = support::admission_errors(&object, None);
                assert_eq!(admission_errors, Vec::<String>::new(), "{location}");
                checked += 1;
            }
        }
    }
    assert!(checked >= 35, "{checked} manifests");
}

/// The Markdown files below `dir`, at any depth.
fn pages(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files = entries.flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|it| it == "md")).collect()
}

/// Returns the YAML blocks of a page with their starting line numbers.
fn manifests(page: &str) -> Vec<(usize, String)> {
    let mut blocks = Vec::new();
    let mut open: Option<(usize, String)> = None;
    for (index, line) in page.lines().enumerate() {
        match (line.trim(), &mut open) {
            ("```yaml", None) => open = Some((index + 2, String::new())),
            ("```", Some(_)) => blocks.extend(open.take()),
            (_, Some((_, text))) => text.extend([line, "\n"]),
            (_, None) => {}
        }
    }
    blocks
}

/// Completes a fragment to a full manifest. Returns `None` for blocks to skip.
fn complete(part: Value, location: &str) -> Option<Value> {
    // Only listeners are shown as a list.
    let part = if part.is_array() { json!({"listeners": part}) } else { part };
    let fields = part.as_object().unwrap();
    let kind = part["kind"].as_str();
    if fields.keys().map(String::as_str).chain(kind).any(|name| SKIPPED.contains(&name)) {
        return None;
    }
    if kind.is_some() {
        return Some(part);
    }
    let spec = fields.get("spec").unwrap_or(&part);
    if !spec["clusterRef"].is_null() {
        let mut object = sample(if spec["partitions"].is_null() { "user" } else { "topic" });
        object["spec"] = spec.clone();
        return Some(object);
    }
    let spec = spec.as_object().unwrap();
    let field = spec.keys().find_map(|name| FIELDS.iter().find(|(field, _)| field == name));
    let (_, owner) = field.unwrap_or_else(|| panic!("{location}: no sample for these fields"));
    let mut object = sample(owner);
    // The sample's console names a listener that the fragment may replace.
    object["spec"].as_object_mut().unwrap().remove("console");
    object["spec"].as_object_mut().unwrap().extend(spec.clone());
    Some(object)
}

fn sample(name: &str) -> Value {
    let text = fs::read_to_string(format!("../manifests/samples/{name}.yaml")).unwrap();
    documents(&text).remove(0)
}
