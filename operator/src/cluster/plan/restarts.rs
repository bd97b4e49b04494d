//! Turns the next action of a [rolling update](super::roll) into a proposal. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{ActionType, PlannedAction};

use super::objects::current_revision;
use super::preconditions::{gets_bad_address, is_template_rejected, lacks_certificate};
use super::roll::{self, Node, RollAction};
use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, KubeAction, PlanStep};
use super::{dns, rack_roll, repair, revocation};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::PodState;

/// Returns the pools whose StatefulSet is about to change or has not observed its latest spec.
/// Whether their pods are outdated is unknown.
pub(super) fn unsettled_pools(
    target: &Target,
    observed: &Observed,
    actions: &[KubeAction],
) -> BTreeSet<String> {
    let changed: BTreeSet<&String> = actions.iter().filter_map(changed_set).collect();
    let unsettled = target.pools.iter().filter(|pool| {
        let set = observed.stateful_sets.get(&pool.full_name);
        changed.contains(&pool.full_name) || set.and_then(current_revision).is_none()
    });
    unsettled.map(|pool| pool.name.clone()).collect()
}

/// The StatefulSet that an action changes.
fn changed_set(action: &KubeAction) -> Option<&String> {
    match action {
        KubeAction::Apply(object) if object.api.kind == "StatefulSet" => Some(&object.name),
        KubeAction::Replace { name, .. } => Some(name),
        _ => None,
    }
}

/// Returns the next action. While a pool is unsettled, only unready nodes of other pools restart.
fn next(
    target: &Target,
    state: &ClusterState,
    nodes: &[Node],
    unsettled: &BTreeSet<String>,
) -> RollAction {
    let (observed, live) = (&state.observed, state.live.as_ref());
    if unsettled.is_empty() {
        return dns::hold(roll::next(nodes, live, state.remembered.rolling, target.gate), observed);
    }
    let with_pools = target.nodes().zip(nodes);
    let created =
        with_pools.filter(|((_, pool), _)| observed.stateful_sets.contains_key(&pool.full_name));
    let mut nodes: Vec<Node> = created.map(|(_, node)| node.clone()).collect();
    for node in nodes.iter_mut().filter(|node| unsettled.contains(&node.pool)) {
        if let Some(pod) = &mut node.pod {
            pod.outdated = None;
        }
    }
    roll::recover(&nodes, live, target.gate).unwrap_or(RollAction::Done)
}

/// Nothing holds a rollback, so it skips healthy nodes that the failed rollout never changed.
fn limit_rollback(target: &Target, state: &ClusterState, nodes: &[Node]) -> Vec<Node> {
    let mut nodes = nodes.to_vec();
    if target.gate != RolloutGate::Rollback || revocation::is_due(target, &state.observed) {
        return nodes;
    }
    for node in nodes.iter_mut().filter(|it| !target.exposed.contains(&it.id)) {
        let is_in_sync = state.live.as_ref().is_some_and(|live| !roll::is_lagging(node, live));
        if let Some(pod) = node.pod.as_mut().filter(|it| is_in_sync && it.phase == PodState::Ready)
        {
            pod.outdated = None;
        }
    }
    nodes
}

/// Proposes the next action of the rolling update, and returns that action.
pub(crate) fn propose(
    target: &Target,
    state: &ClusterState,
    nodes: &[Node],
    unsettled: &BTreeSet<String>,
) -> (Proposal, RollAction) {
    let mut next = next(target, state, &limit_rollback(target, state, nodes), unsettled);
    let mut operation = match target.gate {
        RolloutGate::Rollback => Operation::Rollback,
        _ if revocation::is_due(target, &state.observed) => Operation::SecurityRoll,
        _ => Operation::Roll,
    };
    if matches!(next, RollAction::Wait(_) | RollAction::Pause(_))
        && let Some(restart) = repair::next(target, state, nodes)
    {
        (next, operation) = (dns::hold(restart, &state.observed), operation.min(Operation::Repair));
    }
    match restarted(nodes, &next) {
        Some(node) if !node.pod.as_ref().is_some_and(|pod| pod.is_serving) => {
            operation = operation.min(Operation::Repair);
        }
        // The status reports these errors as `Stalled`, which a waiting roll would hide.
        Some(node) if would_break(target, state, node, operation) => next = RollAction::Done,
        _ => {}
    }
    if operation == Operation::Roll || matches!(next, RollAction::Elect(_)) {
        next = dns::hold_for_clients(next, target, &state.observed);
    }
    // The election completes the last restart, so nothing holds it.
    if let RollAction::Elect(partitions) = &next {
        let step = PlanStep::Kafka(AdminRequest::Elect(partitions.clone()));
        return (Proposal::housekeeping([step]), next);
    }
    let rack = restarted(nodes, &next)
        .filter(|_| unsettled.is_empty())
        .and_then(|node| rack_roll::widen(target, state, nodes, node))
        .filter(|rack| !rack.iter().any(|it| would_break(target, state, it, operation)));
    let mut restarts = vec![next.clone()];
    if let Some((rack, live)) = rack.zip(state.live.as_ref()) {
        restarts = rack.iter().map(|it| roll::restart(it, roll::exposed(it.id, live))).collect();
        next = restarts.first().cloned().unwrap_or(next);
    }
    let steps = restarts.into_iter().filter_map(step).collect();
    let actions = actions(nodes);
    let soaks = matches!(target.gate, RolloutGate::Canary(_)) && actions.is_empty();
    // A failed rollout waits for the user, which must not block drains.
    let waits = matches!(next, RollAction::Wait(_)) && target.gate != RolloutGate::Closed;
    // A broken broker may never catch up, and draining it is the remedy.
    let awaits_drain = state.live.as_ref().is_some_and(|live| {
        nodes.iter().any(|node| target.is_cordoned(node.id) && roll::is_lagging(node, live))
    });
    let in_progress = (soaks || waits) && !awaits_drain;
    (Proposal { operation, steps, in_progress, actions }, next)
}

