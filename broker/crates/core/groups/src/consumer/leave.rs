//! Members that leave, or are removed because nothing was heard of them.

use std::collections::{BTreeMap, BTreeSet};

use super::heartbeat::LEAVES_FOR_NOW;
use super::{Group, Plan};
use crate::assignment::{MemberState, OwnedPartitions};
use crate::error::GroupError;
use crate::record::ConsumerRecord;
use crate::surroundings::Surroundings;
use crate::topics_hash::topics_hash;

impl Group {
    /// The member that a request is from. A static one may have been replaced.
    pub(crate) fn find_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<&str, GroupError> {
        if let Some(instance_id) = instance_id {
            let holder = self.static_members.get(instance_id);
            let holder = holder.ok_or(GroupError::UnknownMemberId)?;
            if holder != member_id {
                return Err(GroupError::FencedInstanceId);
            }
        }
        let (id, _) = self.members.get_key_value(member_id).ok_or(GroupError::UnknownMemberId)?;
        Ok(id)
    }

    /// The member that a LeaveGroup is about: an administrator may name a static one by its
    /// instance id only.
    pub(crate) fn find_leaving(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<&str, GroupError> {
        match instance_id.filter(|_| member_id.is_empty()) {
            Some(instance_id) => {
                let holder = self.static_members.get(instance_id);
                holder.map(String::as_str).ok_or(GroupError::UnknownMemberId)
            }
            None => self.find_member(member_id, instance_id),
        }
    }

    /// A static member leaves and will be back: nobody gets its partitions until its session ends.
    pub(crate) fn leave_for_now(&self, member_id: &str, plan: &mut Plan) {
        let Some(member) = self.members.get(member_id) else { return };
        let mut current = member.current.clone();
        current.epoch = LEAVES_FOR_NOW;
        // It has nothing more to give up, and no time for that which could end before its session.
        current.state = MemberState::Stable;
        current.revoking = OwnedPartitions::new();
        // Its successor may commit offsets from its first epoch on.
        current.assigned.values_mut().flat_map(BTreeMap::values_mut).for_each(|since| *since = 0);
        plan.records.push(ConsumerRecord::Current(member_id.to_owned(), Some(current)));
    }

    /// Removes members; the next heartbeats share what they had.
    pub(crate) fn remove_members(&self, ids: &[String], surroundings: Surroundings<'_>) -> Plan {
        let mut plan = Plan::default();
        let mut topics = self.topics.clone();
        let mut patterns = BTreeMap::<&str, usize>::new();
        // A request may name one by its id and by its instance id.
        let ids: BTreeSet<&String> = ids.iter().collect();
        for member in ids.into_iter().filter_map(|id| self.members.get(id)) {
            plan.remove_member(&member.id);
            for topic in &member.subscription.subscribed_topic_names {
                topics.remove(topic);
            }
            if let Some(pattern) = member.pattern() {
                *patterns.entry(pattern).or_default() += 1;
            }
        }
        for (pattern, members) in patterns {
            if self.forget_pattern(pattern, members, &mut plan) {
                let matched = self.matched.get(pattern);
                let names = matched.into_iter().flat_map(|matched| &matched.topics);
                names.for_each(|topic| topics.remove(topic));
            }
        }
        if !plan.records.is_empty() {
            plan.grow_epoch(self.epoch, topics_hash(&topics, surroundings.cluster));
        }
        plan
    }

    /// Takes the group out of the log.
    pub(crate) fn tombstones(&self) -> Vec<ConsumerRecord> {
        let mut plan = Plan::default();
        let members: BTreeSet<&String> = self.members.keys().chain(self.targets.keys()).collect();
        members.into_iter().for_each(|member| plan.remove_member(member));
        let patterns = self.matched.keys();
        plan.records.extend(patterns.map(|pattern| ConsumerRecord::Pattern(pattern.clone(), None)));
        plan.records.extend([
            ConsumerRecord::TargetEpoch(None),
            ConsumerRecord::TopicMetadata(false),
            ConsumerRecord::Group(None),
        ]);
        plan.records
    }
}
