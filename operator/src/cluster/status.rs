//! Computes a cluster's status from the observed state and the plan. No I/O.

pub(crate) mod bootstrap;
pub(crate) mod bucket;
pub(crate) mod console;
mod crash;
pub(crate) mod damage;
pub(crate) mod drains;
pub(crate) mod exposure;
mod machines;
mod moved_users;
pub(crate) mod moves;
mod peers;
mod plan;
pub(crate) mod problems;
mod racks;
pub(crate) mod report;
pub(crate) mod store;

use std::time::Duration;

use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::{
    HttpApiKind, ListenerStatus, NodePoolStatus, NodeState, NodeStatus, QuorumStatus,
};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::plan::auto_join::is_up_to_date;
use super::plan::objects::{blocking_leftover, current_revision};
use super::plan::resize::{self, Expansion};
use super::plan::roll::{self, Node, RollAction};
use super::plan::step::{AdminRequest, KubeAction, PlanStep};
use super::plan::{extensions, http_apis, metadata_version, nodes, quotas, unbound_claims, voters};
use super::resources::pod::BROKER_CONTAINER;
use super::resources::{BUDGET, labels};
use super::spec::Pool;
use super::state::live::KafkaState;
use super::state::observed::Observed;
use crate::cluster::state::volumes::claim_of_pod;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::k8s::pods;
use crate::k8s::pods::PodState;
use crate::reason::Reason;

/// The limit of `status.nodePools` in the CRD. Removed pools, which come last, can exceed it.
const POOLS_MAX: usize = 16;
/// The start of the message of a degraded cluster.
const SERVED: &str = "clients are served, but ";

/// The state that the status is computed from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StatusInputs<'a> {
    /// The Kubernetes state.
    pub observed: &'a Observed,
    pub nodes: &'a [Node],
    /// The Kafka state, if the brokers responded.
    pub live: Option<&'a KafkaState>,
}

/// The status without its conditions, which follow from [`health`].
#[must_use]
pub(crate) fn status(target: &Target, inputs: &StatusInputs<'_>) -> KafkaClusterStatus {
    let pools: Vec<NodePoolStatus> = target
        .pools
        .iter()
        .take(POOLS_MAX)
        .map(|pool| pool_status(target, pool, inputs.observed))
        .collect();
    let nodes = nodes::statuses(target, inputs.nodes, inputs.observed, inputs.live);
    let is_available = |(node, status): &(&Node, &NodeStatus)| {
        node.broker && matches!(status.state, NodeState::Running | NodeState::CatchingUp)
    };
    let serving = inputs.nodes.iter().zip(&nodes).filter(is_available).count();
    let listeners = target.listeners.iter().map(|listener| ListenerStatus {
        name: listener.name.clone(),
        bootstrap_servers: bootstrap::bootstrap(target, listener, inputs.observed)
            .unwrap_or_default(),
        open_to: Some(exposure::open_to(target, listener)),
        tls: Some(listener.has_tls()),
        reachable_from: Some(exposure::reachable_from(target, listener)),
        certificate_expires: None,
    });
    let quorum_formed = target.quorum_formed || formed(inputs);
    let levels =
        inputs.live.and_then(|it| it.own_levels.as_ref().filter(|_| it.metadata_levels.is_some()));
    KafkaClusterStatus {
        // If `spec.clusterId` is removed early, a new quorum must not take over its ID.
        cluster_id: (quorum_formed || target.requested_id.is_none()).then(|| target.id.clone()),
        brokers: Some(format!("{serving}/{}", target.brokers())),
        image: Some(target.image.clone()),
        listeners: listeners.collect(),
        schema_registry: http_apis::status(target, inputs.observed, HttpApiKind::REGISTRY),
        rest_proxy: http_apis::status(target, inputs.observed, HttpApiKind::PROXY),
        console: http_apis::status(target, inputs.observed, HttpApiKind::CONSOLE),
        metadata_version: metadata_version::status(inputs.live),
        format_version: levels.map(|it| it.format.into()),
        extensions: levels.map(|it| extensions::status(target, it)),
        extensions_level: levels.map(|it| it.extensions.into()),
        default_user_quotas: Some(quotas::status(target, inputs.live)),
        node_pools: pools,
        nodes,
        partitions: inputs.live.map(KafkaState::partitions_status),
        quorum: quorum_status(target, inputs.live),
        quorum_formed,
        ..KafkaClusterStatus::default()
    }
}

