//! `barnabas restart`, `drain` and `uncordon`: what the operator is to do with single nodes. It is
//! asked by annotations, and chooses the moment.

use std::time::Duration;

use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, Namespace, Node, POD, condition, items, nodes};
use crate::output::{Report, Table};
use crate::text::remark;

/// Has the node of a pod restarted.
const RESTART: &str = "kafka.barnabas.dev/restart";
/// Has a broker of a KafkaCluster drained, with its id at the end.
const DRAIN: &str = "kafka.barnabas.dev/drain-";
const ASKED: Option<&str> = Some("true");
/// The reason of `Stalled` when no other broker may take the replicas.
const IMPOSSIBLE: &str = "DrainImpossible";
/// How long the operator may take to see that a drain is asked for.
const SEEN_MAX: Duration = Duration::from_secs(30);
/// Between two looks.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct Restart {
    /// Ids of brokers or controllers.
    #[arg(value_name = "BROKER", required_unless_present = "all", conflicts_with = "all")]
    brokers: Vec<i64>,
    /// All nodes of the cluster.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    manner: Manner,
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Drain {
    /// Id of the broker.
    broker: i64,
    #[command(flatten)]
    manner: Manner,
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Uncordon {
    /// Id of the broker.
    broker: i64,
    /// Only ask whether it is allowed.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Clone, Copy, Debug, Args)]
struct Manner {
    /// Only ask whether it is allowed.
    #[arg(long)]
    dry_run: bool,
    /// Waits until it is done, but not longer than this.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide_default_value = true)]
    wait: u32,
}

/// A KafkaCluster in its namespace.
struct Place {
    namespace: Namespace,
    cluster: DynamicObject,
}

/// What is waited for.
enum Goal {
    /// Other pods than those with these uids serve under these names.
    Restarted(Vec<(String, Option<String>)>),
    /// No partition is left on this broker.
    Drained(i64),
}

pub(crate) async fn restart(connection: &ConnectionArguments, restart: &Restart) -> Result<Report> {
    let place = Place::find(connection).await?;
    let known = nodes(&place.cluster.data);
    let chosen: Vec<Node<'_>> = if restart.all {
        known
    } else {
        restart.brokers.iter().map(|id| node(&known, *id)).collect::<Result<_>>()?
    };
    let is_dry_run = restart.manner.dry_run;
    let mut before = Vec::new();
    for node in &chosen {
        let pod = place.namespace.get(POD, node.pod).await?;
        before.push((node.pod.to_owned(), pod.uid()));
    }
    for node in &chosen {
        place.namespace.annotate((POD, node.pod), (RESTART, ASKED), is_dry_run).await?;
    }
    let is_done = place.reach(&Goal::Restarted(before), restart.manner).await?;
    let result = match (is_dry_run, is_done) {
        (true, _) => "would be restarted",
        (_, true) => "restarted",
        _ => "will be restarted as soon as all other nodes have all replicas",
    };
    Ok(report(chosen.iter().map(|node| node.id), result))
}

pub(crate) async fn drain(connection: &ConnectionArguments, drain: Drain) -> Result<Report> {
    let place = Place::find(connection).await?;
    let Drain { broker, manner } = drain;
    if !node(&nodes(&place.cluster.data), broker)?.is_broker {
        return Err(Error::Usage(format!("node {broker} is a controller, and has no replicas")));
    }
    place.annotate(broker, ASKED, manner.dry_run).await?;
    let result = match (manner.dry_run, place.reach(&Goal::Drained(broker), manner).await?) {
        (true, _) => "would be drained",
        (_, true) => "drained; `barnabas uncordon` lets it have replicas again",
        _ => "gives its replicas to other brokers; `barnabas why` says how far it is",
    };
    Ok(report([broker], result))
}

/// The broker may be gone: its annotation would count for the next one with this id.
pub(crate) async fn uncordon(
    connection: &ConnectionArguments,
    uncordon: Uncordon,
) -> Result<Report> {
    let place = Place::find(connection).await?;
    let Uncordon { broker, dry_run } = uncordon;
    if !place.cluster.annotations().contains_key(&format!("{DRAIN}{broker}")) {
        let text = format!("broker {broker} of {} is not drained", place.cluster.name_any());
        return Err(Error::NotFound(text));
    }
    place.annotate(broker, None, dry_run).await?;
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
    Report::of("nodes", table)
}

/// The node with this id.
fn node<'a>(all: &[Node<'a>], id: i64) -> Result<Node<'a>> {
    all.iter().find(|node| node.id == id).copied().ok_or_else(|| {
        let known: Vec<String> = all.iter().map(|node| node.id.to_string()).collect();
        Error::NotFound(format!("there is no node {id}: the ids are {}", known.join(", ")))
    })
}

impl Place {
    async fn find(connection: &ConnectionArguments) -> Result<Self> {
        let arguments = connection.kubernetes()?;
        let namespace = arguments.namespace().await?;
        let cluster = arguments.cluster_in(&namespace).await?;
        Ok(Self { namespace, cluster })
    }

    /// Asks for the drain of a broker, or for its end.
    async fn annotate(&self, broker: i64, value: Option<&str>, is_dry_run: bool) -> Result<()> {
        let name = self.cluster.name_any();
        let annotation = format!("{DRAIN}{broker}");
        self.namespace.annotate((KAFKA_CLUSTER, &name), (&annotation, value), is_dry_run).await
    }

