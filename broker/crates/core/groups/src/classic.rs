//! Classic groups (`ClassicGroup` and the classic half of `GroupMetadataManager`). Members join,
//! the leader computes the assignment, and the coordinator distributes it.

mod describe;
mod join;
mod leave;
mod member;
mod persist;
mod protocol;
mod rebalance;
mod replacement;
mod response;
mod session;
mod sync;
#[cfg(test)]
mod tests;
mod upgrade;

pub(crate) use describe::GROUP_TYPE;
pub(crate) use join::{JoinAttempt, MEMBER_ID_REQUIRED_SINCE, NAME_MAX_BYTES, check_sizes};
pub(crate) use response::{join_error, sync_error};

use std::collections::{BTreeMap, BTreeSet};

use crate::committed_offset::Expiry;
use crate::config::Config;
use crate::error::GroupError;
use crate::events::Events;
use crate::output::{GroupOutput, Reply};
use crate::timers::{Timer, Timers};
use member::Member;
use rebalance::InitialDelay;

/// Coordinator state passed to the methods of a group.
pub(crate) struct Context<'a> {
    pub(crate) config: &'a Config,
    pub(crate) timers: &'a mut Timers,
    pub(crate) events: &'a mut Events,
    pub(crate) output: &'a mut GroupOutput,
    pub(crate) now_ms: i64,
}

impl Context<'_> {
    /// The wall-clock time, for timestamps in records.
    pub(crate) fn wall_ms(&self) -> i64 {
        self.now_ms + self.config.wall_ahead_ms
    }
}

/// The state of a classic group. Dead groups are removed, so there is no `Dead` state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClassicState {
    /// No members, but possibly committed offsets.
    Empty,
    /// Waiting for members to join.
    PreparingRebalance,
    /// Waiting for the leader's assignment.
    CompletingRebalance,
    /// Every member has its assignment.
    Stable,
}

/// One classic group.
///
/// Invariants: `leader` is a member exactly when there are members; `static_members` maps to
/// members; in state Empty there are no members.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    state: ClassicState,
    previous: ClassicState,
    since_ms: Option<i64>,
    generation: i32,
    protocol_type: Option<String>,
    protocol: Option<String>,
    leader: Option<String>,
    members: BTreeMap<String, Member>,
    static_members: BTreeMap<String, String>,
    /// Ids returned with MEMBER_ID_REQUIRED whose members have not joined yet.
    pending_joins: BTreeSet<String>,
    /// Members that have not synced in this generation yet.
    pending_syncs: BTreeSet<String>,
    initial_delay: Option<InitialDelay>,
    subscribed_topics: Option<BTreeSet<String>>,
}

