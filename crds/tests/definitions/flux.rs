//! Tests resource health and the Flux example with Flux's own code.

use std::path::Path;

use kube_cel::{Validator, compile_schema};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{argo_cd, go};

/// A single test, because two concurrent tests would compile the Go program twice.
#[test]
#[ignore = "needs Go"]
fn flux_accepts_example_and_health_follows_conditions() {
    let objects = example().into_iter().filter(|it| it["kind"] != "Namespace");
    let mut cases: Vec<(Value, &str)> = objects.map(|object| (object, "valid")).collect();
    assert_eq!(cases.len(), 3, "{cases:?}");
    let (mut misspelt, _) = cases[2].clone();
    misspelt["spec"]["targetNamespaces"] = json!("kafka");
    cases.push((misspelt, r#"strict decoding error: unknown field "spec.targetNamespaces""#));
    for crd in barnabas_crds::definitions() {
        cases.extend(with_conditions(&crd.spec.names.kind));
    }
    let resources: String = cases.iter().map(|(resource, _)| format!("{resource}\n")).collect();
    let expected: Vec<&str> = cases.iter().map(|(_, expected)| *expected).collect();
    assert_eq!(go::run("flux", &resources), expected);
}

/// Returns resources of a kind with the status that Flux should compute for each.
fn with_conditions(kind: &str) -> Vec<(Value, &'static str)> {
    let condition = |type_: &str, status: &str| json!({"type": type_, "status": status});
    let (reconciling, stalled) = (condition("Reconciling", "True"), condition("Stalled", "True"));
    let observed = |generation: i64, conditions: &[&Value]| {
        json!({
            "observedGeneration": generation,
            "conditions": conditions,
        })
    };
    let (ready, not_ready) = (condition("Ready", "True"), condition("Ready", "False"));
    let unknown = condition("Ready", "Unknown");
    let cases = [
        // The default status of a new resource.
        (json!({"conditions": [&unknown]}), "InProgress"),
        (observed(1, &[&ready]), "InProgress"),
        (observed(2, &[&ready]), "Current"),
        (observed(2, &[&ready, &reconciling]), "InProgress"),
        (observed(2, &[&ready, &stalled]), "Failed"),
        (observed(2, &[&not_ready, &stalled]), "Failed"),
        (observed(2, &[&unknown, &reconciling]), "InProgress"),
    ];
    let resource = |status: &Value| {
        let metadata = json!({"name": "events", "generation": 2});
        let version = "kafka.barnabas.dev/v1alpha1";
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "status": status})
    };
    cases.map(|(status, expected)| (resource(&status), expected)).into()
}

#[test]
fn health_expressions_agree_with_argo_cd() {
    let kustomization = example().pop().unwrap();
    for check in kustomization["spec"]["healthCheckExprs"].as_array().unwrap() {
        for (conditions, expected) in argo_cd::holds() {
            let status = json!({"conditions": conditions});
            let is_true = |name: &str| {
                let rule = check[name].as_str().unwrap().replace("status.", "self.");
                let schema =
                    json!({"type": "object", "x-kubernetes-validations": [{"rule": rule}]});
                Validator::new().validate_compiled(&compile_schema(&schema), &status, None).is_ok()
            };
            let mut order = [("failed", "Degraded"), ("current", "Healthy")].into_iter();
            let health = order.find(|it| is_true(it.0)).map_or("Progressing", |it| it.1);
            assert!(expected.starts_with(health), "{status}: {health}");
        }
    }
}

#[test]
fn flux_example_paths_exist() {
    let objects = example();
    let of_kind = |kind: &str| objects.iter().find(|it| it["kind"] == kind).unwrap();
    let chart = &of_kind("HelmRelease")["spec"]["chart"]["spec"]["chart"];
    let samples = &of_kind("Kustomization")["spec"]["path"];
    for dir in [chart, samples] {
        let dir = dir.as_str().unwrap();
        assert!(Path::new("..").join(dir).is_dir(), "{dir}");
    }
}

fn example() -> Vec<Value> {
    let text = std::fs::read_to_string("../manifests/flux.yaml").unwrap();
    let objects = serde_yaml::Deserializer::from_str(&text);
    objects.map(|it| Value::deserialize(it).unwrap()).collect()
}

#[test]
fn example_checks_each_kind_once() {
    let objects = example();
    let checks = objects.iter().find_map(|it| it["spec"]["healthCheckExprs"].as_array()).unwrap();
    for check in checks {
        assert_eq!(checks.iter().filter(|it| it["kind"] == check["kind"]).count(), 1, "{check}");
    }
}
