//! Checks the chart's values schema, dashboards, default scheduling and RBAC. The schema must be
//! complete, because Helm rejects unknown values.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

#[test]
fn schema_matches_chart_values() {
    let chart = barnabas_checks::repository().join("charts/barnabas-operator");
    let read = |name| std::fs::read(chart.join(name)).unwrap();
    let values: Value = serde_yaml::from_slice(&read("values.yaml")).unwrap();
    let schema: Value = serde_json::from_slice(&read("values.schema.json")).unwrap();
    let mut schema_types = BTreeMap::new();
    types(&schema, "", &mut schema_types);
    // A parent chart passes down its conventional `enabled` condition.
    assert!(schema_types.remove(".enabled").is_some());
    let mut value_types = BTreeMap::new();
    defaults(&values, &schema, "", &mut value_types);
    assert_eq!(schema_types, value_types);
}

/// Grafana adds the columns `Time` and `Value` to the labels of a query.
#[test]
fn dashboard_tables_label_value_columns() {
    let dir = barnabas_checks::repository().join("charts/barnabas-operator/dashboards");
    for file in std::fs::read_dir(dir).unwrap() {
        let text = std::fs::read(file.unwrap().path()).unwrap();
        let dashboard: Value = serde_json::from_slice(&text).unwrap();
        let panels = dashboard["panels"].as_array().unwrap();
        for table in panels.iter().filter(|panel| panel["type"] == "table") {
            let options = &table["transformations"][0]["options"];
            let is_hidden = |column: &str| options["excludeByName"][column] == true;
            let is_clear = is_hidden("Value") || options["renameByName"]["Value"].is_string();
            assert!(is_hidden("Time") && is_clear, "{}", table["title"]);
        }
    }
}

/// Argo CD reports fields that a CRD defaults inside a list as drift.
#[test]
fn relabelings_state_their_action() {
    let chart = barnabas_checks::repository().join("charts/barnabas-operator");
    let template = std::fs::read_to_string(chart.join("templates/monitoring.yaml")).unwrap();
    let rules: Vec<&str> = template.lines().filter(|line| line.contains("targetLabel:")).collect();
    assert!(!rules.is_empty() && rules.iter().all(|rule| rule.contains("action:")), "{rules:#?}");
}

/// The objects that the chart installs by default.
fn objects() -> Vec<Value> {
    let file = barnabas_checks::repository().join("manifests/operator.yaml");
    let text = std::fs::read_to_string(file).unwrap();
    let objects = serde_yaml::Deserializer::from_str(&text);
    objects.map(|object| Value::deserialize(object).unwrap()).collect()
}

/// The pod of the operator.
fn operator() -> Value {
    let objects = objects();
    let deployment = objects.iter().find(|object| object["kind"] == "Deployment").unwrap();
    deployment["spec"]["template"]["spec"].clone()
}

/// The checkov rule is disabled because brokers may have no limit.
#[test]
fn operator_has_memory_limit() {
    let operator = operator();
    for container in operator["containers"].as_array().unwrap() {
        assert!(container["resources"]["limits"]["memory"].is_string(), "{container}");
    }
}

/// The scheduler does not look at the platform of an image.
#[test]
fn operator_prefers_nodes_of_its_architecture() {
    let operator = operator();
    let affinity = &operator["affinity"]["nodeAffinity"];
    let preferred = &affinity["preferredDuringSchedulingIgnoredDuringExecution"];
    let expected = json!({"key": "kubernetes.io/arch", "operator": "In", "values": ["amd64"]});
    assert_eq!(preferred[0]["preference"]["matchExpressions"], json!([expected]));
}

