//! `barnabas restart`, `drain` and `uncordon`. These commands set annotations; the operator decides
//! when to act on them.

use std::time::Duration;

use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{CLAIM, KAFKA_CLUSTER, Namespace, Node, POD, condition, items, nodes};
use crate::output::undo::Undo;
use crate::output::{Report, Table};
use crate::text::print_note;

/// Pod annotation that requests a restart.
const RESTART: &str = "kafka.barnabas.dev/restart";
/// Prefix of the KafkaCluster annotation that requests a drain. The broker ID is appended.
const DRAIN: &str = "kafka.barnabas.dev/drain-";
/// PVC annotation of a broker that the operator has cordoned.
const LEAVING: &str = "kafka.barnabas.dev/leaving";
const REQUESTED: Option<&str> = Some("true");
/// The `Stalled` reason when no other broker can take the replicas.
const IMPOSSIBLE: &str = "DrainImpossible";
/// The same, for a broker that a scale-down removes.
const SCALE_DOWN_BLOCKED: &str = "BrokersHoldReplicas";
/// How long the operator may take to observe a drain request.
const DRAIN_START_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct Restart {
    /// IDs of the brokers or controllers to restart.
    #[arg(value_name = "BROKER", required_unless_present = "all", conflicts_with = "all")]
    brokers: Vec<i64>,
    /// Restart all nodes.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    flags: OperationFlags,
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Drain {
    /// ID of the broker to drain.
    broker: i64,
    #[command(flatten)]
    flags: OperationFlags,
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Uncordon {
    /// ID of the broker to uncordon.
    broker: i64,
    /// Validate the request without applying it.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Clone, Copy, Debug, Args)]
struct OperationFlags {
    /// Validate the request without applying it.
    #[arg(long)]
    dry_run: bool,
    /// Wait up to this many seconds for completion.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide_default_value = true)]
    wait: u32,
}

/// A KafkaCluster in its namespace.
struct ClusterHandle {
    namespace: Namespace,
    cluster: DynamicObject,
}

/// The condition that `--wait` waits for.
enum WaitCondition {
    /// Each pod, given by name and old UID, has been replaced and is ready.
    Restarted(Vec<(String, Option<String>)>),
    /// No partition is left on this broker.
    Drained(i64),
}

pub(crate) async fn restart(connection: &ConnectionArguments, restart: &Restart) -> Result<Report> {
    let handle = ClusterHandle::find(connection).await?;
    let all_nodes = nodes(&handle.cluster.data);
    let chosen: Vec<Node<'_>> = if restart.all {
        all_nodes
    } else {
        restart.brokers.iter().map(|id| node(&all_nodes, *id)).collect::<Result<_>>()?
    };
    let is_dry_run = restart.flags.dry_run;
    let mut before = Vec::new();
    for node in &chosen {
        let pod = handle.namespace.get(POD, node.pod).await?;
        before.push((node.pod.to_owned(), pod.uid()));
    }
    for node in &chosen {
        handle.namespace.annotate(POD, node.pod, RESTART, REQUESTED, is_dry_run).await?;
    }
    let is_done = handle.wait_for(&WaitCondition::Restarted(before), restart.flags).await?;
    let result = match (is_dry_run, is_done) {
        (true, _) => "would be restarted",
        (_, true) => "restarted",
        _ => "will be restarted as soon as all other nodes have all replicas",
    };
    Ok(report(chosen.iter().map(|node| node.id), result))
}

pub(crate) async fn drain(connection: &ConnectionArguments, drain: Drain) -> Result<Report> {
    let handle = ClusterHandle::find(connection).await?;
    let Drain { broker, flags } = drain;
    let found = node(&nodes(&handle.cluster.data), broker);
    // A scale-down drains by itself, and an annotation would outlive the broker.
    let is_leaving = !is_in_spec(&handle.cluster.data, broker);
    if found.is_err() && is_leaving && handle.was_removed(broker).await {
        return Ok(report([broker], "was drained and removed"));
    }
    if !found?.is_broker {
        return Err(Error::Usage(format!(
            "cannot drain node {broker}: it is a controller and has no replicas"
        )));
    }
    if !is_leaving {
        handle.annotate(broker, REQUESTED, flags.dry_run).await?;
    }
    let result =
        match (flags.dry_run, handle.wait_for(&WaitCondition::Drained(broker), flags).await?) {
            (true, _) => "would be drained",
            (_, true) if is_leaving => "drained for its removal",
            (_, true) => "drained; `barnabas uncordon` lets it have replicas again",
            _ => "gives its replicas to other brokers; `barnabas why` says how far it is",
        };
    let mut report = report([broker], result);
    if !flags.dry_run && !is_leaving {
        report.undo.push(Undo::new("uncordon").argument(broker));
    }
    Ok(report)
}

/// Also accepts a removed broker, whose annotation would otherwise apply when the ID is reused.
pub(crate) async fn uncordon(
    connection: &ConnectionArguments,
    uncordon: Uncordon,
) -> Result<Report> {
    let handle = ClusterHandle::find(connection).await?;
    let Uncordon { broker, dry_run } = uncordon;
    if !handle.cluster.annotations().contains_key(&format!("{DRAIN}{broker}")) {
        let text = format!("broker {broker} of {} is not drained", handle.cluster.name_any());
        return Err(Error::NotFound(text));
    }
    handle.annotate(broker, None, dry_run).await?;
    let result = if dry_run {
        "would get new replicas again"
    } else {
        "gets new replicas again; those that moved away stay where they are"
    };
    Ok(report([broker], result))
}

fn report(ids: impl IntoIterator<Item = i64>, result: &str) -> Report {
    let mut table = Table::new(&["node", "result"]);
    for id in ids {
        table.push([json!(id), json!(result)]);
    }
    Report::from_table("nodes", table)
}

/// Finds a node by ID.
fn node<'a>(all: &[Node<'a>], id: i64) -> Result<Node<'a>> {
    all.iter().find(|node| node.id == id).copied().ok_or_else(|| {
        let ids: Vec<String> = all.iter().map(|node| node.id.to_string()).collect();
        Error::NotFound(format!("node {id} not found: valid IDs are {}", ids.join(", ")))
    })
}