fn would_break(target: &Target, state: &ClusterState, node: &Node, operation: Operation) -> bool {
    lacks_certificate(target, state, node.id)
        || is_template_rejected(target, state, node.id)
        || operation == Operation::Roll && gets_bad_address(target, state, node.id)
}

fn step(action: RollAction) -> Option<PlanStep> {
    let RollAction::Restart { pod, uid, why, exposed } = action else { return None };
    Some(PlanStep::Kubernetes(KubeAction::Restart { pod, uid, why, exposed }))
}

fn restarted<'a>(nodes: &'a [Node], next: &RollAction) -> Option<&'a Node> {
    let RollAction::Restart { pod, .. } = next else { return None };
    nodes.iter().find(|node| node.pod.as_ref().is_some_and(|it| it.name == *pod))
}

/// Replaces a restart that the scheduler did not pick, so that the status does not announce it.
pub(super) fn as_scheduled(next: RollAction, steps: &[PlanStep], is_held: bool) -> RollAction {
    let is_restart = |it: &PlanStep| it.restarted_pod().is_some();
    match next {
        RollAction::Restart { .. } if steps.iter().any(is_restart) => next,
        RollAction::Restart { .. } if is_held => RollAction::Done,
        RollAction::Restart { pod, .. } => {
            RollAction::Wait(format!("{pod} restarts after another action in status.plan"))
        }
        _ => next,
    }
}

/// Lists the pending restarts, grouped by reason.
fn actions(nodes: &[Node]) -> Vec<PlannedAction> {
    let mut by_reason: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for node in nodes.iter().filter(|node| roll::is_outdated(node)) {
        if let Some(why) = node.pod.as_ref().and_then(|pod| pod.outdated) {
            by_reason.entry(why).or_default().push(node.id);
        }
    }
    by_reason.into_iter().map(|(why, ids)| action(ActionType::Restart, why, ids)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::nodes::nodes;
    use super::super::pod_change::before_roll;
    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};
    use crate::cluster::remembered::Remembered;

    #[test]
    fn roll_yields_to_drain_of_lagging_broker() {
        let mut target = three_node_cluster();
        let mut live = healthy();
        live.partitions[0].isr = vec![0, 1];
        let observed = running(&target);
        let nodes = nodes(&target, &observed);
        let state = ClusterState {
            observed,
            live: Some(live),
            remembered: Remembered { rolling: true, ..Default::default() },
            ..Default::default()
        };
        assert!(propose(&target, &state, &nodes, &BTreeSet::new()).0.in_progress);
        target.drained.insert(2);
        assert!(!propose(&target, &state, &nodes, &BTreeSet::new()).0.in_progress);
    }

    #[test]
    fn rollback_restarts_only_nodes_that_the_rollout_changed() {
        for exposed in [None, Some(0), Some(1), Some(2)] {
            let mut target = Target { gate: RolloutGate::Rollback, ..three_node_cluster() };
            target.exposed.extend(exposed);
            let observed = before_roll(&target, &target);
            let nodes = nodes(&target, &observed);
            let state = ClusterState { observed, live: Some(healthy()), ..ClusterState::default() };
            let (_, next) = propose(&target, &state, &nodes, &BTreeSet::new());
            assert_eq!(restarted(&nodes, &next).map(|it| it.id), exposed);
        }
    }

    #[test]
    fn failed_rollout_restarts_nothing_and_is_not_in_progress() {
        let target = Target { gate: RolloutGate::Closed, ..three_node_cluster() };
        let observed = before_roll(&target, &target);
        let nodes = nodes(&target, &observed);
        let state = ClusterState { observed, live: Some(healthy()), ..ClusterState::default() };
        let (proposal, _) = propose(&target, &state, &nodes, &BTreeSet::new());
        assert!(proposal.is_pending() && proposal.steps.is_empty() && !proposal.in_progress);
    }
}
