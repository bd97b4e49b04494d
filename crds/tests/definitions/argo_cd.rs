//! Tests the Argo CD health checks with Argo CD's own evaluator, which depends on much of
//! Kubernetes and takes minutes to compile.

use serde_json::{Value, json};

use crate::go;

#[test]
#[ignore = "needs Go when the scripts or these conditions have changed"]
fn argo_cd_health_follows_conditions() {
    let file = std::fs::read_to_string("../manifests/argo-cd.yaml").unwrap();
    let file: Value = serde_yaml::from_str(&file).unwrap();
    let ready = |status: &str| json!({"type": "Ready", "status": status, "message": "so it is"});
    let (reconciling, stalled) = (
        json!({"type": "Reconciling", "status": "True"}),
        json!({"type": "Stalled", "status": "True"}),
    );
    let status = |conditions: &[Value]| json!({"observedGeneration": 2, "conditions": conditions});
    let cases = [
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
    let (mut input, mut expected) = (String::new(), Vec::new());
    for kind in ["KafkaCluster", "KafkaSchema", "KafkaTenant", "KafkaTopic", "KafkaUser"] {
        let key = format!("resource.customizations.health.kafka.barnabas.dev_{kind}");
        let script = file["data"][&key].as_str().unwrap();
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
