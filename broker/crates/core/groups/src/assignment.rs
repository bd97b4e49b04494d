//! Which partitions a member of a consumer group has, and which it is to have.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

/// Partitions by topic. No topic has an empty set.
pub type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// Partitions by topic, each with the epoch in which the member got it. No topic has an empty map.
pub(crate) type OwnedPartitions = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// Where a member is on its way to its target assignment (`MemberState` in Kafka).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// It has all that it is to have in its epoch.
    #[default]
    Stable,
    /// It has to give up partitions first.
    UnrevokedPartitions,
    /// It waits for partitions that others still have.
    UnreleasedPartitions,
    /// A state that a newer coordinator wrote.
    Unknown(i8),
}

/// What a member has at the moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentAssignment {
    /// The epoch that the member has reached.
    pub epoch: i32,
    /// The one before: the answer with the present one may have been lost.
    pub previous_epoch: i32,
    /// Where it is on its way.
    pub state: MemberState,
    /// What it may consume.
    pub assigned: OwnedPartitions,
    /// What it was asked to give up.
    pub revoking: OwnedPartitions,
}

impl CurrentAssignment {
    /// Whether the member has all that the target assignment of `epoch` gives it.
    pub(crate) fn has_reached(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    /// The member's partitions, also those that it is giving up.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (Uuid, i32)> {
        let topics = self.assigned.iter().chain(&self.revoking);
        topics
            .flat_map(|(topic, partitions)| partitions.keys().map(move |number| (*topic, *number)))
    }

    /// The epoch in which the member got a partition that it still has.
    pub(crate) fn epoch_of(&self, topic: Uuid, partition: i32) -> Option<i32> {
        let of = |owned: &OwnedPartitions| owned.get(&topic)?.get(&partition).copied();
        of(&self.assigned).or_else(|| of(&self.revoking))
    }
}

/// The partitions with one epoch for all.
pub(crate) fn owned_since(partitions: &Partitions, epoch: i32) -> OwnedPartitions {
    let of_topic = |(topic, numbers): (&Uuid, &BTreeSet<i32>)| {
        (*topic, numbers.iter().map(|number| (*number, epoch)).collect())
    };
    partitions.iter().map(of_topic).collect()
}
