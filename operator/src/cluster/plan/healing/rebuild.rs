//! Rebuilds a node whose local volume was lost with its Kubernetes Node.
//!
//! A rebuild starts only while every node that is not lost is in sync. That includes the node that
//! was rebuilt last, so rebuilds run one at a time without persisted progress.

use barnabas_crds::cluster::ActionType;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use crate::cluster::plan::rebuild_step::RebuildStep;
use crate::cluster::plan::schedule::{Operation, Proposal, action};
use crate::cluster::plan::step::{KubeAction, PlanStep};
use crate::cluster::spec::Pool;
use crate::cluster::state::ClusterState;
use crate::cluster::state::healing::NODE_LOST_AT;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::k8s::pods::{is_serving, unschedulable};
use crate::kafka::Partition;

/// A deleted Node registers again, with its disks, if its kubelet restarts.
const GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(60);
/// PVCs are listed before pods, so a new pod may seem to have none.
const POD_AGE_MIN: SignedDuration = SignedDuration::from_secs(10);
/// How long a rebuild holds back rollouts. A config change may be what the node needs to catch up.
const IN_PROGRESS_MAX: SignedDuration = SignedDuration::from_mins(15);

pub(super) fn propose(target: &Target, state: &ClusterState) -> Proposal {
    let mut proposal = Proposal::idle(Operation::Rebuild);
    for (id, pool, node) in lost(target, state) {
        let reason = format!("Node {node} was deleted with its local volume");
        proposal.actions.push(action(ActionType::RebuildBroker, reason, [id]));
        if proposal.steps.is_empty() && check(id, pool, target, state).is_ok() {
            let (claim, pod, node) = (pool.claim(id), pool.pod(id), node.to_owned());
            let step = RebuildStep::ReplaceVolume { claim, pod, node };
            proposal.steps.push(PlanStep::Kubernetes(KubeAction::Rebuild(step)));
        }
    }
    proposal.in_progress = target.self_healing.rebuild_lost_brokers
        && target.nodes().any(|(id, pool)| is_refilling(id, pool, state));
    proposal
}

/// Whether a node has yet to copy its replicas or the metadata log to a new volume. The volumes
/// that a cluster was created with do not count.
fn is_refilling(id: i32, pool: &Pool, state: &ClusterState) -> bool {
    let observed = &state.observed;
    let created_at = |claim: &PersistentVolumeClaim| Some(claim.creation_timestamp()?.0);
    let is_new = observed.claims.get(&pool.claim(id)).and_then(created_at).is_some_and(|at| {
        let mut others = observed.claims.values().filter_map(created_at);
        observed.at.duration_since(at) < IN_PROGRESS_MAX
            && others.any(|other| at.duration_since(other) >= GRACE_PERIOD)
    });
    let is_behind = |live: &KafkaState| {
        live.quorum.voters.get(&id) == Some(&false)
            || live.partitions.iter().flat_map(Partition::out_of_sync_replicas).any(|it| it == id)
    };
    is_new && !state.healing.lost.contains_key(&id) && state.live.as_ref().is_some_and(is_behind)
}

/// Starts and cancels grace periods, and completes an interrupted rebuild.
pub(super) fn housekeeping(target: &Target, state: &ClusterState) -> Vec<RebuildStep> {
    let observed = &state.observed;
    let step = |(id, pool): (i32, &Pool)| {
        let name = pool.claim(id);
        if let Some(claim) = observed.claims.get(&name) {
            let since = state.healing.lost.contains_key(&id).then_some(observed.at);
            let has_changed = since.is_some() != lost_since(claim).is_some();
            return has_changed.then_some(RebuildStep::Mark { claim: name, since });
        }
        let pod = observed.pods.get(&pool.pod(id))?;
        let is_stranded = target.self_healing.rebuild_lost_brokers
            && !observed.terminating.contains(&name)
            && unschedulable(pod).is_some()
            && pod.metadata.deletion_timestamp.is_none()
            && observed.at.duration_since(pod.creation_timestamp()?.0) >= POD_AGE_MIN;
        is_stranded.then(|| RebuildStep::RecreatePod { pod: pool.pod(id) })
    };
    target.nodes().filter_map(step).collect()
}

