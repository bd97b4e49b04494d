//! Members that leave, or are removed because nothing was heard of them.

use super::{Group, Plan};
use crate::error::GroupError;
use crate::record::ShareRecord;
use crate::surroundings::Surroundings;
use crate::topics_hash::topics_hash;

impl Group {
    /// Removes a member; the next heartbeats share what it had.
    pub(crate) fn remove_member(
        &self,
        id: &str,
        surroundings: Surroundings<'_>,
    ) -> Result<Plan, GroupError> {
        let member = self.members.get(id).ok_or(GroupError::UnknownMemberId)?;
        let mut plan = Plan::default();
        plan.remove_member(id);
        let mut topics = self.topics.clone();
        member.topics().iter().for_each(|topic| topics.remove(topic));
        plan.grow_epoch(self.epoch, topics_hash(&topics, surroundings.cluster));
        Ok(plan)
    }

    /// Takes the group out of the log.
    pub(crate) fn tombstones(&self) -> Vec<ShareRecord> {
        let mut plan = Plan::default();
        self.members.keys().for_each(|member| plan.remove_member(member));
        plan.records.extend([
            ShareRecord::TargetEpoch(None),
            ShareRecord::States(None),
            ShareRecord::Group(None),
        ]);
        plan.records
    }
}

impl Plan {
    fn remove_member(&mut self, id: &str) {
        self.records.extend([
            ShareRecord::Current(id.to_owned(), None),
            ShareRecord::Target(id.to_owned(), None),
            ShareRecord::Member(id.to_owned(), None),
        ]);
    }
}
