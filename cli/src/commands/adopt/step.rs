//! Decides the next step of the command. No I/O.

use std::slice;

use super::found::{Found, Node, Side};
use crate::error::{Error, Result};

/// What the options ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Goal {
    Plan,
    /// Barnabas runs this many nodes, or all of them.
    Nodes(usize),
    Back,
    Confirm,
}

/// A change or a wait. Each is safe to repeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Note(String),
    /// Converts Strimzi's resources. Ends with the plan if that is the goal, or on a blocker.
    Check,
    /// Protects the PVCs, Services and CAs from the deletion of Strimzi's resources.
    ReleaseOwners,
    CreateCluster,
    /// A step of the node with this ID.
    Node(i32, NodeStep),
    AwaitInSync,
    /// Ends with the table of the nodes.
    ReportNodes,
    AwaitPodsReady,
    DeleteCluster,
    DeleteLeftovers,
    RestoreOwners,
    /// Ends with the advice to unpause Strimzi.
    ReportBack,
    /// The first step that cannot be undone.
    Confirm,
    StopEntityOperator,
    /// Reads the topics and users, which can change until the Entity Operator has stopped.
    ConvertMembers,
    ReleaseUserSecrets,
    CreateMembers,
    UnmanageTopics,
    /// Labels the Services and CA certificates as the operator's.
    TakeOverObjects,
    DeleteBudget,
    /// Removes `spec.adoption`.
    EndAdoption,
    AwaitReconciled,
    DeletePolicies,
    /// Ends with the manifests to commit.
    ReportManifests,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeStep {
    Preflight,
    SavePod,
    AwaitMayStop,
    /// Removes the pod from its StrimziPodSet, which stops Kafka.
    Unlist,
    DeletePod,
    /// Waits until Strimzi's pod is gone.
    AwaitStop,
    /// Points the node's own Services at this side's pod.
    Route(Side),
    /// Removes the node from `foreignNodes`, which starts Barnabas.
    Own,
    /// Adds the node to `foreignNodes`, which stops Barnabas.
    Disown,
    /// Waits until the StatefulSet has given up the node, and its pod is gone.
    AwaitRelease,
    /// Adds the pod to its StrimziPodSet, which starts Kafka.
    List,
}

impl NodeStep {
    fn on(self, node: &Node) -> Step {
        Step::Node(node.id, self)
    }
}

/// The steps that this run has completed. The next run starts without them, and so repeats the
/// checks, waits and edits whose result [`Found`] does not show.
#[derive(Default)]
pub(super) struct Done(pub Vec<Step>);

impl Done {
    /// The first of `steps` that is not done.
    fn pending(&self, steps: impl IntoIterator<Item = Step>) -> Option<Step> {
        steps.into_iter().find(|it| !self.0.contains(it))
    }

    /// Returns `step` only directly after `wait`, whose result any other step could outdate.
    fn after(&self, wait: Step, step: Step) -> Step {
        if self.0.last() == Some(&wait) { step } else { wait }
    }

    fn has_any(&self, step: NodeStep) -> bool {
        self.0.iter().any(|it| matches!(it, Step::Node(_, done) if *done == step))
    }

    /// Tells the user what a failed check leaves behind.
    pub(super) fn changes(&self) -> &'static str {
        let has_started = self.has_any(NodeStep::Own) || self.has_any(NodeStep::List);
        if has_started { "nothing else was changed" } else { "nothing was changed" }
    }
}

/// Returns the next step towards `goal`, or the error that ends the command.
pub(super) fn next_step(found: &Found, goal: Goal, done: &Done) -> Result<Step> {
    let name = &found.objects.name;
    if found.is_confirmed() {
        if goal == Goal::Confirm {
            return hand_over(found, done);
        }
        let text = format!("the adoption of {name} is confirmed: only --confirm can be repeated");
        return Err(Error::Failed(text));
    }
    if found.cluster.is_some() && !found.is_adopting() {
        let text = format!("KafkaCluster {name} exists and was not adopted from Strimzi");
        return Err(Error::Failed(text));
    }
    if let Some(step) = start_stopped(found, goal, done) {
        return Ok(step);
    }
    let has_id = found.kafka.as_ref().is_some_and(|it| it.status.cluster_id.is_some());
    match goal {
        Goal::Back => back(found, done),
        _ if found.cluster.is_none() && !has_id => {
            Err(Error::Failed(format!("Kafka {name} has never been Ready: let Strimzi finish")))
        }
        Goal::Nodes(count) if done.0.contains(&Step::Check) => forward(found, count, done),
        Goal::Confirm if done.0.contains(&Step::Check) => confirm(found, done),
        _ => Ok(Step::Check),
    }
}

