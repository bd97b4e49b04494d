use super::*;
use crate::output::Format;
use crate::registry::mock::Mock;

fn version(id: i32, schema: &str) -> Value {
    let body = json!({"subject": "a", "version": 1, "id": id, "schema": schema});
    json!({"GET /subjects/a/versions/1": body})
}

fn registry(cluster: &str, changes: &Value) -> (RegistryClient, std::sync::Arc<Mock>) {
    let clusters = json!({"kafka-cluster": cluster, "schema-registry-cluster": cluster});
    let mut responses = json!({
        "GET /v1/metadata/id": {"scope": {"clusters": clusters}},
        format!("GET /{GUID_PROBE}"): [],
        "GET /subjects": ["a"],
        "GET /subjects/a/versions": [1],
        "GET /schemas/ids/7": {"maxId": 7},
        "GET /config": {"compatibilityLevel": "BACKWARD"},
        "GET /config/a": {"error_code": 40408},
    });
    for layer in [&version(7, "\"int\""), changes] {
        responses.as_object_mut().unwrap().extend(layer.as_object().unwrap().clone());
    }
    Mock::start(responses)
}

/// Returns the exit code, and the kinds of all findings but notes.
async fn run(source: &Value, destination: &Value, accept: Vec<Kind>) -> (u8, String) {
    let ((from, old), (to, new)) = (registry("old", source), registry("new", destination));
    let preflight = Preflight { accept, ..Preflight::default() };
    let report = Box::pin(preflight.compare(&from, &to)).await.unwrap_or_else(Report::failed);
    for mock in [old, new] {
        assert!(mock.requests.lock().unwrap().iter().all(|it| it.starts_with("GET")));
    }
    let output: Value = serde_json::from_str(&report.render(Format::Json)).unwrap_or_default();
    let findings = output["findings"].as_array().into_iter().flatten();
    let kinds = findings.filter(|it| it["severity"] != "note").filter_map(|it| it["kind"].as_str());
    (report.failures.first().map_or(0, Error::exit_code), kinds.collect())
}

#[tokio::test]
async fn reports_each_difference_once() {
    let same = json!({});
    let legacy = version(7, r#"{"type":"fixed","name":"orders-db.F","size":1}"#);
    let tagged = version(7, r#"{"type":"fixed","name":"F","size":1,"confluent:tags":["PII"]}"#);
    let mut lenient = legacy.clone();
    lenient["GET /config"] = json!({"compatibilityLevel": "BACKWARD", "validateNewSchemas": false});
    for (source, destination, kind) in [
        (&same, &same, ""),
        (&same, &json!({"GET /mode": {"mode": "READONLY"}}), ""),
        (&same, &json!({"GET /subjects": []}), "version"),
        (&same, &version(8, "\"int\""), "version"),
        (&same, &version(7, "\"long\""), "version"),
        (&version(7, r#"{"type": "int"}"#), &same, "guid"),
        (&version(7, "{"), &version(7, "{"), "invalid"),
        (&legacy, &legacy, "evolution"),
        (&legacy, &lenient, ""),
        (&tagged, &tagged, "tags"),
        (&json!({"GET /config": {"compatibilityLevel": "FULL"}}), &same, "config"),
        (&json!({"GET /mode/a": {"mode": "READONLY"}}), &same, "mode"),
        (&same, &json!({"GET /mode/a": {"mode": "READONLY"}}), "mode"),
        (&json!({"GET /schemas/ids/7": {"maxId": 9}}), &same, "ids"),
        (&json!({"GET /exporters": ["x"]}), &same, "feature"),
    ] {
        let expected = (if kind.is_empty() { 0 } else { 3 }, kind.to_owned());
        assert_eq!(run(source, destination, Vec::new()).await, expected, "{source} {destination}");
    }
    assert_eq!(run(&tagged, &tagged, vec![Kind::Tags]).await.0, 0);
}

#[tokio::test(start_paused = true)]
async fn fails_unless_everything_was_checked() {
    for route in ["subjects", "subjects/a/versions/1", "config/a", "mode", "exporters"] {
        for code in [40301, 50001] {
            let source = json!({format!("GET /{route}"): {"error_code": code}});
            assert_eq!(run(&source, &json!({}), Vec::new()).await.0, 1, "{route} {code}");
        }
    }
    let foreign = json!({"GET /v1/metadata/id": {}});
    assert_eq!(run(&foreign, &foreign, Vec::new()).await.0, 1);
}

#[tokio::test]
async fn notes_comparison_with_itself() {
    let (client, _) = registry("new", &json!({}));
    let report = Box::pin(Preflight::default().compare(&client, &client)).await.unwrap();
    assert!(report.render(Format::Json).contains("one cluster ID"));
}

#[tokio::test]
async fn names_flag_for_source_credentials() {
    let (from, _) = registry("old", &json!({"GET /subjects": {"error_code": 40101}}));
    let (to, _) = registry("new", &json!({}));
    let error = Box::pin(inventory::read_both(&from, &to)).await.unwrap_err().to_string();
    assert!(error.contains("use --from-properties"), "{error}");
}
