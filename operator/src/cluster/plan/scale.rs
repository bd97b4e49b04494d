//! Which nodes a cluster may have now: pure. Brokers that are to go stay while they hold replicas,
//! and as long as nobody can say whether they do.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;

/// Most topics that a message names.
const TOPICS_NAMED: usize = 5;

/// The brokers that are to go and are still there.
#[must_use]
pub(crate) fn leaving(cluster: &Cluster, observed: &Observed) -> BTreeSet<i32> {
    let brokers = cluster.pools.iter().filter(|pool| pool.broker);
    brokers.flat_map(|pool| surplus(pool, observed)).collect()
}

/// The nodes that a pool has and is not to have any more.
#[must_use]
pub(crate) fn surplus(pool: &Pool, observed: &Observed) -> Range<i32> {
    let has = observed.replicas(pool).unwrap_or_default();
    pool.first_node_id + pool.replicas..pool.first_node_id + has
}

/// Leaves out new pools whose node ids are not free yet: the controllers would take a second broker
/// with an id for the first. Answers with what the pools wait for.
pub(crate) fn wait_for_ids(cluster: &mut Cluster, observed: &Observed) -> Option<String> {
    let mut reasons = Vec::new();
    let all = cluster.pools.clone();
    cluster.pools.retain(|new| {
        let Some((id, pool)) = taken(new, &all, observed) else { return true };
        reasons.push(format!(
            "pool {} waits for node id {id}, which a node of pool {} still has",
            new.name, pool.name
        ));
        false
    });
    cluster.voters = cluster.controller_ids();
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

/// The first node id of a new pool that is not free: a node of another pool has it, or a pool that
/// is created earlier will have it.
fn taken<'a>(new: &Pool, pools: &'a [Pool], observed: &Observed) -> Option<(i32, &'a Pool)> {
    if observed.has_nodes(new) {
        return None;
    }
    let place = pools.iter().position(|pool| pool.name == new.name)?;
    let has = |(at, pool): (usize, &Pool), id: i32| {
        let is_made = at < place || observed.has_nodes(pool);
        let count = observed.replicas(pool).filter(|_| is_made).unwrap_or_default();
        // A pod that shuts down still has its id.
        (pool.first_node_id..pool.first_node_id + count).contains(&id)
            || observed.pods.contains_key(&pool.pod(id))
    };
    let taken_by = |id: i32| {
        let mut others = pools.iter().enumerate().filter(|(at, _)| *at != place);
        others.find(|other| has(*other, id)).map(|(_, pool)| (id, pool))
    };
    observed.reach(new).find_map(taken_by)
}

/// Keeps the replicas of pools that are to shrink where their last brokers are needed. Answers
/// with why, and what to do.
pub(crate) fn hold(
    cluster: &mut Cluster,
    observed: &Observed,
    live: Option<&Live>,
) -> Option<String> {
    let mut reasons = Vec::new();
    for pool in cluster.pools.iter_mut().filter(|pool| pool.broker) {
        let surplus = surplus(pool, observed);
        if surplus.is_empty() {
            continue;
        }
        let leaving: BTreeSet<i32> = surplus.clone().collect();
        let reason = match live {
            None => Some("it cannot be seen whether they hold replicas".to_owned()),
            Some(live) => held(&leaving, live),
        };
        if let Some(reason) = reason {
            let ids: Vec<String> = leaving.iter().map(i32::to_string).collect();
            keep(pool, surplus, &mut cluster.voters);
            // A drain says itself how far it is.
            if live.is_some() && leaving.is_subset(&cluster.drained) {
                continue;
            }
            reasons.push(format!(
                "brokers {} of pool {} cannot be removed: {reason}, or set replicas: {} again",
                ids.join(", "),
                pool.name,
                pool.replicas
            ));
        }
    }
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

/// Keeps the nodes of a pool that were to go. They vote as before.
pub(crate) fn keep(pool: &mut Pool, surplus: Range<i32>, voters: &mut BTreeSet<i32>) {
    pool.replicas = surplus.end - pool.first_node_id;
    voters.extend(surplus.filter(|_| pool.controller));
}

/// Brokers that the controllers still know although they are gone for good: they have no pod, are
/// not wanted, and hold nothing.
#[must_use]
pub(crate) fn forgotten(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Vec<i32> {
    let wanted: BTreeSet<i32> = cluster.nodes().map(|(id, _)| id).collect();
    let has_pod = |id: i32| observed.pods.keys().any(|name| name.ends_with(&format!("-{id}")));
    let gone = |live: &Live| {
        let fenced = live.brokers.iter().filter(|(_, broker)| broker.fenced).map(|(id, _)| *id);
        let gone = fenced.filter(|id| {
            !wanted.contains(id) && !has_pod(*id) && held(&BTreeSet::from([*id]), live).is_none()
        });
        gone.collect()
    };
    live.map(gone).unwrap_or_default()
}

/// What the brokers hold, in words; `None` if they hold nothing.
fn held(brokers: &BTreeSet<i32>, live: &Live) -> Option<String> {
    let partitions: Vec<_> = live
        .partitions
        .iter()
        .filter(|partition| partition.replicas.iter().any(|id| brokers.contains(id)))
        .collect();
    if partitions.is_empty() {
        return None;
    }
    let topics: BTreeSet<&str> = partitions.iter().map(|p| &*p.topic).collect();
    let mut named: Vec<&str> = topics.iter().copied().take(TOPICS_NAMED).collect();
    if topics.len() > named.len() {
        named.push("…");
    }
    Some(format!(
        "they hold replicas of {} partitions ({}). Move them to other brokers with `barnabas \
         drain` or kafka-reassign-partitions",
        partitions.len(),
        named.join(", ")
    ))
}

#[cfg(test)]
mod tests;
