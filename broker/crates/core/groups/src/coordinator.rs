//! The groups of one `__consumer_offsets` partition.

mod admin;
mod consumer;
mod link;
mod offsets;
mod replay;
mod requests;
mod share;
#[cfg(test)]
mod simulation;
mod stats;
mod streams;
#[cfg(test)]
mod tests;

pub use consumer::MemberHeartbeat;
pub use link::{SourceOffset, SyncError};
pub use offsets::GroupOffsets;
pub use share::{InitialStates, ShareHeartbeat};
pub use stats::{GroupProgress, GroupStats};
pub use streams::StreamsHeartbeat;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};

use crate::classic::{self, Context};
use crate::cluster::{Cluster, NoCluster};
use crate::config::Config;
use crate::error::GroupError;
use crate::events::Events;
use crate::group::Group;
use crate::offsets::{Offsets, RetainedOffsets};
use crate::output::GroupOutput;
use crate::timers::{Timer, Timers};

/// Maximum number of groups per coordinator. Further groups are rejected with
/// COORDINATOR_NOT_AVAILABLE.
pub const GROUPS_MAX: usize = 100_000;

/// The state of one `__consumer_offsets` partition. First every record of the log is
/// [replayed](Coordinator::replay), then [`Coordinator::loaded`] starts the timers.
#[derive(Debug)]
pub struct Coordinator {
    config: Config,
    cluster: Arc<dyn Cluster>,
    groups: BTreeMap<String, Group>,
    /// The names of the share groups, so that a topic deletion visits no other group.
    share_names: BTreeSet<String>,
    offsets: Offsets,
    /// See [`Self::standalone_commit_ms`]. Has only names of `groups`.
    standalone_commits: BTreeMap<String, i64>,
    retained: RetainedOffsets,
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
            share_names: BTreeSet::new(),
            offsets: Offsets::default(),
            standalone_commits: BTreeMap::new(),
            retained: RetainedOffsets::default(),
            timers: Timers::default(),
            events: Events::default(),
        }
    }

    /// Starts the timers after log replay. Every member gets a full session timeout.
    pub fn loaded(&mut self, now_ms: i64, output: &mut GroupOutput) {
        self.offsets.loaded();
        self.schedule_expiry(now_ms);
        for name in self.group_names() {
            if let Ok((group, mut context)) = self.classic_and_context(&name, now_ms, output) {
                group.on_loaded(&mut context);
            }
            self.start_consumer_timers(&name, now_ms);
            self.start_share_timers(&name, now_ms);
            self.start_streams_timers(&name, now_ms);
        }
    }

    /// The version of the coordinator's topic metadata; see [`Cluster::topics_version`].
    #[must_use]
    pub fn topics_version(&self) -> i64 {
        self.cluster.topics_version()
    }

    /// Replaces the cluster metadata snapshot.
    pub fn set_cluster(&mut self, cluster: Arc<dyn Cluster>) {
        self.cluster = cluster;
    }

    /// Notes that all records so far have been appended. The log ends at `end_offset` and is
    /// committed below `high_watermark`.
    pub fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        self.offsets.appended(end_offset, high_watermark);
    }

    /// Resigns as coordinator. Pending requests fail with NOT_COORDINATOR.
    #[must_use]
    pub fn unload(mut self) -> GroupOutput {
        let mut output = GroupOutput::default();
        for group in self.groups.values_mut() {
            group.fail_waiting(GroupError::NotCoordinator, &mut output);
        }
        output
    }

    /// The time at which [`Self::expire`] must next be called.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.timers.next()
    }

    /// Runs the timers that are due.
    pub fn expire(&mut self, now_ms: i64, output: &mut GroupOutput) {
        while let Some(timer) = self.timers.pop_due(now_ms) {
            match timer {
                Timer::ExpireOffsets => self.expire_offsets(now_ms, output),
                Timer::Assign { group } => self.assign_streams_group(&group, now_ms, output),
                Timer::Rebalance { group, member } | Timer::Session { group, member }
                    if self.is_streams_group(&group) =>
                {
                    self.remove_streams_member(&group, &member, now_ms, output);
                }
                Timer::Join { group } => {
                    self.with_classic(&group, now_ms, output, classic::Group::join_expired);
                }
                Timer::Sync { group } => {
                    self.with_classic(&group, now_ms, output, classic::Group::sync_expired);
                }
                Timer::Rebalance { group, member } => {
                    self.remove_consumer_members(&group, &[member], now_ms, output);
                }
                Timer::Session { .. } if is_seeded(Bug::KeepSilentMembers) => {}
                Timer::Session { group, member } if self.is_consumer_group(&group) => {
                    self.remove_consumer_members(&group, &[member], now_ms, output);
                }
                Timer::Session { group, member } if self.is_share_group(&group) => {
                    // The member may have left already.
                    let _ = self.remove_share_member(&group, &member, now_ms, output);
                }
                Timer::Session { group, member } => {
                    self.with_classic(&group, now_ms, output, |group, context| {
                        group.session_expired(&member, context);
                    });
                }
            }
        }
    }

    /// Sets the maximum size of a group's records to the log's limit.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.config.record_max_bytes = bytes;
    }

    /// Sets the offset of the wall clock from the monotonic `now_ms`.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.config.wall_ahead_ms = ahead_ms;
    }

    /// The number of groups.
    #[must_use]
    pub fn groups_len(&self) -> usize {
        self.groups.len()
    }

    /// The number of committed offsets.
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

    pub(crate) fn remove_group(&mut self, name: &str) {
        self.groups.remove(name);
        self.share_names.remove(name);
        self.standalone_commits.remove(name);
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

    /// Looks up a classic group for a member's request. Fails with UNKNOWN_MEMBER_ID if there is
    /// none.
    pub(crate) fn classic_and_context<'a>(
        &'a mut self,
        name: &str,
        now_ms: i64,
        output: &'a mut GroupOutput,
    ) -> Result<(&'a mut classic::Group, Context<'a>), GroupError> {
        let group = self.groups.get_mut(name).and_then(Group::as_classic_mut);
        let group = group.ok_or(GroupError::UnknownMemberId)?;
        let context = Context {
            config: &self.config,
            timers: &mut self.timers,
            events: &mut self.events,
            output,
            now_ms,
        };
        Ok((group, context))
    }

    /// Creates a group for offset commits without members. Only its offsets are persisted.
    pub(crate) fn create_simple_group(&mut self, name: &str) -> Result<(), GroupError> {
        self.check_capacity(name)?;
        self.groups.insert(name.to_owned(), Group::Classic(classic::Group::new(name)));
        Ok(())
    }

    pub(crate) fn check_capacity(&self, name: &str) -> Result<(), GroupError> {
        if name.len() > classic::NAME_MAX_BYTES {
            return Err(GroupError::InvalidGroupId);
        }
        if self.groups.len() >= GROUPS_MAX {
            return Err(GroupError::CoordinatorNotAvailable);
        }
        if !self.cluster.admits_group(name, self.groups.len(), &|it| self.count_prefixed(it)) {
            return Err(GroupError::TenantLimitReached);
        }
        Ok(())
    }

    fn with_classic(
        &mut self,
        name: &str,
        now_ms: i64,
        output: &mut GroupOutput,
        run: impl FnOnce(&mut classic::Group, &mut Context<'_>),
    ) {
        if let Ok((group, mut context)) = self.classic_and_context(name, now_ms, output) {
            run(group, &mut context);
        }
    }
}
