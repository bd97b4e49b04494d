//! Metrics of KafkaConnects, KafkaConnectors and KafkaMirrors. There are no series per task, so
//! their number per resource is fixed.

use barnabas_crds::connector::{ConnectorStatus, Lag};
use barnabas_crds::{KafkaConnect, KafkaConnector, KafkaMirror};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt;
use prometheus::proto::MetricFamily;

use super::{Family, StatusMetrics};

const WORKERS: Family<3> = Family {
    name: "barnabas_connect_workers",
    help: "Number of ready, updated and expected workers of a KafkaConnect",
    labels: ["namespace", "name", "state"],
};

const FAILED: Family<3> = Family {
    name: "barnabas_connector_failed",
    help: "1 if a connector of a KafkaConnector or KafkaMirror, or one of its tasks, has failed",
    labels: ["kind", "namespace", "name"],
};

const TASKS: Family<4> = Family {
    name: "barnabas_connector_tasks",
    help: "Number of running and failed tasks of a KafkaConnector or KafkaMirror",
    labels: ["kind", "namespace", "name", "state"],
};

const RESTARTS: Family<3> = Family {
    name: "barnabas_connector_restarts",
    help: "Automatic restarts of a KafkaConnector or KafkaMirror since it last ran without failure",
    labels: ["kind", "namespace", "name"],
};

const LAG: Family<3> = Family {
    name: "barnabas_connector_lag_records",
    help: "Approximate number of records that a sink connector or a mirror has yet to process",
    labels: ["kind", "namespace", "name"],
};

impl StatusMetrics for KafkaConnect {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }

    fn kind_series(&self) -> Vec<MetricFamily> {
        let Some(status) = &self.status else { return Vec::new() };
        let (namespace, name) = (self.namespace().unwrap_or_default(), self.name_any());
        let counts = [
            ("ready", status.ready_replicas),
            ("updated", status.updated_replicas),
            // `status.replicas` omits workers whose pods cannot be created.
            ("expected", self.spec.replicas),
        ];
        let series =
            counts.map(|(state, count)| WORKERS.series([&*namespace, &*name, state], count.into()));
        series.concat()
    }
}

impl StatusMetrics for KafkaConnector {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }

    fn kind_series(&self) -> Vec<MetricFamily> {
        let Some(status) = &self.status else { return Vec::new() };
        connector_series(self, &[&status.connector], status.lag.as_ref())
    }
}

impl StatusMetrics for KafkaMirror {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }

    fn kind_series(&self) -> Vec<MetricFamily> {
        let Some(status) = &self.status else { return Vec::new() };
        let mut connectors = Vec::new();
        if let Some(mirror_maker) = &status.mirror_maker {
            connectors.push(&mirror_maker.source);
            connectors.extend(&mirror_maker.checkpoint);
        }
        connector_series(self, &connectors, status.lag.as_ref())
    }
}

/// Sums over the connectors of a resource. Reports no tasks while their state is unknown, because
/// zeros would read as "nothing has failed".
fn connector_series<K: StatusMetrics>(
    resource: &K,
    connectors: &[&ConnectorStatus],
    lag: Option<&Lag>,
) -> Vec<MetricFamily> {
    let (kind, name) = (K::kind(&()), resource.name_any());
    let namespace = resource.namespace().unwrap_or_default();
    let labels = [&*kind, &*namespace, &*name];
    let mut series = Vec::new();
    if connectors.iter().any(|connector| connector.state.is_some()) {
        let sum = |count: fn(&ConnectorStatus) -> Option<i32>| -> f64 {
            connectors.iter().map(|connector| f64::from(count(connector).unwrap_or(0))).sum()
        };
        let (running, failed) = (sum(|it| it.running_tasks), sum(|it| it.failed_tasks));
        let has_failed =
            failed > 0.0 || connectors.iter().any(|it| it.state.as_deref() == Some("FAILED"));
        series.extend(FAILED.series(labels, has_failed.into()));
        for (state, count) in [("running", running), ("failed", failed)] {
            series.extend(TASKS.series([&*kind, &*namespace, &*name, state], count));
        }
        series.extend(RESTARTS.series(labels, sum(|it| Some(it.restarts.as_ref()?.count))));
    }
    if let Some(lag) = lag {
        series.extend(LAG.series(labels, lag.records as f64));
    }
    series
}

