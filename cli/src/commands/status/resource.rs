//! The Kubernetes part of `status`: conditions, backups, certificate expiry and Warning Events.

use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::admin::health::query_or_warn;
use crate::error::{Error, Result};
use crate::kubernetes::status::{days_left, recent_events};
use crate::kubernetes::{KAFKA_CLUSTER, KubernetesArguments, condition, connectors, items};
use crate::output::{Report, Table};

/// Maximum number of Warning Events shown.
const WARNINGS_MAX: usize = 3;

/// Adds the KafkaCluster's tables to `report`, and a failure unless the KafkaCluster is ready.
pub(super) async fn add_to(mut report: Report, kubernetes: &KubernetesArguments) -> Report {
    let found = query_or_warn("the KafkaCluster status", Box::pin(collect(kubernetes))).await;
    let tables = found.map(|(cluster, events)| {
        report.failures.extend(failure(&cluster));
        add_warning(&mut report, &cluster);
        let status = &cluster.data["status"];
        let certificates = certificates(status, Timestamp::now());
        [readiness(&cluster), backups(status), certificates, warnings(events)]
    });
    report.with_tables_or_warning(["cluster", "backups", "certificates", "warnings"], tables)
}

async fn collect(kubernetes: &KubernetesArguments) -> Result<(DynamicObject, Vec<Value>)> {
    let namespace = kubernetes.namespace().await?;
    let cluster = kubernetes.cluster_in(&namespace).await?;
    let events = namespace.events(KAFKA_CLUSTER, &cluster.name_any()).await;
    Ok((cluster, events))
}

fn failure(cluster: &DynamicObject) -> Option<Error> {
    let text = format!("KafkaCluster {} is not ready: see `barnabas why`", cluster.name_any());
    (connectors::readiness(cluster)[0] != "True").then_some(Error::Unhealthy(text))
}

/// The operator also sees what the user may not, and checks the bucket and the layout. Its report
/// of a full volume may be outdated, so it counts only if the volumes could not be checked.
fn add_warning(report: &mut Report, cluster: &DynamicObject) {
    let warning = condition(&cluster.data, "Warning");
    let Some(reason) = warning.and_then(|it| it["reason"].as_str()) else { return };
    let text = format!("KafkaCluster {} warns of {reason}: see `barnabas why`", cluster.name_any());
    let tables = report.value();
    let is_unchecked = items(&tables["unchecked"]).any(|it| it["unchecked"] == "volumes");
    if reason == "VolumeFull" && is_unchecked {
        report.failures.push(Error::Unhealthy(text));
    } else {
        report.warnings.push(text);
    }
}

/// Shows readiness and the most important condition: `Stalled`, then `Reconciling`, then `Ready`.
fn readiness(cluster: &DynamicObject) -> Table {
    let [status, reason, message] = connectors::readiness(cluster);
    let mut table = Table::new(&["cluster", "ready", "reason", "message"]);
    table.push([json!(cluster.name_any()), status, reason, message]);
    table
}

/// Shows the last complete backup, a newer partial one, and the last read-back.
fn backups(status: &Value) -> Table {
    let mut table = Table::new(&["backup", "generation", "time", "stale", "stalePartitions"]);
    for (name, field) in
        [("complete", "lastBackup"), ("partial", "lastPartialBackup"), ("verified", "lastVerified")]
    {
        if let Some(backup) = status["tieredStorage"].get(field) {
            let [generation, time, count, names] =
                ["generation", "time", "staleCount", "stalePartitions"]
                    .map(|it| backup[it].clone());
            table.push([json!(name), generation, time, count, names]);
        }
    }
    table
}

/// Shows the expiry of the node certificate and of user-provided listener certificates.
fn certificates(status: &Value, now: Timestamp) -> Table {
    let nodes = ("nodes".to_owned(), &status["certificateExpires"]);
    let listeners = items(&status["listeners"]).map(|listener| {
        let name = listener["name"].as_str().unwrap_or_default();
        (format!("listener {name}"), &listener["certificateExpires"])
    });
    let mut table = Table::new(&["certificate", "daysLeft"]);
    for (name, expiry) in std::iter::once(nodes).chain(listeners) {
        if let Some(days) = days_left(expiry, now) {
            table.push([json!(name), json!(days)]);
        }
    }
    table
}

