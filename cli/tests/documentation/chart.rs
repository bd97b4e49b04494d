//! Renders the values table of the chart's README from the comments in `values.yaml`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::markdown::{check_page, escape, read, table};
use crate::schema::literal;

const CHART: &str = "charts/barnabas-operator";

#[test]
fn values_table_is_up_to_date() {
    let schema = serde_json::from_str(&read(&format!("{CHART}/values.schema.json"))).unwrap();
    let text = values_table(&read(&format!("{CHART}/values.yaml")), &schema);
    check_page(&format!("{CHART}/README.md"), &text);
}

/// End-to-end tests take their commands from the manual, so the README must not diverge from it.
#[test]
fn readme_commands_match_manual() {
    let readme = read(&format!("{CHART}/README.md"));
    let commands: Vec<&str> = readme.lines().filter(|line| line.starts_with("helm ")).collect();
    let pages =
        ["docs/start/install.md", "docs/operations/upgrade.md", "docs/operations/upgrade.md"];
    assert_eq!(commands.len(), pages.len());
    for (command, page) in commands.into_iter().zip(pages) {
        assert!(read(page).lines().any(|line| line == command), "{page} lacks `{command}`");
    }
}

#[test]
#[should_panic(expected = "image.tag has no comment")]
fn rejects_key_without_comment() {
    let schema = json!({"properties": {"image": {"properties": {"name": {}, "tag": {}}}}});
    values_table("# Image.\nimage:\n  # Name.\n  name: a\n  tag: b\n", &schema);
}

fn values_table(yaml: &str, schema: &Value) -> String {
    let values = serde_yaml::from_str(yaml).unwrap();
    table(["Key", "Type", "Default", "Description"], &rows("", &values, schema, &comments(yaml)))
}

/// One row per key, in file order. Free-form objects such as `affinity` are not expanded.
fn rows(
    prefix: &str,
    values: &serde_yaml::Value,
    schema: &Value,
    comments: &BTreeMap<String, String>,
) -> Vec<[String; 4]> {
    let mut found = Vec::new();
    for (key, value) in values.as_mapping().unwrap() {
        let key = key.as_str().unwrap();
        let (path, schema) = (format!("{prefix}{key}"), &schema["properties"][key]);
        let comment = escape(comments.get(&path).map_or("", String::as_str));
        assert!(!comment.is_empty(), "{path} has no comment: add one above it in values.yaml");
        // Enums have no `type` and are strings.
        let kind = schema["type"].as_str().unwrap_or("string").to_owned();
        if schema["properties"].is_object() {
            found.push([format!("`{path}`"), kind, String::new(), comment]);
            found.extend(rows(&format!("{path}."), value, schema, comments));
        } else {
            found.push([format!("`{path}`"), kind, literal(&json!(value)), comment]);
        }
    }
    found
}

/// The comment directly above each key, by dotted path. Assumes two-space indentation.
fn comments(yaml: &str) -> BTreeMap<String, String> {
    let (mut found, mut path, mut comment) = (BTreeMap::new(), Vec::new(), String::new());
    for line in yaml.lines() {
        let content = line.trim_start();
        if let Some(text) = content.strip_prefix('#') {
            comment += text;
            continue;
        }
        if let Some((key, _)) = content.split_once(':') {
            path.truncate((line.len() - content.len()) / 2);
            path.push(key);
            found.insert(path.join("."), comment.clone());
        }
        comment.clear();
    }
    found
}
