//! Plans changes to the voter set. No I/O.
//!
//! With `controller.quorum.auto.join.enable`, a new controller adds itself once caught up, and one
//! that lost its volume replaces its old entry. Removal is not automatic: a deleted controller
//! would count towards every majority forever.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write;

use barnabas_wire::Uuid;

use super::roll::Node;
use crate::cluster::resources::voters_of;
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::k8s::pods::PodState;

/// The next change of the voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum VoterChange {
    /// No change is needed.
    Nothing,
    /// Voters must be removed, but that is not yet safe.
    Wait(String),
    /// This voter can be removed now.
    Remove {
        id: i32,
        /// The voter's directory ID.
        directory: Uuid,
    },
}

/// Retains surplus controllers while they are voters. Keeps the initial controllers until the
/// quorum forms.
pub(crate) fn hold(cluster: &mut Cluster, observed: &Observed, live: Option<&KafkaState>) {
    if !cluster.quorum_formed {
        return pin(cluster, observed);
    }
    let voters = live.filter(|live| live.quorum.leader.is_some()).map(|live| &live.quorum.voters);
    for pool in cluster.pools.iter_mut().filter(|pool| pool.controller) {
        let Some(current_replicas) =
            observed.replicas(pool).filter(|current_replicas| *current_replicas > pool.replicas)
        else {
            continue;
        };
        let leaving = pool.first_node_id + pool.replicas..pool.first_node_id + current_replicas;
        // If the voter set is unknown, treat every controller as a voter.
        let last = leaving.rev().find(|id| voters.is_none_or(|voters| voters.contains_key(id)));
        pool.replicas = last.map_or(pool.replicas, |id| id - pool.first_node_id + 1);
    }
}

/// Fixes the controller count until the quorum forms, because each controller persists the initial
/// voters. Without a ConfigMap that lists them, the count comes from the PVCs.
fn pin(cluster: &mut Cluster, observed: &Observed) {
    let maps = observed.objects.iter().filter(|((kind, _), _)| kind == "ConfigMap");
    let first: BTreeSet<i32> = maps.flat_map(|(_, map)| voters_of(map)).collect();
    if first.is_empty() {
        for pool in cluster.pools.iter_mut().filter(|pool| pool.controller) {
            pool.replicas = observed.replicas(pool).unwrap_or_default().max(pool.replicas);
        }
        return;
    }
    for pool in cluster.pools.iter_mut().filter(|pool| pool.controller) {
        let is_listed =
            |pool: &Pool, replicas: i32| first.contains(&(pool.first_node_id + replicas));
        pool.replicas = (0..).find(|replicas| !is_listed(pool, *replicas)).unwrap_or_default();
    }
}

/// Explains a stalled start with more controllers than the spec has. Their PVCs mark them as
/// voters, which cannot be removed without a leader. Skipped if the cluster had a leader before,
/// since that is an outage.
#[must_use]
pub(crate) fn explain(mut health: Health, cluster: &Cluster, live: Option<&KafkaState>) -> Health {
    let surplus = cluster.nodes().filter(|(id, pool)| {
        pool.controller && (cluster.leaving.contains(id) || !cluster.voters.contains(id))
    });
    let surplus: Vec<String> = surplus.map(|(id, _)| id.to_string()).collect();
    let has_leader = live.is_some_and(|live| live.quorum.leader.is_some());
    let never_had_leader = !has_leader && cluster.known_voters.is_empty();
    if health.stalled.is_some() && never_had_leader && !surplus.is_empty() {
        let _ = write!(
            health.message,
            "; controllers {} are not in the spec, but their PVCs mark them as voters: they are \
             removed once a controller is active. Let all of them start or, to start over \
             without the data, delete the KafkaCluster and its PersistentVolumeClaims and \
             recreate it",
            surplus.join(", ")
        );
    }
    health
}

/// Whether any voter is not in the spec. Uses the last status if the brokers do not respond.
#[must_use]
pub(crate) fn has_surplus(cluster: &Cluster, live: Option<&KafkaState>) -> bool {
    if !cluster.quorum_formed {
        return false;
    }
    match live.map(|live| &live.quorum.voters).filter(|voters| !voters.is_empty()) {
        Some(voters) => voters.keys().any(|id| !cluster.voters.contains(id)),
        None => !cluster.known_voters.is_subset(&cluster.voters),
    }
}

/// Picks the next voter to remove: lagging voters first, the active controller last. Removes one at
/// a time, and only while a majority of the rest is caught up.
#[must_use]
pub(crate) fn next(cluster: &Cluster, nodes: &[Node], live: Option<&KafkaState>) -> VoterChange {
    let Some(live) = live.filter(|live| cluster.quorum_formed && live.quorum.leader.is_some())
    else {
        return VoterChange::Nothing;
    };
    let (voters, leader) = (&live.quorum.voters, live.quorum.leader);
    let surplus: Vec<(i32, bool)> = voters
        .iter()
        .map(|(id, current)| (*id, *current))
        .filter(|(id, _)| !cluster.voters.contains(id))
        .collect();
    let rank = |(id, current): &(i32, bool)| (leader == Some(*id), *current, Reverse(*id));
    let Some(&(id, _)) = surplus.iter().min_by_key(|voter| rank(voter)) else {
        return VoterChange::Nothing;
    };
    let ready = |id: i32| {
        let pod = nodes.iter().find(|node| node.id == id).and_then(|node| node.pod.as_ref());
        pod.is_some_and(|pod| pod.phase == PodState::Ready)
    };
    let absent = cluster.voters.iter().find(|id| !ready(**id) || voters.get(id) != Some(&true));
    if let Some(absent) = absent {
        let ids: Vec<String> = surplus.iter().map(|(id, _)| id.to_string()).collect();
        return VoterChange::Wait(format!(
            "controllers {} will be removed from the quorum once controller {absent} is a \
             caught-up voter",
            ids.join(", ")
        ));
    }
    let rest = || voters.iter().filter(|(other, _)| **other != id);
    if rest().filter(|(_, current)| **current).count() * 2 <= rest().count() {
        let message = "at least half of the remaining voters are lagging";
        return VoterChange::Wait(format!("controller {id} cannot be removed yet: {message}"));
    }
    let directory = live.quorum.directories.get(&id).copied().unwrap_or_default();
    VoterChange::Remove { id, directory }
}

#[cfg(test)]
mod tests;
