//! The groups of one `__consumer_offsets` partition.

mod admin;
mod census;
mod consumer;
mod offsets;
mod replay;
mod requests;
mod share;
#[cfg(test)]
mod simulation;
mod streams;
#[cfg(test)]
mod tests;

pub use census::{Census, Progress};
pub use consumer::MemberHeartbeat;
pub use offsets::GroupOffsets;
pub use share::{InitialStates, ShareHeartbeat};
pub use streams::StreamsHeartbeat;

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};

use crate::classic::{self, Context};
use crate::cluster::{Cluster, NoCluster};
use crate::config::Config;
use crate::error::GroupError;
use crate::events::Events;
use crate::group::Group;
use crate::offsets::Offsets;
use crate::step::Step;
use crate::timers::{Timer, Timers};

/// Groups that one coordinator keeps; a new one is refused with COORDINATOR_NOT_AVAILABLE.
pub const GROUPS_MAX: usize = 100_000;

/// The state of one `__consumer_offsets` partition. First every record of the log is
/// [replayed](Coordinator::replay), then [`Coordinator::loaded`] starts the timers.
#[derive(Debug)]
pub struct Coordinator {
    config: Config,
    cluster: Arc<dyn Cluster>,
    groups: BTreeMap<String, Group>,
    offsets: Offsets,
    timers: Timers,
    events: Events,
}

