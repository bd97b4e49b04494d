//! How a cluster stands, from what was observed and what was planned: pure.

pub(crate) mod exposure;
pub(crate) mod report;
pub(crate) mod store;

use std::time::Duration;

use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::{ListenerStatus, NodePoolStatus, NodeState, NodeStatus, QuorumStatus};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::plan::objects::{current_revision, in_the_way, runs};
use super::plan::resize::{self, Growth};
use super::plan::roll::{self, Next, Node};
use super::plan::step::{Action, Request, Step};
use super::plan::{addresses, nodes, quotas, unbound_claims, voters};
use super::resources::pod::BROKER_CONTAINER;
use super::resources::{BUDGET, labels};
use super::spec::{Cluster, Pool};
use super::state::live::Live;
use super::state::observed::Observed;
use crate::condition::Health;
use crate::k8s::pods;
use crate::k8s::pods::Phase;

/// The reason of `Reconciling` while a roll goes on.
pub(crate) const ROLLING: &str = "RollingUpdate";
/// The reason of `Reconciling` while a roll does not go on because of a danger.
pub(crate) const PAUSED: &str = "RollPaused";

/// The reason of `Reconciling` while objects in Kubernetes change.
const APPLYING: &str = "Applying";
/// The reason of `Reconciling` while disks grow.
const GROWING: &str = "GrowingStorage";
/// The reason of `Reconciling` while voters leave the quorum.
const VOTERS: &str = "ChangingVoters";

/// What a pass has seen of a cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seen<'a> {
    /// In Kubernetes.
    pub observed: &'a Observed,
    pub nodes: &'a [Node],
    /// By Kafka's protocol, if the brokers answered.
    pub live: Option<&'a Live>,
}

/// The status without its conditions, which follow from [`health`].
#[must_use]
pub(crate) fn status(cluster: &Cluster, seen: &Seen<'_>) -> KafkaClusterStatus {
    let pools: Vec<NodePoolStatus> =
        cluster.pools.iter().map(|pool| pool_status(cluster, pool, seen.observed)).collect();
    let nodes = nodes::statuses(cluster, seen.nodes, seen.observed, seen.live);
    let serves = |(node, status): &(&Node, &NodeStatus)| {
        node.broker && matches!(status.state, NodeState::Running | NodeState::CatchingUp)
    };
    let serving = seen.nodes.iter().zip(&nodes).filter(serves).count();
    let listeners = cluster.listeners.iter().map(|listener| ListenerStatus {
        name: listener.name.clone(),
        bootstrap_servers: addresses::bootstrap(cluster, listener, seen.observed).unwrap_or_else(
            || {
                let (service, namespace) = (cluster.bootstrap_service(), &cluster.namespace);
                format!("{service}.{namespace}.svc:{}", listener.port)
            },
        ),
        open_to: Some(exposure::open_to(listener)),
        tls: Some(listener.has_tls()),
        reachable_from: Some(exposure::reachable_from(cluster, listener)),
        certificate_expires: None,
    });
    KafkaClusterStatus {
        cluster_id: Some(cluster.id.clone()),
        brokers: Some(format!("{serving}/{}", cluster.brokers())),
        image: Some(cluster.image.clone()),
        listeners: listeners.collect(),
        default_user_quotas: Some(quotas::status(cluster, seen.live)),
        node_pools: pools,
        nodes,
        partitions: seen.live.map(Live::partitions_status),
        quorum: quorum_status(cluster, seen.live),
        quorum_formed: cluster.quorum_formed || formed(seen),
        ..KafkaClusterStatus::default()
    }
}

/// How the controllers stand. Who votes is not forgotten while nobody can be asked: it says what
/// is lost with a disk.
fn quorum_status(cluster: &Cluster, live: Option<&Live>) -> Option<QuorumStatus> {
    let known = live.map(Live::quorum_status);
    let silent = known.as_ref().is_none_or(|quorum| quorum.voters.is_empty());
    if silent && !cluster.known_voters.is_empty() {
        let voters = cluster.known_voters.iter().copied().collect();
        return Some(QuorumStatus { voters, ..QuorumStatus::default() });
    }
    known
}

