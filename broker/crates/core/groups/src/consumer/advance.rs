//! What follows from what a member says: a new epoch of the group perhaps, a new target assignment,
//! and the next step of the member.

use super::patterns::PatternChange;
use super::{Group, Member, Plan};
use crate::assignment::Partitions;
use crate::error::GroupError;
use crate::record::{ConsumerRecord, GroupEpoch};
use crate::surroundings::Surroundings;
use crate::topics_hash::topics_hash;

/// A member before and after what it says now.
pub(super) struct Change {
    pub(super) before: Member,
    pub(super) after: Member,
    /// The static member whose place it takes.
    pub(super) replaces: Option<String>,
}

impl Group {
    /// Returns the member as it is afterwards. `owned` are the partitions that it says it has.
    pub(super) fn advance(
        &self,
        change: &Change,
        owned: Option<&Partitions>,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Result<Member, GroupError> {
        let (before, after) = (&change.before.subscription, &change.after.subscription);
        self.write_subscription(change, plan);
        let names_changed = before.subscribed_topic_names != after.subscribed_topic_names;
        let pattern = self.change_pattern(&change.before, &change.after, plan)?;
        plan.unmatched = self.unmatched(&change.before, &change.after, surroundings);
        let grows = names_changed || pattern == PatternChange::Matched;
        let epoch = self.next_epoch(change, grows, surroundings, plan);
        let target = self.target(change, epoch, surroundings, plan);
        let mut member = change.after.clone();
        let subscription_changed = names_changed || pattern != PatternChange::None;
        if subscription_changed || !member.current.has_reached(target.epoch) {
            let cluster = surroundings.cluster;
            let current = self.reconcile(&member, &target, owned, subscription_changed, cluster)?;
            if current != member.current {
                let record = ConsumerRecord::Current(member.id.clone(), Some(current.clone()));
                plan.records.push(record);
                member.current = current;
            }
        }
        Ok(member)
    }

    fn write_subscription(&self, change: &Change, plan: &mut Plan) {
        let Change { before, after, replaces } = change;
        let subscription =
            ConsumerRecord::Member(after.id.clone(), Some((*after.subscription).clone()));
        if let Some(replaced) = replaces {
            plan.remove_member(replaced);
            let target = self.targets.get(replaced).cloned().unwrap_or_default();
            plan.records.extend([
                subscription,
                ConsumerRecord::Target(after.id.clone(), Some(target)),
                ConsumerRecord::Current(after.id.clone(), Some(after.current.clone())),
            ]);
        } else if before.subscription != after.subscription || !self.members.contains_key(&after.id)
        {
            plan.records.push(subscription);
        }
    }

    /// The epoch of the group: a new one if it has to grow, or if topics have changed.
    fn next_epoch(
        &self,
        change: &Change,
        grows: bool,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> i32 {
        let version = surroundings.cluster.topics_version();
        if !grows && self.topics_version == Some(version) {
            return self.epoch;
        }
        let Change { before, after, .. } = change;
        let mut topics = self.topics.clone();
        for topic in &after.subscription.subscribed_topic_names {
            topics.add(topic);
        }
        for topic in &before.subscription.subscribed_topic_names {
            topics.remove(topic);
        }
        if let Some(pattern) = before.pattern()
            && after.pattern() != Some(pattern)
            && self.patterns.of(pattern) == 1
        {
            let matched = self.matched.get(pattern);
            matched.into_iter().flat_map(|it| &it.topics).for_each(|topic| topics.remove(topic));
        }
        plan.topics_version = Some(version);
        if self.has_topic_metadata {
            plan.records.push(ConsumerRecord::TopicMetadata(false));
        }
        let metadata_hash = topics_hash(&topics, surroundings.cluster);
        if !grows && metadata_hash == self.metadata_hash {
            return self.epoch;
        }
        plan.grow_epoch(self.epoch, metadata_hash)
    }
}

impl Plan {
    /// The group gets the epoch that follows `epoch`.
    pub(super) fn grow_epoch(&mut self, epoch: i32, metadata_hash: i64) -> i32 {
        let epoch = epoch.saturating_add(1);
        self.records.push(ConsumerRecord::Group(Some(GroupEpoch { epoch, metadata_hash })));
        epoch
    }

    pub(super) fn remove_member(&mut self, id: &str) {
        self.records.extend([
            ConsumerRecord::Current(id.to_owned(), None),
            ConsumerRecord::Target(id.to_owned(), None),
            ConsumerRecord::Member(id.to_owned(), None),
        ]);
    }
}
