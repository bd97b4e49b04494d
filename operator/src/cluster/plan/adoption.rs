//! Plans for a cluster that may still go back to Strimzi. No I/O.
//!
//! The operator only runs its own nodes, and tells `barnabas adopt` when a node may stop. It sets
//! no config, quota or feature level, changes no voter or PVC, and moves no replica.

use super::desired::DesiredState;
use super::nodes::nodes;
use super::restarts::unsettled_pools;
use super::roll::{self, Node, RollAction};
use super::step::{AdminRequest, KubeAction, PlanStep};
use super::{addresses, dns, objects};
use crate::cluster::conflict::Conflict;
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::reason::Reason;

/// The plan for one reconciliation.
#[derive(Debug)]
pub(crate) struct AdoptionPlan {
    pub steps: Vec<PlanStep>,
    pub nodes: Vec<Node>,
    /// The reason and message of the `Reconciling` condition.
    pub progress: (Reason, String),
}

/// Plans the steps towards the desired state.
///
/// # Errors
///
/// Fails if an object of the same name has another owner.
pub(crate) fn plan(desired: &DesiredState, state: &ClusterState) -> Result<AdoptionPlan, Conflict> {
    let (target, observed) = (&desired.target, &state.observed);
    let mut nodes = nodes(target, observed);
    let mut changes = objects::changes(target, &desired.objects, observed)?;
    changes
        .retain(|it| !matches!(it, KubeAction::ResizeClaim { .. } | KubeAction::DropClaim { .. }));
    let is_settled = unsettled_pools(target, observed, &changes).is_empty();
    let mut steps: Vec<PlanStep> = changes.into_iter().map(PlanStep::Kubernetes).collect();
    let progress = match target.adoption.as_ref().and_then(|it| it.next) {
        _ if !is_settled => (Reason::Applying, "applying the StatefulSets".to_owned()),
        Some(id) => may_stop(target, state, &nodes, id),
        None => {
            addresses::mark_outdated(&mut nodes, target, observed);
            let (step, progress) = settle(target, state, &nodes);
            steps.extend(step);
            progress
        }
    };
    Ok(AdoptionPlan { steps, nodes, progress })
}

/// Asks the rolling update whether it would restart only this node now.
fn may_stop(target: &Target, state: &ClusterState, nodes: &[Node], id: i32) -> (Reason, String) {
    if state.live.iter().flat_map(|live| &live.own_levels).any(|it| it.extensions > 0) {
        let message = "Apache Kafka could not join: delete the tenants and links, and run \
                       `barnabas feature downgrade barnabas.extensions.version=0`";
        return (Reason::RollPaused, message.to_owned());
    }
    let mut nodes = nodes.to_vec();
    for node in &mut nodes {
        if let Some(pod) = &mut node.pod {
            pod.outdated = (node.id == id).then_some("it is being replaced");
        }
    }
    let is_absent = nodes.iter().any(|node| node.id == id && node.pod.is_none());
    let action = roll::next(&nodes, state.live.as_ref(), false, RolloutGate::Open);
    match held(action, target, state) {
        RollAction::Restart { .. } => (Reason::NodeMayStop, format!("node {id} may stop")),
        _ if is_absent => (Reason::NodeMayStop, format!("node {id} has no pod")),
        other => {
            waiting(other).unwrap_or((Reason::RollingUpdate, format!("waiting for node {id}")))
        }
    }
}

/// Restarts the operator's outdated nodes, and completes the last replacement as a rolling update.
fn settle(
    target: &Target,
    state: &ClusterState,
    nodes: &[Node],
) -> (Option<PlanStep>, (Reason, String)) {
    let own = target.nodes().filter(|(id, pool)| !pool.is_foreign(*id)).count();
    let action = roll::next(nodes, state.live.as_ref(), true, RolloutGate::Open);
    match held(action, target, state) {
        RollAction::Restart { pod, uid, why, exposed } => {
            let progress = (Reason::RollingUpdate, format!("restarting {pod}: {why}"));
            (Some(PlanStep::Kubernetes(KubeAction::Restart { pod, uid, why, exposed })), progress)
        }
        RollAction::Elect(partitions) if own > 0 => {
            let progress = (Reason::RollingUpdate, "electing the preferred leaders".to_owned());
            (Some(PlanStep::Kafka(AdminRequest::Elect(partitions))), progress)
        }
        other => {
            let message =
                format!("Barnabas runs {own} of {} nodes, and all are in sync", nodes.len());
            (None, waiting(other).unwrap_or((Reason::Adopting, message)))
        }
    }
}

fn held(action: RollAction, target: &Target, state: &ClusterState) -> RollAction {
    dns::hold_for_clients(dns::hold(action, &state.observed), target, &state.observed)
}

/// Drops the count of updated nodes, which means nothing here.
fn waiting(action: RollAction) -> Option<(Reason, String)> {
    let (reason, message) = match action {
        RollAction::Wait(message) => (Reason::RollingUpdate, message),
        RollAction::Pause(message) => (Reason::RollPaused, message),
        _ => return None,
    };
    let cause = message.split_once("nodes updated").and_then(|it| it.1.get(2..));
    Some((reason, cause.unwrap_or(&message).to_owned()))
}

#[cfg(test)]
mod tests;