pub(super) fn status_note(target: &Target, state: &ClusterState) -> Option<String> {
    if let Some(error) = &state.healing.error {
        return Some(format!("rebuildLostBrokers cannot check for deleted Nodes: {error}"));
    }
    lost(target, state).find_map(|(id, pool, node)| {
        let (why, pod) = (check(id, pool, target, state).err()?, pool.pod(id));
        Some(format!("Node {node} was deleted, but {pod} cannot be rebuilt yet: {why}"))
    })
}

fn lost<'a>(
    target: &'a Target,
    state: &'a ClusterState,
) -> impl Iterator<Item = (i32, &'a Pool, &'a str)> {
    let nodes = target.nodes().filter(|_| target.self_healing.rebuild_lost_brokers);
    nodes.filter_map(|(id, pool)| Some((id, pool, state.healing.lost.get(&id)?.as_str())))
}

fn lost_since(claim: &PersistentVolumeClaim) -> Option<Timestamp> {
    claim.annotations().get(NODE_LOST_AT)?.parse().ok()
}

/// Fails with the reason why the volume of node `id` must not be deleted now.
fn check(id: i32, pool: &Pool, target: &Target, state: &ClusterState) -> Result<(), String> {
    let live = state.live.as_ref().ok_or("the brokers do not respond")?;
    let (quorum, observed) = (&live.quorum, &state.observed);
    let survives = |id: &i32| !state.healing.lost.contains_key(id);
    let voters = quorum.voters.iter().filter(|(id, caught_up)| **caught_up && survives(id));
    if quorum.leader.is_none() || voters.count() * 2 <= quorum.voters.len() {
        return Err("the other controllers do not form a caught-up majority".into());
    }
    if quorum.is_current(id) || is_unfenced(id, live) {
        return Err("it is still running; shut down its machine".into());
    }
    let mut partitions = live.partitions.iter().filter(|it| it.replicas.contains(&id));
    if let Some(it) = partitions.find(|it| it.leader.is_none() || !it.isr.iter().any(survives)) {
        return Err(format!(
            "partition {}-{} has no other in-sync replica; restore the Node or delete the topic",
            it.topic, it.index
        ));
    }
    let is_healthy = |id: i32, pool: &Pool| {
        observed.pods.get(&pool.pod(id)).is_some_and(is_serving)
            && quorum.voters.get(&id) != Some(&false)
            && (!pool.broker || is_unfenced(id, live))
    };
    let unhealthy = target.nodes().filter(|(id, pool)| !is_healthy(*id, pool)).map(|(id, _)| id);
    let lagging = live.partitions.iter().flat_map(Partition::out_of_sync_replicas);
    if let Some(other) = unhealthy.chain(lagging).find(survives) {
        return Err(format!("node {other} must be ready and in sync first"));
    }
    for it in live.partitions.iter().filter(|it| it.replicas.contains(&id)) {
        for &other in it.replicas.iter().filter(|id| survives(id)) {
            if state.usage.damage.get(&it.topic, it.index, other).is_damaged {
                return Err(format!(
                    "the replica of {}-{} on broker {other} is damaged, and this volume may have \
                     the only intact copy; restore the Node if the repair does not finish, or \
                     replace the volume by hand to accept the loss",
                    it.topic, it.index
                ));
            }
            if it.isr.contains(&other) && state.usage.awaits_report(other) {
                return Err(format!("broker {other} has not reported on its replicas yet"));
            }
        }
    }
    let since = observed.claims.get(&pool.claim(id)).and_then(lost_since);
    if since.is_none_or(|since| observed.at.duration_since(since) < GRACE_PERIOD) {
        return Err(format!("the Node has {} s to register again", GRACE_PERIOD.as_secs()));
    }
    Ok(())
}

fn is_unfenced(id: i32, live: &KafkaState) -> bool {
    live.brokers.get(&id).is_some_and(|broker| !broker.fenced)
}
