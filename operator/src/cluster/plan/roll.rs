//! Picks the next node of a rolling update. No I/O. Each decision uses only live state, so a
//! restarted operator resumes the update.
//!
//! Nodes restart one at a time, and only while all replicas on other nodes are in sync. No
//! partition then loses more than one replica, and the previous node has caught up. Brokers restart
//! first, then controllers, the active one last. A controller restarts only while the other
//! caught-up voters form a majority. `rack_roll` may widen a restart to a rack.

use std::collections::BTreeSet;

use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::outage::can_spare_voter;
use crate::k8s::pods::PodState;
use crate::kafka::Partition;

/// A Kafka node and the state of its pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub id: i32,
    /// Whether the node has the broker role.
    pub broker: bool,
    /// Whether the node is a controller that votes, or joins the quorum by itself.
    pub controller: bool,
    /// Name of the node pool.
    pub pool: String,
    /// Whether Kubernetes rejected the creation of the pod.
    pub rejected: bool,
    pub pod: Option<NodePod>,
}

/// A node's pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodePod {
    pub name: String,
    /// UID precondition, which protects a recreated pod.
    pub uid: String,
    pub phase: PodState,
    /// Whether the Kafka node is ready, even if a sidecar is not.
    pub is_serving: bool,
    /// The restart reason, if a restart is needed.
    pub outdated: Option<&'static str>,
}

impl NodePod {
    fn is_terminating(&self) -> bool {
        matches!(self.phase, PodState::Stopping | PodState::Lost)
    }
}

/// The next action of a rolling update.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RollAction {
    /// Every node is up to date.
    Done,
    /// This pod may be deleted now.
    Restart {
        /// Name of the pod.
        pod: String,
        /// UID of the pod.
        uid: String,
        /// The restart reason.
        why: &'static str,
        /// Number of partitions that reject `acks=all` writes during the restart for lack of a
        /// spare replica.
        exposed: usize,
    },
    /// An earlier step is still taking effect.
    Wait(String),
    /// Continuing could make partitions unavailable.
    Pause(String),
    /// Every node is up to date, and the voters are changing.
    RemoveVoters(String),
    /// Run a preferred leader election for these partitions.
    Elect(Vec<(String, i32)>),
}

/// Returns the next action. `rolling` is whether an update was already in progress.
#[must_use]
pub(crate) fn next(
    nodes: &[Node],
    live: Option<&KafkaState>,
    rolling: bool,
    gate: RolloutGate,
) -> RollAction {
    let outdated: Vec<&Node> = nodes.iter().filter(|node| is_outdated(node)).collect();
    if outdated.is_empty() && !rolling {
        return RollAction::Done;
    }
    let is_updated = |pod: &NodePod| !pod.is_terminating() && pod.outdated.is_none();
    let updated = nodes.iter().filter(|node| node.pod.as_ref().is_some_and(is_updated));
    let progress = format!("{} of {} nodes updated", updated.count(), nodes.len());
    if let Some(restart) = recover(nodes, live, gate) {
        return restart;
    }
    let is_single_node = nodes.len() == 1;
    let nodes = &relied_on(nodes, live);
    if let Some(unready) = unready(nodes) {
        return unready.map_or_else(
            |danger| RollAction::Pause(format!("{progress}; {danger}")),
            |wait| RollAction::Wait(format!("{progress}, {wait}")),
        );
    }
    let admitted: Vec<&Node> = outdated.iter().copied().filter(|it| gate.admits(it.id)).collect();
    if admitted.is_empty() && !outdated.is_empty() {
        return RollAction::Wait(format!("{progress}, waiting for the rollout's health checks"));
    }
    if let ([node], true) = (outdated.as_slice(), is_single_node) {
        return restart(node, 0);
    }
    let Some(live) = live else {
        let message = "failed to get the partition state from the brokers: restarts are paused \
             until they respond. If the running spec is the cause, delete the outdated pods one \
             at a time";
        return RollAction::Pause(format!("{progress}; {message}"));
    };
    let step =
        if outdated.is_empty() { finish(nodes, live) } else { candidate(&admitted, nodes, live) };
    step.unwrap_or_else(|reason| match reason {
        Blocker::Transient(wait) => RollAction::Wait(format!("{progress}, {wait}")),
        Blocker::Unsafe(danger) => RollAction::Pause(format!("{progress}; {danger}")),
    })
}

