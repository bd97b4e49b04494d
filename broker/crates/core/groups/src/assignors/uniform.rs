//! The `uniform` assignor (`UniformAssignor`).
//!
//! Members keep their partitions, and unassigned partitions go to the least loaded members.
//! Partitions then move from the most to the least loaded members while that improves the balance.
//! With identical subscriptions, partition counts differ by at most one and no partition moves
//! needlessly.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::{Subscriptions, TopicGroup};
use crate::assignment::Partitions;

/// Maximum number of balancing rounds. A single topic group needs one round; several groups are
/// nearly balanced after a few.
const ROUNDS_MAX: usize = 16;

/// The partitions of one [`TopicGroup`].
struct Pool {
    /// The subscribed members.
    members: Vec<usize>,
    owned: BTreeMap<usize, Vec<(Uuid, i32)>>,
    free: Vec<(Uuid, i32)>,
}

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Vec<Partitions> {
    let order: Vec<usize> = (0..subscriptions.members.len()).collect();
    let mut loads = vec![0; order.len()];
    let mut pools = pools(subscriptions, subscriptions.topic_groups(&order), &mut loads);
    // Assign the pools with the fewest subscribers first.
    pools.sort_by_key(|pool| pool.members.len());
    for pool in &mut pools {
        pool.assign_free(&mut loads);
    }
    for _ in 0..ROUNDS_MAX {
        let moved: usize = pools.iter_mut().map(|pool| pool.balance(&mut loads)).sum();
        if moved == 0 || pools.len() == 1 {
            break;
        }
    }
    let mut assigned = vec![Partitions::new(); order.len()];
    for (member, owned) in pools.into_iter().flat_map(|pool| pool.owned) {
        for (topic, partition) in owned {
            assigned[member].entry(topic).or_default().insert(partition);
        }
    }
    assigned
}

/// Splits the partitions of each topic group into retained and unassigned.
fn pools(
    subscriptions: &Subscriptions<'_>,
    topic_groups: Vec<TopicGroup>,
    loads: &mut [usize],
) -> Vec<Pool> {
    let topics = &subscriptions.topics;
    let mut pool_of = vec![None; topics.len()];
    for (index, topic_group) in topic_groups.iter().enumerate() {
        for topic in &topic_group.topics {
            pool_of[*topic] = Some(index);
        }
    }
    let mut owned = vec![BTreeMap::<usize, Vec<(Uuid, i32)>>::new(); topic_groups.len()];
    let mut taken = BTreeSet::new();
    for (member, subscriber) in subscriptions.members.iter().enumerate() {
        for (topic_id, partitions) in subscriber.assigned {
            let Ok(topic) = topics.binary_search_by_key(topic_id, |(id, _)| *id) else { continue };
            let is_subscribed = subscriptions.sets[subscriber.set].binary_search(&topic).is_ok();
            let Some(pool) = pool_of[topic].filter(|_| is_subscribed) else { continue };
            let existing = partitions.range(0..topics[topic].1);
            for partition in existing.copied().filter(|number| taken.insert((topic, *number))) {
                owned[pool].entry(member).or_default().push((*topic_id, partition));
                loads[member] += 1;
            }
        }
    }
    let pool = |(topic_group, owned): (TopicGroup, _)| {
        let partitions = topic_group.topics.iter().flat_map(|topic| {
            let (topic_id, count) = topics[*topic];
            (0..count).map(move |number| (*topic, topic_id, number))
        });
        let free = partitions.filter(|(topic, _, number)| !taken.contains(&(*topic, *number)));
        let free = free.map(|(_, topic_id, number)| (topic_id, number)).collect();
        Pool { members: topic_group.members, owned, free }
    };
    topic_groups.into_iter().zip(owned).map(pool).collect()
}

impl Pool {
    /// The subscribers, ordered by their partition count across all topics.
    fn by_load(&self, loads: &[usize]) -> BTreeSet<(usize, usize)> {
        self.members.iter().map(|member| (loads[*member], *member)).collect()
    }

    fn assign_free(&mut self, loads: &mut [usize]) {
        let mut by_load = self.by_load(loads);
        for partition in std::mem::take(&mut self.free) {
            let Some((load, member)) = by_load.pop_first() else { return };
            self.owned.entry(member).or_default().push(partition);
            loads[member] = load + 1;
            by_load.insert((load + 1, member));
        }
    }

    /// Moves partitions off the most loaded members and returns the number moved.
    fn balance(&mut self, loads: &mut [usize]) -> usize {
        let mut by_load = self.by_load(loads);
        let holders = self.owned.iter().filter(|(_, owned)| !owned.is_empty());
        let mut holders: BTreeSet<(usize, usize)> =
            holders.map(|(member, _)| (loads[*member], *member)).collect();
        let mut moved = 0;
        while let (Some(most), Some(least)) = (holders.last().copied(), by_load.first().copied()) {
            if most.0 < least.0 + 2 {
                break;
            }
            let (source, destination) = (most.1, least.1);
            let owned = self.owned.entry(source).or_default();
            let Some(partition) = owned.pop() else { break };
            let source_has_more = !owned.is_empty();
            self.owned.entry(destination).or_default().push(partition);
            loads[source] -= 1;
            loads[destination] += 1;
            for (member, before) in [(source, most), (destination, least)] {
                by_load.remove(&before);
                by_load.insert((loads[member], member));
                holders.remove(&before);
            }
            holders.insert((loads[destination], destination));
            if source_has_more {
                holders.insert((loads[source], source));
            }
            moved += 1;
        }
        moved
    }
}
