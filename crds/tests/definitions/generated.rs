//! Checks that the generated CRDs are up to date, documented and small enough for `kubectl apply`.

use std::process::Command;

use kube::ResourceExt;
use serde_json::Value;

#[test]
fn generated_files_are_up_to_date() {
    let output = Command::new(env!("CARGO_BIN_EXE_crdgen")).arg("--check").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

/// Client-side `kubectl apply` stores a CRD as compact JSON in an annotation of at most 262,144
/// bytes.
#[test]
fn crds_fit_in_last_applied_annotation() {
    for crd in barnabas_crds::definitions() {
        let size = serde_json::to_string(&crd).unwrap().len();
        assert!(size <= 200_000, "{} has {size} bytes", crd.name_any());
    }
}

#[test]
fn short_names_are_unique() {
    let crds = barnabas_crds::definitions().into_iter();
    let mut seen = std::collections::BTreeSet::new();
    for name in crds.filter_map(|crd| crd.spec.names.short_names).flatten() {
        assert!(seen.insert(name.clone()), "{name}");
    }
}

#[test]
fn chart_protects_crds_from_pruning() {
    for file in std::fs::read_dir("../charts/barnabas-operator/templates/crds").unwrap() {
        let text = std::fs::read_to_string(file.unwrap().path()).unwrap();
        for annotation in ["resource-policy: keep", "Prune=false", "prune: disabled"] {
            assert!(text.contains(annotation), "{annotation}");
        }
    }
}

#[test]
fn top_level_fields_have_descriptions() {
    for crd in barnabas_crds::definitions() {
        let schema = crd.spec.versions[0].schema.as_ref().unwrap();
        let schema = serde_json::to_value(schema.open_api_v3_schema.as_ref().unwrap()).unwrap();
        for part in ["spec", "status"] {
            let fields = schema["properties"][part]["properties"].as_object().unwrap();
            for (name, field) in fields {
                let explained = field["description"].as_str().is_some_and(|text| text.len() > 10);
                assert!(explained, "{} {part}.{name}", crd.name_any());
            }
        }
    }
}

#[test]
fn documents_all_listener_types() {
    // An optional enum field gets its description from the enum, not from the field.
    let crds = barnabas_crds::definitions();
    let crd = crds.iter().find(|crd| crd.spec.names.kind == "KafkaCluster").unwrap();
    let schema = crd.spec.versions[0].schema.as_ref().unwrap();
    let schema = serde_json::to_value(schema.open_api_v3_schema.as_ref().unwrap()).unwrap();
    let listener = &schema["properties"]["spec"]["properties"]["listeners"]["items"];
    let type_ = &listener["properties"]["type"];
    let explained = type_["description"].as_str().unwrap();
    let words: Vec<&str> =
        type_["enum"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    assert_eq!(words.len(), 4);
    assert!(words.iter().all(|word| explained.contains(word)), "{explained}");
}

/// kube replaces the description of an optional enum field with that of the enum, unless the field
/// has `#[schemars(with = "Enum")]`.
#[test]
fn optional_enum_fields_explain_a_value() {
    for crd in barnabas_crds::definitions() {
        let schema = crd.spec.versions[0].schema.as_ref().unwrap();
        let schema = serde_json::to_value(schema.open_api_v3_schema.as_ref().unwrap()).unwrap();
        let mut objects = vec![&schema["properties"]["spec"]];
        while let Some(object) = objects.pop() {
            let required = object["required"].as_array().cloned().unwrap_or_default();
            for (name, field) in object["properties"].as_object().into_iter().flatten() {
                objects.extend([field, &field["items"]]);
                let Some(values) = field["enum"].as_array() else { continue };
                let text = field["description"].as_str().unwrap_or_default();
                if field["default"].is_null() && !required.contains(&name.as_str().into()) {
                    let mut values = values.iter().filter_map(Value::as_str);
                    assert!(values.any(|it| text.contains(it)), "{name}: {text}");
                }
            }
        }
    }
}

#[test]
fn only_keyed_lists_have_item_defaults() {
    // Server-side diffs, as in Argo CD, compare unkeyed lists atomically. A default inside such a
    // list would show as permanent drift.
    for crd in barnabas_crds::definitions() {
        let schema = crd.spec.versions[0].schema.as_ref().unwrap();
        let schema = serde_json::to_value(schema.open_api_v3_schema.as_ref().unwrap()).unwrap();
        let paths = unkeyed_defaults(&schema["properties"]["spec"], "spec", true);
        assert_eq!(paths, Vec::<String>::new(), "{}", crd.name_any());
    }
}

/// The fields with a default in lists without keys.
fn unkeyed_defaults(schema: &Value, path: &str, has_keys: bool) -> Vec<String> {
    let mut paths = Vec::new();
    if !has_keys && !schema["default"].is_null() {
        paths.push(path.to_owned());
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        paths.extend(unkeyed_defaults(field, &format!("{path}.{name}"), has_keys));
    }
    if schema["items"].is_object() {
        let has_keys = has_keys && schema["x-kubernetes-list-type"] == "map";
        paths.extend(unkeyed_defaults(&schema["items"], &format!("{path}[]"), has_keys));
    }
    paths
}
