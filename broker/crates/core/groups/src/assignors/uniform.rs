//! The assignor `uniform` (`UniformAssignor`).
//!
//! Members keep what they have. What is free goes to those with the fewest partitions. Then the
//! ones with the most give to the ones with the fewest, until no such gift makes them more equal.
//! With the same topics for all members, the numbers of their partitions differ by one at most, and
//! no partition moves without need.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::{Audience, Subscriptions};
use crate::assignment::Partitions;

/// Rounds over the audiences. One is enough if there is one audience. Others may need more, and
/// come close to equal after a few.
const ROUNDS_MAX: usize = 16;

/// The partitions of the topics of one audience.
struct Pool {
    /// Who may have them.
    members: Vec<usize>,
    held: BTreeMap<usize, Vec<(Uuid, i32)>>,
    free: Vec<(Uuid, i32)>,
}

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Vec<Partitions> {
    let order: Vec<usize> = (0..subscriptions.members.len()).collect();
    let mut loads = vec![0; order.len()];
    let mut pools = pools(subscriptions, subscriptions.audiences(&order), &mut loads);
    // Whoever has the least choice comes first.
    pools.sort_by_key(|pool| pool.members.len());
    for pool in &mut pools {
        pool.give_free(&mut loads);
    }
    for _ in 0..ROUNDS_MAX {
        let moved: usize = pools.iter_mut().map(|pool| pool.balance(&mut loads)).sum();
        if moved == 0 || pools.len() == 1 {
            break;
        }
    }
    let mut assigned = vec![Partitions::new(); order.len()];
    for (member, held) in pools.into_iter().flat_map(|pool| pool.held) {
        for (topic, partition) in held {
            assigned[member].entry(topic).or_default().insert(partition);
        }
    }
    assigned
}

/// What members may keep, and what is free.
fn pools(
    subscriptions: &Subscriptions<'_>,
    audiences: Vec<Audience>,
    loads: &mut [usize],
) -> Vec<Pool> {
    let topics = &subscriptions.topics;
    let mut pool_of = vec![None; topics.len()];
    for (index, audience) in audiences.iter().enumerate() {
        for topic in &audience.topics {
            pool_of[*topic] = Some(index);
        }
    }
    let mut held = vec![BTreeMap::<usize, Vec<(Uuid, i32)>>::new(); audiences.len()];
    let mut taken = BTreeSet::new();
    for (member, subscriber) in subscriptions.members.iter().enumerate() {
        for (topic_id, partitions) in subscriber.assigned {
            let Ok(topic) = topics.binary_search_by_key(topic_id, |(id, _)| *id) else { continue };
            let is_subscribed = subscriptions.sets[subscriber.set].binary_search(&topic).is_ok();
            let Some(pool) = pool_of[topic].filter(|_| is_subscribed) else { continue };
            let exist = partitions.range(0..topics[topic].1);
            for partition in exist.copied().filter(|number| taken.insert((topic, *number))) {
                held[pool].entry(member).or_default().push((*topic_id, partition));
                loads[member] += 1;
            }
        }
    }
    let pool = |(audience, held): (Audience, _)| {
        let partitions = audience.topics.iter().flat_map(|topic| {
            let (topic_id, count) = topics[*topic];
            (0..count).map(move |number| (*topic, topic_id, number))
        });
        let free = partitions.filter(|(topic, _, number)| !taken.contains(&(*topic, *number)));
        let free = free.map(|(_, topic_id, number)| (topic_id, number)).collect();
        Pool { members: audience.members, held, free }
    };
    audiences.into_iter().zip(held).map(pool).collect()
}

impl Pool {
    /// Those who may have the partitions, by how many of all topics they have.
    fn by_load(&self, loads: &[usize]) -> BTreeSet<(usize, usize)> {
        self.members.iter().map(|member| (loads[*member], *member)).collect()
    }

    fn give_free(&mut self, loads: &mut [usize]) {
        let mut by_load = self.by_load(loads);
        for partition in std::mem::take(&mut self.free) {
            let Some((load, member)) = by_load.pop_first() else { return };
            self.held.entry(member).or_default().push(partition);
            loads[member] = load + 1;
            by_load.insert((load + 1, member));
        }
    }

    /// Moves partitions from those who have the most; returns how many.
    fn balance(&mut self, loads: &mut [usize]) -> usize {
        let mut by_load = self.by_load(loads);
        let holders = self.held.iter().filter(|(_, held)| !held.is_empty());
        let mut holders: BTreeSet<(usize, usize)> =
            holders.map(|(member, _)| (loads[*member], *member)).collect();
        let mut moved = 0;
        while let (Some(most), Some(least)) = (holders.last().copied(), by_load.first().copied()) {
            if most.0 < least.0 + 2 {
                break;
            }
            let (giver, taker) = (most.1, least.1);
            let held = self.held.entry(giver).or_default();
            let Some(partition) = held.pop() else { break };
            let gives_more = !held.is_empty();
            self.held.entry(taker).or_default().push(partition);
            loads[giver] -= 1;
            loads[taker] += 1;
            for (member, before) in [(giver, most), (taker, least)] {
                by_load.remove(&before);
                by_load.insert((loads[member], member));
                holders.remove(&before);
            }
            holders.insert((loads[taker], taker));
            if gives_more {
                holders.insert((loads[giver], giver));
            }
            moved += 1;
        }
        moved
    }
}