#[cfg(test)]
pub(super) mod tests {
    use jiff::Timestamp;
    use prometheus::TextEncoder;
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};

    use super::*;
    use crate::resource_metrics::status_series;

    const TIME: &str = "2026-01-01T00:00:00Z";

    fn resource<K: DeserializeOwned>(spec: &Value, status: &Value) -> K {
        let metadata = json!({"namespace": "shop", "name": "cdc"});
        let resource = json!({"metadata": metadata, "spec": spec, "status": status});
        serde_json::from_value(resource).unwrap()
    }

    /// A KafkaConnect with one of three workers ready.
    pub(crate) fn degraded_connect() -> KafkaConnect {
        let ready = json!({
            "type": "Ready", "status": "True", "reason": "Running", "message": "",
            "lastTransitionTime": TIME,
        });
        resource(
            &json!({"clusterRef": {"name": "events"}, "replicas": 3}),
            &json!({
                "conditions": [ready], "replicas": 2, "readyReplicas": 1, "updatedReplicas": 2,
            }),
        )
    }

    /// A KafkaMirror with one failed task.
    pub(crate) fn degraded_mirror() -> KafkaMirror {
        let spec = json!({
            "connectRef": {"name": "workers"},
            "source": {"bootstrapServers": "old.invalid:9092"},
            "topics": ["*"],
        });
        let status = json!({
            "lag": {"records": 5_000_000_000_i64, "sampleTime": TIME},
            "mirrorMaker": {
                "source": {"state": "RUNNING", "runningTasks": 4, "failedTasks": 0},
                "checkpoint": {
                    "state": "RUNNING", "runningTasks": 1, "failedTasks": 1,
                    "restarts": {"count": 2, "lastTime": TIME},
                },
            },
        });
        resource(&spec, &status)
    }

    fn connector(status: &Value) -> KafkaConnector {
        resource(&json!({"connectRef": {"name": "workers"}, "class": "Sink"}), status)
    }

    /// The samples of a resource, without their common prefix and the labels that identify it.
    fn samples<K: StatusMetrics>(resource: &K) -> Vec<String> {
        let series = status_series(resource, Timestamp::UNIX_EPOCH);
        let text = TextEncoder::new().encode_to_string(&series).unwrap();
        let samples = text.lines().filter_map(|line| line.strip_prefix("barnabas_"));
        samples.map(|line| line.replace(r#"name="cdc",namespace="shop""#, "..")).collect()
    }

    #[test]
    fn exports_workers_and_conditions() {
        let expected = [
            r#"resource_condition{kind="KafkaConnect",..,type="Ready"} 1"#,
            r#"connect_workers{..,state="ready"} 1"#,
            r#"connect_workers{..,state="updated"} 2"#,
            r#"connect_workers{..,state="expected"} 3"#,
        ];
        assert_eq!(samples(&degraded_connect()), expected);
    }

    #[test]
    fn sums_connectors_of_mirror() {
        let expected = [
            r#"connector_failed{kind="KafkaMirror",..} 1"#,
            r#"connector_tasks{kind="KafkaMirror",..,state="running"} 5"#,
            r#"connector_tasks{kind="KafkaMirror",..,state="failed"} 1"#,
            r#"connector_restarts{kind="KafkaMirror",..} 2"#,
            r#"connector_lag_records{kind="KafkaMirror",..} 5000000000"#,
        ];
        assert_eq!(samples(&degraded_mirror()), expected);
    }

    #[test]
    fn reports_failure_of_connector_without_tasks() {
        for (state, failed) in [("FAILED", 1), ("RUNNING", 0), ("STOPPED", 0)] {
            let expected = [
                &*format!(r#"connector_failed{{kind="KafkaConnector",..}} {failed}"#),
                r#"connector_tasks{kind="KafkaConnector",..,state="running"} 0"#,
                r#"connector_tasks{kind="KafkaConnector",..,state="failed"} 0"#,
                r#"connector_restarts{kind="KafkaConnector",..} 0"#,
            ];
            assert_eq!(samples(&connector(&json!({"state": state}))), expected);
        }
    }

    #[test]
    fn exports_only_lag_while_state_is_unknown() {
        let status = json!({"lag": {"records": 7, "sampleTime": TIME}});
        let expected = [r#"connector_lag_records{kind="KafkaConnector",..} 7"#];
        assert_eq!(samples(&connector(&status)), expected);
    }
}
