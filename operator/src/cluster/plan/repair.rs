//! Restarts an outdated node whose own damage blocks the [rolling update](super::roll). No I/O.
//!
//! Followers never catch up with a leader that rejects their requests, and a broker that rejects
//! the operator never reports that it is safe to restart. A repair is a graceful restart of one
//! node with its volume, so committed records survive unless an unclean election follows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::SignedDuration;
use kube::ResourceExt;

use super::auto_join::runs_current_template;
use super::pod_change::PodChange;
use super::roll::{self, Node, RollAction, is_outdated, phase};
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::state::config_ledger::ConfigLedger;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::outage::can_spare_voter;
use crate::cluster::target::Target;
use crate::k8s::pods::{PodState, last_ran_for, runs_for};
use crate::kafka::Partition;

pub(crate) const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";

/// Minimum uptime of the other nodes, so that the previous restart has taken effect.
const SETTLED: SignedDuration = SignedDuration::from_secs(30);
/// The same, if there is no current Kafka state to confirm it.
const SETTLED_UNCONFIRMED: SignedDuration = SignedDuration::from_secs(60);
/// Uptime after which a follower that joined none of a leader's ISRs is considered cut off.
const CUT_OFF: SignedDuration = SignedDuration::from_mins(5);
/// How long all queries must have failed before a node restarts without Kafka state.
const UNRESPONSIVE: Duration = Duration::from_secs(20);

/// Configs that cut a node off if they are too low.
const LIMITS: [&str; 7] = [
    "broker.session.timeout.ms",
    "connections.max.idle.ms",
    "max.connection.creation.rate",
    "max.connections",
    "max.connections.per.ip",
    "queued.max.request.bytes",
    "socket.request.max.bytes",
];

/// Returns a restart that unblocks the rolling update, if there is one.
pub(super) fn next(target: &Target, state: &ClusterState, nodes: &[Node]) -> Option<RollAction> {
    let nodes = roll::relied_on(nodes, state.live.as_ref());
    let suspects = nodes.iter().filter(|node| is_suspect(target, state, node, &nodes));
    let unclean = target.config.get(UNCLEAN_ELECTION);
    let diagnosis = Diagnosis {
        state,
        gate: target.gate,
        nodes: &nodes,
        uptimes: nodes.iter().map(|it| Some((it.id, uptime(it, state)?))).collect::<Option<_>>()?,
        suspects: suspects.map(|node| node.id).collect(),
        defaults_to_unclean: unclean.is_some_and(|it| it.trim().eq_ignore_ascii_case("true")),
    };
    let node = diagnosis.pick()?;
    Some(roll::restart(node, state.live.as_ref().map_or(0, |live| roll::exposed(node.id, live))))
}

/// Returns `None` if the node is down. Without a quorum, an updated node exits after every
/// registration timeout. That is part of the damage, so its uptime counts from the pod's creation.
fn uptime(node: &Node, state: &ClusterState) -> Option<SignedDuration> {
    let (pod, now) = (state.observed.pods.get(&node.pod.as_ref()?.name)?, state.observed.at);
    let awaits_quorum =
        !is_outdated(node) && last_ran_for(pod, BROKER_CONTAINER).is_some_and(|it| it >= SETTLED);
    match phase(node)? {
        PodState::Starting | PodState::Stuck if awaits_quorum => {
            Some(now.duration_since(pod.creation_timestamp()?.0))
        }
        PodState::Ready | PodState::Starting => runs_for(pod, BROKER_CONTAINER, now),
        _ => None,
    }
}

/// Whether a node's restart undoes a change, or lifts one of the [`LIMITS`].
fn is_suspect(target: &Target, state: &ClusterState, node: &Node, nodes: &[Node]) -> bool {
    let change = PodChange::of(target, &state.observed, node.id);
    let Some(PodChange { pod, old, new, .. }) = change.filter(|_| is_outdated(node)) else {
        return false;
    };
    // The file keeps the old value of a limit that was already changed dynamically.
    let dynamic = ConfigLedger::read(&state.observed).cluster;
    let is_lifted = |name: &&str| {
        let [old, new] = [&old, &new].map(|it| it.get(name)?.parse::<u64>().ok());
        old.is_some_and(|old| new.is_none_or(|new| new > old)) && !dynamic.contains_key(*name)
    };
    let revision = "controller-revision-hash";
    let is_reverted = nodes
        .iter()
        .filter(|other| other.pool == node.pool && !is_outdated(other))
        .filter_map(|other| state.observed.pods.get(&other.pod.as_ref()?.name))
        .filter(|other| other.labels().get(revision) != pod.labels().get(revision))
        .any(|other| other.creation_timestamp() < pod.creation_timestamp());
    let is_undone = target.gate == RolloutGate::Rollback || is_reverted;
    is_undone && !runs_current_template(pod, &state.observed) || LIMITS.iter().any(is_lifted)
}

/// The evidence about which node causes the damage.
struct Diagnosis<'a> {
    state: &'a ClusterState,
    gate: RolloutGate,
    nodes: &'a [Node],
    uptimes: BTreeMap<i32, SignedDuration>,
    /// See [`is_suspect`].
    suspects: BTreeSet<i32>,
    defaults_to_unclean: bool,
}

