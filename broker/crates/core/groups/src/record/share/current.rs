//! ShareGroupCurrentMemberAssignment (type 14).

use barnabas_wire::Message;

use crate::assignment::Partitions;
use crate::record::target::{TargetAssignmentValue, TopicPartitions};

/// The only member state in share groups, which have no revocation.
const STABLE: i8 = 0;

/// The current assignment of a share group member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareAssignment {
    /// The epoch that the member has reached.
    pub epoch: i32,
    /// The previous epoch, kept in case the response with the current epoch was lost.
    pub previous_epoch: i32,
    /// Partitions that the member may consume.
    pub assigned: Partitions,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct CurrentAssignmentValue {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    pub state: i8,
    pub assigned_partitions: Vec<TopicPartitions>,
}

impl From<CurrentAssignmentValue> for ShareAssignment {
    fn from(value: CurrentAssignmentValue) -> Self {
        let assigned = TargetAssignmentValue { topic_partitions: value.assigned_partitions };
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            assigned: assigned.into(),
        }
    }
}

impl From<&ShareAssignment> for CurrentAssignmentValue {
    fn from(current: &ShareAssignment) -> Self {
        Self {
            member_epoch: current.epoch,
            previous_member_epoch: current.previous_epoch,
            state: STABLE,
            assigned_partitions: TargetAssignmentValue::from(&current.assigned).topic_partitions,
        }
    }
}