/// Returns the restart of an outdated node that is not ready, if any.
#[must_use]
pub(crate) fn recover(
    nodes: &[Node],
    live: Option<&KafkaState>,
    gate: RolloutGate,
) -> Option<RollAction> {
    let relied_on = relied_on(nodes, live);
    // A running node may be unready only because of the canary.
    let is_admitted = |node: &Node| gate.admits(node.id) || phase(node) != Some(PodState::Starting);
    let mut outdated = nodes.iter().filter(|node| is_outdated(node) && is_admitted(node));
    outdated.find(|node| may_restart_unready(node, &relied_on, live)).map(|node| restart(node, 0))
}

/// The nodes that must be healthy before another node restarts.
pub(super) fn relied_on(nodes: &[Node], live: Option<&KafkaState>) -> Vec<Node> {
    nodes.iter().filter(|node| is_relied_on(node, nodes, live)).cloned().collect()
}

/// Whether a node must be healthy before another node restarts. A node that cannot start and never
/// joined the cluster is exempt, since it has no replicas or vote. It still blocks if its container
/// fails and other nodes of its pool await the same spec.
#[must_use]
pub(crate) fn is_relied_on(node: &Node, nodes: &[Node], live: Option<&KafkaState>) -> bool {
    let Some(live) = live else { return true };
    let (id, quorum) = (&node.id, &live.quorum);
    let is_member = live.brokers.contains_key(id)
        || quorum.voters.contains_key(id)
        || quorum.observers.contains_key(id);
    let awaits_restart = |other: &Node| other.pool == node.pool && is_outdated(other);
    is_member
        || match phase(node) {
            None => !node.rejected,
            Some(PodState::Unschedulable) => false,
            Some(PodState::Stuck) => nodes.iter().any(awaits_restart),
            Some(_) => true,
        }
}

/// The reason a node cannot restart now.
enum Blocker {
    /// A transient condition.
    Transient(String),
    /// A condition that may persist.
    Unsafe(String),
}

/// Whether an unready node may restart although others are unhealthy. This costs no availability,
/// and the new spec may fix the node.
fn may_restart_unready(node: &Node, nodes: &[Node], live: Option<&KafkaState>) -> bool {
    if nodes.iter().any(|other| other.pod.as_ref().is_none_or(NodePod::is_terminating)) {
        return false;
    }
    let is_serving = |node: &Node| node.pod.as_ref().is_some_and(|pod| pod.is_serving);
    match (phase(node), live) {
        (None | Some(PodState::Ready | PodState::Stopping | PodState::Lost), _) => false,
        (Some(PodState::Stuck | PodState::Unschedulable | PodState::Delayed), _)
            if !is_serving(node) =>
        {
            true
        }
        // If only a sidecar fails, the restart stops a working node.
        _ if is_serving(node) && nodes.len() > 1 && live.is_none() => false,
        (_, Some(live)) => blocked(node, nodes, live).is_none(),
        // No other node is ready, so none depends on this one.
        (_, None) => !nodes.iter().any(|other| phase(other) == Some(PodState::Ready)),
    }
}

pub(super) fn phase(node: &Node) -> Option<PodState> {
    node.pod.as_ref().map(|pod| pod.phase)
}

/// Whether a node has to be restarted.
#[must_use]
pub(crate) fn is_outdated(node: &Node) -> bool {
    node.pod.as_ref().is_some_and(|pod| !pod.is_terminating() && pod.outdated.is_some())
}

pub(super) fn restart(node: &Node, exposed: usize) -> RollAction {
    let Some(NodePod { name, uid, outdated: Some(why), .. }) = &node.pod else {
        return RollAction::Done;
    };
    RollAction::Restart { pod: name.clone(), uid: uid.clone(), why, exposed }
}

/// Returns the wait (`Ok`) or pause (`Err`) message for the first unready node.
fn unready(nodes: &[Node]) -> Option<Result<String, String>> {
    let is_ready = |node: &Node| phase(node) == Some(PodState::Ready);
    let node = nodes.iter().find(|node| !is_ready(node))?;
    let id = node.id;
    Some(match phase(node) {
        None => Ok(format!("waiting for the pod of node {id}")),
        Some(PodState::Stopping) => Ok(format!("waiting for node {id} to shut down")),
        Some(PodState::Stuck | PodState::Unschedulable) => Err(format!(
            "node {id} fails to start with the new spec: no other node is restarted until it is \
             ready"
        )),
        Some(PodState::Lost) => Err(format!(
            "node {id} is stuck terminating: no other node is restarted until it is back"
        )),
        Some(PodState::Starting | PodState::Delayed | PodState::Ready) => {
            Ok(format!("waiting for node {id} to start"))
        }
    })
}

/// Completes an update after the last restart: waits for full ISRs, then restores the preferred
/// leaders.
fn finish(nodes: &[Node], live: &KafkaState) -> Result<RollAction, Blocker> {
    if let Some(wait) = describe_lagging_node(nodes, live, None) {
        return Err(Blocker::Transient(wait));
    }
    let moved = live.not_led_by_preferred();
    Ok(if moved.is_empty() { RollAction::Done } else { RollAction::Elect(moved) })
}