/// Returns the quorum status. Keeps the last known voters during an outage, since they are needed
/// to detect metadata loss.
fn quorum_status(target: &Target, live: Option<&KafkaState>) -> Option<QuorumStatus> {
    let reported = live.map(KafkaState::quorum_status);
    let is_unknown = reported.as_ref().is_none_or(|quorum| quorum.voters.is_empty());
    if is_unknown && !target.known_voters.is_empty() {
        let voters = target.known_voters.iter().copied().collect();
        return Some(QuorumStatus { voters, ..QuorumStatus::default() });
    }
    reported
}

/// Whether all controllers are ready and one is active. From then on, the metadata must be
/// preserved.
fn formed(inputs: &StatusInputs<'_>) -> bool {
    let ready = |node: &Node| matches!(&node.pod, Some(pod) if pod.phase == PodState::Ready);
    inputs.nodes.iter().filter(|node| node.controller).all(ready)
        && inputs.live.is_some_and(|live| live.quorum.leader.is_some())
}

fn pool_status(target: &Target, pool: &Pool, observed: &Observed) -> NodePoolStatus {
    let pods: Vec<&Pod> = pods_of(pool, observed).collect();
    let set = observed.stateful_sets.get(&pool.full_name);
    let revision = set.zip(set.and_then(current_revision));
    let count = |matches: &dyn Fn(&Pod) -> bool| {
        i32::try_from(pods.iter().filter(|pod| matches(pod)).count()).unwrap_or(i32::MAX)
    };
    NodePoolStatus {
        name: pool.name.clone(),
        roles: pool.roles(),
        replicas: count(&|_| true),
        ready_replicas: count(&pods::is_serving),
        updated_replicas: count(&|pod| {
            revision.is_some_and(|(set, revision)| is_up_to_date(pod, set, revision))
        }),
        node_ids: pool.node_ids().collect(),
        label_selector: labels::selector_text(target, Some(pool)),
        disks: Some(unbound_claims::disks(pool, observed)),
        disk_size: Some(resize::max_requested(pool, observed).0),
        storage_class: unbound_claims::first_class(pool, observed),
    }
}

/// Returns the cluster's health while `steps` are applied.
#[must_use]
pub(crate) fn health(
    target: &Target,
    inputs: &StatusInputs<'_>,
    steps: &[PlanStep],
    next: &RollAction,
) -> Health {
    let mut health = availability(target, inputs);
    let Some((reason, mut message)) = work_in_progress(target, inputs.observed, steps, next) else {
        return health;
    };
    // Keep the reason stable while objects are applied between voter removals.
    let removes_voters = reason == Reason::Applying && voters::has_surplus(target, inputs.live);
    let reason = if removes_voters { Reason::ChangingVoters } else { reason };
    // An action may fix a stall, but waiting does not.
    let is_waiting =
        matches!(next, RollAction::Wait(_) | RollAction::Pause(_) | RollAction::RemoveVoters(_));
    let blocks = is_waiting && unready(inputs).is_none_or(|node| is_relied_on(node, inputs));
    if health.stalled.is_some()
        && (blocks
            || matches!(next, RollAction::RemoveVoters(_))
            || reason == Reason::GrowingStorage)
    {
        if blocks {
            health.message.push_str("; no other node is restarted until it is ready");
        }
        return health;
    }
    if let Some(blocker) = blocking_problem(target, inputs).filter(|_| is_waiting) {
        message = format!("{message}: {blocker}");
    }
    health.reconciling = Some(reason);
    health.stalled = None;
    health.message = message;
    if !health.ready.0 {
        health.ready.1 = reason;
    }
    health
}

/// Returns the health of the nodes and partitions, regardless of pending work.
#[must_use]
pub(crate) fn availability(target: &Target, inputs: &StatusInputs<'_>) -> Health {
    if inputs.nodes.is_empty() {
        return Health::reconciling(Reason::Starting, "the cluster has no nodes");
    }
    let mut health = not_serving(target, inputs)
        .unwrap_or_else(|| Health::ready(Reason::BrokersReady, "all brokers are ready"));
    if target.quorum_formed && inputs.nodes.len() > 1 {
        health = match inputs.live {
            Some(live) => serving(health, inputs.nodes, live),
            None if inputs.observed.is_queryable() => unreachable(health),
            None => health,
        };
    } else if inputs.nodes.len() > 1 && health.ready.0 && !formed(inputs) {
        health = Health::reconciling(Reason::Starting, "the nodes are forming a cluster");
    } else if let Some(live) =
        inputs.live.filter(|it| health.ready.0 && it.partitions_status().offline > 0)
    {
        health = serving(health, inputs.nodes, live);
    }
    without_bootstrap(health, inputs)
}

