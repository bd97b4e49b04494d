//! Reduces the observed state to the inputs of the state machine. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::Rollout;
use k8s_openapi::api::core::v1::{Pod, PodSpec};
use kube::ResourceExt;

use super::record::{Level, Request};
use super::revision::{GoodRevision, Revision};
use crate::cluster::plan::desired::DesiredState;
use crate::cluster::plan::dns::cached_by_clients;
use crate::cluster::plan::nodes::nodes;
use crate::cluster::plan::objects::current_revision;
use crate::cluster::plan::roll::{self, Node, RollAction};
use crate::cluster::plan::{dynamic_config, restarts, revocation};
use crate::cluster::resources::pod::{self, BROKER_CONTAINER, SETTINGS_FINGERPRINT};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::spec::{Pool, image};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::status::{node_name, problem, rejected_template};
use crate::cluster::target::Target;
use crate::k8s::pods::{self, PodState};
use crate::k8s::rendered::APPLIED;
use crate::reason::Reason;

/// The inputs of one step.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    /// Unix seconds.
    pub now: i64,
    pub request: Request,
    pub settings: Rollout,
    pub nodes: BTreeMap<i32, NodeFacts>,
    /// Whether the StatefulSets are up to date. Until then, outdated pods cannot be identified.
    pub is_settled: bool,
    /// Whether the brokers reported their state.
    pub is_observed: bool,
    /// Whether DNS still returns the old address of a pod.
    pub has_stale_dns: bool,
    /// Whether pending restarts revoke access, and therefore must not wait.
    pub is_urgent: bool,
    pub metadata_version: Option<i16>,
    /// The node that an unrestricted rolling update would restart now.
    pub next_restart: Option<i32>,
    /// The reason and message if Kafka rejected the dynamic configs, or Kubernetes a pod template.
    pub rejection: Option<(Reason, String)>,
    /// The requested revision with the image of the StatefulSets.
    pub deployed: Option<GoodRevision>,
    /// Whether all nodes are ready and run `deployed`.
    pub is_uniform: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct NodeFacts {
    pub pool: String,
    pub is_broker: bool,
    /// Whether the node is a controller, and whether it is the active one.
    pub rank: (bool, bool),
    pub update: Update,
    pub level: Level,
    /// The number of out-of-sync replicas.
    pub lagging: usize,
    /// The restart count of the container.
    pub crashes: i32,
    /// The condition reason and message of a pod that does not start.
    pub problem: Option<(Reason, String)>,
    /// Whether `problem` has outlasted its grace period.
    pub is_stuck: bool,
    pub placement: Placement,
    /// For how many more seconds the node gets no leadership back, because of clients' DNS caches.
    pub idle_seconds: i64,
}

/// Whether a node's start says anything about its pod template.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Placement {
    /// A new node without a scheduled pod. It may only lack capacity or quota.
    #[default]
    Unplaced,
    Placed,
    /// The pod is stuck terminating, so the node was down already.
    Lost,
    /// Kubernetes rejected the pod of a member.
    Rejected,
}

/// What a node lacks of the desired settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Update {
    NeedsRestart,
    NeedsConfig,
    /// The pod is terminating or about to be created.
    Replacing,
    #[default]
    Current,
}

pub(super) fn gather(request: &Request, desired: &DesiredState, state: &ClusterState) -> Facts {
    let (target, observed, live) = (&desired.target, &state.observed, state.live.as_ref());
    let all = nodes(target, observed);
    let mut lagging: BTreeMap<i32, usize> = BTreeMap::new();
    for partition in live.into_iter().flat_map(KafkaState::under_replicated) {
        partition.out_of_sync_replicas().for_each(|id| *lagging.entry(id).or_default() += 1);
    }
    let mut gated = target.clone();
    let mut facts = BTreeMap::new();
    let cached = cached_by_clients(target, observed);
    for (node, (id, pool)) in all.iter().zip(target.nodes()) {
        if !target.gate.admits_all() {
            gated.gate = RolloutGate::Canary(id);
        }
        let lagging = lagging.get(&id).copied().unwrap_or_default();
        let idle_seconds = cached.get(&pool.pod(id)).map_or(0, |it| it.as_secs() + 1);
        facts.insert(
            id,
            NodeFacts { idle_seconds, ..node_facts(&gated, state, node, pool, lagging) },
        );
    }
    gated.gate = RolloutGate::Open;
    let next_restart = match restarts::propose(&gated, state, &all, &BTreeSet::new()).1 {
        RollAction::Restart { pod, .. } => target.pools.iter().find_map(|it| it.node_id(&pod)),
        _ => None,
    };
    let is_settled = is_settled(desired, observed);
    let runs_settings = |pool: &Pool| {
        let is_up = |id: i32| {
            let node = &facts[&id];
            node.level >= Level::Ready && node.update == Update::Current
        };
        pool.node_ids().all(is_up)
            && (is_settled && live.is_some() || has_fingerprint(target, pool, observed))
    };
    Facts {
        now: observed.at.as_second(),
        request: request.clone(),
        settings: target.rollout.clone(),
        is_settled,
        is_observed: live.is_some(),
        has_stale_dns: !observed.unresolved.is_empty(),
        is_urgent: revocation::is_due(target, observed),
        metadata_version: live.and_then(|live| live.metadata_levels.as_ref()).map(|it| it.current),
        next_restart,
        rejection: dynamic_config::rejection(target, state)
            .map(|it| (Reason::ConfigRejected, it))
            .or_else(|| Some((Reason::PodRefused, rejected_template(observed)?))),
        deployed: deployed(&request.revision, target, is_settled, state),
        is_uniform: target.pools.iter().all(runs_settings),
        nodes: facts,
    }
}

