//! Which node may be restarted next, if any: pure, and computed anew from live state each time, so
//! that an operator that was killed half-way goes on where the cluster stands.
//!
//! One node at a time. A node is restarted only while every replica on all other nodes is in sync:
//! then no partition loses more than the one replica that it can spare, and the node before has
//! caught up. Brokers go first, then controllers, the active one last, each only while the others
//! are a majority that has the newest metadata.

use std::collections::BTreeSet;

use crate::cluster::state::live::Live;
use crate::k8s::pods::Phase;
use crate::kafka::Partition;

/// A node as its pod shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub id: i32,
    /// Whether it is a broker.
    pub broker: bool,
    /// Whether it is a controller.
    pub controller: bool,
    /// Name of its node pool.
    pub pool: String,
    /// Whether Kubernetes refuses to make its pod.
    pub refused: bool,
    /// Its pod, if there is one.
    pub pod: Option<NodePod>,
}

/// A node's pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodePod {
    pub name: String,
    /// Which one, so that a newer one is left alone.
    pub uid: String,
    /// What it does.
    pub phase: Phase,
    /// Why it has to be replaced, if it has to.
    pub outdated: Option<&'static str>,
}

impl NodePod {
    fn ends(&self) -> bool {
        matches!(self.phase, Phase::Stopping | Phase::Lost)
    }
}

/// The next step of a roll.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// Every node runs the spec.
    Done,
    /// This pod may be deleted now.
    Restart {
        /// Name of the pod.
        pod: String,
        /// Which one.
        uid: String,
        /// Why it is restarted.
        why: &'static str,
        /// Partitions that nobody can produce to with `acks=all` meanwhile, because they have no
        /// replica to spare.
        exposed: usize,
    },
    /// An earlier step is still taking effect.
    Wait(String),
    /// Going on might make partitions unavailable.
    Pause(String),
    /// Every node runs the spec, and voters leave the quorum.
    Leave(String),
    /// These partitions go back to the brokers that led them before.
    Elect(Vec<(String, i32)>),
}

/// The next step. `rolling` says that a roll was going on before this pass.
#[must_use]
pub(crate) fn next(nodes: &[Node], live: Option<&Live>, rolling: bool) -> Next {
    let outdated: Vec<&Node> = nodes.iter().filter(|node| is_outdated(node)).collect();
    if outdated.is_empty() && !rolling {
        return Next::Done;
    }
    let is_updated = |pod: &NodePod| !pod.ends() && pod.outdated.is_none();
    let updated = nodes.iter().filter(|node| node.pod.as_ref().is_some_and(is_updated));
    let progress = format!("{} of {} nodes updated", updated.count(), nodes.len());
    if let Some(restart) = mend(nodes, live) {
        return restart;
    }
    let is_alone = nodes.len() == 1;
    let nodes = &relied_on(nodes, live);
    if let Some(away) = away(nodes) {
        return away.map_or_else(
            |danger| Next::Pause(format!("{progress}; {danger}")),
            |wait| Next::Wait(format!("{progress}, {wait}")),
        );
    }
    if let ([node], true) = (outdated.as_slice(), is_alone) {
        return restart(node, 0);
    }
    let Some(live) = live else {
        let message = "the brokers do not say how the partitions stand: nothing is restarted \
                       until they do";
        return Next::Pause(format!("{progress}; {message}"));
    };
    let step =
        if outdated.is_empty() { finish(nodes, live) } else { candidate(&outdated, nodes, live) };
    step.unwrap_or_else(|reason| match reason {
        Reason::Soon(wait) => Next::Wait(format!("{progress}, {wait}")),
        Reason::Danger(danger) => Next::Pause(format!("{progress}; {danger}")),
    })
}

/// The restart of a node with an old spec that serves nobody.
#[must_use]
pub(crate) fn mend(nodes: &[Node], live: Option<&Live>) -> Option<Next> {
    let relied_on = relied_on(nodes, live);
    let mut outdated = nodes.iter().filter(|node| is_outdated(node));
    outdated.find(|node| may_go_anyway(node, &relied_on, live)).map(|node| restart(node, 0))
}

