//! The `simple` assignor for share groups (`SimpleAssignor`). Members share partitions when there
//! are more members than partitions.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

use barnabas_wire::Uuid;

use crate::assignment::Partitions;

/// The members of a share group and their subscriptions.
#[derive(Debug, Default)]
pub(crate) struct ShareSubscriptions<'a> {
    /// The assignable partitions.
    pub(crate) partitions: Partitions,
    /// Sets of topics, shared by members with the same subscription.
    pub(crate) sets: Vec<BTreeSet<Uuid>>,
    /// Each member's topics (an index into `sets`) and previous assignment.
    pub(crate) members: Vec<(usize, &'a Partitions)>,
}

impl ShareSubscriptions<'_> {
    /// Computes the target assignment of each member, in member order.
    pub(crate) fn assign(&self) -> Vec<Partitions> {
        let mut assigned = vec![Partitions::new(); self.members.len()];
        let topic_partitions = |(topic, numbers): (&Uuid, &BTreeSet<i32>)| -> Vec<(Uuid, i32)> {
            numbers.iter().map(|number| (*topic, *number)).collect()
        };
        if let [topics] = self.sets.as_slice() {
            let subscribed = self.partitions.iter().filter(|(topic, _)| topics.contains(*topic));
            let partitions: Vec<(Uuid, i32)> = subscribed.flat_map(topic_partitions).collect();
            self.spread(&partitions, (0..self.members.len()).collect(), &mut assigned);
            return assigned;
        }
        for (topic, numbers) in &self.partitions {
            let is_subscribed = |member: &usize| self.sets[self.members[*member].0].contains(topic);
            let members = (0..self.members.len()).filter(is_subscribed).collect();
            self.spread(&topic_partitions((topic, numbers)), members, &mut assigned);
        }
        assigned
    }

    /// Assigns each partition to enough members that every member gets a partition. Members keep
    /// their previous partitions up to their fair share.
    fn spread(
        &self,
        partitions: &[(Uuid, i32)],
        mut members: Vec<usize>,
        assigned: &mut [Partitions],
    ) {
        if partitions.is_empty() || members.is_empty() {
            return;
        }
        let members_each = members.len().div_ceil(partitions.len());
        let slots = members_each * partitions.len();
        // Members with the most partitions get the larger shares.
        members.sort_by_cached_key(|member| {
            Reverse(self.previously_assigned(*member, partitions).count())
        });
        let mut free = vec![members_each; partitions.len()];
        let mut unfilled = VecDeque::new();
        for (rank, member) in members.iter().copied().enumerate() {
            let mut missing = slots / members.len() + usize::from(rank < slots % members.len());
            for index in self.previously_assigned(member, partitions) {
                if missing > 0 && free[index] > 0 {
                    (missing, free[index]) = (missing - 1, free[index] - 1);
                    let (topic, number) = partitions[index];
                    assigned[member].entry(topic).or_default().insert(number);
                }
            }
            if missing > 0 {
                unfilled.push_back((member, missing));
            }
        }
        for ((topic, number), mut free) in partitions.iter().zip(free) {
            let mut visited = Vec::new();
            while free > 0
                && let Some((member, mut missing)) = unfilled.pop_front()
            {
                if assigned[member].entry(*topic).or_default().insert(*number) {
                    (missing, free) = (missing - 1, free - 1);
                }
                if missing > 0 {
                    visited.push((member, missing));
                }
            }
            unfilled.extend(visited);
        }
    }

    /// Indexes of the `partitions` previously assigned to `member`.
    fn previously_assigned(
        &self,
        member: usize,
        partitions: &[(Uuid, i32)],
    ) -> impl Iterator<Item = usize> {
        let topics = self.members[member].1.iter();
        let previously_assigned =
            topics.flat_map(|(topic, numbers)| numbers.iter().map(move |it| (*topic, *it)));
        previously_assigned.filter_map(move |partition| partitions.binary_search(&partition).ok())
    }
}
