//! The details of `why` for KafkaConnects, KafkaConnectors and KafkaMirrors.

use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::kubernetes::connectors::{ManagedConnector, config_errors, overview, tasks};
use crate::kubernetes::{ApiKind, Namespace, is_ready, items};
use crate::output::Table;
use crate::text::print_note;

/// The connectors of a resource, their tasks that are not running, and their config errors.
pub(super) fn connectors(kind: ApiKind, resource: &DynamicObject) -> Vec<(&'static str, Table)> {
    let all = ManagedConnector::of(kind, resource);
    vec![
        ("connectors", overview(&all)),
        ("tasks", tasks(&all, |task| task["state"] != "RUNNING")),
        ("configErrors", config_errors(&all)),
    ]
}

/// The workers that are not ready. RBAC may allow reading the KafkaConnect but not its pods.
pub(super) async fn workers(namespace: &Namespace, name: &str) -> Vec<(&'static str, Table)> {
    match namespace.worker_pods(name).await {
        Ok(pods) => vec![("workers", unready(&pods))],
        Err(error) => {
            print_note(&error.to_string());
            Vec::new()
        }
    }
}

fn unready(pods: &[DynamicObject]) -> Table {
    let mut table = Table::new(&["pod", "phase", "container", "reason", "restarts"]);
    for pod in pods.iter().filter(|pod| !is_ready(pod)) {
        let status = &pod.data["status"];
        let mut containers =
            items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
        let first = containers.find(|it| it["ready"] != true).unwrap_or(&Value::Null);
        let state = &first["state"];
        let reason = state.get("waiting").unwrap_or(&state["terminated"])["reason"].clone();
        let [container, restarts] = ["name", "restartCount"].map(|field| first[field].clone());
        table.push([json!(pod.name_any()), status["phase"].clone(), container, reason, restarts]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::KAFKA_CONNECTOR;
    use crate::output::{Format, Report};

    fn object(status: &Value) -> DynamicObject {
        serde_json::from_value(json!({"metadata": {"name": "a"}, "status": status})).unwrap()
    }

    fn rows(table: &Table) -> Value {
        serde_json::from_str(&Report::from_table("t", table.clone()).render(Format::Json)).unwrap()
    }

    #[test]
    fn names_container_that_blocks_worker() {
        let waiting = |reason: &str| json!([{"state": {"waiting": {"reason": reason}}}]);
        let blocked = object(&json!({
            "initContainerStatuses": waiting("ErrImagePull"),
            "containerStatuses": waiting("PodInitializing"),
        }));
        let ready = object(&json!({"conditions": [{"type": "Ready", "status": "True"}]}));
        let shown = rows(&unready(&[ready, blocked]));
        assert_eq!((&shown[0]["reason"], &shown[1]), (&json!("ErrImagePull"), &Value::Null));
    }

    #[test]
    fn shows_failed_tasks_and_config_errors() {
        let connector = object(&json!({
            "tasks": [{"id": 0, "state": "RUNNING"}, {"id": 1, "state": "FAILED"}],
            "configErrors": [{"field": "host", "message": "missing"}],
        }));
        let tables = connectors(KAFKA_CONNECTOR, &connector);
        assert_eq!(rows(&tables[1].1)[0]["task"], 1);
        assert_eq!(rows(&tables[2].1)[0]["field"], "host");
    }
}