impl Group {
    /// A group without members.
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            state: ClassicState::Empty,
            previous: ClassicState::Empty,
            since_ms: None,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            pending_joins: BTreeSet::new(),
            pending_syncs: BTreeSet::new(),
            initial_delay: None,
            subscribed_topics: None,
        }
    }

    /// Validates the member id, instance id and generation of an OffsetCommit.
    pub(crate) fn check_commit(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(), GroupError> {
        // The admin client and consumers that assign partitions themselves.
        if generation < 0 && self.state == ClassicState::Empty {
            return Ok(());
        }
        if generation >= 0 || !member_id.is_empty() || instance_id.is_some() {
            self.check_member(member_id, instance_id)?;
            self.check_generation(generation)?;
        } else if self.state != ClassicState::Empty {
            return Err(GroupError::UnknownMemberId);
        }
        if self.state == ClassicState::CompletingRebalance {
            return Err(GroupError::RebalanceInProgress);
        }
        Ok(())
    }

    /// Validates the member id, instance id and generation of a TxnOffsetCommit. Old clients omit
    /// them.
    pub(crate) fn check_transactional_commit(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(), GroupError> {
        let has_member_info = generation >= 0 || !member_id.is_empty() || instance_id.is_some();
        if !has_member_info || (generation < 0 && self.state == ClassicState::Empty) {
            return Ok(());
        }
        self.check_member(member_id, instance_id)?;
        self.check_generation(generation)
    }

    pub(crate) fn check_delete(&self) -> Result<(), GroupError> {
        if self.state == ClassicState::Empty { Ok(()) } else { Err(GroupError::NonEmptyGroup) }
    }

    pub(crate) fn check_offset_delete(&self) -> Result<(), GroupError> {
        if self.state == ClassicState::Empty || self.is_consumer() {
            return Ok(());
        }
        Err(GroupError::NonEmptyGroup)
    }

    /// Whether the group consumes the topic; assumed when its subscriptions cannot be read.
    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        match &self.subscribed_topics {
            Some(topics) => topics.contains(topic),
            None => self.is_consumer() && self.state != ClassicState::Empty,
        }
    }

    pub(crate) fn topic_names(&self) -> impl Iterator<Item = &str> {
        self.subscribed_topics.iter().flatten().map(String::as_str)
    }

    pub(crate) fn offset_expiry(&self) -> Expiry {
        if self.protocol_type.is_none() {
            return Expiry::SinceCommit;
        }
        match self.state {
            ClassicState::Empty => self.since_ms.map_or(Expiry::SinceCommit, Expiry::Since),
            ClassicState::Stable if self.is_consumer() && self.subscribed_topics.is_some() => {
                Expiry::SinceCommit
            }
            _ => Expiry::Never,
        }
    }

    /// Whether the group has neither members nor pending members.
    pub(crate) fn is_unused(&self) -> bool {
        self.state == ClassicState::Empty && self.pending_joins.is_empty()
    }

    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        timers.cancel(&self.join_timer());
        timers.cancel(&self.sync_timer());
        for member in self.members.keys().chain(&self.pending_joins) {
            timers.cancel(&self.session_timer(member));
        }
    }

    /// Fails all pending JoinGroup and SyncGroup requests with `error`.
    pub(crate) fn fail_waiting(&mut self, error: GroupError, output: &mut GroupOutput) {
        for member in self.members.values_mut() {
            if let Some(ticket) = member.joining.take() {
                output.replies.push((ticket, Reply::Join(join_error(error, &member.id))));
            }
            if let Some(ticket) = member.syncing.take() {
                output.replies.push((ticket, Reply::Sync(sync_error(error))));
            }
        }
    }

    fn is_consumer(&self) -> bool {
        self.protocol_type.as_deref() == Some(protocol::CONSUMER)
    }

    fn is_leader(&self, member_id: &str) -> bool {
        self.leader.as_deref() == Some(member_id)
    }

    fn transition(&mut self, state: ClassicState, wall_ms: i64) {
        self.previous = self.state;
        self.state = state;
        self.since_ms = Some(wall_ms);
        if state != ClassicState::PreparingRebalance {
            self.initial_delay = None;
        }
    }

    /// Checks that the member is in the group and, if static, has not been replaced.
    fn check_member(&self, member_id: &str, instance_id: Option<&str>) -> Result<(), GroupError> {
        if let Some(instance_id) = instance_id {
            match self.static_members.get(instance_id) {
                None => return Err(GroupError::UnknownMemberId),
                Some(current_id) if current_id != member_id => {
                    return Err(GroupError::FencedInstanceId);
                }
                Some(_) => {}
            }
        }
        if self.members.contains_key(member_id) { Ok(()) } else { Err(GroupError::UnknownMemberId) }
    }

    fn check_generation(&self, generation: i32) -> Result<(), GroupError> {
        if generation == self.generation { Ok(()) } else { Err(GroupError::IllegalGeneration) }
    }

    fn add(&mut self, member: Member) {
        if self.members.is_empty() {
            self.protocol_type = Some(member.protocol_type.clone());
        }
        if self.leader.is_none() {
            self.leader = Some(member.id.clone());
        }
        if let Some(instance_id) = &member.instance_id {
            self.static_members.insert(instance_id.clone(), member.id.clone());
        }
        self.pending_joins.remove(&member.id);
        self.members.insert(member.id.clone(), member);
    }

    /// Removes a member or pending member. Its pending requests fail with UNKNOWN_MEMBER_ID.
    fn remove(&mut self, member_id: &str, context: &mut Context<'_>) {
        context.timers.cancel(&self.session_timer(member_id));
        self.pending_joins.remove(member_id);
        self.pending_syncs.remove(member_id);
        let Some(member) = self.members.remove(member_id) else { return };
        if let Some(instance_id) = &member.instance_id {
            self.static_members.remove(instance_id);
        }
        if self.is_leader(member_id) {
            self.leader = self.members.keys().next().cloned();
        }
        let error = GroupError::UnknownMemberId;
        if let Some(ticket) = member.joining {
            context.output.replies.push((ticket, Reply::Join(join_error(error, ""))));
        }
        if let Some(ticket) = member.syncing {
            context.output.replies.push((ticket, Reply::Sync(sync_error(error))));
        }
    }

    fn join_timer(&self) -> Timer {
        Timer::Join { group: self.id.clone() }
    }

    fn sync_timer(&self) -> Timer {
        Timer::Sync { group: self.id.clone() }
    }

    fn session_timer(&self, member_id: &str) -> Timer {
        Timer::Session { group: self.id.clone(), member: member_id.to_owned() }
    }
}

impl ClassicState {
    /// Kafka's name of the state.
    fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}
