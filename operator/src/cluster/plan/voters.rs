//! Which controllers vote: pure.
//!
//! A controller that is new makes itself a voter as soon as it has the metadata, and one that lost
//! its disk takes the place of the voter that it was
//! (`controller.quorum.auto.join.enable`). What nobody does by itself is to leave: a voter whose
//! pod just went would count for every majority, for ever.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write;

use barnabas_wire::Uuid;

use super::roll::Node;
use crate::cluster::resources::voters_of;
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::k8s::pods::Phase;

/// The next change of the voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// Who votes is who should.
    Nothing,
    /// Voters have to leave, and cannot yet.
    Wait(String),
    /// This voter may leave now.
    Remove {
        id: i32,
        /// The directory id of the voter's disk.
        directory: Uuid,
    },
}

/// Keeps the controllers of shrinking pools as long as they vote. Before the first quorum is
/// formed, the controllers stay those that it was started with.
pub(crate) fn hold(cluster: &mut Cluster, observed: &Observed, live: Option<&Live>) {
    if !cluster.quorum_formed {
        return pin(cluster, observed);
    }
    let voters = live.filter(|live| live.quorum.leader.is_some()).map(|live| &live.quorum.voters);
    for pool in cluster.pools.iter_mut().filter(|pool| pool.controller) {
        let Some(has) = observed.replicas(pool).filter(|has| *has > pool.replicas) else {
            continue;
        };
        let leaving = pool.first_node_id + pool.replicas..pool.first_node_id + has;
        // While the voters are not known, each controller may be one.
        let last = leaving.rev().find(|id| voters.is_none_or(|voters| voters.contains_key(id)));
        pool.replicas = last.map_or(pool.replicas, |id| id - pool.first_node_id + 1);
    }
}

/// Each controller writes the list of the first voters on its disk. So their number must not change
/// before they have formed a quorum. Without a ConfigMap that has the list, the disks show how many
/// they are.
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

/// Explains a stalled start of more controllers than the spec has. According to the disks they are
/// voters, and voters cannot leave before the quorum has a leader. A cluster that had a leader
/// before gets no such advice: that is an outage.
#[must_use]
pub(crate) fn explain(mut health: Health, cluster: &Cluster, live: Option<&Live>) -> Health {
    let surplus = cluster.nodes().filter(|(id, pool)| {
        pool.controller && (cluster.leaving.contains(id) || !cluster.voters.contains(id))
    });
    let surplus: Vec<String> = surplus.map(|(id, _)| id.to_string()).collect();
    let leads = live.is_some_and(|live| live.quorum.leader.is_some());
    let never = !leads && cluster.known_voters.is_empty();
    if health.stalled.is_some() && never && !surplus.is_empty() {
        let _ = write!(
            health.message,
            "; controllers {} are not in the spec, but the disks say that they vote: they leave \
             once a controller is active. Let all of them start or, to begin again without the \
             data, delete the KafkaCluster and its PersistentVolumeClaims and create it anew",
            surplus.join(", ")
        );
    }
    health
}

/// Whether controllers vote that the spec does not have. While nobody can be asked, the voters are
/// those of the last status.
#[must_use]
pub(crate) fn have_to_leave(cluster: &Cluster, live: Option<&Live>) -> bool {
    if !cluster.quorum_formed {
        return false;
    }
    match live.map(|live| &live.quorum.voters).filter(|voters| !voters.is_empty()) {
        Some(voters) => voters.keys().any(|id| !cluster.voters.contains(id)),
        None => !cluster.known_voters.is_subset(&cluster.voters),
    }
}

/// The voter that leaves next. Voters that are behind leave first, and the active controller leaves
/// last. They leave one at a time, and only while a majority of the others has the newest metadata.
#[must_use]
pub(crate) fn next(cluster: &Cluster, nodes: &[Node], live: Option<&Live>) -> Change {
    let Some(live) = live.filter(|live| cluster.quorum_formed && live.quorum.leader.is_some())
    else {
        return Change::Nothing;
    };
    let (voters, leader) = (&live.quorum.voters, live.quorum.leader);
    let surplus: Vec<(i32, bool)> = voters
        .iter()
        .map(|(id, current)| (*id, *current))
        .filter(|(id, _)| !cluster.voters.contains(id))
        .collect();
    let rank = |(id, current): &(i32, bool)| (leader == Some(*id), *current, Reverse(*id));
    let Some(&(id, _)) = surplus.iter().min_by_key(|voter| rank(voter)) else {
        return Change::Nothing;
    };
    let ready = |id: i32| {
        let pod = nodes.iter().find(|node| node.id == id).and_then(|node| node.pod.as_ref());
        pod.is_some_and(|pod| pod.phase == Phase::Ready)
    };
    let absent = cluster.voters.iter().find(|id| !ready(**id) || voters.get(id) != Some(&true));
    if let Some(absent) = absent {
        let ids: Vec<String> = surplus.iter().map(|(id, _)| id.to_string()).collect();
        return Change::Wait(format!(
            "controllers {} leave the quorum once controller {absent} takes part in it",
            ids.join(", ")
        ));
    }
    let rest = || voters.iter().filter(|(other, _)| **other != id);
    if rest().filter(|(_, current)| **current).count() * 2 <= rest().count() {
        let message = "without it, controllers that are behind would be half of the quorum";
        return Change::Wait(format!("controller {id} cannot leave yet: {message}"));
    }
    let directory = live.quorum.directories.get(&id).copied().unwrap_or_default();
    Change::Remove { id, directory }
}

#[cfg(test)]
mod tests;
