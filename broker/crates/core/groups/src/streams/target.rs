//! The target assignment (`TargetAssignmentBuilder`).

use super::assignor::{self, Candidate};
use super::topics::Topics;
use super::{Group, Member, Plan};
use crate::record::{StreamsRecord, TargetEpoch};
use crate::surroundings::Surroundings;
use crate::tasks::{Roles, Tasks};

/// What a member is to have, and the epoch that this is for.
pub(super) struct Target {
    pub(super) epoch: i32,
    pub(super) tasks: Roles<Tasks>,
}

/// Why there is no new target assignment yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delay {
    /// More members may join a new group.
    FirstMembers,
    /// The last assignment is too recent.
    Interval,
}

impl Delay {
    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::FirstMembers => {
                "Assignment delayed due to the configured initial rebalance delay."
            }
            Self::Interval => "Assignment delayed due to the configured assignment interval.",
        }
    }
}

impl Group {
    /// Why the target assignment for an epoch has to wait. Members that come one after the other
    /// share the next.
    pub(super) fn delay(
        &self,
        epoch: i32,
        is_waiting: bool,
        surroundings: Surroundings<'_>,
    ) -> Option<Delay> {
        if is_waiting {
            return Some(Delay::FirstMembers);
        }
        let interval_ms = self.config(surroundings, "streams.assignment.interval.ms");
        let interval_ms = interval_ms.unwrap_or(surroundings.config.streams.assignment_interval_ms);
        let is_recent = !surroundings.may_assign(self.target_since_ms, interval_ms);
        (epoch > self.target_epoch && is_recent).then_some(Delay::Interval)
    }

    /// The target of a member in the last assignment: none while the first one is still to come.
    pub(super) fn last_target(&self, member: &str, is_waiting: bool) -> Target {
        let target = self.targets.get(member).filter(|_| !is_waiting);
        Target { epoch: self.target_epoch, tasks: target.cloned().unwrap_or_default() }
    }

    /// The first members have had time to join: the tasks are assigned.
    pub(crate) fn assign_first(&self, surroundings: Surroundings<'_>) -> Plan {
        let mut plan = Plan::default();
        if let Some(topics) = self.topics.as_ref().filter(|_| self.epoch > self.target_epoch)
            && !self.is_empty()
        {
            self.assign(None, self.epoch, topics, surroundings, &mut plan);
        }
        plan
    }

    /// Assigns the tasks for an epoch to all members, and to one as it is now. Returns its target.
    pub(super) fn assign(
        &self,
        changed: Option<&Member>,
        epoch: i32,
        topics: &Topics,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Target {
        let is_other = |member: &&Member| changed.is_none_or(|changed| changed.id != member.id);
        let mut members: Vec<&Member> =
            self.members.values().filter(is_other).chain(changed).collect();
        members.sort_unstable_by(|a, b| a.id.cmp(&b.id));
        let none = Roles::default();
        let candidates: Vec<Candidate<'_>> = members
            .iter()
            .map(|member| Candidate {
                process: &member.description.process_id,
                previous: self.targets.get(&member.id).unwrap_or(&none),
            })
            .collect();
        let targets = if topics.is_ready() {
            assignor::assign(&candidates, &topics.tasks, self.standbys(surroundings))
        } else {
            vec![Roles::default(); candidates.len()]
        };
        let mut own = Roles::default();
        for (member, target) in members.into_iter().zip(targets) {
            if changed.is_some_and(|changed| changed.id == member.id) {
                own.clone_from(&target);
            }
            if self.targets.get(&member.id) != Some(&target) {
                plan.records.push(StreamsRecord::Target(member.id.clone(), Some(target)));
            }
        }
        let assignment_timestamp = surroundings.wall_ms();
        let complete = TargetEpoch { assignment_epoch: epoch, assignment_timestamp };
        plan.records.push(StreamsRecord::TargetEpoch(Some(complete)));
        Target { epoch, tasks: own }
    }
}
