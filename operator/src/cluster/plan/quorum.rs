//! Records quorum membership on PVCs. No I/O.
//!
//! PVCs outlive the resource and can be replaced. The PVC of each quorum member is annotated, so
//! that a second quorum is never bootstrapped next to existing metadata.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::roll::Node;
use super::step::{AdminRequest, KubeAction, PlanStep};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{self, QUORUM_FORMED, VOTES_IN, static_voters_of};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::PodState;

/// Whether any PVC belonged to a quorum member.
#[must_use]
pub(crate) fn formed_before(observed: &Observed) -> bool {
    observed.claims.values().any(is_marked)
}

/// Returns the voters that the nodes need in their configs. Existing volumes of Strimzi's layout
/// have a static quorum, until [`marks`] has found it dynamic.
pub(super) fn static_voters(target: &Target, observed: &Observed) -> Option<String> {
    if !target.layout.may_have_static_quorum() || formed_before(observed) {
        return None;
    }
    // The list must not follow the spec: all nodes need the same one.
    let recorded = observed.objects.values().find_map(static_voters_of).map(str::to_owned);
    recorded.or_else(|| target.requested_id.is_some().then(|| resources::static_voters(target)))
}

/// Makes an adopted quorum dynamic, once all voters have caught up.
pub(super) fn upgrade(live: Option<&KafkaState>) -> Option<PlanStep> {
    let quorum = &live.filter(|it| it.has_static_quorum)?.quorum;
    let is_ready = quorum.leader.is_some() && quorum.voters.values().all(|it| *it);
    is_ready.then_some(PlanStep::Kafka(AdminRequest::MakeQuorumDynamic))
}

/// Returns updates to the voter annotations of controller PVCs. Lagging voters are left unchanged.
#[must_use]
pub(crate) fn marks(
    target: &Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Vec<KubeAction> {
    let live = live.filter(|live| !live.has_static_quorum);
    let Some(live) = live.filter(|live| target.quorum_formed && live.quorum.leader.is_some())
    else {
        return Vec::new();
    };
    let cluster_name = qualified_name(target);
    let mark = |(name, claim): (&String, &PersistentVolumeClaim)| {
        let mut controllers = target.pools.iter().filter(|pool| pool.controller);
        let id = controllers.find_map(|pool| pool.node_of_claim(name))?;
        let marked = claim.annotations().get(VOTES_IN);
        let votes_in = live.quorum.is_caught_up_voter(id).then(|| cluster_name.clone());
        let differs = match &votes_in {
            Some(_) => marked != votes_in.as_ref(),
            None => marked.is_some() && !live.quorum.voters.contains_key(&id),
        };
        differs.then(|| KubeAction::MarkClaim { name: name.clone(), votes_in })
    };
    observed.claims.iter().filter_map(mark).collect()
}

/// Checks for PVCs restored from another namespace or cluster name. Their metadata has the old
/// voter addresses, so the controllers would elect no leader or, worse, join the original quorum. A
/// single voter needs no address.
///
/// # Errors
///
/// Fails if there is more than one such PVC.
pub(crate) fn check_not_moved(target: &Target, observed: &Observed) -> Result<(), Conflict> {
    let cluster_name = qualified_name(target);
    let mut moved = observed.claims.iter().filter_map(|(name, claim)| {
        let from = claim.annotations().get(VOTES_IN)?;
        (*from != cluster_name).then(|| Conflict::Moved { disk: name.clone(), from: from.clone() })
    });
    match (moved.next(), moved.next()) {
        (Some(first), Some(_)) => Err(first),
        _ => Ok(()),
    }
}

/// The cluster's `namespace/name`, as recorded on its PVCs.
fn qualified_name(target: &Target) -> String {
    format!("{}/{}", target.namespace, target.name)
}

/// Returns a message if the metadata is lost because too many voters have empty volumes.
#[must_use]
pub(crate) fn metadata_loss(
    target: &Target,
    observed: &Observed,
    nodes: &[Node],
    live: Option<&KafkaState>,
) -> Option<String> {
    let has_leader = live.is_some_and(|live| live.quorum.leader.is_some());
    // The PVCs of a static quorum have no marks.
    if has_leader
        || target.static_voters.is_some()
        || !formed_before(observed) && !target.quorum_formed
    {
        return None;
    }
    let voters = if target.known_voters.is_empty() { &target.voters } else { &target.known_voters };
    let controllers = target.nodes().zip(nodes).filter(|((id, _), _)| voters.contains(id));
    let empty = controllers.filter(|((id, pool), node)| {
        let is_starting = matches!(&node.pod, Some(pod) if pod.phase != PodState::Ready);
        is_starting && observed.claims.get(&pool.claim(*id)).is_some_and(|claim| !is_marked(claim))
    });
    let empty: Vec<String> = empty.map(|((id, _), _)| id.to_string()).collect();
    let total = voters.len();
    (empty.len() > total.saturating_sub(1) / 2).then(|| {
        format!(
            "controllers {} of {total} have new, empty volumes: the cluster metadata was lost \
             with the old ones. Restore those volumes, or delete the KafkaCluster and its \
             PersistentVolumeClaims and recreate it empty",
            empty.join(", ")
        )
    })
}

fn is_marked(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().contains_key(QUORUM_FORMED)
}

#[cfg(test)]
mod tests;
