//! Tests the Argo CD health checks with Argo CD's own evaluator, which depends on much of
//! Kubernetes and takes minutes to compile.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::go;

const KEY_PREFIX: &str = "resource.customizations.health.kafka.barnabas.dev_";

#[test]
fn every_kind_has_health_check() {
    let crds = barnabas_crds::definitions();
    let mut kinds: Vec<String> = crds.into_iter().map(|crd| crd.spec.names.kind).collect();
    kinds.sort();
    assert_eq!(scripts().into_keys().collect::<Vec<_>>(), kinds);
}

#[test]
#[ignore = "needs Go when the scripts or these conditions have changed"]
fn argo_cd_health_follows_conditions() {
    let scripts = scripts();
    let ready = |status: &str| json!({"type": "Ready", "status": status, "message": "so it is"});
    let (reconciling, stalled) = (
        json!({"type": "Reconciling", "status": "True"}),
        json!({"type": "Stalled", "status": "True"}),
    );
    let status = |conditions: &[Value]| json!({"observedGeneration": 2, "conditions": conditions});
    let mut cases = vec![
        (json!({}), "Progressing: waiting for the operator"),
        (json!({"conditions": [ready("Unknown")]}), "Progressing: waiting for the operator"),
        (
            json!({"observedGeneration": 1, "conditions": [ready("True")]}),
            "Progressing: waiting for the operator",
        ),
        (status(&[ready("True")]), "Healthy: so it is"),
        (status(&[ready("True"), reconciling.clone()]), "Progressing: so it is"),
        (status(&[ready("True"), stalled.clone()]), "Degraded: so it is"),
        (status(&[ready("False"), stalled]), "Degraded: so it is"),
        (status(&[ready("Unknown"), reconciling]), "Progressing: so it is"),
    ];
    cases.extend(holds().into_iter().map(|(conditions, health)| (status(&conditions), health)));
    let (mut input, mut expected) = (String::new(), Vec::new());
    for (kind, script) in &scripts {
        for (status, health) in &cases {
            let resource = json!({"kind": kind, "metadata": {"generation": 2}, "status": status});
            input += &json!({"script": script, "resource": resource}).to_string();
            input += "\n";
            expected.push(*health);
        }
    }
    let texts = format!("{input}{}", expected.join("\n"));
    go::unless_accepted("argo-cd", &texts, || {
        assert_eq!(go::run("argo-cd", &input), expected);
    });
}

/// Conditions around deliberate holds, each with its health.
pub(crate) fn holds() -> Vec<(Vec<Value>, &'static str)> {
    let condition = |type_: &str, status: &str, reason: &str| {
        let message = "so it is";
        json!({"type": type_, "status": status, "reason": reason, "message": message})
    };
    let ready = |status| condition("Ready", status, "Any");
    let busy = |reason| condition("Reconciling", "True", reason);
    let hibernated = || condition("Ready", "False", "Hibernated");
    let (healthy, progressing) = ("Healthy: so it is", "Progressing: so it is");
    let mut cases = vec![
        (vec![ready("True")], healthy),
        (vec![hibernated()], healthy),
        (vec![hibernated(), busy("Hibernated")], healthy),
        (vec![ready("Unknown"), busy("Hibernated")], healthy),
        (vec![ready("False"), busy("Suspended")], healthy),
        (vec![hibernated(), busy("Starting")], progressing),
        (vec![ready("True"), busy("Rolling")], progressing),
        (vec![ready("True"), condition("Stalled", "True", "Any")], "Degraded: so it is"),
    ];
    for reason in [
        "AwaitingApproval",
        "ChangingBrokers",
        "MovingReplicas",
        "OutsideMaintenanceWindow",
        "Paused",
    ] {
        cases.push((vec![ready("True"), busy(reason)], healthy));
        cases.push((vec![ready("False"), busy(reason)], progressing));
    }
    cases
}

/// The Lua script of each kind.
fn scripts() -> BTreeMap<String, Value> {
    let file = std::fs::read_to_string("../manifests/argo-cd.yaml").unwrap();
    let file: Value = serde_yaml::from_str(&file).unwrap();
    let kind = |key: &str| key.strip_prefix(KEY_PREFIX).unwrap().to_owned();
    let entries = file["data"].as_object().unwrap().iter();
    entries.map(|(key, script)| (kind(key), script.clone())).collect()
}