/// Clears readiness while brokers run but none of their pods is ready, since the bootstrap Services
/// then have no endpoint.
fn without_bootstrap(health: Health, inputs: &StatusInputs<'_>) -> Health {
    let mut pods = inputs.nodes.iter().filter(|it| it.broker).filter_map(|it| it.pod.as_ref());
    if pods.clone().any(|it| it.phase == PodState::Ready) || !pods.any(|it| it.is_serving) {
        return health;
    }
    let cause = health.message.strip_prefix(SERVED).unwrap_or(&health.message);
    let message = format!("new clients cannot connect, because no broker pod is ready: {cause}");
    Health { ready: (false, Reason::BootstrapUnavailable), message, unobserved: None, ..health }
}

/// Explains why running pods are not replaced with their new template.
pub(super) fn rejected_template(observed: &Observed) -> Option<String> {
    let (set, why) = observed.rejected_templates.first_key_value()?;
    Some(format!("Kubernetes would reject the new pods of StatefulSet {set}: {why}"))
}

/// Returns the health of running brokers that the operator cannot reach. Clients may be unaffected.
fn unreachable(health: Health) -> Health {
    let health = if health.ready.0 {
        let message = "the brokers do not respond to the operator, but clients may still reach \
             them: check whether a NetworkPolicy blocks the operator from port 9091";
        Health::reconciling(Reason::Unreachable, message)
    } else {
        health
    };
    health.unobserved_for(Duration::ZERO)
}

/// Returns the Kubernetes message for a possibly transient problem of the awaited node.
fn blocking_problem(target: &Target, inputs: &StatusInputs<'_>) -> Option<String> {
    let awaited = unready(inputs).filter(|node| is_relied_on(node, inputs))?.id;
    let (id, pool) = target.nodes().find(|(id, _)| *id == awaited)?;
    let pod = inputs.observed.pods.get(&pool.pod(id))?;
    let node = node_name(id, pool.broker);
    silent_host_message(&node, pod).or_else(|| Some(problem(&node, pod, inputs.observed)?.1))
}

/// Derives a multi-node cluster's health from its partitions. It is ready while each has a leader
/// and meets min ISR.
fn serving(mut health: Health, nodes: &[Node], live: &KafkaState) -> Health {
    let partitions = live.partitions_status();
    let problem = if partitions.offline > 0 {
        let text =
            format!("{} of {} partitions have no leader", partitions.offline, partitions.total);
        Some((Reason::PartitionsOffline, text))
    } else if partitions.under_min_isr > 0 {
        let text = format!(
            "{} of {} partitions have fewer replicas in sync than min.insync.replicas",
            partitions.under_min_isr, partitions.total
        );
        Some((Reason::PartitionsUnderMinIsr, text))
    } else {
        None
    };
    if let Some((reason, text)) = problem {
        let message = if health.ready.0 { text } else { format!("{text}; {}", health.message) };
        let stalled = health.stalled.take();
        return Health { stalled, ..Health::reconciling(reason, message) };
    }
    if !health.ready.0 {
        health.message = format!("{SERVED}{}", health.message);
        health.ready = (true, Reason::Degraded);
    } else if live.quorum.leader.is_none() {
        // Brokers keep serving for a while without a controller.
        health.message = "all brokers are ready, but no controller is active".to_owned();
        health.reconciling = Some(Reason::NoController);
    } else if let Some(id) = not_current(nodes, live) {
        let voter = live.quorum.voters.contains_key(&id);
        let activity =
            if voter { "is catching up with the metadata" } else { "is joining the quorum" };
        health.message = format!("all brokers are ready, node {id} {activity}");
        health.reconciling = Some(Reason::CatchingUp);
    } else if partitions.under_replicated > 0 {
        let count = partitions.under_replicated;
        health.message = format!("all brokers are ready, {count} partitions are catching up");
        health.reconciling = Some(Reason::CatchingUp);
    }
    health
}

/// Returns a controller that is not a caught-up voter.
fn not_current(nodes: &[Node], live: &KafkaState) -> Option<i32> {
    nodes
        .iter()
        .find(|node| node.controller && !live.quorum.is_caught_up_voter(node.id))
        .map(|node| node.id)
}

/// Returns the health for the first unready node, or else the first fenced one.
fn not_serving(target: &Target, inputs: &StatusInputs<'_>) -> Option<Health> {
    let pods = target.nodes().map(|(id, pool)| pool.pod(id));
    let nodes: Vec<(String, &Node, bool)> = pods
        .zip(inputs.nodes)
        .map(|(pod, node)| {
            let fenced = nodes::is_fenced(node, inputs.observed.pods.get(&pod), inputs.live);
            (pod, node, fenced)
        })
        .collect();
    let awaited = unready(inputs).map(|node| node.id);
    let first = nodes.iter().find(|(_, node, _)| Some(node.id) == awaited);
    let (pod, node, fenced) = first.or_else(|| nodes.iter().find(|(_, _, fenced)| *fenced))?;
    Some(not_ready(&node_name(node.id, node.broker), pod, inputs.observed, *fenced))
}