/// The nodes that have to be well before another one is restarted.
fn relied_on(nodes: &[Node], live: Option<&Live>) -> Vec<Node> {
    nodes.iter().filter(|node| is_relied_on(node, nodes, live)).cloned().collect()
}

/// Whether a node has to be well before another one is restarted. A node that cannot start and was
/// never part of the cluster does not: it has no replica and no vote. It counts all the same if its
/// container fails while nodes of its pool wait for the same spec, which would not work for them.
#[must_use]
pub(crate) fn is_relied_on(node: &Node, nodes: &[Node], live: Option<&Live>) -> bool {
    let Some(live) = live else { return true };
    let (id, quorum) = (&node.id, &live.quorum);
    let is_member = live.brokers.contains_key(id)
        || quorum.voters.contains_key(id)
        || quorum.observers.contains_key(id);
    let waits = |other: &Node| other.pool == node.pool && is_outdated(other);
    is_member
        || match phase(node) {
            None => !node.refused,
            Some(Phase::Unplaced) => false,
            Some(Phase::Stuck) => nodes.iter().any(waits),
            Some(_) => true,
        }
}

/// Why a node must not go now.
enum Reason {
    /// It will pass.
    Soon(String),
    /// It may not.
    Danger(String),
}

/// Whether a node may be restarted although others are not well. It does not serve, so nothing is
/// lost with it, and the new spec may be what it needs to start.
fn may_go_anyway(node: &Node, nodes: &[Node], live: Option<&Live>) -> bool {
    if nodes.iter().any(|other| other.pod.as_ref().is_none_or(NodePod::ends)) {
        return false;
    }
    match phase(node) {
        Some(Phase::Stuck | Phase::Unplaced | Phase::Held) => true,
        Some(Phase::Starting) => match live {
            Some(live) => blocked(node, nodes, live).is_none(),
            // No other node serves, so none can need this one.
            None => !nodes.iter().any(|other| phase(other) == Some(Phase::Ready)),
        },
        _ => false,
    }
}

fn phase(node: &Node) -> Option<Phase> {
    node.pod.as_ref().map(|pod| pod.phase)
}

/// Whether a node has to be restarted.
#[must_use]
pub(crate) fn is_outdated(node: &Node) -> bool {
    node.pod.as_ref().is_some_and(|pod| !pod.ends() && pod.outdated.is_some())
}

fn restart(node: &Node, exposed: usize) -> Next {
    let Some(NodePod { name, uid, outdated: Some(why), .. }) = &node.pod else { return Next::Done };
    Next::Restart { pod: name.clone(), uid: uid.clone(), why, exposed }
}

/// Why a roll waits (`Ok`) or pauses (`Err`) for a node that does not serve, in words.
fn away(nodes: &[Node]) -> Option<Result<String, String>> {
    let serves = |node: &Node| phase(node) == Some(Phase::Ready);
    let node = nodes.iter().find(|node| !serves(node))?;
    let id = node.id;
    Some(match phase(node) {
        None => Ok(format!("waiting for the pod of node {id}")),
        Some(Phase::Stopping) => Ok(format!("waiting for node {id} to shut down")),
        Some(Phase::Stuck | Phase::Unplaced) => Err(format!(
            "node {id} does not come up with the new spec: no other node is restarted before it \
             does"
        )),
        Some(Phase::Lost) => {
            Err(format!("node {id} does not end: no other node is restarted before it is back"))
        }
        Some(Phase::Starting | Phase::Held | Phase::Ready) => {
            Ok(format!("waiting for node {id} to start"))
        }
    })
}

/// All pods are new. The roll ends when all replicas are in sync and the preferred leaders lead.
fn finish(nodes: &[Node], live: &Live) -> Result<Next, Reason> {
    if let Some(wait) = behind(nodes, live, None) {
        return Err(Reason::Soon(wait));
    }
    let moved = live.not_led_by_preferred();
    Ok(if moved.is_empty() { Next::Done } else { Next::Elect(moved) })
}

