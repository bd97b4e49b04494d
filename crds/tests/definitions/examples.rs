//! Validates the manifests in `examples/`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::admission::documents;
use crate::support;

#[test]
fn accepts_manifests_in_examples() {
    let mut checked = 0;
    for file in yaml_files(Path::new("../examples")) {
        for object in documents(&fs::read_to_string(&file).unwrap()).iter().filter(|it| is_ours(it))
        {
            let location = format!("{}: {}", file.display(), object["metadata"]["name"]);
            assert_eq!(object["apiVersion"], "kafka.barnabas.dev/v1alpha1", "{location}");
            let admission_errors = support::admission_errors(object, None);
            assert_eq!(admission_errors, Vec::<String>::new(), "{location}");
            checked += 1;
        }
    }
    assert!(checked >= 15, "{checked} manifests");
}

/// Selects by kind, so that a misspelled API group fails the test. Strimzi has the same kinds.
fn is_ours(object: &Value) -> bool {
    let starts_with =
        |field, prefix| object[field].as_str().is_some_and(|it| it.starts_with(prefix));
    starts_with("kind", "Kafka") && !starts_with("apiVersion", "kafka.strimzi.io/")
}

/// The YAML files below `dir`, at any depth.
fn yaml_files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files = entries.flat_map(|path| if path.is_dir() { yaml_files(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|it| it == "yaml")).collect()
}
