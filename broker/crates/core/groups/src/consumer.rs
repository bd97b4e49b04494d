//! Consumer groups (KIP-848; `ConsumerGroup` and the consumer half of `GroupMetadataManager`): the
//! coordinator assigns the partitions, and leads each member to its assignment by heartbeats.
//!
//! * The **group epoch** grows when members, subscriptions or topics change.
//! * The **target assignment** says what each member is to have in an epoch.
//! * The **current assignment** of a member follows it: first the member gives up what it is not to
//!   keep, then it gets what others have given up. Its **member epoch** shows how far it is.
//!
//! An operation on a group changes nothing. It returns a [`Plan`], whose records the group takes
//! over when all of them can be written: as it does when it reads them from the log.

mod advance;
mod classic_member;
mod commit;
mod describe;
mod downgrade;
mod heartbeat;
mod leave;
mod member;
mod patterns;
mod reconcile;
mod target;
#[cfg(test)]
mod tests;

pub(crate) use describe::GROUP_TYPE;
pub(crate) use heartbeat::{Beat, LEAVES_FOR_NOW, check_request};
pub(crate) use member::Member;

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_wire::Uuid;

use crate::assignment::{CurrentAssignment, MemberState, Partitions};
use crate::counts::Counts;
use crate::record::{ConsumerRecord, GroupEpoch, MatchedTopics, TargetEpoch};
use crate::surroundings::Surroundings;
use crate::timers::{Timer, Timers};

/// What an operation changes.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) records: Vec<ConsumerRecord>,
    /// The topics that the epoch of the group now takes into account.
    topics_version: Option<i64>,
    /// Patterns that the caller has to match with the names of all topics.
    pub(crate) unmatched: Vec<String>,
    /// The topics that all patterns were matched with.
    matched_version: Option<i64>,
}

/// One consumer group.
///
/// Invariants: `static_members` maps to members; `owners` has the partitions of all members, and
/// `topics` and `patterns` count what they are subscribed to.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    epoch: i32,
    metadata_hash: i64,
    target_epoch: i32,
    /// When the target assignment was computed, by the clock on the wall.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    static_members: BTreeMap<String, String>,
    targets: BTreeMap<String, Partitions>,
    owners: BTreeMap<(Uuid, i32), Arc<str>>,
    /// How many members name a topic, and how many patterns match it.
    topics: Counts,
    /// How many members are subscribed to a pattern.
    patterns: Counts,
    matched: BTreeMap<String, MatchedTopics>,
    /// The log has a record that only older coordinators need.
    has_topic_metadata: bool,
    /// The topics that the epoch takes into account; not known after the log was loaded.
    topics_version: Option<i64>,
    /// When the patterns were last given out to be matched.
    matching_since_ms: Option<i64>,
    /// When all of them were last matched, and with which topics.
    matched_at: Option<(i64, i64)>,
}