fn node_facts(
    target: &Target,
    state: &ClusterState,
    node: &Node,
    pool: &Pool,
    lagging: usize,
) -> NodeFacts {
    let (id, observed, live) = (node.id, &state.observed, state.live.as_ref());
    let (pod, phase) = (observed.pods.get(&pool.pod(id)), node.pod.as_ref().map(|pod| pod.phase));
    let update = match phase {
        None if !node.rejected => Update::Replacing,
        Some(PodState::Stopping | PodState::Lost) => Update::Replacing,
        _ if roll::is_outdated(node) => Update::NeedsRestart,
        _ if dynamic_config::is_pending(target, state, id) => Update::NeedsConfig,
        _ => Update::Current,
    };
    let is_in_sync = |live: &KafkaState| {
        let is_unfenced = !node.broker || live.brokers.get(&id).is_some_and(|it| !it.fenced);
        is_unfenced && lagging == 0 && live.quorum.is_current(id)
    };
    let level = match phase {
        Some(PodState::Ready) if live.is_some_and(is_in_sync) => Level::InSync,
        Some(PodState::Ready) => Level::Ready,
        _ => Level::Unready,
    };
    let name = node_name(id, node.broker);
    let problem = match pod {
        Some(pod) => problem(&name, pod, observed),
        None => observed.rejected_pods.get(&pool.pod(id)).map(|why| {
            (Reason::PodRefused, format!("Kubernetes rejected the pod of {name}: {why}"))
        }),
    };
    // A single exit, as after a reboot of the Kubernetes node, is not a crash loop.
    let has_exited = problem.as_ref().is_some_and(|it| it.0 == BROKER_CONTAINER.failure_reason);
    let is_member =
        live.is_none_or(|it| it.brokers.contains_key(&id) || it.quorum.voters.contains_key(&id));
    let placement = match pod.map(|it| it.spec.as_ref().is_some_and(|it| it.node_name.is_some())) {
        _ if phase == Some(PodState::Lost) => Placement::Lost,
        None if is_member && node.rejected => Placement::Rejected,
        None | Some(false) if !is_member => Placement::Unplaced,
        _ => Placement::Placed,
    };
    let is_stuck = match phase {
        Some(PodState::Stuck | PodState::Unschedulable) => !has_exited,
        Some(PodState::Starting | PodState::Delayed) => {
            pod.is_some_and(|it| pods::has_stuck_container(it, observed.at))
        }
        _ => false,
    };
    NodeFacts {
        pool: pool.name.clone(),
        placement,
        idle_seconds: 0,
        is_broker: node.broker,
        rank: (node.controller, live.is_some_and(|live| live.quorum.leader == Some(id))),
        update,
        level,
        lagging,
        crashes: pod.map_or(0, |pod| pods::restart_count(pod, BROKER_CONTAINER)),
        problem,
        is_stuck,
    }
}

/// Ignores a pool that has no nodes yet, whose StatefulSet may never be accepted.
fn is_settled(desired: &DesiredState, observed: &Observed) -> bool {
    desired.target.pools.iter().filter(|pool| observed.has_nodes(pool)).all(|pool| {
        let Some(set) = observed.stateful_sets.get(&pool.full_name) else { return false };
        let applied = set.annotations().get(APPLIED).map(String::as_str);
        let sets = desired.objects.iter().filter(|it| it.api.kind == "StatefulSet");
        let mut sets = sets.filter(|it| it.name == pool.full_name);
        current_revision(set).is_some()
            && sets.all(|it| it.value["metadata"]["annotations"][APPLIED].as_str() == applied)
    })
}

/// Whether a pool's pods run the user's settings, apart from the image. This holds across an
/// operator upgrade, which may change the rest of the pod template.
fn has_fingerprint(target: &Target, pool: &Pool, observed: &Observed) -> bool {
    let desired = pod::template(target, pool).metadata.and_then(|it| it.annotations);
    let desired = desired.as_ref().and_then(|it| it.get(SETTINGS_FINGERPRINT));
    let matches = |pod: &Pod| pod.annotations().get(SETTINGS_FINGERPRINT) == desired;
    observed.stateful_sets.get(&pool.full_name).and_then(current_revision).is_some()
        && pool.node_ids().all(|id| observed.pods.get(&pool.pod(id)).is_some_and(matches))
}

fn deployed(
    requested: &Revision,
    target: &Target,
    is_settled: bool,
    state: &ClusterState,
) -> Option<GoodRevision> {
    let template = |pool: &Pool| {
        let set = state.observed.stateful_sets.get(&pool.full_name)?;
        Some((pool.name.clone(), set.spec.as_ref()?.template.spec.as_ref()?))
    };
    let pools = target.pools.iter().filter(|pool| requested.pools.contains_key(&pool.name));
    let mut templates: BTreeMap<String, &PodSpec> = pools.filter_map(template).collect();
    let mut revision = requested.clone();
    // Up-to-date StatefulSets have the requested image, even if admission rewrote its name.
    if !is_settled {
        revision.image.clone_from(image::from_pod_spec(templates.values().next()?)?);
        if templates.values().any(|pod| image::from_pod_spec(pod) != Some(&revision.image)) {
            return None;
        }
    }
    templates.retain(|_, pod| {
        let selected = pod.node_selector.as_ref().and_then(|it| it.get(image::ARCHITECTURE));
        selected == Some(&target.architecture)
    });
    Some(GoodRevision {
        has_console: target.console().is_some(),
        supports_tls: true,
        revision,
        own_architecture: templates.into_keys().collect(),
    })
}
