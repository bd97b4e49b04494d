//! Share groups (KIP-932; `ShareGroup` and the share half of `GroupMetadataManager`): members share
//! partitions, and each record goes to one of them.
//!
//! The coordinator assigns as it does in a [consumer group](crate::consumer), with two differences.
//! Nobody has to give up a partition before others get it, so that a member has all of its target
//! at once. And only partitions with [state](ShareStates) are assigned.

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

use crate::assignment::Partitions;
use crate::cluster::Cluster;
use crate::counts::Counts;
use crate::record::{ShareGroupEpoch, ShareRecord, TargetEpoch};
use crate::share_states::{ShareStates, subtract};
use crate::surroundings::Surroundings;
use crate::timers::{Timer, Timers};
use member::Member;

/// What an operation changes.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) records: Vec<ShareRecord>,
    /// Partitions for whose state the share coordinator is to be asked.
    pub(crate) uninitialized: Partitions,
}

impl Plan {
    /// Only the partitions with state change.
    pub(crate) fn of_states(states: ShareStates) -> Self {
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
    /// When the target assignment was computed, by the clock on the wall.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    targets: BTreeMap<String, Partitions>,
    /// How many members name a topic.
    topics: Counts,
    states: ShareStates,
    /// When the share coordinator was last asked for state; not known after the log was loaded.
    initializing_since_ms: Option<i64>,
    /// The topics with which nothing is left to do, until something changes.
    settled_with: Option<i64>,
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
            targets: BTreeMap::new(),
            topics: Counts::default(),
            states: ShareStates::default(),
            initializing_since_ms: None,
            settled_with: None,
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

    /// Takes over what an operation changes.
    pub(crate) fn execute(&mut self, plan: Plan, surroundings: Surroundings<'_>) {
        let is_settled = plan.records.is_empty();
        if !plan.uninitialized.is_empty() {
            self.initializing_since_ms = Some(surroundings.now_ms);
        }
        for record in plan.records {
            self.apply(record);
        }
        if is_settled {
            self.settled_with = Some(surroundings.cluster.topics_version());
        }
    }

    /// Takes over a record, a new one or one from the log.
    pub(crate) fn apply(&mut self, record: ShareRecord) {
        self.settled_with = None;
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

    /// Cancels everything that would still happen to the group.
    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        self.members.keys().for_each(|member| timers.cancel(&self.session_timer(member)));
    }

    /// The coordinator has loaded the group: all sessions begin anew.
    pub(crate) fn start_timers(&self, surroundings: Surroundings<'_>, timers: &mut Timers) {
        self.members.keys().for_each(|member| self.keep_session(member, surroundings, timers));
    }

    /// A member was heard of.
    pub(crate) fn keep_session(
        &self,
        member: &str,
        surroundings: Surroundings<'_>,
        timers: &mut Timers,
    ) {
        let of_group = surroundings.cluster.group_config(&self.id, "share.session.timeout.ms");
        let timeout_ms = of_group.unwrap_or(surroundings.config.share.session_timeout_ms);
        timers.schedule(self.session_timer(member), surroundings.now_ms + i64::from(timeout_ms));
    }

    pub(crate) fn session_timer(&self, member: &str) -> Timer {
        Timer::Session { group: self.id.clone(), member: member.to_owned() }
    }

    /// Partitions that have state, of those topics.
    fn assignable(&self, topics: &Counts, cluster: &dyn Cluster) -> Partitions {
        let topics = topics.names().filter_map(|name| cluster.topic_named(name));
        let assignable = topics
            .filter_map(|topic| Some((topic.id, self.states.initialized.get(&topic.id)?.clone())));
        assignable.collect()
    }

    /// Partitions of those topics that have no state, nor were asked for lately.
    fn uninitialized(&self, topics: &Counts, surroundings: Surroundings<'_>) -> Partitions {
        let retry_ms = surroundings.config.share.initialize_retry_interval_ms;
        let is_waiting = self
            .initializing_since_ms
            .is_some_and(|since_ms| surroundings.now_ms.saturating_sub(since_ms) < retry_ms);
        let topics = topics.names().filter_map(|name| surroundings.cluster.topic_named(name));
        let all = topics.map(|topic| (topic.id, (0..topic.partitions).collect()));
        let mut uninitialized: Partitions = all.collect();
        subtract(&mut uninitialized, &self.states.initialized);
        if is_waiting {
            subtract(&mut uninitialized, &self.states.initializing);
        }
        uninitialized
    }
}