/// Starts a node that the command has stopped: as Barnabas if the goal includes the node, and else
/// as Kafka. No check comes first, because the outage can be what fails it.
fn start_stopped(found: &Found, goal: Goal, done: &Done) -> Option<Step> {
    found.cluster.as_ref()?;
    let count = match goal {
        Goal::Plan => return None,
        Goal::Nodes(count) => count,
        Goal::Back | Goal::Confirm => 0,
    };
    let nodes = found.nodes.iter().enumerate();
    nodes.filter(|(_, it)| it.is_foreign && it.saved.is_some()).find_map(|(position, node)| {
        if position < count && node.listed.is_none() {
            return Some(replace(found, node, position, done));
        }
        start_kafka(node, done).filter(|_| missing(found, slice::from_ref(node)).is_none())
    })
}

fn forward(found: &Found, count: usize, done: &Done) -> Result<Step> {
    let own = Vec::from_iter(found.nodes.iter().filter(|it| !it.is_foreign));
    if own.len() > count {
        let text = format!("Barnabas runs {} nodes already: --back returns them", own.len());
        return Err(Error::Usage(text));
    }
    ensure_paused(found)?;
    if found.cluster.is_none() {
        return Ok(done.pending([Step::ReleaseOwners]).unwrap_or(Step::CreateCluster));
    }
    let repair = || own.iter().find_map(|node| reclaim(node, done));
    if let Some(step) = done.pending([Step::ReleaseOwners]).or_else(repair) {
        return Ok(step);
    }
    for (position, node) in found.nodes.iter().enumerate().filter(|(_, it)| it.is_foreign) {
        if position < count {
            return Ok(replace(found, node, position, done));
        }
        if node.listed.is_none()
            && let Some(object) = missing(found, slice::from_ref(node))
        {
            return Err(Error::NotFound(format!("{object} is gone: {}", remedy(found))));
        }
    }
    Ok(done.after(Step::AwaitInSync, Step::ReportNodes))
}

/// Moves a foreign node to Barnabas.
fn replace(found: &Found, node: &Node, position: usize, done: &Done) -> Step {
    let total = found.nodes.len();
    let note = Step::Note(format!("replacing {} ({} of {total})", node.pod, position + 1));
    if node.listed.is_some() {
        let preparation = [note, NodeStep::Preflight.on(node), NodeStep::SavePod.on(node)];
        return done.pending(preparation).unwrap_or_else(|| stop(node, NodeStep::Unlist, done));
    }
    let is_abandoned = !found.has_kafka() && node.runner != Some(Side::Barnabas);
    let deletion = is_abandoned.then(|| NodeStep::DeletePod.on(node));
    done.pending([note].into_iter().chain(deletion))
        .or_else(|| await_stop(node))
        .or_else(|| route(node, Side::Barnabas))
        .unwrap_or_else(|| NodeStep::Own.on(node))
}

/// Undoes what Strimzi does to a replaced node while it is unpaused.
fn reclaim(node: &Node, done: &Done) -> Option<Step> {
    let routing = route(node, Side::Barnabas);
    if node.listed.is_none() {
        return routing.or_else(|| await_stop(node));
    }
    let note = Step::Note(format!("replacing {} again, because Strimzi was unpaused", node.pod));
    routing.or_else(|| done.pending([note])).or_else(|| Some(stop(node, NodeStep::Unlist, done)))
}

/// Returns all nodes, in the opposite order, and removes what the adoption has added.
fn back(found: &Found, done: &Done) -> Result<Step> {
    if let Some(object) = missing(found, &found.nodes) {
        let text = format!("{object} is gone, so {}: {}", done.changes(), remedy(found));
        return Err(Error::Failed(text));
    }
    let mut foreign = found.nodes.iter().filter(|it| it.is_foreign);
    if let Some(step) = foreign.find_map(|node| start_kafka(node, done)) {
        return Ok(step);
    }
    if let Some(node) = found.nodes.iter().rfind(|it| !it.is_foreign) {
        let note = Step::Note(format!("returning {} to Strimzi", node.pod));
        return Ok(done.pending([note]).unwrap_or_else(|| stop(node, NodeStep::Disown, done)));
    }
    // A KafkaCluster that has stalled before its first node would never report this.
    let sync = found.cluster.is_some() && done.has_any(NodeStep::List);
    let removal =
        [Step::AwaitPodsReady, Step::DeleteCluster, Step::DeleteLeftovers, Step::RestoreOwners];
    let steps = sync.then_some(Step::AwaitInSync).into_iter().chain(removal);
    Ok(done.pending(steps).unwrap_or(Step::ReportBack))
}

