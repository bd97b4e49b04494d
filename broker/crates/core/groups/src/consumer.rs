//! Consumer groups (KIP-848; `ConsumerGroup` and the consumer half of `GroupMetadataManager`). The
//! coordinator computes assignments and reconciles each member through heartbeats.
//!
//! * The **group epoch** is bumped when members, subscriptions or topics change.
//! * The **target assignment** is the desired assignment of each member for an epoch.
//! * A member's **current assignment** converges on the target: the member first revokes
//!   partitions, then receives those that other members have released. The **member epoch** tracks
//!   this progress.
//!
//! Operations do not mutate the group. They return a [`GroupUpdate`], whose records are applied
//! only if all of them can be written, through the same code as log replay.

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
pub(crate) use heartbeat::{HeartbeatInput, STATIC_LEAVE_EPOCH, check_request};
pub(crate) use member::Member;

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_wire::Uuid;

use crate::assignment::{CurrentAssignment, MemberState, Partitions};
use crate::context::GroupContext;
use crate::counts::Counts;
use crate::record::{ConsumerRecord, GroupEpoch, MatchedTopics, TargetEpoch};
use crate::timers::{Timer, Timers};

/// The changes that an operation produces.
#[derive(Debug, Default)]
pub(crate) struct GroupUpdate {
    pub(crate) records: Vec<ConsumerRecord>,
    /// The topics version that the group epoch now reflects.
    topics_version: Option<i64>,
    /// Patterns that the caller must resolve against all topic names.
    pub(crate) unmatched: Vec<String>,
    /// The topics version against which all patterns were resolved.
    matched_version: Option<i64>,
}

/// A consumer group.
///
/// Invariants: `static_members` maps to members; `owners` contains the partitions of all members;
/// `topics` and `patterns` count their subscriptions.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    epoch: i32,
    metadata_hash: i64,
    target_epoch: i32,
    /// The wall-clock time at which the target assignment was computed.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    static_members: BTreeMap<String, String>,
    targets: BTreeMap<String, Partitions>,
    owners: BTreeMap<(Uuid, i32), Arc<str>>,
    /// Reference count per topic: members subscribed by name, plus matching patterns.
    topics: Counts,
    /// Subscriber count per pattern.
    patterns: Counts,
    matched: BTreeMap<String, MatchedTopics>,
    /// Whether the log contains the legacy topic metadata record of older coordinators.
    has_topic_metadata: bool,
    /// The topics version that the epoch reflects. `None` right after loading.
    topics_version: Option<i64>,
    /// When pattern resolution was last requested.
    matching_since_ms: Option<i64>,
    /// The time and topics version of the last resolution of all patterns.
    matched_at: Option<(i64, i64)>,
}

impl Group {
    /// A group without members.
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            epoch: 1,
            metadata_hash: 0,
            // The assignment of the first epoch is empty and needs no computation.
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

    pub(crate) fn topic_names(&self) -> impl Iterator<Item = &str> {
        self.topics.names()
    }

    /// Applies the changes of an operation.
    pub(crate) fn execute(&mut self, changes: GroupUpdate, context: GroupContext<'_>) {
        self.topics_version = changes.topics_version.or(self.topics_version);
        let now_ms = context.now_ms;
        if !changes.unmatched.is_empty() {
            self.matching_since_ms = Some(now_ms);
        }
        if let Some(version) = changes.matched_version {
            self.matched_at = Some((now_ms, version));
        }
        for record in changes.records {
            self.apply(record);
        }
    }

    /// Applies a new or replayed record.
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

    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        for member in self.members.keys() {
            timers.cancel(&self.session_timer(member));
            timers.cancel(&self.rebalance_timer(member));
        }
    }

    /// Starts the timers of all members after a load or an upgrade from a classic group.
    pub(crate) fn start_timers(&self, context: GroupContext<'_>, timers: &mut Timers) {
        for member in self.members.values() {
            self.renew_session(member, context, timers);
            self.update_rebalance_timer(member, context, timers);
        }
    }

    /// Restarts the member's session timer.
    pub(crate) fn renew_session(
        &self,
        member: &Member,
        context: GroupContext<'_>,
        timers: &mut Timers,
    ) {
        let timeout_ms = member.session_timeout_ms().unwrap_or_else(|| {
            let group_override =
                context.cluster.group_config(&self.id, "consumer.session.timeout.ms");
            group_override.unwrap_or(context.config.consumer.session_timeout_ms)
        });
        let deadline = context.now_ms + i64::from(timeout_ms);
        timers.schedule(self.session_timer(&member.id), deadline);
    }

    /// Starts the rebalance timer if the member must revoke partitions, and cancels it otherwise.
    /// The timer of a classic member starts when it is required to rejoin.
    pub(crate) fn update_rebalance_timer(
        &self,
        member: &Member,
        context: GroupContext<'_>,
        timers: &mut Timers,
    ) {
        if member.is_classic() {
            return;
        }
        if member.current.state == MemberState::UnrevokedPartitions {
            let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms.max(0));
            let deadline = context.now_ms + timeout_ms;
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
        // A replacement static member may already own the instance id and the partitions.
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