/// Returns the next restart, or the reason that none is safe.
fn candidate(outdated: &[&Node], nodes: &[Node], live: &KafkaState) -> Result<RollAction, Blocker> {
    let rank = |node: &Node| (node.controller, live.quorum.leader == Some(node.id));
    let first = outdated.iter().map(|node| rank(node)).min().unwrap_or_default();
    let mut reason = None;
    // A lagging node blocks all other restarts. Restart it first, since the new spec may fix it.
    if let Some(node) =
        outdated.iter().find(|n| is_lagging(n, live) && blocked(n, nodes, live).is_none())
    {
        return Ok(restart(node, exposed(node.id, live)));
    }
    for node in outdated.iter().filter(|node| rank(node) == first) {
        match blocked(node, nodes, live) {
            None => return Ok(restart(node, exposed(node.id, live))),
            Some(why) => reason = reason.or(Some(why)),
        }
    }
    reason.map_or(Ok(RollAction::Done), Err)
}

/// Returns the reason a node cannot restart now.
fn blocked(node: &Node, nodes: &[Node], live: &KafkaState) -> Option<Blocker> {
    if live.quorum.leader.is_none() {
        return Some(Blocker::Unsafe("no controller is active".to_owned()));
    }
    if let Some(wait) = describe_lagging_node(nodes, live, Some(node.id)) {
        return Some(Blocker::Transient(wait));
    }
    let voters = &live.quorum.voters;
    if !node.controller {
        return None;
    }
    let is_joining = |other: &&Node| other.controller && !voters.contains_key(&other.id);
    if let Some(other) = nodes.iter().find(|other| other.id != node.id && is_joining(other)) {
        return Some(Blocker::Transient(format!(
            "waiting for node {} to join the quorum",
            other.id
        )));
    }
    (!can_spare_voter(live, node.id)).then(|| {
        let message = "without this controller there would be no majority of the voters";
        Blocker::Unsafe(format!("node {}: {message}", node.id))
    })
}

/// Describes a lagging node, ignoring the excepted one.
fn describe_lagging_node(nodes: &[Node], live: &KafkaState, except: Option<i32>) -> Option<String> {
    let others = || nodes.iter().filter(|node| Some(node.id) != except);
    let fenced = others()
        .find(|node| node.broker && live.brokers.get(&node.id).is_none_or(|broker| broker.fenced));
    if let Some(Node { id, .. }) = fenced {
        return Some(format!("waiting for broker {id} to be unfenced"));
    }
    if let Some(Node { id, .. }) = others().find(|node| !live.quorum.is_current(node.id)) {
        return Some(format!("waiting for node {id} to catch up with the metadata"));
    }
    catching_up(live, except)
}

/// Whether a node is fenced or lags in metadata or replication.
pub(super) fn is_lagging(node: &Node, live: &KafkaState) -> bool {
    let fenced = || live.brokers.get(&node.id).is_none_or(|broker| broker.fenced);
    let is_out_of_sync =
        |partition: &Partition| partition.out_of_sync_replicas().any(|id| id == node.id);
    !live.quorum.is_current(node.id)
        || node.broker && (fenced() || live.under_replicated().any(is_out_of_sync))
}

/// Describes the out-of-sync replicas, ignoring the excepted node.
fn catching_up(live: &KafkaState, except: Option<i32>) -> Option<String> {
    let mut brokers = BTreeSet::new();
    let mut partitions = 0;
    for partition in live.under_replicated() {
        let missing: Vec<i32> =
            partition.out_of_sync_replicas().filter(|id| Some(*id) != except).collect();
        partitions += usize::from(!missing.is_empty());
        brokers.extend(missing);
    }
    if partitions == 0 {
        return None;
    }
    let brokers: Vec<String> = brokers.iter().map(i32::to_string).collect();
    let noun = if brokers.len() == 1 { "broker" } else { "brokers" };
    Some(format!("{partitions} partitions of {noun} {} are catching up", brokers.join(", ")))
}

/// Counts the partitions that fall below min ISR while the node is down.
pub(super) fn exposed(id: i32, live: &KafkaState) -> usize {
    let falls_below_min_isr = |partition: &&Partition| {
        let rest = partition.isr.iter().filter(|replica| **replica != id).count();
        partition.isr.contains(&id) && rest < live.min_isr(partition)
    };
    live.partitions.iter().filter(falls_below_min_isr).count()
}

#[cfg(test)]
pub(crate) mod tests;