/// Returns the first unready node, preferring one whose Kubernetes node is silent, and then one
/// that blocks restarts.
fn unready<'a>(inputs: &StatusInputs<'a>) -> Option<&'a Node> {
    let is_unready =
        |node: &&Node| node.pod.as_ref().is_none_or(|pod| pod.phase != PodState::Ready);
    let is_on_silent_host = |node: &Node| {
        let pod = node.pod.as_ref().and_then(|pod| inputs.observed.pods.get(&pod.name));
        pod.is_some_and(|pod| silent_host_message(&node_name(node.id, node.broker), pod).is_some())
    };
    let unready = inputs.nodes.iter().filter(is_unready);
    unready.min_by_key(|node| (!is_on_silent_host(node), !is_relied_on(node, inputs)))
}

fn is_relied_on(node: &Node, inputs: &StatusInputs<'_>) -> bool {
    roll::is_relied_on(node, inputs.nodes, inputs.live)
}

/// Names a node by its role. One with both roles is a broker.
pub(super) fn node_name(id: i32, is_broker: bool) -> String {
    format!("{} {id}", if is_broker { "broker" } else { "controller" })
}

/// Explains why a node is not ready. `fenced` implies that it is running.
fn not_ready(node: &str, pod: &str, observed: &Observed, fenced: bool) -> Health {
    let Some(pod) = observed.pods.get(pod) else {
        return match observed.rejected_pods.get(pod) {
            Some(why) => {
                let message = format!("Kubernetes rejected the pod of {node}: {why}");
                Health::stalled(Reason::PodRefused, message)
            }
            None => Health::reconciling(Reason::Starting, format!("{node} is being created")),
        };
    };
    if pods::is_lost(pod, observed.at) {
        return Health::stalled(Reason::NodeLost, stuck_terminating_message(node, pod));
    }
    if let Some(message) = silent_host_message(node, pod) {
        return Health::reconciling(Reason::NodeNotReady, message);
    }
    if pod.metadata.deletion_timestamp.is_some() {
        return Health::reconciling(Reason::Restarting, format!("{node} is shutting down"));
    }
    if let Some((reason, message)) = problem(node, pod, observed) {
        if pods::is_transient_failure(pod, BROKER_CONTAINER, observed.at) {
            return Health::reconciling(Reason::Starting, message);
        }
        return Health::stalled(reason, message);
    }
    if fenced {
        let message = format!(
            "{node} is fenced: it is still loading its logs, cannot reach the \
             controllers, or has not caught up with the metadata"
        );
        return Health::reconciling(Reason::BrokerFenced, message);
    }
    if pods::is_main_serving(pod, BROKER_CONTAINER) {
        let message = format!("a sidecar of {node} is not ready");
        return Health::reconciling(Reason::Starting, message);
    }
    Health::reconciling(Reason::Starting, format!("{node} is starting"))
}

/// Names the Kubernetes node of a pod if that node has stopped reporting. Kubernetes then clears
/// only the pod's `Ready` condition, whereas a kubelet would give a reason.
fn silent_host_message(node: &str, pod: &Pod) -> Option<String> {
    let conditions = pod.status.as_ref()?.conditions.as_ref()?;
    let find = |type_: &str| conditions.iter().find(|it| it.type_ == type_);
    let (ready, host) = (find("Ready")?, pod.spec.as_ref()?.node_name.as_ref()?);
    let is_silent = ready.status != "True"
        && matches!(ready.reason.as_deref(), None | Some("" | "NodeNotReady"))
        && find("ContainersReady")?.status == "True";
    is_silent
        .then(|| format!("Kubernetes node {host} is not ready, and runs {node}: check the machine"))
}

/// Returns the condition reason and message for a pod that cannot start.
pub(super) fn problem(node: &str, pod: &Pod, observed: &Observed) -> Option<(Reason, String)> {
    let claim = claim_of_pod(&pod.name_any(), pod);
    if let Some((reason, detail)) = pods::stuck(pod, BROKER_CONTAINER) {
        let detail = crash::describe(&detail, &claim);
        let message = format!("{node} failed to start ({reason}): {detail}");
        return Some((reason, message));
    }
    if let Some((reason, detail)) =
        pods::obstacle(pod, BROKER_CONTAINER, observed.at, observed.pod_errors.get(&pod.name_any()))
    {
        let message = format!("{node} is not ready ({reason}): {detail}");
        return Some((reason, message));
    }
    let why = pods::unschedulable(pod)?;
    let claim_hint = unbound_claim_hint(&claim, observed).unwrap_or_default();
    Some((Reason::Unschedulable, format!("cannot schedule {node}: {why}{claim_hint}")))
}

