//! Share groups (KIP-932; `ShareGroup` and the share half of `GroupMetadataManager`). Members share
//! partitions, and each record is delivered to one member.
//!
//! Assignment works as in a [consumer group](crate::consumer), with two differences: there is no
//! revocation, so a member gets its full target immediately, and only partitions with initialized
//! [state](ShareStates) are assigned.

mod describe;
mod heartbeat;
mod leave;
mod member;
mod target;
#[cfg(test)]
mod tests;

pub(crate) use describe::GROUP_TYPE;
pub(crate) use heartbeat::check_request;

use std::collections::BTreeMap;

use barnabas_wire::Uuid;

use crate::assignment::Partitions;
use crate::cluster::Cluster;
use crate::context::GroupContext;
use crate::counts::Counts;
use crate::record::{ShareGroupEpoch, ShareRecord, TargetEpoch};
use crate::share_states::{ShareStates, subtract};
use crate::timers::{Timer, Timers};
use member::Member;

/// Sentinel start offset: the partition leader applies `share.auto.offset.reset`.
const UNINITIALIZED_OFFSET: i64 = -1;

/// The changes that an operation produces.
#[derive(Debug, Default)]
pub(crate) struct GroupUpdate {
    pub(crate) records: Vec<ShareRecord>,
    /// Partitions to initialize in the share coordinator.
    pub(crate) uninitialized: Partitions,
}

impl GroupUpdate {
    /// An update that changes only the state partition metadata.
    pub(crate) fn from_states(states: ShareStates) -> Self {
        Self { records: vec![ShareRecord::States(Some(states))], ..Self::default() }
    }
}