impl ClusterHandle {
    async fn find(connection: &ConnectionArguments) -> Result<Self> {
        let arguments = connection.kubernetes()?;
        let namespace = arguments.namespace().await?;
        let cluster = arguments.cluster_in(&namespace).await?;
        Ok(Self { namespace, cluster })
    }

    /// Sets or removes a broker's drain annotation.
    async fn annotate(&self, broker: i64, value: Option<&str>, is_dry_run: bool) -> Result<()> {
        let name = self.cluster.name_any();
        let annotation = format!("{DRAIN}{broker}");
        self.namespace.annotate(KAFKA_CLUSTER, &name, &annotation, value, is_dry_run).await
    }

    /// Whether a retained PVC or a recent Event shows that a scale-down removed the broker.
    async fn was_removed(&self, broker: i64) -> bool {
        let name = self.cluster.name_any();
        let selector = format!("kafka.barnabas.dev/cluster={name}");
        let claims = self.namespace.list(CLAIM, Some(&selector)).await.unwrap_or_default();
        let is_retained = |claim: &DynamicObject| {
            claim.name_any().ends_with(&format!("-{broker}"))
                && claim.annotations().contains_key(LEAVING)
        };
        let message = format!("unregistered broker {broker}");
        let events = self.namespace.events(KAFKA_CLUSTER, &name).await;
        claims.iter().any(is_retained) || events.iter().any(|event| event["message"] == message)
    }

