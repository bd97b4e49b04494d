//! StreamsGroupTargetAssignmentMember (type 21).

use barnabas_wire::Message;
use barnabas_wire::api::streams_group_heartbeat::TaskIds;

use crate::tasks::{Roles, Tasks, from_wire, to_wire};

/// Tasks by role.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct TargetTasksValue {
    pub active_tasks: Vec<TaskIds>,
    pub standby_tasks: Vec<TaskIds>,
    pub warmup_tasks: Vec<TaskIds>,
}

impl From<TargetTasksValue> for Roles<Tasks> {
    fn from(value: TargetTasksValue) -> Self {
        Self {
            active: from_wire(&value.active_tasks),
            standby: from_wire(&value.standby_tasks),
            warmup: from_wire(&value.warmup_tasks),
        }
    }
}

impl From<&Roles<Tasks>> for TargetTasksValue {
    fn from(tasks: &Roles<Tasks>) -> Self {
        let Roles { active, standby, warmup } = tasks.map(to_wire);
        Self { active_tasks: active, standby_tasks: standby, warmup_tasks: warmup }
    }
}
