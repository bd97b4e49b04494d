//! What is known about the quorum of controllers beyond its own word: pure.
//!
//! Disks outlive their resource, and are replaced. A disk that took part in the quorum carries a
//! mark, so that a quorum is never formed a second time beside metadata that exists.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::roll::Node;
use super::step::Action;
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{QUORUM_FORMED, VOTES_IN};
use crate::cluster::spec::Cluster;
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods::Phase;

/// Whether a disk of the cluster has taken part in a quorum.
#[must_use]
pub(crate) fn formed_before(observed: &Observed) -> bool {
    observed.claims.values().any(is_marked)
}

/// Changes of what disks of controllers say about whether their nodes vote, and where. A node that
/// is behind leaves its disk as it is.
#[must_use]
pub(crate) fn marks(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Vec<Action> {
    let Some(live) = live.filter(|live| cluster.quorum_formed && live.quorum.leader.is_some())
    else {
        return Vec::new();
    };
    let here = place(cluster);
    let mark = |(name, claim): (&String, &PersistentVolumeClaim)| {
        let mut controllers = cluster.pools.iter().filter(|pool| pool.controller);
        let id = controllers.find_map(|pool| pool.node_of_claim(name))?;
        let marked = claim.annotations().get(VOTES_IN);
        let votes_in = live.quorum.votes(id).then(|| here.clone());
        let differs = match &votes_in {
            Some(_) => marked != votes_in.as_ref(),
            None => marked.is_some() && !live.quorum.voters.contains_key(&id),
        };
        differs.then(|| Action::MarkClaim { name: name.clone(), votes_in })
    };
    observed.claims.iter().filter_map(mark).collect()
}

/// Disks that were brought from another namespace, or from a cluster of another name: the addresses
/// of the voters are in their metadata. They would never elect anybody here or, worse, take part in
/// the quorum that they were copied from. A single voter needs no address.
///
/// # Errors
/// There are such disks.
pub(crate) fn stayed(cluster: &Cluster, observed: &Observed) -> Result<(), Conflict> {
    let here = place(cluster);
    let mut moved = observed.claims.iter().filter_map(|(name, claim)| {
        let from = claim.annotations().get(VOTES_IN)?;
        (*from != here).then(|| Conflict::Moved { disk: name.clone(), from: from.clone() })
    });
    match (moved.next(), moved.next()) {
        (Some(first), Some(_)) => Err(first),
        _ => Ok(()),
    }
}

/// The namespace and name of a cluster, as written on its disks.
fn place(cluster: &Cluster) -> String {
    format!("{}/{}", cluster.namespace, cluster.name)
}

/// Why the metadata cannot come back by itself, in words: more controllers have an empty disk than
/// a quorum can spare.
#[must_use]
pub(crate) fn lost(
    cluster: &Cluster,
    observed: &Observed,
    nodes: &[Node],
    live: Option<&Live>,
) -> Option<String> {
    let serves = live.is_some_and(|live| live.quorum.leader.is_some());
    if serves || !formed_before(observed) && !cluster.quorum_formed {
        return None;
    }
    let voters =
        if cluster.known_voters.is_empty() { &cluster.voters } else { &cluster.known_voters };
    let controllers = cluster.nodes().zip(nodes).filter(|((id, _), _)| voters.contains(id));
    let empty = controllers.filter(|((id, pool), node)| {
        let starts = matches!(&node.pod, Some(pod) if pod.phase != Phase::Ready);
        starts && observed.claims.get(&pool.claim(*id)).is_some_and(|claim| !is_marked(claim))
    });
    let empty: Vec<String> = empty.map(|((id, _), _)| id.to_string()).collect();
    let total = voters.len();
    (empty.len() > total.saturating_sub(1) / 2).then(|| {
        format!(
            "controllers {} of {total} have new, empty disks: the cluster's metadata is lost with \
             the old ones. Restore those disks, or delete the KafkaCluster and its \
             PersistentVolumeClaims and create it again, empty",
            empty.join(", ")
        )
    })
}

fn is_marked(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().contains_key(QUORUM_FORMED)
}

#[cfg(test)]
mod tests;
