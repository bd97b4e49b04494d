//! Locks a replica's replication state, and lets readers watch it.

#[cfg(test)]
mod tests;

use barnabas_replication::{FetchBound, Partition};
use barnabas_runtime::Unpoisoned;

use crate::watchers::{Core, CoreMut, Interest};
use crate::{ReadResult, Replica, Watch};

impl Replica {
    /// Reports to `watch` what has changed since `read`, or else the next change. Returns whether
    /// the partition is idle: reading it again would change nothing until that report.
    pub fn watch(&self, watch: &Watch, interest: Interest, read: &ReadResult) -> bool {
        let Interest { bound, leader_only, idle_offset, follower, .. } = interest;
        // An idle watch outlives its request, and the next one may have another isolation level.
        let awaits_marker = read.awaits_marker && idle_offset.is_none();
        let bound = if awaits_marker { FetchBound::LastStable } else { bound };
        let mut state = self.core.lock().unpoisoned();
        let core = &state.partition;
        let can_serve = self.can_serve(core, leader_only);
        let is_idle = can_serve
            && idle_offset.is_some_and(|offset| core.is_idle_for(follower, offset))
            && self.is_unchanged_since(core, read);
        let is_released = awaits_marker && self.has_released(core, read);
        let growth = (can_serve && !is_released).then(|| bound.growth(&read.ends, &core.ends()));
        let wake_ups = state.watch(watch, Interest { bound, ..interest }, is_idle, growth);
        drop((state, wake_ups));
        is_idle
    }

    /// Whether another read would return the same as `read`, which found no records.
    #[must_use]
    pub fn is_unchanged(&self, read: &ReadResult, leader_only: bool) -> bool {
        let core = self.core();
        self.can_serve(&core, leader_only) && self.is_unchanged_since(&core, read)
    }

    /// Whether a reader of this leader waits behind a transaction although none is open.
    #[must_use]
    pub fn has_stranded_reader(&self) -> bool {
        let core = self.core();
        core.0.awaits_marker() && core.is_leader() && self.log.first_unstable_offset().is_none()
    }

    fn can_serve(&self, core: &Partition, leader_only: bool) -> bool {
        (core.is_leader() || !leader_only) && !self.is_retired() && !self.is_offline()
    }

    fn is_unchanged_since(&self, core: &Partition, read: &ReadResult) -> bool {
        core.leader_epoch() == read.leader_epoch
            && core.ends() == read.ends
            && core.removal_bound() == read.removal_bound
            && self.log.start_offset() == read.log_start_offset
            && !self.has_released(core, read)
    }

    /// Whether the transaction at which `read` stopped no longer holds the last stable offset.
    fn has_released(&self, core: &Partition, read: &ReadResult) -> bool {
        read.awaits_marker && self.bounds(core).last_stable != read.last_stable_offset
    }

    pub(super) fn core(&self) -> Core<'_> {
        Core(self.core.lock().unpoisoned())
    }

    pub(super) fn core_mut(&self) -> CoreMut<'_> {
        CoreMut::new(self.core.lock().unpoisoned(), &self.log, &self.waits)
    }

    /// Locks the replication state for a change that all readers must see.
    pub(super) fn lock_and_notify(&self) -> CoreMut<'_> {
        let mut core = self.core_mut();
        core.end_watches();
        core
    }

    /// Frees the memory of readers and produces that have left.
    pub(super) fn shrink_waits(&self) {
        self.waits.shrink();
        self.core.lock().unpoisoned().shrink();
    }
}