/// Completes the return of a foreign node. `None` if Strimzi has the node.
fn start_kafka(node: &Node, done: &Done) -> Option<Step> {
    let listing = || node.listed.is_none().then(|| NodeStep::List.on(node));
    let edit = route(node, Side::Strimzi).or_else(listing);
    if edit.is_none() && node.runner != Some(Side::Barnabas) {
        return None;
    }
    done.pending([NodeStep::AwaitRelease.on(node)]).or(edit)
}

/// Names an object without which Strimzi could not start one of `nodes`.
fn missing(found: &Found, nodes: &[Node]) -> Option<String> {
    if !found.has_kafka() {
        return Some(format!("Kafka {}", found.objects.name));
    }
    nodes.iter().find_map(|node| {
        if found.pod_set(&node.set).is_none() || node.strimzi_pod().is_none() {
            return Some(format!("StrimziPodSet {} or the saved pod {}", node.set, node.pod));
        }
        let account = node.strimzi_spec.service_account_name.as_ref()?;
        found.missing_accounts.contains(account).then(|| format!("ServiceAccount {account}"))
    })
}

/// What to do about a [`missing`] object.
fn remedy(found: &Found) -> String {
    match found.cluster {
        Some(_) => format!("finish with --nodes {} and --confirm", found.nodes.len()),
        None => "remove the pause annotation, so that Strimzi restores its pods".to_owned(),
    }
}

fn stop(node: &Node, step: NodeStep, done: &Done) -> Step {
    done.after(NodeStep::AwaitMayStop.on(node), step.on(node))
}

fn await_stop(node: &Node) -> Option<Step> {
    (node.runner == Some(Side::Strimzi)).then(|| NodeStep::AwaitStop.on(node))
}

fn route(node: &Node, side: Side) -> Option<Step> {
    (!node.is_routed_to(side)).then(|| NodeStep::Route(side).on(node))
}

fn confirm(found: &Found, done: &Done) -> Result<Step> {
    if found.nodes.iter().any(|it| it.is_foreign || it.listed.is_some()) {
        let text = format!("Strimzi still runs nodes: run --nodes {} first", found.nodes.len());
        return Err(Error::Usage(text));
    }
    ensure_paused(found)?;
    Ok(done.after(Step::AwaitInSync, Step::Confirm))
}

/// The steps after the confirmation. They make Strimzi's resources safe to delete as early as
/// possible.
fn hand_over(found: &Found, done: &Done) -> Result<Step> {
    // Without `spec.adoption`, a missing KafkaUser is one that was deleted on purpose.
    if found.is_adopting() {
        ensure_paused(found)?;
        let steps = [
            Step::StopEntityOperator,
            Step::ConvertMembers,
            Step::ReleaseUserSecrets,
            Step::CreateMembers,
            Step::UnmanageTopics,
            Step::Note("taking over the Services and PVCs".to_owned()),
            Step::ReleaseOwners,
            Step::TakeOverObjects,
            // Evictions fail for a pod that two budgets select.
            Step::DeleteBudget,
        ];
        return Ok(done.pending(steps).unwrap_or(Step::EndAdoption));
    }
    // Strimzi may have been unpaused since, and have made itself an owner again.
    if let Some(step) = done.pending([Step::ReleaseOwners]) {
        return Ok(step);
    }
    ensure_paused(found)?;
    // Strimzi's NetworkPolicies allow the clients until the operator has created its own.
    Ok(done.pending([Step::AwaitReconciled, Step::DeletePolicies]).unwrap_or(Step::ReportManifests))
}

fn ensure_paused(found: &Found) -> Result<()> {
    found.pause_problem().map_or(Ok(()), |problem| Err(Error::Failed(problem)))
}

#[cfg(test)]
mod tests;
