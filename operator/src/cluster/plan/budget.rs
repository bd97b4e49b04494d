//! Decides which pods may be evicted. No I/O.
//!
//! Kubernetes only counts ready pods, which suffices while the cluster is healthy. Otherwise the
//! budget is closed, and exempts by name a set of pods that [may be down](may_be_down) together
//! with those that already are. Evictions alone cannot exceed that set, even if the operator stops.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::nodes::nodes;
use super::roll::{self, Node};
use super::schedule::Schedule;
use super::step::{AdminRequest, KubeAction, PlanStep};
use super::{dns, objects};
use crate::cluster::disruption_budget::Budget;
use crate::cluster::resources::BUDGET;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::state::ClusterState;
use crate::cluster::state::healing::SELECTED_NODE;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::outage::may_be_down;
use crate::cluster::target::Target;
use crate::k8s::pods::{self, PodState};
use crate::k8s::rendered::Rendered;
use crate::kafka::Partition;

/// How long a Kubernetes node has precedence, if any of several could be the one being drained.
const TURN_SECONDS: i64 = 30;

/// A Kafka node whose pod is scheduled and not terminating.
pub(crate) struct Resident<'a> {
    pub id: i32,
    pub pod: &'a Pod,
    /// The name of the Kubernetes node.
    pub host: &'a str,
}

/// Returns the budget for the observed state. It stays open or closed if Kafka's state is unknown.
pub(super) fn desired(target: &Target, state: &ClusterState) -> Budget {
    let (observed, live) = (&state.observed, state.live.as_ref());
    let nodes = nodes(target, observed);
    if nodes.len() == 1 {
        return Budget::UNRESTRICTED;
    }
    let residents = residents(target, observed);
    // Kubernetes evicts a pending pod regardless of the budget.
    let unready = residents.iter().filter(|it| !pods::is_serving(it.pod) && !is_pending(it.pod));
    let (stopped, working): (Vec<_>, Vec<_>) = unready.partition(|it| is_stopped(it, live));
    let down = live.map(|live| unavailable(target, observed, &nodes, live));
    let known = live.zip(down.as_ref());
    let tolerable = known.filter(|(live, down)| may_be_down(live, down));
    // The names of that many pods would leave them unprotected after they have recovered.
    let exempts_unready = tolerable.is_none() && !stopped.is_empty() && working.is_empty();
    let mut exempt: BTreeSet<String> =
        stopped.iter().filter(|_| !exempts_unready).map(|it| it.pod.name_any()).collect();
    let is_open = match known {
        Some((live, down)) => {
            down.is_empty()
                && nodes.iter().all(|it| roll::phase(it) == Some(PodState::Ready))
                && live.quorum.voters.keys().all(|id| may_be_down(live, &[*id].into()))
                && tolerable.is_some()
        }
        None => {
            exempt.is_empty()
                && observed.budget().is_none_or(|it| it.is_open)
                && dns::cached_by_clients(target, observed).is_empty()
        }
    };
    if let Some((live, down)) = tolerable.filter(|_| !is_open) {
        let hosts = hosts_by_precedence(target, state, &residents);
        let drained = hosts.iter().flat_map(|host| residents.iter().filter(|it| it.host == *host));
        // Karpenter taints only a Kubernetes node whose pods the budget lets it evict.
        let turns = take_turns(working.iter().map(|it| it.host), observed);
        let working = turns.iter().flat_map(|host| working.iter().filter(|it| it.host == *host));
        let candidates = drained.filter(|it| !is_pending(it.pod)).chain(working.copied());
        exempt.extend(exemptions(target, observed, live, down, candidates));
    }
    Budget { is_open, exempt, exempts_unready }
}

/// Returns the nodes that are [`impaired`], or may be out of their clients' reach.
pub(crate) fn unavailable(
    target: &Target,
    observed: &Observed,
    nodes: &[Node],
    live: &KafkaState,
) -> BTreeSet<i32> {
    let mut all = impaired(target, observed, nodes, live);
    let cached = dns::cached_by_clients(target, observed);
    all.extend(cached.keys().filter_map(|pod| node_id(target, pod)));
    all
}