/// Shows the most recent Warning Events.
fn warnings(mut events: Vec<Value>) -> Table {
    events.retain(|event| event["type"] == "Warning");
    recent_events(events, WARNINGS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    #[test]
    fn shows_most_important_condition() {
        let shown = |conditions: &[(&str, &str, &str)]| {
            let conditions = conditions.iter().map(|(kind, status, reason)| {
                let message = format!("{reason}\u{1b}");
                json!({"type": kind, "status": status, "reason": reason, "message": message})
            });
            let status = json!({"conditions": conditions.collect::<Value>()});
            let cluster = json!({"metadata": {"name": "events"}, "status": status});
            let table = readiness(&serde_json::from_value(cluster).unwrap());
            let text = Report::from_table("cluster", table).render(Format::Table);
            text.lines().nth(1).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let ready = ("Ready", "True", "BrokersReady");
        let rolls = ("Reconciling", "True", "RollingUpdate");
        let stalled = ("Stalled", "True", "PodRefused");
        assert_eq!(shown(&[ready]), "events True BrokersReady BrokersReady\\u{1b}");
        assert_eq!(shown(&[ready, rolls]), "events True RollingUpdate RollingUpdate\\u{1b}");
        assert_eq!(shown(&[ready, rolls, stalled]), "events True PodRefused PodRefused\\u{1b}");
        assert_eq!(shown(&[]), "events - - -");
    }

    #[test]
    fn lists_certificates_with_expiry() {
        let status = json!({
            "certificateExpires": "2026-05-01T00:00:00Z",
            "listeners": [
                {"name": "internal"},
                {"name": "external", "certificateExpires": "2026-03-01T00:00:00Z"},
            ],
        });
        let now = "2026-02-01T12:00:00Z".parse().unwrap();
        let shown =
            Report::from_table("certificates", certificates(&status, now)).render(Format::Json);
        let expected = json!([
            {"certificate": "nodes", "daysLeft": 88},
            {"certificate": "listener external", "daysLeft": 27},
        ]);
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), expected);
        assert!(certificates(&json!({}), now).is_empty());
    }

    #[test]
    fn omits_normal_events() {
        let event = |(kind, second): (&str, i32)| {
            let time = format!("2026-01-01T00:00:0{second}Z");
            json!({"type": kind, "lastTimestamp": time})
        };
        let warned = [1, 2, 3, 4].map(|second| ("Warning", second));
        let events = [("Normal", 5)].into_iter().chain(warned).map(event).collect();
        let shown = Report::from_table("warnings", warnings(events));
        let newest = "2026-01-01T00:00:04Z\n2026-01-01T00:00:03Z\n2026-01-01T00:00:02Z\n";
        assert_eq!(shown.render(Format::Name), newest);
        assert!(warnings(vec![event(("Normal", 1))]).is_empty());
    }

    #[test]
    fn shows_reported_backups() {
        let status = json!({"tieredStorage": {
            "lastBackup": {"generation": 7},
            "lastPartialBackup": {"generation": 8, "stalePartitions": ["orders-2"]},
        }});
        let report = Report::from_table("backups", backups(&status));
        assert_eq!(report.render(Format::Name), "complete\npartial\n");
        assert!(report.render(Format::Table).contains("orders-2"));
        assert!(backups(&json!({})).is_empty());
    }

    #[test]
    fn warning_fails_only_for_full_volume_that_was_not_checked() {
        let reported = |kind: &str, reason: &str, subject: &str| {
            let conditions = json!([{"type": kind, "status": "True", "reason": reason}]);
            let cluster = json!({"metadata": {"name": "a"}, "status": {"conditions": conditions}});
            let mut unchecked = Table::new(&["unchecked"]);
            unchecked.push([json!(subject)]);
            let report = Report::from_table("brokers", Table::default());
            let mut report = report.with_table("unchecked", unchecked);
            add_warning(&mut report, &serde_json::from_value(cluster).unwrap());
            (report.failures.len(), report.warnings.concat())
        };
        let note = |reason| (0, format!("KafkaCluster a warns of {reason}: see `barnabas why`"));
        assert_eq!(reported("Warning", "VolumeFull", "volumes"), (1, String::new()));
        assert_eq!(reported("Warning", "VolumeFull", "backups"), note("VolumeFull"));
        assert_eq!(reported("Warning", "TenantAtLimit", "volumes"), note("TenantAtLimit"));
        assert_eq!(reported("Ready", "VolumeFull", "volumes"), (0, String::new()));
    }

    #[test]
    fn fails_unless_current_spec_is_ready() {
        for (ready, observed, fails) in [("True", 2, false), ("True", 1, true), ("False", 2, true)]
        {
            let conditions = json!([{"type": "Ready", "status": ready}]);
            let status = json!({"observedGeneration": observed, "conditions": conditions});
            let cluster = json!({"metadata": {"generation": 2}, "status": status});
            assert_eq!(failure(&serde_json::from_value(cluster).unwrap()).is_some(), fails);
        }
    }
}
