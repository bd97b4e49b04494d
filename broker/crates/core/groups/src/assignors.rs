//! Server-side partition assignors for consumer and share groups.

mod range;
mod simple;
mod uniform;

#[cfg(test)]
mod tests;

pub(crate) use simple::ShareSubscriptions;

use std::collections::BTreeMap;

use barnabas_wire::Uuid;

use crate::assignment::Partitions;

/// Computes the target assignment of a consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assignor {
    /// Balanced, sticky assignment.
    Uniform,
    /// Assigns each member a range of each topic. Topics with equal partition counts get equal
    /// ranges.
    Range,
}

/// The members of a group and their subscriptions.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions<'a> {
    /// Topic ids and partition counts, sorted by id.
    pub(crate) topics: Vec<(Uuid, i32)>,
    /// Sets of topics, as ascending indexes into `topics`. Members share them.
    pub(crate) sets: Vec<Vec<usize>>,
    pub(crate) members: Vec<Subscriber<'a>>,
}

/// The assignor input for one member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Subscriber<'a> {
    pub(crate) id: &'a str,
    pub(crate) instance_id: Option<&'a str>,
    /// The subscribed topics, as an index into [`Subscriptions::sets`].
    pub(crate) set: usize,
    /// The previous assignment.
    pub(crate) assigned: &'a Partitions,
}

/// Topics that have the same subscribers. Topics and members are indexes.
struct TopicGroup {
    topics: Vec<usize>,
    members: Vec<usize>,
}

impl Assignor {
    /// All assignors.
    pub const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// The name used in configs and requests.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Looks up an assignor by name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Computes the target assignment of each member, in member order.
    pub(crate) fn assign(self, subscriptions: &Subscriptions<'_>) -> Vec<Partitions> {
        match self {
            Self::Uniform => uniform::assign(subscriptions),
            Self::Range => range::assign(subscriptions),
        }
    }
}

impl Subscriptions<'_> {
    /// Groups the subscribed topics by their subscribers, which are listed in `order`. The number
    /// of results depends on the distinct subscriptions, not on the member or topic count.
    fn topic_groups(&self, order: &[usize]) -> Vec<TopicGroup> {
        let mut sets_with = vec![Vec::new(); self.topics.len()];
        for (set, topics) in self.sets.iter().enumerate() {
            for topic in topics {
                sets_with[*topic].push(set);
            }
        }
        let mut by_sets = BTreeMap::<Vec<usize>, Vec<usize>>::new();
        for (topic, sets) in sets_with.into_iter().enumerate() {
            by_sets.entry(sets).or_default().push(topic);
        }
        let topic_group = |(sets, topics): (Vec<usize>, Vec<usize>)| {
            let is_subscribed =
                |member: &usize| sets.binary_search(&self.members[*member].set).is_ok();
            let members = order.iter().copied().filter(is_subscribed).collect();
            TopicGroup { topics, members }
        };
        let topic_groups = by_sets.into_iter().map(topic_group);
        topic_groups.filter(|topic_group| !topic_group.members.is_empty()).collect()
    }
}