/// Returns the nodes that are down or lag. A failing sidecar does not count.
pub(crate) fn impaired(
    target: &Target,
    observed: &Observed,
    nodes: &[Node],
    live: &KafkaState,
) -> BTreeSet<i32> {
    let is_down = |node: &&Node| {
        !node.pod.as_ref().is_some_and(|it| it.is_serving)
            && roll::is_relied_on(node, nodes, Some(live))
            || live.brokers.get(&node.id).is_some_and(|it| it.fenced)
            || node.controller && !live.quorum.is_caught_up_voter(node.id)
    };
    let evicted = observed.evicted_pods().into_iter().filter_map(|pod| node_id(target, &pod));
    let lagging = live.partitions.iter().flat_map(Partition::out_of_sync_replicas);
    let down = nodes.iter().filter(is_down).map(|it| it.id);
    down.chain(evicted).chain(lagging).chain(live.quorum_status().lagging).collect()
}

pub(crate) fn residents<'a>(target: &Target, observed: &'a Observed) -> Vec<Resident<'a>> {
    let resident = |id: i32, pod: &'a Pod| {
        let host = pod.spec.as_ref()?.node_name.as_deref()?;
        pod.metadata.deletion_timestamp.is_none().then_some(Resident { id, pod, host })
    };
    target.nodes().filter_map(|(id, it)| resident(id, observed.pods.get(&it.pod(id))?)).collect()
}

/// Returns the Kubernetes nodes with the volume of a pod that cannot be scheduled. Such a node is
/// probably half drained.
pub(crate) fn awaited_hosts<'a>(target: &Target, observed: &'a Observed) -> BTreeSet<&'a str> {
    let hosts = target.nodes().filter_map(|(id, pool)| {
        pods::unschedulable(observed.pods.get(&pool.pod(id))?)?;
        observed.claims.get(&pool.claim(id))?.annotations().get(SELECTED_NODE)
    });
    hosts.map(String::as_str).collect()
}

/// Closes the budget ahead of the scheduled restarts and voter changes, and postpones them while an
/// eviction may have gone unnoticed.
///
/// An eviction under an open budget changes the budget's resource version, so that closing it fails
/// and ends the reconciliation. The eviction of an exempt pod leaves no such trace.
pub(super) fn close_for_steps(schedule: &mut Schedule, target: &Target, state: &ClusterState) {
    let observed = &state.observed;
    let is_working = |name: &String| is_working(name, observed);
    let Some(current) = observed.budget().filter(|_| target.nodes().count() > 1) else { return };
    let steps = &mut schedule.steps;
    let restarted: BTreeSet<String> =
        steps.iter().filter_map(PlanStep::restarted_pod).cloned().collect();
    let exempt = current.exempt.union(&target.budget.exempt).filter(|it| is_working(it));
    let exempt: BTreeSet<i32> = exempt.filter_map(|it| node_id(target, it)).collect();
    let outdates_exemptions = steps.iter().any(|it| endangers_quorum(it, &exempt, target));
    if !restarted.iter().any(is_working) && !outdates_exemptions {
        return;
    }
    steps.retain(|step| budget_object(step).is_none());
    let closing = objects::budget_change(target, &Budget::default(), observed);
    steps.splice(..0, closing.map(PlanStep::Kubernetes));
    if current.exempt.difference(&restarted).chain(&observed.evicted_pods()).any(is_working) {
        steps.retain(|step| {
            step.restarted_pod().is_none() && !endangers_quorum(step, &exempt, target)
        });
        schedule.started = None;
    }
}

/// Whether a step changes the voters so that evicting the `exempt` nodes could stop the quorum.
fn endangers_quorum(step: &PlanStep, exempt: &BTreeSet<i32>, target: &Target) -> bool {
    match step {
        PlanStep::Kafka(AdminRequest::AddVoter { id, .. }) => exempt.contains(id),
        PlanStep::Kafka(AdminRequest::RemoveVoter { id, .. }) => {
            exempt.intersection(&target.known_voters).any(|it| it != id)
        }
        _ => false,
    }
}

