//! Checks that valid manifests are accepted and invalid ones rejected with an actionable message.
//!
//! Each file in `tests/bad` starts with `# rejected:` and part of the expected message. A file with
//! two documents is an update: the first is accepted, the second rejected. An end-to-end scenario
//! applies the same files to a real API server.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde::Deserialize;
use serde_json::Value;

use crate::support;

/// The commits of 0.1.0 to 0.5.0.
const RELEASES: [&str; 5] = [
    "c0544891e4f86477130f96183547974ec6920500",
    "52bb32eba238251ec10320d81f4d1fa125578438",
    "3374f4dd8fae7a374976d91c6b1ca01aca3fea61",
    "c445cfe63427384f04c6e9b42d919ad7b0ff8bab",
    "1e801af5016555f05472ee098d66c66af2257bc6",
];

#[test]
fn rejects_bad_manifests() {
    let mut mismatches = Vec::new();
    let files = yaml_files("tests/bad");
    assert!(files.len() >= 60, "{} files", files.len());
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        let expected = text.lines().next().unwrap().strip_prefix("# rejected: ").unwrap();
        let documents = documents(&text);
        let admission_errors = match documents.as_slice() {
            [object] => support::admission_errors(object, None),
            [before, after] => {
                assert_eq!(support::admission_errors(before, None), Vec::<String>::new());
                support::admission_errors(after, Some(before))
            }
            _ => panic!("{}: expected one or two documents", file.display()),
        };
        if !admission_errors.iter().any(|error| error.contains(expected)) {
            mismatches.push(format!(
                "{}: expected {expected:?}, got {admission_errors:#?}",
                file.display()
            ));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn samples_are_accepted() {
    let mut files = yaml_files("../manifests/samples");
    files.extend(yaml_files("tests/good"));
    assert!(files.len() >= 4);
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        let admission_errors = admission_errors(&documents(&text));
        assert_eq!(admission_errors, Vec::<String>::new(), "{}", file.display());
    }
}

#[test]
#[ignore = "needs git and the history of the repository"]
fn accepts_manifests_of_earlier_releases() {
    RELEASES.into_iter().for_each(accepts_manifests_of);
}

fn accepts_manifests_of(release: &str) {
    let dirs = ["crds/tests/good/", "crds/tests/bad/", "manifests/samples/"];
    let files = git(&[&["ls-tree", "--name-only", release][..], &dirs].concat());
    let mut accepted = 0;
    for file in files.lines() {
        let mut documents = documents(&git(&["show", &format!("{release}:{file}")]));
        if file.contains("/bad/") {
            // Only the last document is invalid.
            documents.pop();
        }
        assert_eq!(admission_errors(&documents), Vec::<String>::new(), "{file}");
        accepted += documents.len();
        documents.into_iter().for_each(assert_deserializes);
    }
    assert!(accepted >= 30, "{accepted} manifests");
}

/// Runs git in the repository root and returns its output.
fn git(arguments: &[&str]) -> String {
    let output = Command::new("git").args(arguments).current_dir("..").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Validates the documents of a file. Each may be an update of the previous one.
fn admission_errors(documents: &[Value]) -> Vec<String> {
    let mut admission_errors = Vec::new();
    let mut before: Option<&Value> = None;
    for object in documents.iter().filter(|object| object["kind"] != "Namespace") {
        let old = before
            .filter(|old| old["kind"] == object["kind"] && old["metadata"] == object["metadata"]);
        admission_errors.extend(support::admission_errors(object, old));
        before = Some(object);
    }
    admission_errors
}

#[test]
fn good_manifests_deserialize() {
    // One undeserializable resource would fail the operator's whole list.
    for dir in ["../manifests/samples", "tests/good"] {
        for file in yaml_files(dir) {
            documents(&fs::read_to_string(&file).unwrap())
                .into_iter()
                .for_each(assert_deserializes);
        }
    }
}

fn assert_deserializes(object: Value) {
    match object["kind"].as_str().unwrap() {
        "KafkaCluster" => {
            let pools = object["spec"]["nodePools"].clone();
            let cluster: barnabas_crds::KafkaCluster = serde_json::from_value(object).unwrap();
            for (index, pool) in cluster.spec.node_pools.iter().enumerate() {
                assert_eq!(
                    i64::from(pool.replicas),
                    pools[index]["replicas"].as_i64().unwrap_or(1)
                );
            }
        }
        "KafkaTopic" => {
            let topic: barnabas_crds::KafkaTopic = serde_json::from_value(object).unwrap();
            assert!(!topic.topic_name().is_empty());
        }
        "KafkaUser" => {
            let user: barnabas_crds::KafkaUser = serde_json::from_value(object).unwrap();
            assert!(!user.user_name().is_empty());
        }
        "KafkaSchema" => {
            let schema: barnabas_crds::KafkaSchema = serde_json::from_value(object).unwrap();
            assert!(!schema.subject().is_empty());
        }
        "KafkaTenant" => {
            let tenant: barnabas_crds::KafkaTenant = serde_json::from_value(object).unwrap();
            assert!(tenant.spec.topic_prefixes_of("shop").all(|prefix| !prefix.contains('{')));
        }
        "KafkaConnect" => {
            let replicas = object["spec"]["replicas"].as_i64().unwrap_or(1);
            let connect: barnabas_crds::KafkaConnect = serde_json::from_value(object).unwrap();
            assert_eq!(i64::from(connect.spec.replicas), replicas);
        }
        "KafkaConnector" => {
            let connector: barnabas_crds::KafkaConnector = serde_json::from_value(object).unwrap();
            let mut values = connector.spec.config.values();
            assert!(values.all(|value| barnabas_crds::connect::config_text(value).is_some()));
        }
        "KafkaClusterLink" => {
            let link: barnabas_crds::KafkaClusterLink = serde_json::from_value(object).unwrap();
            assert!(!link.spec.topics.is_empty());
        }
        "KafkaMirror" => {
            let mirror: barnabas_crds::KafkaMirror = serde_json::from_value(object).unwrap();
            assert!(!mirror.spec.topics.is_empty());
        }
        _ => {}
    }
}

/// Server-side apply keeps `null` for a key that a manifest leaves empty.
#[test]
fn null_is_rejected_or_treated_as_absent() {
    let (mut accepted, mut rejected) = (Vec::new(), 0);
    for file in ["cluster-full", "topic-moves"] {
        let text = fs::read_to_string(format!("tests/good/{file}.yaml")).unwrap();
        let object = documents(&text).pop().unwrap();
        for path in paths(&object["spec"], "/spec") {
            let mut emptied = object.clone();
            *emptied.pointer_mut(&path).unwrap() = Value::Null;
            if support::admission_errors(&emptied, None).is_empty() {
                assert_deserializes(emptied);
                accepted.push(path);
            } else {
                rejected += 1;
            }
        }
    }
    accepted.sort();
    let cpu = |kind: &str| format!("/spec/nodePools/0/resources/{kind}/cpu");
    assert_eq!(accepted, [cpu("limits"), cpu("requests")]);
    assert!(rejected > 50, "{rejected}");
}

/// Returns the JSON pointers of all nested values.
fn paths(value: &Value, at: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(fields) => {
            let escaped = |name: &str| name.replace('~', "~0").replace('/', "~1");
            fields.iter().map(|(name, field)| (escaped(name), field)).collect()
        }
        Value::Array(items) => (0..).map(|at: u32| at.to_string()).zip(items).collect(),
        _ => Vec::new(),
    };
    let paths = children.iter().flat_map(|(name, value)| {
        let at = format!("{at}/{name}");
        let inner = paths(value, &at);
        std::iter::once(at).chain(inner)
    });
    paths.collect()
}

pub(crate) fn documents(text: &str) -> Vec<Value> {
    serde_yaml::Deserializer::from_str(text).map(|d| Value::deserialize(d).unwrap()).collect()
}

fn yaml_files(dir: &str) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> =
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}
