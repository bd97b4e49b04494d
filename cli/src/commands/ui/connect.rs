//! The response of `/api/connect`: statuses of the Kafka Connect resources, and no configs.

use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::kubernetes::connectors::{ManagedConnector, readiness};
use crate::kubernetes::{ApiKind, ConnectResources, KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR};

pub(super) fn summary(found: &ConnectResources) -> Value {
    let all = |kind| found.of_kind(kind).map(|it| resource(kind, it)).collect::<Value>();
    json!({
        "connects": all(KAFKA_CONNECT),
        "connectors": all(KAFKA_CONNECTOR),
        "mirrors": all(KAFKA_MIRROR),
        "gaps": found.gaps.iter().map(|gap| gap.1.as_str()).collect::<Value>(),
    })
}

fn resource(kind: ApiKind, object: &DynamicObject) -> Value {
    let (spec, status) = (&object.data["spec"], &object.data["status"]);
    let mut shown = if kind == KAFKA_CONNECT {
        json!({"workers": spec["replicas"], "ready_workers": status["readyReplicas"]})
    } else {
        json!({
            "connect": spec["connectRef"]["name"],
            "origin": spec.get("class").unwrap_or(&spec["source"]["bootstrapServers"]),
            "lag": status["lag"]["records"],
            "instances": ManagedConnector::of(kind, object).iter().map(instance).collect::<Value>(),
        })
    };
    let [ready, reason, message] = readiness(object);
    shown["name"] = json!(object.name_any());
    shown["is_ready"] = json!(ready == "True");
    shown["reason"] = reason;
    shown["message"] = message;
    shown
}

fn instance(connector: &ManagedConnector<'_>) -> Value {
    let status = connector.status;
    let list = |field: &str| status.get(field).cloned().unwrap_or_else(|| json!([]));
    json!({
        "name": connector.name,
        "state": status["state"],
        "running": status["runningTasks"],
        "failed": status["failedTasks"],
        "restarts": status["restarts"]["count"],
        "tasks": list("tasks"),
        "config_errors": list("configErrors"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summarizes_statuses_without_configs() {
        let mirror = json!({
            "metadata": {"name": "old"},
            "spec": {
                "connectRef": {"name": "cdc"},
                "source": {"bootstrapServers": "a:1"},
                "groups": [],
                "mirrorMaker": {"sourceConfig": {"a": "hunter2"}},
            },
            "status": {
                "conditions": [{"type": "Ready", "status": "True", "reason": "Running"}],
                "lag": {"records": 3},
                "mirrorMaker": {"source": {"state": "RUNNING", "runningTasks": 2}},
            },
        });
        let all = vec![(KAFKA_MIRROR, serde_json::from_value(mirror).unwrap())];
        let found = ConnectResources { all, gaps: vec![(KAFKA_CONNECT, "denied".to_owned())] };
        let instance = json!({
            "name": "old_source", "state": "RUNNING", "running": 2, "failed": null,
            "restarts": null, "tasks": [], "config_errors": [],
        });
        let mirror = json!({
            "name": "old", "is_ready": true, "reason": "Running", "message": null,
            "connect": "cdc", "origin": "a:1", "lag": 3, "instances": [instance],
        });
        let all =
            json!({"connects": [], "connectors": [], "mirrors": [mirror], "gaps": ["denied"]});
        assert_eq!(summary(&found), all);
    }
}