/// Returns the cause and remedy if a PVC was never bound.
fn unbound_claim_hint(name: &str, observed: &Observed) -> Option<String> {
    let claim = observed.claims.get(name).filter(|claim| unbound_claims::never_bound(claim))?;
    if claim.spec.as_ref()?.storage_class_name.is_none() {
        return Some(format!(
            "; PVC {name} has no StorageClass, and there is no default: set storage.class of the \
             pool"
        ));
    }
    let why = observed.claim_errors.get(name)?;
    Some(format!("; PVC {name}: {why}; check the storage settings of the pool"))
}

/// Returns the message for a pod stuck terminating on an unresponsive Kubernetes node.
fn stuck_terminating_message(node: &str, pod: &Pod) -> String {
    let name = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref()).unwrap_or("unknown");
    format!(
        "Kubernetes node {name} has not confirmed that {node} shut down, so the pod \
         cannot be replaced: if the node is permanently gone, delete it (kubectl delete node \
         {name}); if it is only powered off, taint it with \
         node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
    )
}

/// Returns the reason and message of the work in progress, if any.
fn work_in_progress(
    target: &Target,
    observed: &Observed,
    steps: &[PlanStep],
    next: &RollAction,
) -> Option<(Reason, String)> {
    match next {
        RollAction::Restart { pod, why, .. } => {
            let others = steps.iter().filter_map(PlanStep::restarted_pod).filter(|it| *it != pod);
            let pods: Vec<&str> = [pod].into_iter().chain(others).map(String::as_str).collect();
            return Some((Reason::RollingUpdate, format!("restarting {}: {why}", pods.join(", "))));
        }
        RollAction::Wait(message) => return Some((Reason::RollingUpdate, message.clone())),
        RollAction::Pause(message) => return Some((Reason::RollPaused, message.clone())),
        RollAction::RemoveVoters(message) => {
            return Some((Reason::ChangingVoters, message.clone()));
        }
        RollAction::Done | RollAction::Elect(_) => {}
    }
    let applied = steps.iter().find_map(|step| match step {
        // The budget follows the cluster's health, which is reported anyway.
        PlanStep::Kubernetes(KubeAction::Apply(rendered)) if rendered.api.kind == BUDGET => None,
        PlanStep::Kubernetes(KubeAction::Apply(rendered)) => {
            Some(format!("applying {}", rendered.title()))
        }
        PlanStep::Kubernetes(KubeAction::Replace { name, .. }) => {
            Some(format!("replacing StatefulSet {name}"))
        }
        PlanStep::Kafka(AdminRequest::Configure(_)) => Some("applying dynamic configs".to_owned()),
        PlanStep::Kafka(AdminRequest::SetDefaultQuotas { .. }) => {
            Some("applying defaultUserQuotas".to_owned())
        }
        _ => None,
    });
    if let Some(message) = applied {
        return Some((Reason::Applying, message));
    }
    let to_create = |pool: &&Pool| !observed.stateful_sets.contains_key(&pool.full_name);
    let mut to_create = target.pools.iter().filter(to_create);
    if let Some(name) = to_create.find_map(|pool| blocking_leftover(pool, observed)) {
        return Some((
            Reason::Starting,
            format!("waiting for {name} of an earlier cluster to be deleted"),
        ));
    }
    if let Some(Expansion::Pending(message)) = resize::expansion(target, observed) {
        return Some((Reason::GrowingStorage, message));
    }
    let mut sets =
        target.pools.iter().filter_map(|pool| observed.stateful_sets.get(&pool.full_name));
    let stale_set = sets.find(|set| current_revision(set).is_none());
    stale_set.map(|set| {
        let name = set.metadata.name.clone().unwrap_or_default();
        (
            Reason::Applying,
            format!("waiting for Kubernetes to observe the update of StatefulSet {name}"),
        )
    })
}

fn pods_of<'a>(pool: &Pool, observed: &'a Observed) -> impl Iterator<Item = &'a Pod> {
    let names: Vec<String> = pool.node_ids().map(|node_id| pool.pod(node_id)).collect();
    names.into_iter().filter_map(|name| observed.pods.get(&name))
}

#[cfg(test)]
mod tests;
