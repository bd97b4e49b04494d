//! The target assignment (`TargetAssignmentBuilder`).

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::{Group, Member, Plan};
use crate::assignment::Partitions;
use crate::assignors::ShareSubscriptions;
use crate::counts::Counts;
use crate::record::{ShareRecord, TargetEpoch};
use crate::surroundings::Surroundings;

/// What a member is to have, and the epoch that this is for.
pub(super) struct Target {
    pub(super) epoch: i32,
    pub(super) partitions: Partitions,
}

impl Group {
    /// The target of a member that changes. If the group has a newer epoch than its target
    /// assignment, a new one is computed for all: unless the last one is too recent.
    pub(super) fn target(
        &self,
        member: &Member,
        topics: &Counts,
        epoch: i32,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Target {
        let name = "share.assignment.interval.ms";
        let interval_ms = surroundings.cluster.group_config(&self.id, name);
        let interval_ms = interval_ms.unwrap_or(surroundings.config.share.assignment_interval_ms);
        if self.target_epoch >= epoch || !surroundings.may_assign(self.target_since_ms, interval_ms)
        {
            let partitions = self.targets.get(&member.id).cloned().unwrap_or_default();
            return Target { epoch: self.target_epoch, partitions };
        }
        let mut members: BTreeMap<&str, &Member> =
            self.members.iter().map(|(id, member)| (id.as_str(), member)).collect();
        members.insert(&member.id, member);
        let assigned = self.subscriptions(&members, topics, surroundings).assign();
        let mut partitions = Partitions::new();
        for (id, target) in members.into_keys().zip(assigned) {
            if id == member.id {
                partitions.clone_from(&target);
            }
            if self.targets.get(id) != Some(&target) {
                plan.records.push(ShareRecord::Target(id.to_owned(), Some(target)));
            }
        }
        let assignment_timestamp = surroundings.wall_ms();
        let complete = TargetEpoch { assignment_epoch: epoch, assignment_timestamp };
        plan.records.push(ShareRecord::TargetEpoch(Some(complete)));
        Target { epoch, partitions }
    }

    fn subscriptions(
        &self,
        members: &BTreeMap<&str, &Member>,
        topics: &Counts,
        surroundings: Surroundings<'_>,
    ) -> ShareSubscriptions<'_> {
        static NONE: Partitions = Partitions::new();
        let mut known = BTreeMap::<&[String], usize>::new();
        let mut sets: Vec<BTreeSet<Uuid>> = Vec::new();
        let mut subscribers = Vec::with_capacity(members.len());
        for (id, member) in members {
            let set = *known.entry(member.topics()).or_insert_with(|| {
                let names = member.topics().iter();
                let topics = names.filter_map(|name| surroundings.cluster.topic_named(name));
                sets.push(topics.map(|topic| topic.id).collect());
                sets.len() - 1
            });
            subscribers.push((set, self.targets.get(*id).unwrap_or(&NONE)));
        }
        let partitions = self.assignable(topics, surroundings.cluster);
        ShareSubscriptions { partitions, sets, members: subscribers }
    }
}
