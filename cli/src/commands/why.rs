//! `barnabas why`: explains a custom resource's status and why it is not ready.

mod connect;

use barnabas_client::cluster::Moves;
use clap::Args;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::cluster::Metadata;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::connectors::{OUTDATED, is_outdated};
use crate::kubernetes::status::{conditions, days_left, recent_events};
use crate::kubernetes::{
    ApiKind, KAFKA_CLUSTER, KAFKA_CLUSTER_LINK, KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR,
    KAFKA_SCHEMA, KAFKA_TENANT, KAFKA_TOPIC, KAFKA_USER, condition, items,
};
use crate::output::{Format, Report, Table};
use crate::text::{print_note, printable};

/// The custom resource kinds and their kubectl short names.
const KINDS: &[(ApiKind, &str)] = &[
    (KAFKA_CLUSTER, "kcl"),
    (KAFKA_TOPIC, "kto"),
    (KAFKA_USER, "kus"),
    (KAFKA_TENANT, "kte"),
    (KAFKA_SCHEMA, "ksc"),
    (KAFKA_CONNECT, "kco"),
    (KAFKA_CONNECTOR, "kcr"),
    (KAFKA_MIRROR, "kmi"),
    (KAFKA_CLUSTER_LINK, "kli"),
];
/// Maximum number of Events and partitions shown.
const SHOWN_MAX: usize = 10;

#[derive(Debug, Args)]
pub(crate) struct Why {
    /// Resource to explain, e.g. kafkatopic/orders (default: the selected KafkaCluster).
    #[arg(value_name = "KIND/NAME", value_parser = resource)]
    resource: Option<(ApiKind, String)>,
}

/// Parses `KIND/NAME`. Accepts singular, plural and short kind names, like kubectl.
fn resource(text: &str) -> std::result::Result<(ApiKind, String), String> {
    let (kind, name) = text.split_once('/').ok_or("expected KIND/NAME, e.g. kafkatopic/orders")?;
    let kind = kind.to_ascii_lowercase();
    let is_match = |(one, short): &&(ApiKind, &str)| {
        kind == *short || kind.trim_end_matches('s') == one.name.to_ascii_lowercase()
    };
    let invalid_kind = "kind must be kafkacluster, kafkatopic, kafkauser, kafkaschema, \
         kafkatenant, kafkaconnect, kafkaconnector, kafkamirror or kafkaclusterlink";
    let (kind, _) = KINDS.iter().find(is_match).ok_or(invalid_kind)?;
    if name.is_empty() || name.contains('/') {
        return Err("expected a single resource, e.g. kafkatopic/orders".to_owned());
    }
    Ok((*kind, name.to_owned()))
}

pub(crate) async fn run(connection: &ConnectionArguments, why: &Why) -> Result<Report> {
    let arguments = connection.kubernetes()?;
    let namespace = arguments.namespace().await?;
    let (kind, object) = match &why.resource {
        Some((kind, name)) => (*kind, namespace.get(*kind, name).await?),
        None => (KAFKA_CLUSTER, arguments.cluster_in(&namespace).await?),
    };
    let name = object.name_any();
    let mut partitions = unhealthy(&Metadata::default(), &Moves::default());
    if kind == KAFKA_CLUSTER && has_unhealthy_partitions(&object.data) {
        let found = async {
            let cluster = connection.kafka_cluster(&name).await?;
            let metadata = cluster.metadata(None).await?;
            Ok::<_, Error>(unhealthy(&metadata, &cluster.moves(&metadata).await))
        };
        match Box::pin(found).await {
            Ok(table) => partitions = table,
            Err(error) => {
                print_note(&format!("failed to list under-replicated partitions: {error}"));
            }
        }
    }
    let events = recent_events(namespace.events(kind, &name).await, SHOWN_MAX);
    let mut details = match kind {
        KAFKA_CONNECT => connect::workers(&namespace, &name).await,
        KAFKA_CONNECTOR | KAFKA_MIRROR => connect::connectors(kind, &object),
        KAFKA_CLUSTER_LINK => link_problems(&object.data["status"]),
        _ => vec![("nodes", nodes(&object.data)), ("partitions", partitions)],
    };
    details.push(("events", events));
    Ok(report(&format!("{} {name}", kind.name), &object, Timestamp::now(), details))
}