    /// Waits for `goal`, printing the operator's progress. Returns false if no wait was requested.
    async fn wait_for(&self, goal: &WaitCondition, flags: OperationFlags) -> Result<bool> {
        if flags.dry_run || flags.wait == 0 {
            return Ok(false);
        }
        let started = Instant::now();
        let deadline = started + Duration::from_secs(flags.wait.into());
        let name = self.cluster.name_any();
        let mut printed = String::new();
        loop {
            let cluster = self.namespace.get(KAFKA_CLUSTER, &name).await?.data;
            if self.is_reached(goal, &cluster).await? {
                return Ok(true);
            }
            if let WaitCondition::Drained(broker) = goal
                && let Some(reason) =
                    drain_blocker(&cluster, *broker, started.elapsed() >= DRAIN_START_TIMEOUT)
            {
                return Err(Error::Failed(reason.to_owned()));
            }
            let message = progress(&cluster);
            if message != printed {
                print_note(message);
                message.clone_into(&mut printed);
            }
            if Instant::now() >= deadline {
                let text = format!(
                    "timed out after {} s; the operation continues in the background: run \
                     `barnabas why` for its status",
                    flags.wait
                );
                return Err(Error::Failed(text));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn is_reached(&self, goal: &WaitCondition, cluster: &Value) -> Result<bool> {
        let before = match goal {
            WaitCondition::Drained(broker) => return Ok(is_drained(cluster, *broker)),
            WaitCondition::Restarted(before) => before,
        };
        for (name, uid) in before {
            match self.namespace.get(POD, name).await {
                Ok(pod) if pod.uid() != *uid && is_ready(&pod.data) => {}
                // The pod is still being replaced.
                Ok(_) | Err(Error::NotFound(_)) => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(before.iter().all(|(pod, _)| is_reported_serving(cluster, pod)))
    }
}

/// The status lags behind the pods, and the next command picks its broker from the status.
fn is_reported_serving(cluster: &Value, pod: &str) -> bool {
    nodes(cluster).iter().any(|node| node.pod == pod && node.is_serving())
}

/// Returns the message of the `Ready` condition.
fn progress(cluster: &Value) -> &str {
    let ready = condition(cluster, "Ready");
    ready.and_then(|ready| ready["message"].as_str()).unwrap_or("waiting for the operator")
}

/// Whether `broker` has no partitions left, or was removed, which implies that.
fn is_drained(cluster: &Value, broker: i64) -> bool {
    let nodes = &cluster["status"]["nodes"];
    match items(nodes).find(|node| node["id"] == broker) {
        Some(node) => node["partitionsLeft"] == 0,
        None => nodes.is_array() && !is_in_spec(cluster, broker),
    }
}

fn is_in_spec(cluster: &Value, node: i64) -> bool {
    items(&cluster["spec"]["nodePools"]).any(|pool| {
        let first = pool["firstNodeId"].as_i64().unwrap_or(0);
        (first..first + pool["replicas"].as_i64().unwrap_or(1)).contains(&node)
    })
}

/// Returns the `Stalled` message if the drain needs user action. Unrelated stalls are ignored while
/// replicas move. `is_late` means that the drain should have started by now.
fn drain_blocker(cluster: &Value, broker: i64, is_late: bool) -> Option<&str> {
    let stalled = condition(cluster, "Stalled").filter(|it| it["status"] == "True")?;
    let message = stalled["message"].as_str()?;
    let mut nodes = items(&cluster["status"]["nodes"]);
    let has_started = nodes.any(|node| node["id"] == broker && node["partitionsLeft"].is_number());
    let is_impossible = stalled["reason"] == IMPOSSIBLE
        || stalled["reason"] == SCALE_DOWN_BLOCKED && !is_in_spec(cluster, broker);
    let is_stuck = if has_started { is_impossible } else { is_late };
    is_stuck.then_some(message)
}

fn is_ready(pod: &Value) -> bool {
    condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restart_is_complete_once_the_status_reports_it() {
        let cluster = |state| json!({"status": {"nodes": [{"id": 0, "pod": "p", "state": state}]}});
        assert!(!is_reported_serving(&cluster("Starting"), "p"));
        assert!(is_reported_serving(&cluster("Running"), "p"));
    }

    #[test]
    fn unknown_node_is_not_found() {
        let all = [0, 1].map(|id| Node { id, pod: "p", state: "Running", is_broker: true });
        assert_eq!(node(&all, 1).unwrap().id, 1);
        let error = node(&all, 2).unwrap_err();
        assert_eq!(error.exit_code(), 3);
        assert!(error.to_string().ends_with("valid IDs are 0, 1"), "{error}");
    }

    #[test]
    fn drained_when_no_partitions_are_left() {
        let drained = |left: Value| {
            let node = json!({"id": 2, "pod": "p-2", "partitionsLeft": left});
            is_drained(&json!({"status": {"nodes": [{"id": 1, "partitionsLeft": 0}, node]}}), 2)
        };
        assert!(drained(json!(0)));
        assert!(!drained(json!(3)) && !drained(Value::Null), "drain is in progress or not started");
    }

    #[test]
    fn drained_when_removed_from_spec_and_status() {
        let drained = |replicas: i64, nodes: Value| {
            let spec = json!({"nodePools": [{"firstNodeId": 1, "replicas": replicas}]});
            is_drained(&json!({"spec": spec, "status": {"nodes": nodes}}), 2)
        };
        assert!(drained(1, json!([{"id": 1}])));
        assert!(!drained(2, json!([{"id": 1}])), "its pool is excluded by a conflict");
        assert!(!drained(1, Value::Null), "there is no status");
    }

    #[test]
    fn detects_blocked_drain() {
        let cluster = |left: Value, reason: &str| {
            let stalled = json!({
                "type": "Stalled", "status": "True", "reason": reason, "message": "why",
            });
            let nodes = json!([{"id": 2, "partitionsLeft": left}]);
            json!({"status": {"conditions": [stalled], "nodes": nodes}})
        };
        let stuck = cluster(json!(3), "DrainImpossible");
        assert_eq!(drain_blocker(&stuck, 2, false), Some("why"));
        let mut moves = cluster(json!(3), "BrokersHoldReplicas");
        assert_eq!(drain_blocker(&moves, 2, false), Some("why"));
        moves["spec"]["nodePools"] = json!([{"replicas": 3}]);
        assert_eq!(drain_blocker(&moves, 2, true), None, "another broker is leaving");
        let unseen = cluster(Value::Null, "NoBrokers");
        assert_eq!(
            drain_blocker(&unseen, 2, false),
            None,
            "the operator may not have reconciled yet"
        );
        assert_eq!(drain_blocker(&unseen, 2, true), Some("why"));
        assert_eq!(drain_blocker(&json!({}), 2, true), None);
    }

    #[test]
    fn pod_readiness_follows_ready_condition() {
        let pod = |status: &str| {
            let conditions = json!([{"type": "Ready", "status": status}]);
            json!({"status": {"conditions": conditions}})
        };
        assert!(is_ready(&pod("True")) && !is_ready(&pod("False")) && !is_ready(&json!({})));
    }
}
