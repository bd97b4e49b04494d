//! Reads connectors from the statuses of KafkaConnectors and KafkaMirrors. No I/O.

use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KAFKA_MIRROR, condition, items};
use crate::output::Table;

pub(crate) const OUTDATED: &str = "The operator has not observed the latest spec yet.";

/// A connector that a resource declares.
#[derive(Debug)]
pub(crate) struct ManagedConnector<'a> {
    /// The name in Kafka Connect.
    pub name: String,
    pub resource: &'a DynamicObject,
    /// A `ConnectorStatus`, or null.
    pub status: &'a Value,
    pub lag: &'a Value,
    kind: ApiKind,
}

impl<'a> ManagedConnector<'a> {
    /// The connector of a KafkaConnector, or those of a KafkaMirror.
    pub(crate) fn of(kind: ApiKind, resource: &'a DynamicObject) -> Vec<Self> {
        let (name, status) = (resource.name_any(), &resource.data["status"]);
        let lag = &status["lag"]["records"];
        if kind != KAFKA_MIRROR {
            return vec![Self { name, resource, status, lag, kind }];
        }
        let part = |part: &str, lag: &'a Value| {
            let status = &status["mirrorMaker"][part];
            Self { name: format!("{name}_{part}"), resource, status, lag, kind }
        };
        let mut all = vec![part("source", lag)];
        if resource.data["spec"]["groups"] != json!([]) {
            all.push(part("checkpoint", &Value::Null));
        }
        all
    }

    /// The name of the KafkaConnect.
    pub(crate) fn connect(&self) -> &'a str {
        self.resource.data["spec"]["connectRef"]["name"].as_str().unwrap_or_default()
    }

    /// Fails if the connector does not exist yet, or if another one has its name.
    pub(crate) fn ensure_managed(&self) -> Result<()> {
        if self.status["connectorName"] == self.name.as_str() {
            return Ok(());
        }
        Err(Error::NotFound(format!(
            "the operator has not created the connector {}: see `barnabas why {}`",
            self.name,
            self.reference()
        )))
    }

    /// Requires `spec.state`, because the operator reverts a stop through the REST API.
    pub(crate) fn ensure_stopped(&self) -> Result<()> {
        let (name, reference) = (&self.name, self.reference());
        if self.resource.data["spec"]["state"] != "stopped" {
            return Err(Error::Failed(format!(
                "connector {name} must be stopped first: set `spec.state: stopped` in its \
                 manifest, or run\n  kubectl patch {reference} --type merge -p \
                 '{{\"spec\":{{\"state\":\"stopped\"}}}}'"
            )));
        }
        if self.status["state"] != "STOPPED" {
            return Err(Error::Failed(format!(
                "connector {name} has not stopped yet: try again, or see `barnabas why {reference}`"
            )));
        }
        Ok(())
    }

    /// The resource as arguments for kubectl and `barnabas why`.
    pub(crate) fn reference(&self) -> String {
        let (kind, name) = (self.kind.name.to_ascii_lowercase(), self.resource.name_any());
        format!("{kind}/{name} -n {}", self.resource.namespace().unwrap_or_default())
    }
}

/// The status of `Ready`, and the reason and message of the most important condition: `Stalled`,
/// then `Reconciling`, then `Ready`.
pub(crate) fn readiness(resource: &DynamicObject) -> [Value; 3] {
    let find = |kind| condition(&resource.data, kind);
    let ready = find("Ready").unwrap_or(&Value::Null);
    if ready["status"] == "True" && is_outdated(resource) {
        return ["Unknown", "SpecNotObserved", OUTDATED].map(Value::from);
    }
    let first = find("Stalled").or_else(|| find("Reconciling")).unwrap_or(ready);
    [&ready["status"], &first["reason"], &first["message"]].map(Value::clone)
}

/// Whether the status describes an earlier spec.
pub(crate) fn is_outdated(resource: &DynamicObject) -> bool {
    let observed = resource.data["status"]["observedGeneration"].as_i64();
    observed.is_some() && observed < resource.metadata.generation
}

pub(crate) fn overview(connectors: &[ManagedConnector<'_>]) -> Table {
    let mut table = Table::new(&[
        "name", "connect", "type", "state", "running", "failed", "restarts", "lag", "ready",
        "reason",
    ]);
    for it in connectors {
        let [kind, state, running, failed] =
            ["type", "state", "runningTasks", "failedTasks"].map(|field| it.status[field].clone());
        let (restarts, lag) = (it.status["restarts"]["count"].clone(), it.lag.clone());
        let [ready, reason, _] = readiness(it.resource);
        let (name, connect) = (json!(it.name), json!(it.connect()));
        table.push([name, connect, kind, state, running, failed, restarts, lag, ready, reason]);
    }
    table
}

pub(crate) fn tasks(connectors: &[ManagedConnector<'_>], is_shown: fn(&Value) -> bool) -> Table {
    let mut table = Table::new(&["connector", "task", "state", "worker", "error"]);
    for connector in connectors {
        for task in items(&connector.status["tasks"]).filter(|task| is_shown(task)) {
            let [id, state, worker, error] =
                ["id", "state", "worker", "error"].map(|field| task[field].clone());
            table.push([json!(connector.name), id, state, worker, error]);
        }
    }
    table
}

pub(crate) fn config_errors(connectors: &[ManagedConnector<'_>]) -> Table {
    let mut table = Table::new(&["connector", "field", "message"]);
    for connector in connectors {
        for error in items(&connector.status["configErrors"]) {
            table.push([json!(connector.name), error["field"].clone(), error["message"].clone()]);
        }
    }
    table
}