impl Diagnosis<'_> {
    fn pick(&self) -> Option<&Node> {
        if self.gate == RolloutGate::Closed {
            return None;
        }
        let mut outdated: Vec<&Node> = self.nodes.iter().filter(|it| is_outdated(it)).collect();
        outdated.sort_by_key(|node| (is_ready(node), node.controller));
        let Some(live) = &self.state.live else {
            let is_down =
                self.state.unresponsive_for >= UNRESPONSIVE || !self.state.observed.is_queryable();
            let node = outdated.into_iter().find(|node| self.may_restart_unconfirmed(node));
            return node.filter(|_| {
                is_down && !self.defaults_to_unclean && !self.state.remembered.may_elect_unclean
            });
        };
        let ids = outdated.iter().map(|node| node.id);
        let culprits: BTreeSet<i32> = ids.filter(|id| self.rejects_followers(*id, live)).collect();
        outdated.retain(|node| {
            live.partitions.iter().all(|it| self.tolerates_restart(it, node.id, &culprits, live))
        });
        if live.quorum.leader.is_none() {
            return outdated.into_iter().find(|node| self.may_restart_unconfirmed(node));
        }
        // An updated node that is not ready suggests that the new spec repairs nothing.
        if self.nodes.iter().any(|node| !is_ready(node) && !is_outdated(node)) {
            return None;
        }
        outdated.retain(|node| self.others_run_for(node, SETTLED) && keeps_majority(node, live));
        let culprit = outdated.iter().find(|node| culprits.contains(&node.id));
        let is_broken = |node: &&&Node| self.is_admitted(node) && self.lags_by_itself(node, live);
        culprit.or_else(|| outdated.iter().find(is_broken)).copied()
    }

    fn may_restart_unconfirmed(&self, node: &Node) -> bool {
        let has_recovered = self.nodes.iter().all(|it| is_ready(it) || is_outdated(it));
        // A repaired node cannot become ready while most voters are still broken.
        let voters = || self.nodes.iter().filter(|it| it.controller);
        let restores_quorum = node.controller
            && self.gate.admits_all()
            && voters().filter(|it| is_outdated(it)).count() * 2 >= voters().count();
        self.suspects.contains(&node.id)
            && self.others_run_for(node, SETTLED_UNCONFIRMED)
            && (!is_ready(node) || has_recovered || restores_quorum)
    }

    fn others_run_for(&self, node: &Node, minimum: SignedDuration) -> bool {
        self.uptimes.iter().all(|(id, uptime)| *id == node.id || *uptime >= minimum)
    }

    /// Damage that predates the canary's restart must not keep the canary waiting.
    fn is_admitted(&self, node: &Node) -> bool {
        self.gate.admits(node.id)
            || self.nodes.iter().any(|it| self.gate.admits(it.id) && is_outdated(it))
    }

    /// Whether a node lags for a reason other than a leader that just received the new spec.
    fn lags_by_itself(&self, node: &Node, live: &KafkaState) -> bool {
        let is_new = |it: &Node| !is_outdated(it) && self.started_after(it.id, node.id);
        roll::is_lagging(node, live)
            && (self.suspects.contains(&node.id) || !self.nodes.iter().any(is_new))
    }

    fn started_after(&self, id: i32, other: i32) -> bool {
        self.uptimes.get(&id) < self.uptimes.get(&other)
    }

    /// Whether running followers cannot copy from a leader, as opposed to still catching up.
    fn rejects_followers(&self, leader: i32, live: &KafkaState) -> bool {
        let led = || live.partitions.iter().filter(|it| it.leader == Some(leader));
        let copying: BTreeSet<i32> = led().flat_map(|it| it.isr.iter().copied()).collect();
        let is_up = |id: &i32| live.brokers.get(id).is_some_and(|broker| !broker.fenced);
        let is_cut_off = |id: &i32| {
            // A follower that copies from no leader, while others can, is itself the cause.
            let follows = |it: &Partition| it.leader != Some(*id) && it.isr.contains(id);
            !copying.contains(id)
                && (copying.len() == 1 || live.partitions.iter().any(follows))
                && self.uptimes.get(id).is_some_and(|it| *it >= CUT_OFF)
        };
        led().any(|partition| {
            let missing: Vec<i32> = partition.out_of_sync_replicas().filter(is_up).collect();
            // Nodes restart one at a time, so a restart explains only one missing follower.
            let is_isolated = missing.len() > 1 && partition.isr.len() == 1;
            if self.suspects.contains(&leader) {
                is_isolated
                    || missing.iter().any(|id| self.started_after(leader, *id) || is_cut_off(id))
            } else {
                is_isolated && copying.len() == 1 && live.min_isr(partition) > 1
            }
        })
    }

    /// Whether a restart costs a partition no more than a normal one, or a culprit has broken it.
    fn tolerates_restart(
        &self,
        partition: &Partition,
        id: i32,
        culprits: &BTreeSet<i32>,
        live: &KafkaState,
    ) -> bool {
        if !partition.isr.contains(&id)
            || partition.out_of_sync_replicas().next().is_none()
            || partition.isr.len() > live.min_isr(partition)
        {
            return true;
        }
        let keeps_records =
            partition.isr.len() > 1 || self.state.clean_topics.contains(&*partition.topic);
        keeps_records
            && culprits.contains(&id)
            && partition.leader.is_some_and(|leader| culprits.contains(&leader))
    }
}

fn is_ready(node: &Node) -> bool {
    phase(node) == Some(PodState::Ready)
}

fn keeps_majority(node: &Node, live: &KafkaState) -> bool {
    !live.quorum.voters.contains_key(&node.id) || can_spare_voter(live, node.id)
}

#[cfg(test)]
mod tests;