/// One share group.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    epoch: i32,
    metadata_hash: i64,
    target_epoch: i32,
    /// The wall-clock time at which the target assignment was computed.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    targets: BTreeMap<String, Partitions>,
    /// Subscriber count per topic.
    topics: Counts,
    states: ShareStates,
    /// The partition count of each topic when it was new to the group. Empty right after loading.
    original_partitions: BTreeMap<Uuid, i32>,
    /// When state initialization was last requested. `None` right after loading.
    initializing_since_ms: Option<i64>,
    /// The topics version at which the group was last found up to date. Cleared by any record.
    checked_topics_version: Option<i64>,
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
            targets: BTreeMap::new(),
            topics: Counts::default(),
            states: ShareStates::default(),
            original_partitions: BTreeMap::new(),
            initializing_since_ms: None,
            checked_topics_version: None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        self.topics.contains(topic)
    }

    pub(crate) fn epoch(&self) -> i32 {
        self.epoch
    }

    pub(crate) fn states(&self) -> &ShareStates {
        &self.states
    }

    /// The start offset of a partition without state. As in Apache Kafka 4.4, a partition that was
    /// added to one of the group's topics starts at 0, so that its first records are not skipped.
    pub(crate) fn initial_offset(&self, topic: Uuid, partition: i32) -> i64 {
        let is_added = self.original_partitions.get(&topic).is_none_or(|count| partition >= *count);
        if is_added { 0 } else { UNINITIALIZED_OFFSET }
    }

    /// Moves an empty group to its next epoch, and returns that epoch.
    pub(crate) fn skip_epoch(&self, changes: &mut GroupUpdate) -> i32 {
        let epoch = changes.bump_epoch(self.epoch, self.metadata_hash);
        changes.records.push(ShareRecord::TargetEpoch(Some(TargetEpoch::of_empty_group(epoch))));
        epoch
    }

    /// Applies the changes of an operation.
    pub(crate) fn execute(&mut self, changes: GroupUpdate, context: GroupContext<'_>) {
        let is_unchanged = changes.records.is_empty();
        if !changes.uninitialized.is_empty() {
            self.initializing_since_ms = Some(context.now_ms);
            let known = &self.states.initialized;
            let new = changes.uninitialized.keys().filter(|topic| !known.contains_key(*topic));
            let new = new.filter_map(|topic| context.cluster.topic(*topic));
            self.original_partitions.retain(|topic, _| self.states.names.contains_key(topic));
            self.original_partitions.extend(new.map(|topic| (topic.id, topic.partitions)));
        }
        for record in changes.records {
            self.apply(record);
        }
        if is_unchanged {
            self.checked_topics_version = Some(context.cluster.topics_version());
        }
    }

    /// Applies a new or replayed record.
    pub(crate) fn apply(&mut self, record: ShareRecord) {
        self.checked_topics_version = None;
        match record {
            ShareRecord::Member(id, None) => {
                if let Some(member) = self.members.remove(&id) {
                    member.topics().iter().for_each(|topic| self.topics.remove(topic));
                }
            }
            ShareRecord::Member(id, Some(mut subscription)) => {
                subscription.subscribed_topic_names.sort_unstable();
                subscription.subscribed_topic_names.dedup();
                let member = self.members.entry(id.clone()).or_insert_with(|| Member::new(&id));
                subscription.subscribed_topic_names.iter().for_each(|it| self.topics.add(it));
                member.topics().iter().for_each(|topic| self.topics.remove(topic));
                member.subscription = subscription;
            }
            ShareRecord::Group(value) => {
                let ShareGroupEpoch { epoch, metadata_hash } = value.unwrap_or_default();
                (self.epoch, self.metadata_hash) = (epoch, metadata_hash);
            }
            ShareRecord::TargetEpoch(value) => {
                let TargetEpoch { assignment_epoch, assignment_timestamp } =
                    value.unwrap_or_default();
                (self.target_epoch, self.target_since_ms) =
                    (assignment_epoch, assignment_timestamp);
            }
            ShareRecord::Target(id, None) => drop(self.targets.remove(&id)),
            ShareRecord::Target(id, Some(target)) => drop(self.targets.insert(id, target)),
            ShareRecord::Current(id, current) => {
                if current.is_some() || self.members.contains_key(&id) {
                    let member = self.members.entry(id.clone()).or_insert_with(|| Member::new(&id));
                    member.current = current.unwrap_or_default();
                }
            }
            ShareRecord::States(states) => self.states = states.unwrap_or_default(),
        }
    }

    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        self.members.keys().for_each(|member| timers.cancel(&self.session_timer(member)));
    }

    /// Starts all session timers after a load.
    pub(crate) fn start_timers(&self, context: GroupContext<'_>, timers: &mut Timers) {
        self.members.keys().for_each(|member| self.renew_session(member, context, timers));
    }

    /// Restarts the member's session timer.
    pub(crate) fn renew_session(
        &self,
        member: &str,
        context: GroupContext<'_>,
        timers: &mut Timers,
    ) {
        let group_override = context.cluster.group_config(&self.id, "share.session.timeout.ms");
        let timeout_ms = group_override.unwrap_or(context.config.share.session_timeout_ms);
        timers.schedule(self.session_timer(member), context.now_ms + i64::from(timeout_ms));
    }

    pub(crate) fn session_timer(&self, member: &str) -> Timer {
        Timer::Session { group: self.id.clone(), member: member.to_owned() }
    }

    /// The initialized partitions of `topics`.
    fn assignable(&self, topics: &Counts, cluster: &dyn Cluster) -> Partitions {
        let topics = topics.names().filter_map(|name| cluster.topic_by_name(name));
        let assignable = topics
            .filter_map(|topic| Some((topic.id, self.states.initialized.get(&topic.id)?.clone())));
        assignable.collect()
    }

    /// The uninitialized partitions of `topics`, except those requested within the retry interval.
    fn uninitialized(&self, topics: &Counts, context: GroupContext<'_>) -> Partitions {
        let retry_ms = context.config.share.initialize_retry_interval_ms;
        let is_waiting = self
            .initializing_since_ms
            .is_some_and(|since_ms| context.now_ms.saturating_sub(since_ms) < retry_ms);
        let topics = topics.names().filter_map(|name| context.cluster.topic_by_name(name));
        let all = topics.map(|topic| (topic.id, (0..topic.partitions).collect()));
        let mut uninitialized: Partitions = all.collect();
        subtract(&mut uninitialized, &self.states.initialized);
        if is_waiting {
            subtract(&mut uninitialized, &self.states.initializing);
        }
        uninitialized
    }
}
