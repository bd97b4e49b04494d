//! The target assignment (`TargetAssignmentBuilder`).

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::{Group, GroupUpdate, Member};
use crate::assignment::Partitions;
use crate::assignors::ShareSubscriptions;
use crate::context::GroupContext;
use crate::counts::Counts;
use crate::record::{ShareRecord, TargetEpoch};

/// A member's target partitions and their assignment epoch.
pub(super) struct MemberTarget {
    pub(super) epoch: i32,
    pub(super) partitions: Partitions,
}

impl Group {
    /// Returns the target of the updated member. If the group epoch is ahead, recomputes the
    /// targets of all members, at most once per assignment interval.
    pub(super) fn target(
        &self,
        member: &Member,
        topics: &Counts,
        epoch: i32,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> MemberTarget {
        let name = "share.assignment.interval.ms";
        let interval_ms = context.cluster.group_config(&self.id, name);
        let interval_ms = interval_ms.unwrap_or(context.config.share.assignment_interval_ms);
        if self.target_epoch >= epoch || !context.may_assign(self.target_since_ms, interval_ms) {
            let partitions = self.targets.get(&member.id).cloned().unwrap_or_default();
            return MemberTarget { epoch: self.target_epoch, partitions };
        }
        let mut members: BTreeMap<&str, &Member> =
            self.members.iter().map(|(id, member)| (id.as_str(), member)).collect();
        members.insert(&member.id, member);
        let assigned = self.subscriptions(&members, topics, context).assign();
        let mut partitions = Partitions::new();
        for (id, target) in members.into_keys().zip(assigned) {
            if id == member.id {
                partitions.clone_from(&target);
            }
            if self.targets.get(id) != Some(&target) {
                changes.records.push(ShareRecord::Target(id.to_owned(), Some(target)));
            }
        }
        let assignment_timestamp = context.wall_ms();
        let target_epoch = TargetEpoch { assignment_epoch: epoch, assignment_timestamp };
        changes.records.push(ShareRecord::TargetEpoch(Some(target_epoch)));
        MemberTarget { epoch, partitions }
    }

    fn subscriptions(
        &self,
        members: &BTreeMap<&str, &Member>,
        topics: &Counts,
        context: GroupContext<'_>,
    ) -> ShareSubscriptions<'_> {
        static NONE: Partitions = Partitions::new();
        let mut set_indexes = BTreeMap::<&[String], usize>::new();
        let mut sets: Vec<BTreeSet<Uuid>> = Vec::new();
        let mut subscribers = Vec::with_capacity(members.len());
        for (id, member) in members {
            let set = *set_indexes.entry(member.topics()).or_insert_with(|| {
                let names = member.topics().iter();
                let topics = names.filter_map(|name| context.cluster.topic_by_name(name));
                sets.push(topics.map(|topic| topic.id).collect());
                sets.len() - 1
            });
            subscribers.push((set, self.targets.get(*id).unwrap_or(&NONE)));
        }
        let partitions = self.assignable(topics, context.cluster);
        ShareSubscriptions { partitions, sets, members: subscribers }
    }
}
