//! StreamsGroupCurrentMemberAssignment (type 22).

use std::collections::BTreeMap;

use barnabas_wire::Message;

use crate::assignment::MemberState;
use crate::tasks::{CurrentTasks, OwnedTasks, Roles};

/// A member's current tasks and pending revocations.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct CurrentTasksValue {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    /// 1 stable, 2 with unrevoked tasks, 3 with unreleased ones.
    pub state: i8,
    pub active_tasks: Vec<OwnedTaskIds>,
    pub standby_tasks: Vec<OwnedTaskIds>,
    pub warmup_tasks: Vec<OwnedTaskIds>,
    pub active_tasks_pending_revocation: Vec<OwnedTaskIds>,
    pub standby_tasks_pending_revocation: Vec<OwnedTaskIds>,
    pub warmup_tasks_pending_revocation: Vec<OwnedTaskIds>,
}

/// Tasks of a subtopology.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct OwnedTaskIds {
    pub subtopology_id: String,
    pub partitions: Vec<i32>,
    /// The assignment epoch of each active task. Null for other roles and in records from Apache
    /// Kafka before 4.3.
    #[field(tag = 0, default = None)]
    pub assignment_epochs: Option<Vec<i32>>,
}

impl From<CurrentTasksValue> for CurrentTasks {
    fn from(value: CurrentTasksValue) -> Self {
        let default_epoch = value.member_epoch;
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: match value.state {
                1 => MemberState::Stable,
                2 => MemberState::UnrevokedPartitions,
                3 => MemberState::UnreleasedPartitions,
                other => MemberState::Unknown(other),
            },
            assigned: Roles {
                active: owned(value.active_tasks, default_epoch),
                standby: owned(value.standby_tasks, 0),
                warmup: owned(value.warmup_tasks, 0),
            },
            revoking: Roles {
                active: owned(value.active_tasks_pending_revocation, default_epoch),
                standby: owned(value.standby_tasks_pending_revocation, 0),
                warmup: owned(value.warmup_tasks_pending_revocation, 0),
            },
        }
    }
}

impl From<&CurrentTasks> for CurrentTasksValue {
    fn from(current: &CurrentTasks) -> Self {
        let CurrentTasks { assigned, revoking, .. } = current;
        Self {
            member_epoch: current.epoch,
            previous_member_epoch: current.previous_epoch,
            state: match current.state {
                MemberState::Stable => 1,
                MemberState::UnrevokedPartitions => 2,
                MemberState::UnreleasedPartitions => 3,
                MemberState::Unknown(other) => other,
            },
            active_tasks: task_ids(&assigned.active, true),
            standby_tasks: task_ids(&assigned.standby, false),
            warmup_tasks: task_ids(&assigned.warmup, false),
            active_tasks_pending_revocation: task_ids(&revoking.active, true),
            standby_tasks_pending_revocation: task_ids(&revoking.standby, false),
            warmup_tasks_pending_revocation: task_ids(&revoking.warmup, false),
        }
    }
}

fn owned(tasks: Vec<OwnedTaskIds>, default_epoch: i32) -> OwnedTasks {
    let convert_subtopology = |tasks: OwnedTaskIds| {
        let count = tasks.partitions.len();
        let epochs = tasks.assignment_epochs.filter(|epochs| epochs.len() == count);
        let epochs = epochs.unwrap_or_else(|| vec![default_epoch; count]);
        let partitions: BTreeMap<i32, i32> = tasks.partitions.into_iter().zip(epochs).collect();
        (!partitions.is_empty()).then_some((tasks.subtopology_id, partitions))
    };
    tasks.into_iter().filter_map(convert_subtopology).collect()
}

fn task_ids(owned: &OwnedTasks, has_epochs: bool) -> Vec<OwnedTaskIds> {
    let tasks = owned.iter().map(|(subtopology_id, partitions)| OwnedTaskIds {
        subtopology_id: subtopology_id.clone(),
        partitions: partitions.keys().copied().collect(),
        assignment_epochs: has_epochs.then(|| partitions.values().copied().collect()),
    });
    tasks.collect()
}