impl Coordinator {
    /// A coordinator without groups.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            cluster: Arc::new(NoCluster),
            groups: BTreeMap::new(),
            offsets: Offsets::default(),
            timers: Timers::default(),
            events: Events::default(),
        }
    }

    /// The log has been replayed: members get a whole session to be heard of again.
    pub fn loaded(&mut self, now_ms: i64, step: &mut Step) {
        self.offsets.loaded();
        self.schedule_expiry(now_ms);
        for name in self.group_names() {
            if let Ok((group, mut context)) = self.classic_and_context(&name, now_ms, step) {
                group.loaded(&mut context);
            }
            self.start_consumer_timers(&name, now_ms);
            self.start_share_timers(&name, now_ms);
            self.start_streams_timers(&name, now_ms);
        }
    }

    /// Which topics the coordinator knows of, see [`Cluster::topics_version`].
    #[must_use]
    pub fn topics_version(&self) -> i64 {
        self.cluster.topics_version()
    }

    /// The cluster has changed, or is known for the first time.
    pub fn set_cluster(&mut self, cluster: Arc<dyn Cluster>) {
        self.cluster = cluster;
    }

    /// The records of all steps so far are in the log, which ends at `end_offset` and is committed
    /// below `high_watermark`.
    pub fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        self.offsets.appended(end_offset, high_watermark);
    }

    /// This broker is the coordinator no longer: waiting requests are answered.
    #[must_use]
    pub fn unload(mut self) -> Step {
        let mut step = Step::default();
        for group in self.groups.values_mut() {
            group.fail_waiting(GroupError::NotCoordinator, &mut step);
        }
        step
    }

    /// When [`Self::expire`] has something to do.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.timers.next()
    }

    /// Runs the timers that are due.
    pub fn expire(&mut self, now_ms: i64, step: &mut Step) {
        while let Some(timer) = self.timers.pop_due(now_ms) {
            match timer {
                Timer::ExpireOffsets => self.expire_offsets(now_ms, step),
                Timer::Assign { group } => self.assign_streams_group(&group, now_ms, step),
                Timer::Rebalance { group, member } | Timer::Session { group, member }
                    if self.is_streams_group(&group) =>
                {
                    self.remove_streams_member(&group, &member, now_ms, step);
                }
                Timer::Join { group } => {
                    self.with_classic(&group, now_ms, step, classic::Group::join_expired);
                }
                Timer::Sync { group } => {
                    self.with_classic(&group, now_ms, step, classic::Group::sync_expired);
                }
                Timer::Rebalance { group, member } => {
                    self.remove_consumer_members(&group, &[member], now_ms, step);
                }
                Timer::Session { .. } if is_seeded(Bug::KeepSilentMembers) => {}
                Timer::Session { group, member } if self.is_consumer_group(&group) => {
                    self.remove_consumer_members(&group, &[member], now_ms, step);
                }
                Timer::Session { group, member } if self.is_share_group(&group) => {
                    // If the member has left already, nothing is to be done.
                    let _ = self.remove_share_member(&group, &member, now_ms, step);
                }
                Timer::Session { group, member } => {
                    self.with_classic(&group, now_ms, step, |group, context| {
                        group.session_expired(&member, context);
                    });
                }
            }
        }
    }

    /// The log takes records of up to `bytes`: what a group writes about itself may not be larger.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.config.record_max_bytes = bytes;
    }

    /// The clock on the wall is ahead of the time that calls are given, by so much.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.config.wall_ahead_ms = ahead_ms;
    }

    /// How many groups there are.
    #[must_use]
    pub fn groups_len(&self) -> usize {
        self.groups.len()
    }

    /// How many committed offsets there are.
    #[must_use]
    pub fn offsets_len(&self) -> usize {
        self.offsets.len()
    }

    pub(crate) fn config(&self) -> &Config {
        &self.config
    }

    pub(crate) fn offsets(&self) -> &Offsets {
        &self.offsets
    }

    pub(crate) fn offsets_mut(&mut self) -> &mut Offsets {
        &mut self.offsets
    }

    pub(crate) fn events_mut(&mut self) -> &mut Events {
        &mut self.events
    }

    pub(crate) fn schedule_expiry(&mut self, now_ms: i64) {
        let next = now_ms.saturating_add(self.config.offsets_retention_check_interval_ms);
        self.timers.schedule(Timer::ExpireOffsets, next);
    }

    pub(crate) fn group_names(&self) -> Vec<String> {
        self.groups.keys().cloned().collect()
    }

    pub(crate) fn forget_group(&mut self, name: &str) {
        self.groups.remove(name);
    }

    pub(crate) fn group(&self, name: &str) -> Option<&Group> {
        self.groups.get(name)
    }

    pub(crate) fn group_and_timers(
        &mut self,
        name: &str,
    ) -> Result<(&Group, &mut Timers), GroupError> {
        let group = self.groups.get(name).ok_or(GroupError::GroupIdNotFound)?;
        Ok((group, &mut self.timers))
    }

    pub(crate) fn group_and_offsets(&mut self, name: &str) -> Option<(&Group, &mut Offsets)> {
        Some((self.groups.get(name)?, &mut self.offsets))
    }

    /// For the requests of members of a classic group: nobody else is a member that it knows.
    pub(crate) fn classic_and_context<'a>(
        &'a mut self,
        name: &str,
        now_ms: i64,
        step: &'a mut Step,
    ) -> Result<(&'a mut classic::Group, Context<'a>), GroupError> {
        let group = self.groups.get_mut(name).and_then(Group::as_classic_mut);
        let group = group.ok_or(GroupError::UnknownMemberId)?;
        let context = Context {
            config: &self.config,
            timers: &mut self.timers,
            events: &mut self.events,
            step,
            now_ms,
        };
        Ok((group, context))
    }

    /// A group for offsets without members; it lives in memory only until it has offsets.
    pub(crate) fn create_simple_group(&mut self, name: &str) -> Result<(), GroupError> {
        self.check_room(name)?;
        self.groups.insert(name.to_owned(), Group::Classic(classic::Group::new(name)));
        Ok(())
    }

    pub(crate) fn check_room(&self, name: &str) -> Result<(), GroupError> {
        if name.len() > classic::NAME_MAX_BYTES {
            return Err(GroupError::InvalidGroupId);
        }
        if self.groups.len() >= GROUPS_MAX {
            return Err(GroupError::CoordinatorNotAvailable);
        }
        Ok(())
    }

    fn with_classic(
        &mut self,
        name: &str,
        now_ms: i64,
        step: &mut Step,
        run: impl FnOnce(&mut classic::Group, &mut Context<'_>),
    ) {
        if let Ok((group, mut context)) = self.classic_and_context(name, now_ms, step) {
            run(group, &mut context);
        }
    }
}