/// Whether all controllers are there and one of them is active: from now on their metadata must
/// not be lost any more.
fn formed(seen: &Seen<'_>) -> bool {
    let ready = |node: &Node| matches!(&node.pod, Some(pod) if pod.phase == Phase::Ready);
    seen.nodes.iter().filter(|node| node.controller).all(ready)
        && seen.live.is_some_and(|live| live.quorum.leader.is_some())
}

fn pool_status(cluster: &Cluster, pool: &Pool, observed: &Observed) -> NodePoolStatus {
    let pods: Vec<&Pod> = pods_of(pool, observed).collect();
    let revision = observed.stateful_sets.get(&pool.full_name).and_then(current_revision);
    let count = |matches: &dyn Fn(&Pod) -> bool| {
        i32::try_from(pods.iter().filter(|pod| matches(pod)).count()).unwrap_or(i32::MAX)
    };
    NodePoolStatus {
        name: pool.name.clone(),
        replicas: count(&|_| true),
        ready_replicas: count(&pods::serves),
        updated_replicas: count(&|pod| revision.is_some_and(|revision| runs(pod, revision))),
        node_ids: pool.node_ids().collect(),
        label_selector: labels::selector_text(cluster, Some(pool)),
        disks: Some(unbound_claims::disks(pool, observed)),
        disk_size: Some(resize::asked(pool, observed).0),
    }
}

/// How the cluster stands while `steps` are taken.
#[must_use]
pub(crate) fn health(cluster: &Cluster, seen: &Seen<'_>, steps: &[Step], next: &Next) -> Health {
    let mut health = not_serving(cluster, seen)
        .unwrap_or_else(|| Health::ready("BrokersReady", "all brokers serve"));
    if cluster.quorum_formed && seen.nodes.len() > 1 {
        health = match seen.live {
            Some(live) => serving(health, seen.nodes, live),
            None if seen.observed.serves() => unreachable(health),
            None => health,
        };
    } else if seen.nodes.len() > 1 && health.ready.0 && !formed(seen) {
        health = Health::reconciling("Starting", "the nodes form a cluster");
    }
    let Some((reason, mut message)) = work(cluster, seen.observed, steps, next) else {
        return health;
    };
    // Objects change between the requests that remove voters, and each of these takes one pass.
    let leave = reason == APPLYING && voters::have_to_leave(cluster, seen.live);
    let reason = if leave { VOTERS } else { reason };
    // What is done may mend what is broken, and what is waited for does not.
    let waits = matches!(next, Next::Wait(_) | Next::Pause(_) | Next::Leave(_));
    let holds_up = waits && away(seen).is_none_or(|node| is_relied_on(node, seen));
    if health.stalled.is_some() && (holds_up || matches!(next, Next::Leave(_)) || reason == GROWING)
    {
        if holds_up {
            health.message.push_str("; no other node is restarted before it serves");
        }
        return health;
    }
    if let Some(held) = held_up(cluster, seen).filter(|_| waits) {
        message = format!("{message}: {held}");
    }
    health.reconciling = Some(reason);
    health.stalled = None;
    health.message = message;
    if !health.ready.0 {
        health.ready.1 = reason;
    }
    health
}

/// The health of a cluster whose brokers run and do not answer the operator: clients may well reach
/// them.
fn unreachable(health: Health) -> Health {
    let health = if health.ready.0 {
        let message = "the brokers do not answer the operator, clients may reach them: look \
                       whether a NetworkPolicy keeps the operator from their port 9091";
        Health::reconciling("Unreachable", message)
    } else {
        health
    };
    health.unseen_for(Duration::ZERO)
}

/// What keeps the node that is waited for, in Kubernetes' words, if it may still pass.
fn held_up(cluster: &Cluster, seen: &Seen<'_>) -> Option<String> {
    let awaited = away(seen).filter(|node| is_relied_on(node, seen))?.id;
    let (id, pool) = cluster.nodes().find(|(id, _)| *id == awaited)?;
    let pod = seen.observed.pods.get(&pool.pod(id))?;
    trouble(id, pod, seen.observed).map(|(_, message)| message)
}

