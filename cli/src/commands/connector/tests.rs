use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use barnabas_connect_client::{ConnectError, Request, Response, StatusCode, Transport};
use futures::future::BoxFuture;
use serde_json::{Value, json};

use super::*;
use crate::kubernetes::mock::serve;
use crate::output::Format;

/// A worker with a queue of responses, which records the requests.
#[derive(Debug, Default)]
struct Worker {
    responses: Mutex<VecDeque<(u16, Value)>>,
    requests: Mutex<Vec<String>>,
}

impl Transport for Worker {
    fn send(&self, request: Request) -> BoxFuture<'_, std::result::Result<Response, ConnectError>> {
        let body = String::from_utf8_lossy(&request.body);
        self.requests.lock().unwrap().push(format!("{} {}{body}", request.method, request.target));
        let (status, body) = self.responses.lock().unwrap().pop_front().unwrap();
        let status = StatusCode::from_u16(status).unwrap();
        Box::pin(async move { Ok(Response { status, body: body.to_string().into() }) })
    }
}

fn worker(responses: &[(u16, &Value)]) -> (ConnectClient, Arc<Worker>) {
    let responses = responses.iter().map(|&(status, body)| (status, body.clone())).collect();
    let worker = Arc::new(Worker { responses: Mutex::new(responses), ..Worker::default() });
    (ConnectClient::new(worker.clone()), worker)
}

fn manifest(state: &str, status: &Value) -> Value {
    json!({
        "metadata": {"name": "orders", "namespace": "shop"},
        "spec": {"connectRef": {"name": "cdc"}, "state": state, "config": {"url": "hunter2"}},
        "status": status,
    })
}

fn resource(state: &str, status: &Value) -> DynamicObject {
    serde_json::from_value(manifest(state, status)).unwrap()
}

fn only(resource: &DynamicObject) -> ManagedConnector<'_> {
    find(KAFKA_CONNECTOR, resource, "orders").unwrap()
}

fn stored() -> Value {
    json!({"offsets": [{"partition": {"file": "a"}, "offset": {"position": 7}}]})
}

fn rendered(report: &Report) -> Value {
    serde_json::from_str(&report.render(Format::Json)).unwrap()
}

#[test]
fn maps_names_to_resources() {
    assert_eq!(owner("orders.eu").unwrap(), (KAFKA_CONNECTOR, "orders.eu"));
    assert_eq!(owner("old_source").unwrap(), (KAFKA_MIRROR, "old"));
    assert_eq!(owner("old_checkpoint").unwrap(), (KAFKA_MIRROR, "old"));
    for wrong in ["", "_source", "old_sink", "a/b", "..", "Orders"] {
        assert_eq!(owner(wrong).unwrap_err().exit_code(), 2, "{wrong}");
    }
}

#[test]
fn describes_mirror_connectors_without_configs() {
    let task = json!({"id": 1, "state": "FAILED", "worker": "w-0", "error": "boom"});
    let status = json!({
        "lag": {"records": 5},
        "mirrorMaker": {"source": {"state": "RUNNING"}, "checkpoint": {"tasks": [task]}},
    });
    let mut mirror = resource("running", &status);
    let shown = |name| rendered(&describe(find(KAFKA_MIRROR, &mirror, name).unwrap()));
    assert_eq!(shown("orders_source")["connectors"][0]["lag"], 5);
    let checkpoint = shown("orders_checkpoint");
    assert_eq!(checkpoint["connectors"][0]["lag"], Value::Null);
    assert_eq!(checkpoint["tasks"][0]["error"], "boom");
    assert!(!checkpoint.to_string().contains("hunter2"));
    mirror.data["spec"]["groups"] = json!([]);
    assert_eq!(find(KAFKA_MIRROR, &mirror, "orders_checkpoint").unwrap_err().exit_code(), 3);
}

#[test]
fn reset_requires_stop_in_spec_and_status() {
    let check =
        |spec, state: &str| only(&resource(spec, &json!({"state": state}))).ensure_stopped();
    let error = check("paused", "STOPPED").unwrap_err().to_string();
    let command = r#"kubectl patch kafkaconnector/orders -n shop --type merge -p '{"spec":{"#;
    assert!(error.contains("`spec.state: stopped`") && error.contains(command), "{error}");
    assert!(check("stopped", "RUNNING").unwrap_err().to_string().contains("not stopped yet"));
    check("stopped", "STOPPED").unwrap();
}

