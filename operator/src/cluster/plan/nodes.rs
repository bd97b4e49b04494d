//! Derives node state from pods. No I/O.

use barnabas_crds::cluster::{NodeState, NodeStatus};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::auto_join;
use super::objects::{current_revision, restart_reason};
use super::roll::{Node, NodePod};
use crate::cluster::resources::RESTART;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::{PodState, has_started, is_main_serving, phase};

/// Returns all desired nodes, ordered by ID.
#[must_use]
pub(crate) fn nodes(target: &Target, observed: &Observed) -> Vec<Node> {
    let node = |(id, pool): (i32, &crate::cluster::spec::Pool)| {
        let set = observed.stateful_sets.get(&pool.full_name);
        let pod = observed.pods.get(&pool.pod(id)).map(|pod| {
            let revision = set.and_then(current_revision);
            let outdated = set
                .zip(revision)
                .filter(|(set, revision)| !auto_join::is_up_to_date(pod, set, revision));
            NodePod {
                name: pod.name_any(),
                uid: pod.uid().unwrap_or_default(),
                phase: phase(pod, BROKER_CONTAINER, observed.at),
                is_serving: is_main_serving(pod, BROKER_CONTAINER),
                outdated: outdated
                    .map(|(set, _)| restart_reason(target, set, pod))
                    .or(requested_restart(pod))
                    .or(auto_join::restart_reason(target, id, pod).filter(|_| pool.controller))
                    .filter(|_| !pool.is_foreign(id)),
            }
        });
        Node {
            id,
            broker: pool.broker,
            controller: pool.controller && target.votes(id),
            pool: pool.name.clone(),
            rejected: observed.rejected_pods.contains_key(&pool.pod(id)),
            pod,
        }
    };
    target.nodes().map(node).collect()
}

/// Returns the restart reason if the pod has the restart annotation.
fn requested_restart(pod: &Pod) -> Option<&'static str> {
    let is_requested = pod.annotations().get(RESTART).is_some_and(|value| value == "true");
    is_requested.then_some("a restart was requested")
}

/// Builds the node list of the status.
#[must_use]
pub(crate) fn statuses(
    target: &Target,
    nodes: &[Node],
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Vec<NodeStatus> {
    let status = |(node, (_, pool)): (&Node, (i32, &crate::cluster::spec::Pool))| NodeStatus {
        id: node.id,
        pod: pool.pod(node.id),
        rack: live
            .and_then(|live| live.brokers.get(&node.id))
            .map_or_else(|| pool.rack.clone(), |broker| broker.rack.clone()),
        state: state(node, observed.pods.get(&pool.pod(node.id)), live),
        restart: node.pod.as_ref().and_then(|pod| pod.outdated).map(str::to_owned),
        partitions_left: live
            .filter(|_| target.is_cordoned(node.id))
            .and_then(|live| i32::try_from(live.partitions_left(node.id)?).ok()),
    };
    nodes.iter().zip(target.nodes()).map(status).collect()
}

fn state(node: &Node, pod: Option<&Pod>, live: Option<&KafkaState>) -> NodeState {
    let lacks = |live: &KafkaState| {
        live.under_replicated()
            .any(|partition| partition.out_of_sync_replicas().any(|id| id == node.id))
    };
    match node.pod.as_ref().map(|pod| pod.phase) {
        None => NodeState::Missing,
        Some(PodState::Stopping | PodState::Lost) => NodeState::Stopping,
        Some(PodState::Stuck | PodState::Unschedulable) => NodeState::Failed,
        Some(_) if is_fenced(node, pod, live) => NodeState::Fenced,
        Some(PodState::Starting | PodState::Delayed) => NodeState::Starting,
        Some(PodState::Ready) if live.is_some_and(lacks) => NodeState::CatchingUp,
        Some(PodState::Ready) => NodeState::Running,
    }
}

/// Whether a running broker is fenced.
#[must_use]
pub(crate) fn is_fenced(node: &Node, pod: Option<&Pod>, live: Option<&KafkaState>) -> bool {
    let broker = live.filter(|_| node.broker).and_then(|live| live.brokers.get(&node.id));
    broker.is_some_and(|broker| broker.fenced)
        && pod.is_some_and(|pod| has_started(pod, BROKER_CONTAINER))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};

    #[test]
    fn restart_annotation_marks_node_outdated() {
        let target = three_node_cluster();
        let mut observed = running(&target);
        let mut restarts = |value: &str| {
            let pod = observed.pods.get_mut("events-brokers-1").unwrap();
            pod.annotations_mut().insert(RESTART.to_owned(), value.to_owned());
            let nodes = nodes(&target, &observed).into_iter();
            let outdated = nodes.filter(|node| node.pod.as_ref().unwrap().outdated.is_some());
            outdated.map(|node| node.id).collect::<Vec<i32>>()
        };
        assert_eq!(restarts("true"), [1]);
        assert!(restarts("false").is_empty());
    }
}