fn report(
    title: &str,
    object: &DynamicObject,
    now: Timestamp,
    details: Vec<(&'static str, Table)>,
) -> Report {
    let add = |report: Report, (name, table): (&'static str, Table)| report.with_table(name, table);
    let shown = details.iter().cloned().fold(Report::default(), add).render(Format::Table);
    let (mut text, is_ready) = summarize(title, object, now);
    if !shown.is_empty() {
        text.push('\n');
        text.push_str(&shown);
    }
    let first = Report::from_table("conditions", conditions(object));
    let mut report = details.into_iter().fold(first, add);
    if is_ready {
        let note = "this is the operator's last report: `barnabas status` probes the brokers";
        report.warnings.push(note.to_owned());
    } else {
        report.failures.push(Error::Unhealthy(format!("{title} is not ready")));
    }
    report.with_text(text)
}

/// Returns a prose summary of a resource's status, and whether it is ready.
fn summarize(title: &str, object: &DynamicObject, now: Timestamp) -> (String, bool) {
    let status = &object.data["status"];
    let condition = |kind: &str| condition(&object.data, kind);
    let text = |it: &Value, field: &str| printable(it[field].as_str().unwrap_or_default());
    let mut lines = Vec::new();
    let ready = condition("Ready");
    let is_ready = ready.is_some_and(|ready| ready["status"] == "True") && !is_outdated(object);
    lines.push(match ready {
        None => format!("{title} has not been reconciled: is an operator watching this namespace?"),
        Some(ready) => {
            let readiness = match ready["status"].as_str() {
                Some("True") if is_ready => "is ready",
                Some("False") => "is not ready",
                _ => "has unknown readiness",
            };
            format!("{title} {readiness}: {}", text(ready, "message"))
        }
    });
    if let Some(stalled) = condition("Stalled") {
        let reason = text(stalled, "reason");
        lines.push(format!("Reconciliation is stalled and requires user action ({reason})."));
    }
    if let Some(reconciling) = condition("Reconciling") {
        lines.push(format!("Reconciliation is in progress ({}).", text(reconciling, "reason")));
    }
    if let Some(warning) = condition("Warning").filter(|it| it["status"] == "True") {
        lines.push(format!("Warning ({}): {}", text(warning, "reason"), text(warning, "message")));
    }
    if object.metadata.deletion_timestamp.is_some() {
        lines.push("The resource is being deleted.".to_owned());
    }
    if is_outdated(object) {
        lines.push(OUTDATED.to_owned());
    }
    lines.extend(certificate(status, now));
    (lines.join("\n") + "\n", is_ready)
}

/// Describes the expiry of the resource's operator-issued certificate, if any.
fn certificate(status: &Value, now: Timestamp) -> Option<String> {
    let days = days_left(&status["certificateExpires"], now)?;
    Some(format!("Days until certificate expiry: {days}."))
}

/// Whether any partition is offline, under-replicated or below its minimum ISR.
fn has_unhealthy_partitions(cluster: &Value) -> bool {
    let partitions = &cluster["status"]["partitions"];
    let counts = ["offline", "underReplicated", "underMinIsr"];
    counts.into_iter().any(|count| partitions[count].as_i64().is_some_and(|count| count > 0))
}

/// Lists a link's problems, and the blockers of a requested promotion.
fn link_problems(status: &Value) -> Vec<(&'static str, Table)> {
    let blockers = (status["state"] == "Promoting").then_some("blockers");
    let table = |name: &'static str| {
        let mut table = Table::new(&["reason", "subject", "message"]);
        for it in items(&status[name]) {
            table.push(["reason", "subject", "message"].map(|field| it[field].clone()));
        }
        (name, table)
    };
    std::iter::once("problems").chain(blockers).map(table).collect()
}

/// Lists the nodes that are not running, are pending a restart, or are being drained.
fn nodes(cluster: &Value) -> Table {
    let mut table = Table::new(&["node", "pod", "state", "restart", "partitionsLeft"]);
    for node in items(&cluster["status"]["nodes"]) {
        let [restart, left] = ["restart", "partitionsLeft"].map(|field| node[field].clone());
        if node["state"] != "Running" || !restart.is_null() || !left.is_null() {
            let [id, pod, state] = ["id", "pod", "state"].map(|field| node[field].clone());
            table.push([id, pod, state, restart, left]);
        }
    }
    table
}

/// Lists up to [`SHOWN_MAX`] unhealthy partitions: offline first, then under-replicated.
fn unhealthy(metadata: &Metadata, moves: &Moves) -> Table {
    let topics = metadata.topics.iter();
    let all = topics.flat_map(|(name, topic)| topic.partitions.iter().map(move |it| (name, it)));
    let is_online = |id: i32| metadata.brokers.contains_key(&id);
    let mut unhealthy: Vec<_> = all
        .filter(|(name, it)| !is_online(it.leader_id) || moves.is_under_replicated(name, it))
        .collect();
    unhealthy.sort_by_key(|(_, it)| is_online(it.leader_id));
    let mut table = Table::new(&["topic", "partition", "leader", "replicas", "inSync"]);
    for (topic, it) in unhealthy.into_iter().take(SHOWN_MAX) {
        let leader = is_online(it.leader_id).then_some(it.leader_id);
        table.push([
            json!(topic),
            json!(it.partition_index),
            json!(leader),
            json!(it.replica_nodes),
            json!(it.isr_nodes),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(ready: &str, more: &Value) -> DynamicObject {
        let ready = json!({"type": "Ready", "status": ready, "reason": "R", "message": "so\u{1b}"});
        serde_json::from_value(json!({
            "metadata": {"name": "events", "generation": 2},
            "status": {"observedGeneration": 2, "conditions": [ready, more]},
        }))
        .unwrap()
    }

    #[test]
    fn parses_kubectl_resource_names() {
        for text in ["kafkatopic/orders", "KafkaTopics/orders", "kto/orders"] {
            let (kind, name) = resource(text).unwrap();
            assert_eq!((kind.name, name.as_str()), ("KafkaTopic", "orders"), "{text}");
        }
        for (text, kind) in [("kafkaconnects/a", KAFKA_CONNECT), ("kcr/a", KAFKA_CONNECTOR)] {
            assert_eq!(resource(text).unwrap().0, kind);
        }
        for wrong in ["orders", "pod/orders", "kafkatopic/", "kafkatopic/a/b"] {
            assert!(resource(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn summarizes_conditions() {
        let stalled = json!({"type": "Stalled", "status": "True", "reason": "PodRefused"});
        let now = Timestamp::UNIX_EPOCH;
        let (text, is_ready) = summarize("KafkaCluster events", &object("False", &stalled), now);
        let expected = "KafkaCluster events is not ready: so\\u{1b}\nReconciliation is stalled \
             and requires user action (PodRefused).\n";
        assert_eq!((text.as_str(), is_ready), (expected, false));
        assert!(summarize("t", &object("True", &Value::Null), now).1);
        let new = serde_json::from_value(json!({"metadata": {"name": "new"}})).unwrap();
        assert!(summarize("t", &new, now).0.starts_with("t has not been reconciled"));
    }

    #[test]
    fn warning_is_printed_without_failing() {
        let shown = |status: &str| {
            let warning =
                json!({"type": "Warning", "status": status, "reason": "All", "message": "wide"});
            summarize("t", &object("True", &warning), Timestamp::UNIX_EPOCH)
        };
        let (text, is_ready) = shown("True");
        assert!(is_ready && text.ends_with("\nWarning (All): wide\n"), "{text}");
        assert!(!shown("False").0.contains("Warning"));
    }

    #[test]
    fn certificate_expiry_is_in_whole_days() {
        let text_at = |now: &str| {
            let status = json!({"certificateExpires": "2026-03-01T00:00:00Z"});
            certificate(&status, now.parse().unwrap()).unwrap()
        };
        assert_eq!(text_at("2026-02-01T12:00:00Z"), "Days until certificate expiry: 27.");
        assert_eq!(text_at("2026-03-09T00:00:00Z"), "Days until certificate expiry: 0.");
        assert_eq!(certificate(&json!({}), Timestamp::UNIX_EPOCH), None);
    }

    #[test]
    fn unready_resource_exits_with_3() {
        let failures = |ready: &str| {
            let details = ["nodes", "partitions", "events"].map(|it| (it, Table::new(&["name"])));
            let object = object(ready, &Value::Null);
            let report = report("t", &object, Timestamp::UNIX_EPOCH, details.into());
            report.failures.iter().map(Error::exit_code).collect::<Vec<u8>>()
        };
        assert_eq!(failures("False"), [3]);
        assert_eq!(failures("Unknown"), [3]);
        assert!(failures("True").is_empty());
    }

    #[test]
    fn omits_healthy_nodes() {
        let cluster = json!({"status": {"nodes": [
            {"id": 0, "pod": "p-0", "state": "Running"},
            {"id": 1, "pod": "p-1", "state": "Failed"},
            {"id": 2, "pod": "p-2", "state": "Running", "restart": "its image changed"},
        ]}});
        let shown = Report::from_table("nodes", nodes(&cluster)).render(Format::Name);
        assert_eq!(shown, "1\n2\n");
    }
}