/// Kubernetes would otherwise wait five minutes.
#[test]
fn operator_leaves_lost_node_promptly() {
    let expected = ["not-ready", "unreachable"].map(|taint| {
        let key = format!("node.kubernetes.io/{taint}");
        json!({"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 15})
    });
    assert_eq!(operator()["tolerations"], json!(expected));
}

/// The operator would ignore a misspelled variable.
#[test]
fn operator_reads_lease_variables() {
    let file = barnabas_checks::repository().join("operator/src/lease/timings.rs");
    let (source, operator) = (std::fs::read_to_string(file).unwrap(), operator());
    let variables = operator["containers"][0]["env"].as_array().unwrap();
    let names = variables.iter().map(|variable| variable["name"].as_str().unwrap());
    let read = names.filter(|name| source.contains(&format!("env = \"{name}\"")));
    assert_eq!(read.count(), 3, "{variables:?}");
}

/// A KafkaTenant affects other teams, and a KafkaUser's Secret contains its password.
#[test]
fn aggregated_roles_edit_all_kinds_but_clusters_links_and_tenants() {
    let all = plurals();
    let mut editable = all.clone();
    let reserved = ["kafkaclusterlinks", "kafkaclusters", "kafkatenants"];
    editable.retain(|plural| !reserved.contains(&plural.as_str()));
    assert_eq!(aggregated_resources("view", "get"), all);
    for verb in ["create", "update", "patch", "delete"] {
        assert!(aggregated_resources("view", verb).is_empty(), "{verb}");
        let mut expected = editable.clone();
        if ["update", "patch"].contains(&verb) {
            expected.extend(["kafkaconnectors/scale", "kafkaconnects/scale"].map(str::to_owned));
            expected.sort();
        }
        assert_eq!(aggregated_resources("edit", verb), expected, "{verb}");
        // `admin` needs no rules of its own, since it aggregates `edit`.
        assert!(aggregated_resources("admin", verb).is_empty(), "{verb}");
    }
}

/// The `-edit` role can be bound to people who may not run pods.
#[test]
fn connect_kinds_have_their_own_role() {
    let objects = objects();
    let scale = ["kafkaconnectors/scale", "kafkaconnects/scale"];
    for (name, expected) in [
        ("barnabas-operator-edit", json!([["kafkaschemas", "kafkatopics", "kafkausers"]])),
        (
            "barnabas-operator-connect",
            json!([["kafkaconnectors", "kafkaconnects", "kafkamirrors"], scale]),
        ),
    ] {
        let role = objects.iter().find(|object| object["metadata"]["name"] == name).unwrap();
        let rules = role["rules"].as_array().unwrap().iter();
        let resources: Vec<Value> = rules.map(|rule| rule["resources"].clone()).collect();
        assert_eq!(json!(resources), expected, "{name}");
    }
}

#[test]
fn default_connect_image_matches_operator() {
    let read = |path| std::fs::read_to_string(barnabas_checks::repository().join(path)).unwrap();
    let source = read("operator/src/lib.rs");
    let (_, rest) = source.split_once("const CONNECT_IMAGE: &str = \"").unwrap();
    let (image, _) = rest.split_once('"').unwrap();
    let helpers = read("charts/barnabas-operator/templates/_helpers.tpl");
    assert!(helpers.contains(&format!("\"{image}\"")), "the chart does not default to {image}");
    let operator = operator();
    let variables = operator["containers"][0]["env"].as_array().unwrap();
    let expected = json!({"name": "BARNABAS_CONNECT_IMAGE", "value": image});
    assert!(variables.contains(&expected), "{variables:?}");
}

#[test]
fn operator_watches_every_kind_and_writes_its_status() {
    let objects = objects();
    let is_operators = |object: &&Value| {
        object["kind"] == "ClusterRole" && object["metadata"]["name"] == "barnabas-operator"
    };
    let rules = objects.iter().find(is_operators).unwrap()["rules"].as_array().unwrap();
    let allows = |verb: &str, resource: &str| {
        let has = |list: &Value, item: &str| list.as_array().unwrap().contains(&json!(item));
        rules.iter().any(|rule| has(&rule["verbs"], verb) && has(&rule["resources"], resource))
    };
    for plural in plurals() {
        assert!(allows("list", &plural) && allows("watch", &plural), "{plural}");
        assert!(allows("patch", &format!("{plural}/status")), "{plural}");
        let is_derived = plural == "kafkatopics" || plural == "kafkausers";
        assert_eq!([allows("create", &plural), allows("delete", &plural)], [is_derived; 2]);
    }
}

/// The plural of every CRD, sorted.
fn plurals() -> Vec<String> {
    let files = std::fs::read_dir(barnabas_checks::repository().join("manifests/crds")).unwrap();
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    let mut plurals: Vec<String> =
        names.filter_map(|name| Some(name.strip_suffix(".yaml")?.to_owned())).collect();
    plurals.sort();
    plurals
}

/// The resources for which the chart adds a verb to a role of Kubernetes.
fn aggregated_resources(role: &str, verb: &str) -> Vec<Value> {
    let label = format!("rbac.authorization.k8s.io/aggregate-to-{role}");
    let objects = objects();
    let roles = objects.iter().filter(|object| object["metadata"]["labels"][&label] == "true");
    let rules = roles.flat_map(|role| role["rules"].as_array().unwrap());
    let with_verb = rules.filter(|rule| rule["verbs"].as_array().unwrap().contains(&json!(verb)));
    let mut resources: Vec<Value> =
        with_verb.flat_map(|rule| rule["resources"].as_array().unwrap()).cloned().collect();
    resources.sort_by_key(Value::to_string);
    resources
}

/// The type of each value that the schema has.
fn types(schema: &Value, path: &str, found: &mut BTreeMap<String, String>) {
    for (name, value) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        types(value, &path, found);
        // Enums have no `type` and are strings.
        found.insert(path, value["type"].as_str().unwrap_or("string").to_owned());
    }
}

/// Collects the type of each default value, without descending into free-form maps.
fn defaults(values: &Value, schema: &Value, path: &str, found: &mut BTreeMap<String, String>) {
    if !schema["properties"].is_object() {
        return;
    }
    for (name, value) in values.as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        defaults(value, &schema["properties"][name], &path, found);
        let kind = match value {
            Value::Object(_) => "object",
            Value::Array(_) => "array",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "integer",
            Value::String(_) | Value::Null => "string",
        };
        found.insert(path, kind.to_owned());
    }
}