    /// Waits as long as is asked for, and prints how far the operator is. Answers whether the goal
    /// is known to be reached.
    async fn reach(&self, goal: &Goal, manner: Manner) -> Result<bool> {
        if manner.dry_run || manner.wait == 0 {
            return Ok(false);
        }
        let begun = Instant::now();
        let deadline = begun + Duration::from_secs(manner.wait.into());
        let name = self.cluster.name_any();
        let mut printed = String::new();
        loop {
            let cluster = self.namespace.get(KAFKA_CLUSTER, &name).await?.data;
            if self.is_reached(goal, &cluster).await? {
                return Ok(true);
            }
            if let Goal::Drained(broker) = goal
                && let Some(why) = obstacle(&cluster, *broker, begun.elapsed() >= SEEN_MAX)
            {
                return Err(Error::Failed(why.to_owned()));
            }
            let message = progress(&cluster);
            if message != printed {
                remark(message);
                message.clone_into(&mut printed);
            }
            if Instant::now() >= deadline {
                let text = format!(
                    "not done after {} s; the operator goes on, and `barnabas why` says what it \
                     waits for",
                    manner.wait
                );
                return Err(Error::Failed(text));
            }
            sleep(PAUSE).await;
        }
    }

    async fn is_reached(&self, goal: &Goal, cluster: &Value) -> Result<bool> {
        let before = match goal {
            Goal::Drained(broker) => return Ok(is_drained(cluster, *broker)),
            Goal::Restarted(before) => before,
        };
        for (name, uid) in before {
            match self.namespace.get(POD, name).await {
                Ok(pod) if pod.uid() != *uid && is_ready(&pod.data) => {}
                // It is between two pods.
                Ok(_) | Err(Error::NotFound(_)) => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

/// What the operator says about a cluster.
fn progress(cluster: &Value) -> &str {
    let ready = condition(cluster, "Ready");
    ready.and_then(|ready| ready["message"].as_str()).unwrap_or("waiting for the operator")
}

/// Whether the operator has seen that a broker has no partition any more.
fn is_drained(cluster: &Value, broker: i64) -> bool {
    let mut nodes = items(&cluster["status"]["nodes"]);
    nodes.any(|node| node["id"] == broker && node["partitionsLeft"] == 0)
}

/// Why a drain does not go on before somebody does something. The cluster may be stalled for
/// another reason while replicas move; `is_late` says that the operator should have begun by now.
fn obstacle(cluster: &Value, broker: i64, is_late: bool) -> Option<&str> {
    let stalled = condition(cluster, "Stalled").filter(|it| it["status"] == "True")?;
    let message = stalled["message"].as_str()?;
    let mut nodes = items(&cluster["status"]["nodes"]);
    let has_begun = nodes.any(|node| node["id"] == broker && node["partitionsLeft"].is_number());
    let is_stuck = if has_begun { stalled["reason"] == IMPOSSIBLE } else { is_late };
    is_stuck.then_some(message)
}

fn is_ready(pod: &Value) -> bool {
    condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_does_not_exist_is_not_found() {
        let all = [0, 1].map(|id| Node { id, pod: "p", state: "Running", is_broker: true });
        assert_eq!(node(&all, 1).unwrap().id, 1);
        let error = node(&all, 2).unwrap_err();
        assert_eq!(error.exit_code(), 3);
        assert!(error.to_string().ends_with("the ids are 0, 1"), "{error}");
    }

    #[test]
    fn a_broker_is_drained_when_the_operator_says_so() {
        let drained = |left: Value| {
            let node = json!({"id": 2, "pod": "p-2", "partitionsLeft": left});
            is_drained(&json!({"status": {"nodes": [{"id": 1, "partitionsLeft": 0}, node]}}), 2)
        };
        assert!(drained(json!(0)));
        assert!(!drained(json!(3)) && !drained(Value::Null), "it has not seen the annotation yet");
    }

    #[test]
    fn a_drain_that_cannot_go_on_is_not_waited_for() {
        let cluster = |left: Value, reason: &str| {
            let stalled = json!({
                "type": "Stalled", "status": "True", "reason": reason, "message": "why",
            });
            let nodes = json!([{"id": 2, "partitionsLeft": left}]);
            json!({"status": {"conditions": [stalled], "nodes": nodes}})
        };
        let stuck = cluster(json!(3), "DrainImpossible");
        assert_eq!(obstacle(&stuck, 2, false), Some("why"));
        let moves = cluster(json!(3), "BrokersHoldReplicas");
        assert_eq!(obstacle(&moves, 2, true), None, "replicas move all the same");
        let unseen = cluster(Value::Null, "NoBrokers");
        assert_eq!(obstacle(&unseen, 2, false), None, "the operator may not have looked yet");
        assert_eq!(obstacle(&unseen, 2, true), Some("why"));
        assert_eq!(obstacle(&json!({}), 2, true), None);
    }

    #[test]
    fn a_pod_is_waited_for_until_it_is_ready() {
        let pod = |status: &str| {
            let conditions = json!([{"type": "Ready", "status": status}]);
            json!({"status": {"conditions": conditions}})
        };
        assert!(is_ready(&pod("True")) && !is_ready(&pod("False")) && !is_ready(&json!({})));
    }
}
