//! Decides which nodes can be added or removed. No I/O. A broker is retained while it holds
//! replicas or its replicas are unknown.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::cluster::spec::Pool;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// Maximum number of topics listed in a message.
const TOPICS_NAMED: usize = 5;

/// Returns the brokers pending removal.
#[must_use]
pub(crate) fn leaving(target: &Target, observed: &Observed) -> BTreeSet<i32> {
    let brokers = target.pools.iter().filter(|pool| pool.broker);
    brokers.flat_map(|pool| surplus(pool, observed)).collect()
}

/// Returns the IDs of a pool's nodes beyond its desired size.
#[must_use]
pub(crate) fn surplus(pool: &Pool, observed: &Observed) -> Range<i32> {
    let has = observed.replicas(pool).unwrap_or_default();
    pool.first_node_id + pool.replicas..pool.first_node_id + has
}

/// Defers new pools and nodes whose IDs are still in use, since the controllers would confuse the
/// two brokers. Returns a status message.
pub(crate) fn wait_for_ids(
    target: &mut Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<String> {
    let mut reasons = Vec::new();
    let all = target.pools.clone();
    target.pools.retain_mut(|new| {
        let Some((id, pool)) = find_node_id_conflict(new, &all, observed, live) else {
            return true;
        };
        reasons.push(format!(
            "pool {} is waiting for node ID {id}, which pool {} still uses",
            new.name, pool.name
        ));
        new.replicas = id - new.first_node_id;
        observed.has_nodes(new)
    });
    target.voters = &target.voters & &target.controller_ids();
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

/// Returns the first new node ID of a pool that an existing or earlier pool uses.
fn find_node_id_conflict<'a>(
    new: &Pool,
    pools: &'a [Pool],
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<(i32, &'a Pool)> {
    let existing = observed.replicas(new).filter(|_| observed.has_nodes(new)).unwrap_or_default();
    let has_claim = |pool: &Pool, id: i32| observed.claims.contains_key(&pool.claim(id));
    // A new broker would inherit the cordon of one that is still registered.
    let is_registered = |id: i32| live.is_none_or(|live| live.brokers.contains_key(&id));
    let index = pools.iter().position(|pool| pool.name == new.name)?;
    let has = |(at, pool): (usize, &Pool), id: i32| {
        let exists = at < index || observed.has_nodes(pool);
        let count = observed.replicas(pool).filter(|_| exists).unwrap_or_default();
        // A terminating pod still holds its node ID.
        (pool.first_node_id..pool.first_node_id + count).contains(&id)
            || observed.pods.contains_key(&pool.pod(id))
            || observed.has_nodes(pool)
                && has_claim(pool, id)
                && !has_claim(new, id)
                && is_registered(id)
    };
    let taken_by = |id: i32| {
        let mut others = pools.iter().enumerate().filter(|(at, _)| *at != index);
        others.find(|other| has(*other, id)).map(|(_, pool)| (id, pool))
    };
    (new.first_node_id + existing..observed.id_range(new).end).find_map(taken_by)
}

/// Blocks the scale-down of pools whose surplus brokers may hold replicas. Returns a status
/// message.
pub(crate) fn hold(
    target: &mut Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<String> {
    let mut reasons = Vec::new();
    for pool in target.spec.pools.iter_mut().filter(|pool| pool.broker) {
        let surplus = surplus(pool, observed);
        if surplus.is_empty() {
            continue;
        }
        let leaving: BTreeSet<i32> = surplus.collect();
        let reason = match live {
            None => Some("their replicas are unknown until the brokers respond".to_owned()),
            Some(live) => describe_remaining_replicas(&leaving, live),
        };
        if let Some(reason) = reason {
            let ids: Vec<String> = leaving.iter().map(i32::to_string).collect();
            keep(pool, observed);
            // A drain reports its own progress.
            if live.is_some() && leaving.is_subset(&target.spec.drained) {
                continue;
            }
            reasons.push(format!(
                "brokers {} of pool {} will be removed once empty: {reason}",
                ids.join(", "),
                pool.name
            ));
        }
    }
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

/// Retains a pool's surplus nodes.
pub(crate) fn keep(pool: &mut Pool, observed: &Observed) {
    pool.replicas = observed.id_range(pool).end - pool.first_node_id;
}

/// Returns the brokers to unregister: fenced, not in the spec, and without pod or replicas.
#[must_use]
pub(crate) fn to_unregister(
    target: &Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Vec<i32> {
    let desired: BTreeSet<i32> = target.nodes().map(|(id, _)| id).collect();
    let removed = |live: &KafkaState| {
        let fenced = live.brokers.iter().filter(|(_, broker)| broker.fenced).map(|(id, _)| *id);
        let removed = fenced.filter(|id| {
            !desired.contains(id)
                && !observed.has_pod_of(*id)
                && describe_remaining_replicas(&BTreeSet::from([*id]), live).is_none()
        });
        removed.collect()
    };
    live.map_or_default(removed)
}

/// Describes the replicas on these brokers, if any.
fn describe_remaining_replicas(brokers: &BTreeSet<i32>, live: &KafkaState) -> Option<String> {
    let partitions: Vec<_> = live
        .partitions
        .iter()
        .filter(|partition| partition.replicas.iter().any(|id| brokers.contains(id)))
        .collect();
    if partitions.is_empty() {
        return None;
    }
    let topics: BTreeSet<&str> = partitions.iter().map(|p| &*p.topic).collect();
    let mut topic_names: Vec<&str> = topics.iter().copied().take(TOPICS_NAMED).collect();
    if topics.len() > topic_names.len() {
        topic_names.push("…");
    }
    Some(format!(
        "they hold replicas of {} partitions ({})",
        partitions.len(),
        topic_names.join(", ")
    ))
}

#[cfg(test)]
mod tests;