/// The health of a cluster that can do without a node, from what its partitions say: clients can
/// use it as long as each has a leader and enough replicas.
fn serving(mut health: Health, nodes: &[Node], live: &Live) -> Health {
    let partitions = live.partitions_status();
    let trouble = if partitions.offline > 0 {
        let text =
            format!("{} of {} partitions have no leader", partitions.offline, partitions.total);
        Some(("PartitionsOffline", text))
    } else if partitions.under_min_isr > 0 {
        let text = format!(
            "{} of {} partitions have fewer replicas in sync than min.insync.replicas",
            partitions.under_min_isr, partitions.total
        );
        Some(("PartitionsUnderMinIsr", text))
    } else {
        None
    };
    if let Some((reason, text)) = trouble {
        let message = if health.ready.0 { text } else { format!("{text}; {}", health.message) };
        let stalled = health.stalled.take();
        return Health { stalled, ..Health::reconciling(reason, message) };
    }
    if !health.ready.0 {
        health.message = format!("clients are served, but {}", health.message);
        health.ready = (true, "Degraded");
    } else if live.quorum.leader.is_none() {
        // Brokers serve on, for a while.
        health.message = "all brokers serve, but no controller is active".to_owned();
        health.reconciling = Some("NoController");
    } else if let Some(id) = not_current(nodes, live) {
        let voter = live.quorum.voters.contains_key(&id);
        let does = if voter { "catches up with the metadata" } else { "joins the quorum" };
        health.message = format!("all brokers serve, node {id} {does}");
        health.reconciling = Some("CatchingUp");
    } else if partitions.under_replicated > 0 {
        let count = partitions.under_replicated;
        health.message = format!("all brokers serve, {count} partitions are catching up");
        health.reconciling = Some("CatchingUp");
    }
    health
}

/// A controller that is no voter or does not have the newest metadata.
fn not_current(nodes: &[Node], live: &Live) -> Option<i32> {
    nodes.iter().find(|node| node.controller && !live.quorum.votes(node.id)).map(|node| node.id)
}

/// What is the matter with the node that is not Ready, or else with the first that is fenced.
fn not_serving(cluster: &Cluster, seen: &Seen<'_>) -> Option<Health> {
    let pods = cluster.nodes().map(|(id, pool)| pool.pod(id));
    let nodes: Vec<(String, &Node, bool)> = pods
        .zip(seen.nodes)
        .map(|(pod, node)| {
            let fenced = nodes::is_fenced(node, seen.observed.pods.get(&pod), seen.live);
            (pod, node, fenced)
        })
        .collect();
    let awaited = away(seen).map(|node| node.id);
    let first = nodes.iter().find(|(_, node, _)| Some(node.id) == awaited);
    let (pod, node, fenced) = first.or_else(|| nodes.iter().find(|(_, _, fenced)| *fenced))?;
    Some(not_ready(node.id, pod, seen.observed, *fenced))
}

/// The first node that is not Ready; one that restarts wait for goes before others.
fn away<'a>(seen: &Seen<'a>) -> Option<&'a Node> {
    let is_away = |node: &&Node| node.pod.as_ref().is_none_or(|pod| pod.phase != Phase::Ready);
    let mut away = seen.nodes.iter().filter(is_away);
    away.clone().find(|node| is_relied_on(node, seen)).or_else(|| away.next())
}

fn is_relied_on(node: &Node, seen: &Seen<'_>) -> bool {
    roll::is_relied_on(node, seen.nodes, seen.live)
}

/// Why a broker does not serve; `fenced` says that it runs.
fn not_ready(node_id: i32, pod: &str, observed: &Observed, fenced: bool) -> Health {
    let Some(pod) = observed.pods.get(pod) else {
        return match observed.refused_pods.get(pod) {
            Some(why) => {
                let message = format!("Kubernetes refuses the pod of broker {node_id}: {why}");
                Health::stalled("PodRefused", message)
            }
            None => Health::reconciling("Starting", format!("broker {node_id} is being created")),
        };
    };
    if pods::is_lost(pod, observed.at) {
        return Health::stalled("NodeLost", lost(node_id, pod));
    }
    if pod.metadata.deletion_timestamp.is_some() {
        return Health::reconciling("Restarting", format!("broker {node_id} is shutting down"));
    }
    if let Some((reason, message)) = trouble(node_id, pod, observed) {
        if pods::may_pass(pod, BROKER_CONTAINER, observed.at) {
            return Health::reconciling("Starting", message);
        }
        return Health::stalled(reason, message);
    }
    if fenced {
        let message = format!(
            "broker {node_id} is fenced: it still opens its logs, does not reach the controllers, \
             or has not caught up with the metadata"
        );
        return Health::reconciling("BrokerFenced", message);
    }
    Health::reconciling("Starting", format!("broker {node_id} is starting"))
}