impl Group {
    /// A group without members.
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            epoch: 1,
            metadata_hash: 0,
            // Nobody has anything in the first epoch: there is nothing to compute.
            target_epoch: 1,
            target_since_ms: 0,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            targets: BTreeMap::new(),
            owners: BTreeMap::new(),
            topics: Counts::default(),
            patterns: Counts::default(),
            matched: BTreeMap::new(),
            has_topic_metadata: false,
            topics_version: None,
            matching_since_ms: None,
            matched_at: None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        self.topics.contains(topic)
    }

    /// Takes over what an operation changes.
    pub(crate) fn execute(&mut self, plan: Plan, surroundings: Surroundings<'_>) {
        self.topics_version = plan.topics_version.or(self.topics_version);
        let now_ms = surroundings.now_ms;
        if !plan.unmatched.is_empty() {
            self.matching_since_ms = Some(now_ms);
        }
        if let Some(version) = plan.matched_version {
            self.matched_at = Some((now_ms, version));
        }
        for record in plan.records {
            self.apply(record);
        }
    }

    /// Takes over a record, a new one or one from the log.
    pub(crate) fn apply(&mut self, record: ConsumerRecord) {
        match record {
            ConsumerRecord::Group(value) => {
                let GroupEpoch { epoch, metadata_hash } = value.unwrap_or_default();
                (self.epoch, self.metadata_hash) = (epoch, metadata_hash);
            }
            ConsumerRecord::TopicMetadata(exists) => self.has_topic_metadata = exists,
            ConsumerRecord::Member(id, None) => drop(self.remove(&id)),
            ConsumerRecord::Member(id, Some(mut subscription)) => {
                subscription.subscribed_topic_names.sort_unstable();
                subscription.subscribed_topic_names.dedup();
                self.update(&id, |member| *member.subscription = subscription);
            }
            ConsumerRecord::TargetEpoch(value) => {
                let TargetEpoch { assignment_epoch, assignment_timestamp } =
                    value.unwrap_or_default();
                (self.target_epoch, self.target_since_ms) =
                    (assignment_epoch, assignment_timestamp);
            }
            ConsumerRecord::Target(id, None) => drop(self.targets.remove(&id)),
            ConsumerRecord::Target(id, Some(target)) => drop(self.targets.insert(id, target)),
            ConsumerRecord::Current(id, None) => {
                if self.members.contains_key(&id) {
                    self.update(&id, |member| member.current = CurrentAssignment::default());
                }
            }
            ConsumerRecord::Current(id, Some(current)) => {
                self.update(&id, |member| member.current = current);
            }
            ConsumerRecord::Pattern(pattern, matched) => self.set_matched(pattern, matched),
        }
    }

    /// Cancels everything that would still happen to the group.
    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        for member in self.members.keys() {
            timers.cancel(&self.session_timer(member));
            timers.cancel(&self.rebalance_timer(member));
        }
    }

    /// The coordinator has loaded the group, or made it of a classic one: all sessions begin anew.
    pub(crate) fn start_timers(&self, surroundings: Surroundings<'_>, timers: &mut Timers) {
        for member in self.members.values() {
            self.keep_session(member, surroundings, timers);
            self.watch_revocation(member, surroundings, timers);
        }
    }

    /// A member was heard of.
    pub(crate) fn keep_session(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
        timers: &mut Timers,
    ) {
        let timeout_ms = member.session_timeout_ms().unwrap_or_else(|| {
            let of_group =
                surroundings.cluster.group_config(&self.id, "consumer.session.timeout.ms");
            of_group.unwrap_or(surroundings.config.consumer.session_timeout_ms)
        });
        let deadline = surroundings.now_ms + i64::from(timeout_ms);
        timers.schedule(self.session_timer(&member.id), deadline);
    }

    /// Gives a member that has to give up partitions so much time. Those with the classic protocol
    /// are watched when they are asked to join again.
    pub(crate) fn watch_revocation(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
        timers: &mut Timers,
    ) {
        if member.is_classic() {
            return;
        }
        if member.current.state == MemberState::UnrevokedPartitions {
            let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms.max(0));
            let deadline = surroundings.now_ms + timeout_ms;
            timers.schedule(self.rebalance_timer(&member.id), deadline);
        } else {
            timers.cancel(&self.rebalance_timer(&member.id));
        }
    }

    pub(crate) fn member(&self, id: &str) -> Option<&Member> {
        self.members.get(id)
    }

    pub(crate) fn session_timer(&self, member: &str) -> Timer {
        Timer::Session { group: self.id.clone(), member: member.to_owned() }
    }

    pub(crate) fn rebalance_timer(&self, member: &str) -> Timer {
        Timer::Rebalance { group: self.id.clone(), member: member.to_owned() }
    }

    fn set_matched(&mut self, pattern: String, matched: Option<MatchedTopics>) {
        let before = match matched {
            Some(matched) => {
                matched.topics.iter().for_each(|topic| self.topics.add(topic));
                self.matched.insert(pattern, matched)
            }
            None => self.matched.remove(&pattern),
        };
        for topic in before.into_iter().flat_map(|before| before.topics) {
            self.topics.remove(&topic);
        }
    }

    fn update(&mut self, id: &str, change: impl FnOnce(&mut Member)) {
        let mut member = self.remove(id).unwrap_or_else(|| Member::new(id));
        change(&mut member);
        let subscription = &member.subscription;
        subscription.subscribed_topic_names.iter().for_each(|topic| self.topics.add(topic));
        if let Some(pattern) = member.pattern() {
            self.patterns.add(pattern);
        }
        if let Some(instance_id) = &subscription.instance_id {
            self.static_members.insert(instance_id.clone(), id.to_owned());
        }
        let owner: Arc<str> = Arc::from(id);
        for partition in member.current.partitions() {
            self.owners.insert(partition, Arc::clone(&owner));
        }
        self.members.insert(id.to_owned(), member);
    }

    fn remove(&mut self, id: &str) -> Option<Member> {
        let member = self.members.remove(id)?;
        let subscription = &member.subscription;
        subscription.subscribed_topic_names.iter().for_each(|topic| self.topics.remove(topic));
        if let Some(pattern) = member.pattern() {
            self.patterns.remove(pattern);
        }
        // Another member may have the place of a static one by now, and its partitions.
        if let Some(instance_id) = &subscription.instance_id
            && self.static_members.get(instance_id).is_some_and(|owner| owner == id)
        {
            self.static_members.remove(instance_id);
        }
        for partition in member.current.partitions() {
            if self.owners.get(&partition).is_some_and(|owner| **owner == *id) {
                self.owners.remove(&partition);
            }
        }
        Some(member)
    }
}
