//! Stops all nodes and keeps everything else. No I/O. A normal reconciliation starts them again.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::ActionType;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;
use serde_json::json;

use super::maintenance;
use super::schedule::action;
use super::step::{KubeAction, PlanStep};
use crate::cluster::remembered::reconciling;
use crate::cluster::resources::REPLICAS;
use crate::cluster::spec::{Pool, Spec};
use crate::cluster::state::ClusterState;
use crate::cluster::state::holds::{Held, Hold};
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::k8s::pods::is_lost;
use crate::reason::Reason;

/// Holds the hibernation if it could lose records, or while `spec.maintenance` does not allow it.
pub(super) fn withhold(cluster: &KafkaCluster, spec: &Spec, state: &ClusterState) -> Option<Hold> {
    let is_stopped = |set: &_| size(set) == 0;
    let has_begun = reconciling(cluster) == Some(Reason::Hibernating)
        || state.observed.pods.is_empty() && state.observed.stateful_sets.values().all(is_stopped);
    if !has_begun && state.remembered.may_elect_unclean && state.observed.is_queryable() {
        let message = "cannot hibernate, because the first broker to wake could lead without the \
            latest records: disable unclean.leader.election.enable for all replicated topics";
        let health = Health::stalled(Reason::UncleanElectionsEnabled, message);
        return Some(Hold::problem(Held::Hibernation, health));
    }
    let is_held = !has_begun && !maintenance::allows(spec, state, ActionType::StopNodes);
    let stop = action(ActionType::StopNodes, "hibernate is set", spec.nodes().map(|it| it.0));
    is_held.then(|| Hold::waiting(Held::Hibernation, vec![stop]))
}

/// Dedicated brokers stop first, because a controlled shutdown needs the controllers.
pub(crate) fn steps(spec: &Spec, observed: &Observed) -> Vec<PlanStep> {
    let has_pods = |pool: &Pool| observed.pods.keys().any(|pod| pool.node_id(pod).is_some());
    let brokers_run = spec.pools.iter().any(|pool| !pool.controller && has_pods(pool));
    let stop = |(name, set)| {
        let pool = spec.pools.iter().find(|pool| &pool.full_name == name);
        let replicas = pool.and_then(|it| observed.replicas(it)).unwrap_or(size(set));
        let patch = json!({
            "metadata": {"annotations": {REPLICAS: replicas.to_string()}},
            "spec": {"replicas": 0},
        });
        let waits = brokers_run && pool.is_some_and(|it| it.controller);
        (size(set) > 0 && !waits).then(|| KubeAction::patch(set, "replicas", patch))
    };
    // A StatefulSet that was deleted or is being replaced has left its pods behind.
    let orphans = observed.pods.iter().filter(|(_, pod)| {
        pod.owner_references().is_empty() && pod.metadata.deletion_timestamp.is_none()
    });
    let orphans = orphans.map(|(name, pod)| KubeAction::Restart {
        pod: name.clone(),
        uid: pod.uid().unwrap_or_default(),
        why: "the cluster hibernates",
        exposed: 0,
    });
    observed
        .stateful_sets
        .iter()
        .filter_map(stop)
        .chain(orphans)
        .map(PlanStep::Kubernetes)
        .collect()
}

pub(crate) fn health(observed: &Observed) -> Health {
    if let Some((name, _)) = observed.pods.iter().find(|(_, pod)| is_lost(pod, observed.at)) {
        return Health::reconciling(
            Reason::Hibernating,
            format!("pod {name} is stuck terminating: check its Kubernetes node"),
        );
    }
    if !observed.pods.is_empty() || observed.stateful_sets.values().any(|set| size(set) > 0) {
        return Health::reconciling(
            Reason::Hibernating,
            format!("waiting for {} nodes to shut down", observed.pods.len()),
        );
    }
    let message =
        "all nodes are stopped, and their volumes are kept: unset spec.hibernate to resume";
    Health { reconciling: None, ..Health::reconciling(Reason::Hibernated, message) }
}

fn size(set: &StatefulSet) -> i32 {
    set.spec.as_ref().and_then(|it| it.replicas).unwrap_or_default()
}