/// Returns the budget to restore if `steps` closed it for a restart that did not happen.
pub(crate) fn reopening<'a>(
    steps: &[PlanStep],
    objects: &'a [Rendered],
    observed: &Observed,
) -> Option<&'a Rendered> {
    let desired =
        objects.iter().find(|it| it.api.kind == BUDGET && observed.object(it).is_some())?;
    let closes = |step: &PlanStep| {
        step.restarted_pod().is_some()
            || budget_object(step).is_some_and(|it| it.value["spec"] != desired.value["spec"])
    };
    steps.iter().any(closes).then_some(desired)
}

fn budget_object(step: &PlanStep) -> Option<&Rendered> {
    match step {
        PlanStep::Kubernetes(KubeAction::Apply(object)) if object.api.kind == BUDGET => {
            Some(object)
        }
        _ => None,
    }
}

/// Returns the Kubernetes nodes that may be waiting for an eviction. Some tools cordon many nodes
/// and then drain one, so the nodes take turns.
fn hosts_by_precedence<'a>(
    target: &Target,
    state: &'a ClusterState,
    residents: &[Resident<'a>],
) -> Vec<&'a str> {
    let healing = &state.healing;
    let is_cordoned = |host: &&str| healing.are_cordons_unknown || healing.cordoned.contains(*host);
    let cordoned =
        take_turns(residents.iter().map(|it| it.host).filter(is_cordoned), &state.observed);
    let (half_drained, others): (Vec<_>, Vec<_>) =
        awaited_hosts(target, &state.observed).into_iter().partition(is_cordoned);
    [half_drained, cordoned, others].concat()
}

fn take_turns<'a>(hosts: impl Iterator<Item = &'a str>, observed: &Observed) -> Vec<&'a str> {
    let mut hosts = Vec::from_iter(hosts.collect::<BTreeSet<_>>());
    let turn = usize::try_from(observed.at.as_second() / TURN_SECONDS).unwrap_or_default();
    let first = turn % hosts.len().max(1);
    hosts.rotate_left(first);
    hosts
}

/// Returns as many candidates as may be down with `down`, preferring the first.
///
/// What the current budget allows can happen until it is replaced. A pod that conflicts with that
/// becomes exempt only in the next reconciliation, which sees whether it did.
fn exemptions<'a>(
    target: &Target,
    observed: &Observed,
    live: &KafkaState,
    down: &BTreeSet<i32>,
    candidates: impl Iterator<Item = &'a Resident<'a>>,
) -> BTreeSet<String> {
    let (mut all, mut chosen) = (down.clone(), BTreeSet::new());
    for candidate in candidates {
        let with_candidate = &all | &[candidate.id].into();
        if may_be_down(live, &with_candidate) {
            all = with_candidate;
            chosen.insert(candidate.pod.name_any());
        }
    }
    let current = observed.budget().unwrap_or(Budget::UNRESTRICTED);
    let at_risk = current.exempt.iter().filter(|pod| is_working(pod, observed));
    all.extend(at_risk.filter_map(|pod| node_id(target, pod)));
    if current.is_open || !may_be_down(live, &all) { &chosen & &current.exempt } else { chosen }
}

/// Whether evicting a pod takes nothing from the cluster. A broker keeps working while its kubelet
/// is down.
fn is_stopped(resident: &Resident<'_>, live: Option<&KafkaState>) -> bool {
    let is_member = |live: &KafkaState| {
        live.quorum.is_caught_up_voter(resident.id)
            || live.quorum.leader.is_some()
                && live.brokers.get(&resident.id).is_some_and(|it| !it.fenced)
    };
    !pods::is_main_serving(resident.pod, BROKER_CONTAINER) && !live.is_some_and(is_member)
}

fn is_working(pod: &str, observed: &Observed) -> bool {
    observed.pods.get(pod).is_some_and(|pod| pods::is_main_serving(pod, BROKER_CONTAINER))
}

fn is_pending(pod: &Pod) -> bool {
    pod.status.as_ref().and_then(|it| it.phase.as_deref()) == Some("Pending")
}

fn node_id(target: &Target, pod: &str) -> Option<i32> {
    target.pools.iter().find_map(|pool| pool.node_id(pod))
}

#[cfg(test)]
mod tests;
