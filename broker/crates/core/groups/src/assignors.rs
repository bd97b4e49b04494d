//! Server-side assignors of consumer and share groups: who gets which partitions.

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
    /// Each member gets as many partitions as the others, and keeps what it has.
    Uniform,
    /// Each member gets a range of each topic: the same one of topics with as many partitions.
    Range,
}

/// The members of a group and what they are subscribed to.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions<'a> {
    /// Ids and numbers of partitions, in order of the ids.
    pub(crate) topics: Vec<(Uuid, i32)>,
    /// Sets of topics, as ascending indexes into `topics`. Members share them.
    pub(crate) sets: Vec<Vec<usize>>,
    pub(crate) members: Vec<Subscriber<'a>>,
}

/// A member as an assignor sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Subscriber<'a> {
    pub(crate) id: &'a str,
    pub(crate) instance_id: Option<&'a str>,
    /// Its topics, as an index into [`Subscriptions::sets`].
    pub(crate) set: usize,
    /// What it was assigned before.
    pub(crate) assigned: &'a Partitions,
}

/// Topics that the same members are subscribed to, all as indexes.
struct Audience {
    topics: Vec<usize>,
    members: Vec<usize>,
}

impl Assignor {
    /// All that there are.
    pub const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// Its name in configs and requests.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// The assignor that has the name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// What each member is to have, in their order.
    pub(crate) fn assign(self, subscriptions: &Subscriptions<'_>) -> Vec<Partitions> {
        match self {
            Self::Uniform => uniform::assign(subscriptions),
            Self::Range => range::assign(subscriptions),
        }
    }
}

impl Subscriptions<'_> {
    /// The subscribed topics, by who is subscribed; the members in the given order. Few distinct
    /// sets make few audiences, however many members and topics there are.
    fn audiences(&self, order: &[usize]) -> Vec<Audience> {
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
        let audience = |(sets, topics): (Vec<usize>, Vec<usize>)| {
            let is_subscribed =
                |member: &usize| sets.binary_search(&self.members[*member].set).is_ok();
            let members = order.iter().copied().filter(is_subscribed).collect();
            Audience { topics, members }
        };
        let audiences = by_sets.into_iter().map(audience);
        audiences.filter(|audience| !audience.members.is_empty()).collect()
    }
}