/// What keeps a pod from starting, with the reason for programs.
fn trouble(node_id: i32, pod: &Pod, observed: &Observed) -> Option<(String, String)> {
    if let Some((reason, quote)) = pods::stuck(pod, BROKER_CONTAINER) {
        let message = format!("broker {node_id} does not start ({reason}): {}", quote.trim());
        return Some((reason, message));
    }
    let why = pods::unschedulable(pod)?;
    let disk = without_disk(&format!("data-{}", pod.name_any()), observed).unwrap_or_default();
    Some(("Unschedulable".to_owned(), format!("no node takes broker {node_id}: {why}{disk}")))
}

/// Why a claim gets no disk, and what to do, if it never got one.
fn without_disk(name: &str, observed: &Observed) -> Option<String> {
    let claim = observed.claims.get(name).filter(|claim| unbound_claims::never_bound(claim))?;
    if claim.spec.as_ref()?.storage_class_name.is_none() {
        return Some(format!(
            "; claim {name} has no StorageClass, and Kubernetes has no default one: set \
             storage.class of the pool"
        ));
    }
    let why = observed.refused_claims.get(name)?;
    Some(format!("; claim {name}: {why}; correct storage of the pool, if that is wrong"))
}

/// What to do about a pod that only its Kubernetes node could say has ended.
fn lost(node_id: i32, pod: &Pod) -> String {
    let name = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref()).unwrap_or("unknown");
    format!(
        "Kubernetes node {name} does not say that broker {node_id} has shut down, and until then \
         there is no new one: if the node is gone for good, delete it (kubectl delete node \
         {name}); if it is only switched off, taint it with \
         node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
    )
}

/// What is being worked on, if anything.
fn work(
    cluster: &Cluster,
    observed: &Observed,
    steps: &[Step],
    next: &Next,
) -> Option<(&'static str, String)> {
    match next {
        Next::Restart { pod, why, .. } => {
            return Some((ROLLING, format!("restarting {pod}: {why}")));
        }
        Next::Wait(message) => return Some((ROLLING, message.clone())),
        Next::Pause(message) => return Some((PAUSED, message.clone())),
        Next::Leave(message) => return Some((VOTERS, message.clone())),
        Next::Done | Next::Elect(_) => {}
    }
    let applied = steps.iter().find_map(|step| match step {
        // The budget follows the cluster's health, which is reported anyway.
        Step::Kubernetes(Action::Apply(rendered)) if rendered.api.kind == BUDGET => None,
        Step::Kubernetes(Action::Apply(rendered)) => Some(format!("applying {}", rendered.title())),
        Step::Kubernetes(Action::Replace { name, .. }) => {
            Some(format!("replacing StatefulSet {name}"))
        }
        Step::Kafka(Request::SetDefaultQuotas { .. }) => {
            Some("applying defaultUserQuotas".to_owned())
        }
        _ => None,
    });
    if let Some(message) = applied {
        return Some((APPLYING, message));
    }
    let to_make = |pool: &&Pool| !observed.stateful_sets.contains_key(&pool.full_name);
    let mut to_make = cluster.pools.iter().filter(to_make);
    if let Some(name) = to_make.find_map(|pool| in_the_way(pool, observed)) {
        return Some(("Starting", format!("waiting for {name} of an earlier cluster to go")));
    }
    if let Some(Growth::Waits(message)) = resize::growth(cluster, observed) {
        return Some((GROWING, message));
    }
    let mut sets =
        cluster.pools.iter().filter_map(|pool| observed.stateful_sets.get(&pool.full_name));
    let unseen = sets.find(|set| current_revision(set).is_none());
    unseen.map(|set| {
        let name = set.metadata.name.clone().unwrap_or_default();
        (APPLYING, format!("waiting for Kubernetes to take up StatefulSet {name}"))
    })
}

fn pods_of<'a>(pool: &Pool, observed: &'a Observed) -> impl Iterator<Item = &'a Pod> {
    let names: Vec<String> = pool.node_ids().map(|node_id| pool.pod(node_id)).collect();
    names.into_iter().filter_map(|name| observed.pods.get(&name))
}

#[cfg(test)]
mod tests;
