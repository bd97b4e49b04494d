//! Current and target assignments of consumer group members.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

/// Partitions by topic. No topic has an empty set.
pub type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// Partitions by topic, each with its assignment epoch. No topic has an empty map.
pub(crate) type OwnedPartitions = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// The reconciliation state of a member (`MemberState` in Kafka).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// The member owns its full target assignment for its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions first.
    UnrevokedPartitions,
    /// The member is waiting for other members to release partitions.
    UnreleasedPartitions,
    /// A state that a newer coordinator wrote.
    Unknown(i8),
}

/// The current assignment of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentAssignment {
    /// The member epoch.
    pub epoch: i32,
    /// The previous epoch, kept in case the response with the current epoch was lost.
    pub previous_epoch: i32,
    /// The reconciliation state.
    pub state: MemberState,
    /// Partitions that the member may consume.
    pub assigned: OwnedPartitions,
    /// Partitions pending revocation.
    pub revoking: OwnedPartitions,
}

impl CurrentAssignment {
    /// Whether the member is fully reconciled to the target assignment of `epoch`.
    pub(crate) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    /// The member's partitions, including those pending revocation.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (Uuid, i32)> {
        let topics = self.assigned.iter().chain(&self.revoking);
        topics.flat_map(|(topic, partitions)| partitions.keys().map(move |index| (*topic, *index)))
    }

    /// The assignment epoch of a partition that the member owns.
    pub(crate) fn epoch_of(&self, topic: Uuid, partition: i32) -> Option<i32> {
        let find_epoch = |owned: &OwnedPartitions| owned.get(&topic)?.get(&partition).copied();
        find_epoch(&self.assigned).or_else(|| find_epoch(&self.revoking))
    }
}

/// Tags every partition with the assignment epoch `epoch`.
pub(crate) fn with_assignment_epoch(partitions: &Partitions, epoch: i32) -> OwnedPartitions {
    let with_epoch = |(topic, indexes): (&Uuid, &BTreeSet<i32>)| {
        (*topic, indexes.iter().map(|index| (*index, epoch)).collect())
    };
    partitions.iter().map(with_epoch).collect()
}