#[test]
fn leaves_foreign_connectors_alone() {
    assert!(only(&resource("running", &json!({}))).ensure_managed().is_err());
    only(&resource("running", &json!({"connectorName": "orders"}))).ensure_managed().unwrap();
}

#[tokio::test]
async fn listed_offsets_can_be_restored() {
    let (stored, done) = (stored(), json!({"message": "done"}));
    let (client, worker) = worker(&[(200, &stored), (200, &stored), (200, &done)]);
    let resource = resource("stopped", &Value::Null);
    let printed = offsets::list(&client, &only(&resource)).await.unwrap().render(Format::Json);
    let given = offsets::parse(&printed).ok();
    offsets::reset(&client, &only(&resource), given, false).await.unwrap();
    let sent = worker.requests.lock().unwrap()[2].clone();
    let body = sent.strip_prefix("PATCH /connectors/orders/offsets").unwrap();
    assert_eq!(serde_json::from_str::<Value>(body).unwrap(), stored);
}

#[tokio::test]
async fn removes_all_offsets_unless_dry_run() {
    for (is_dry_run, result, last) in
        [(true, "would be removed", "GET"), (false, "removed", "DELETE")]
    {
        let (client, worker) = worker(&[(200, &stored()), (200, &json!({"message": "done"}))]);
        let resource = resource("stopped", &Value::Null);
        let report = offsets::reset(&client, &only(&resource), None, is_dry_run).await.unwrap();
        let row = &rendered(&report)[0];
        assert_eq!((&row["previous"]["position"], &row["result"]), (&json!(7), &json!(result)));
        assert!(worker.requests.lock().unwrap().last().unwrap().starts_with(last));
    }
}

#[test]
fn rejects_incomplete_offset_files() {
    assert_eq!(offsets::parse(&stored().to_string()).unwrap().len(), 1);
    assert_eq!(offsets::parse(r#"[{"partition": {}, "offset": null}]"#).unwrap()[0].offset, None);
    for wrong in [
        "",
        "[]",
        "{}",
        r#"[{"partition": {}, "ofset": {}}]"#,
        r#"[{"partition": {}, "offset": 1}]"#,
    ] {
        assert!(offsets::parse(wrong).is_err(), "{wrong}");
    }
}

#[tokio::test(start_paused = true)]
async fn restart_retries_during_rebalance() {
    let (client, worker) = worker(&[(409, &Value::Null), (202, &Value::Null)]);
    let resource = resource("running", &Value::Null);
    for dry_run in [true, false] {
        let connector = Named { name: "orders".to_owned() };
        let flags = RestartConnector { connector, failed: true, dry_run };
        restart(&client, &only(&resource), &flags).await.unwrap();
    }
    let request = "POST /connectors/orders/restart?includeTasks=true&onlyFailed=true";
    assert_eq!(*worker.requests.lock().unwrap(), [request; 2]);
}

#[tokio::test]
async fn errors_omit_worker_messages() {
    let (leak, resource) = (json!({"message": "hunter2"}), resource("running", &Value::Null));
    for (status, code) in [(400, 1), (404, 3), (500, 1)] {
        let error =
            offsets::list(&worker(&[(status, &leak)]).0, &only(&resource)).await.unwrap_err();
        assert_eq!((error.to_string().contains("hunter2"), error.exit_code()), (false, code));
    }
    let cause = rest::first_healthy(vec![worker(&[(503, &leak)]).0]).await.unwrap_err();
    assert_eq!(cause, "the worker responded with HTTP 503 Service Unavailable");
    let workers = [503, 200].map(|status| worker(&[(status, &leak)]).0);
    rest::first_healthy(workers.into()).await.unwrap();
}

#[tokio::test]
async fn lists_connectors_although_mirrors_are_forbidden() {
    let items = json!([manifest("running", &Value::Null)]);
    let namespace = serve(json!({"kafkaconnectors": items, "kafkamirrors": 403})).await;
    let report = list(&namespace).await.unwrap();
    assert_eq!((report.render(Format::Name).as_str(), report.warnings.len()), ("orders\n", 1));
    let error = list(&serve(json!({})).await).await.unwrap_err();
    assert!(error.to_string().contains("CRD is not installed"), "{error}");
}