/// The restart of the node that may go now, or why none may.
fn candidate(outdated: &[&Node], nodes: &[Node], live: &Live) -> Result<Next, Reason> {
    let rank = |node: &Node| (node.controller, live.quorum.leader == Some(node.id));
    let first = outdated.iter().map(|node| rank(node)).min().unwrap_or_default();
    let mut reason = None;
    // A node that is behind holds up all other restarts. It goes first: the new spec may be what it
    // needs.
    if let Some(node) =
        outdated.iter().find(|n| lacks(n, live) && blocked(n, nodes, live).is_none())
    {
        return Ok(restart(node, exposed(node.id, live)));
    }
    for node in outdated.iter().filter(|node| rank(node) == first) {
        match blocked(node, nodes, live) {
            None => return Ok(restart(node, exposed(node.id, live))),
            Some(why) => reason = reason.or(Some(why)),
        }
    }
    reason.map_or(Ok(Next::Done), Err)
}

/// Why a node must not go now.
fn blocked(node: &Node, nodes: &[Node], live: &Live) -> Option<Reason> {
    if live.quorum.leader.is_none() {
        return Some(Reason::Danger("no controller is active".to_owned()));
    }
    if let Some(wait) = behind(nodes, live, Some(node.id)) {
        return Some(Reason::Soon(wait));
    }
    let voters = &live.quorum.voters;
    if !node.controller {
        return None;
    }
    let joins = |other: &&Node| other.controller && !voters.contains_key(&other.id);
    if let Some(other) = nodes.iter().find(|other| other.id != node.id && joins(other)) {
        return Some(Reason::Soon(format!("waiting for node {} to join the quorum", other.id)));
    }
    if voters.len() <= 1 {
        return None;
    }
    // Only voters with the newest metadata make a majority.
    let others = voters.iter().filter(|(id, current)| **id != node.id && **current).count();
    (others <= voters.len() / 2).then(|| {
        let message = "without this controller there would be no majority of the voters";
        Reason::Danger(format!("node {}: {message}", node.id))
    })
}

/// What a node other than `but` lacks before the next restart, in words.
fn behind(nodes: &[Node], live: &Live, but: Option<i32>) -> Option<String> {
    let others = || nodes.iter().filter(|node| Some(node.id) != but);
    let fenced = others()
        .find(|node| node.broker && live.brokers.get(&node.id).is_none_or(|broker| broker.fenced));
    if let Some(Node { id, .. }) = fenced {
        return Some(format!("waiting for broker {id} to serve"));
    }
    if let Some(Node { id, .. }) = others().find(|node| !live.quorum.is_current(node.id)) {
        return Some(format!("waiting for node {id} to catch up with the metadata"));
    }
    catching_up(live, but)
}

/// Whether a node is behind the others in anything.
fn lacks(node: &Node, live: &Live) -> bool {
    let fenced = || live.brokers.get(&node.id).is_none_or(|broker| broker.fenced);
    let misses = |partition: &Partition| partition.missing().any(|id| id == node.id);
    !live.quorum.is_current(node.id)
        || node.broker && (fenced() || live.under_replicated().any(misses))
}

/// Replicas on other nodes than `but` that are not in sync, in words.
fn catching_up(live: &Live, but: Option<i32>) -> Option<String> {
    let mut brokers = BTreeSet::new();
    let mut partitions = 0;
    for partition in live.under_replicated() {
        let missing: Vec<i32> = partition.missing().filter(|id| Some(*id) != but).collect();
        partitions += usize::from(!missing.is_empty());
        brokers.extend(missing);
    }
    if partitions == 0 {
        return None;
    }
    let brokers: Vec<String> = brokers.iter().map(i32::to_string).collect();
    let of = if brokers.len() == 1 { "broker" } else { "brokers" };
    Some(format!("{partitions} partitions of {of} {} are catching up", brokers.join(", ")))
}

/// Partitions that cannot be produced to while the node is away.
fn exposed(id: i32, live: &Live) -> usize {
    let needs = |partition: &&Partition| {
        let rest = partition.isr.iter().filter(|replica| **replica != id).count();
        partition.isr.contains(&id) && rest < live.min_isr(partition)
    };
    live.partitions.iter().filter(needs).count()
}

#[cfg(test)]
pub(crate) mod tests;
