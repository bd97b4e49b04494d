//! ConsumerGroupCurrentMemberAssignment (type 8).

use std::collections::BTreeMap;

use barnabas_wire::{Message, Uuid};

use crate::assignment::{CurrentAssignment, MemberState, OwnedPartitions};

/// A member's current assignment and pending revocations.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct CurrentAssignmentValue {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    /// 0 stable, 1 with unrevoked partitions, 2 with unreleased ones.
    pub state: i8,
    pub assigned_partitions: Vec<TopicPartitions>,
    pub partitions_pending_revocation: Vec<TopicPartitions>,
}

/// Partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TopicPartitions {
    pub topic_id: Uuid,
    pub partitions: Vec<i32>,
    /// The assignment epoch of each partition. Null in records from Apache Kafka before 4.3.
    #[field(tag = 0, default = None)]
    pub assignment_epochs: Option<Vec<i32>>,
}

impl From<CurrentAssignmentValue> for CurrentAssignment {
    fn from(value: CurrentAssignmentValue) -> Self {
        // A static member that has left temporarily has a negative epoch.
        let default_epoch = value.member_epoch.max(0);
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: match value.state {
                0 => MemberState::Stable,
                1 => MemberState::UnrevokedPartitions,
                2 => MemberState::UnreleasedPartitions,
                other => MemberState::Unknown(other),
            },
            assigned: owned(value.assigned_partitions, default_epoch),
            revoking: owned(value.partitions_pending_revocation, default_epoch),
        }
    }
}

impl From<&CurrentAssignment> for CurrentAssignmentValue {
    fn from(current: &CurrentAssignment) -> Self {
        Self {
            member_epoch: current.epoch,
            previous_member_epoch: current.previous_epoch,
            state: match current.state {
                MemberState::Stable => 0,
                MemberState::UnrevokedPartitions => 1,
                MemberState::UnreleasedPartitions => 2,
                MemberState::Unknown(other) => other,
            },
            assigned_partitions: topic_partitions(&current.assigned),
            partitions_pending_revocation: topic_partitions(&current.revoking),
        }
    }
}

fn owned(topics: Vec<TopicPartitions>, default_epoch: i32) -> OwnedPartitions {
    let convert_topic = |topic: TopicPartitions| {
        let count = topic.partitions.len();
        let epochs = topic.assignment_epochs.filter(|epochs| epochs.len() == count);
        let epochs = epochs.unwrap_or_else(|| vec![default_epoch; count]);
        let partitions: BTreeMap<i32, i32> = topic.partitions.into_iter().zip(epochs).collect();
        (!partitions.is_empty()).then_some((topic.topic_id, partitions))
    };
    topics.into_iter().filter_map(convert_topic).collect()
}

fn topic_partitions(owned: &OwnedPartitions) -> Vec<TopicPartitions> {
    let topics = owned.iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().copied().collect(),
        assignment_epochs: Some(partitions.values().copied().collect()),
    });
    topics.collect()
}
