//! The replica's side of a wait for records.
//!
//! The replication state can only be changed through a [`CoreMut`], which tells the watchers before
//! it unlocks. A reader starts to watch under the same lock, so no wake-up is lost.
//!
//! Lock order: the replication state, then a watch or the replica's delayed produces.

use std::ops::{Deref, DerefMut};
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_replication::{
    BrokerEpoch, FetchBound, Growth, LogEnds, NodeId, Partition, SessionPosition,
};
use barnabas_storage::Log;

use crate::wait_lists::WaitLists;
use crate::watch::{Inbox, WakeUps, Watch};

/// Unreplicated bytes up to which sending them to a follower is cheaper than waking a thread.
const RELAY_MAX_BYTES: u64 = 32 << 10;

/// How a reader watches a partition.
#[derive(Clone, Copy, Debug)]
pub struct Interest {
    /// What the partition reports.
    pub position: SessionPosition,
    /// How far the reader may read, unless its read has stopped at an open transaction.
    pub bound: FetchBound,
    /// Whether only the leader may serve the reader.
    pub leader_only: bool,
    /// The fetch offset, if the reader will skip the partition for as long as it is idle.
    pub idle_offset: Option<i64>,
    /// The reader, if it is a follower.
    pub follower: Option<(NodeId, BrokerEpoch)>,
}

impl Interest {
    /// The interest of a consumer on the leader that reads all its partitions after a wait.
    pub const COMMITTED: Self = Self {
        position: SessionPosition(0),
        bound: FetchBound::HighWatermark,
        leader_only: true,
        idle_offset: None,
        follower: None,
    };
}

/// The replication state, and the readers that have seen it.
#[derive(Debug)]
pub(super) struct Watched {
    pub(super) partition: Partition,
    /// Sorted by the id of the watch, with at most one for each.
    watchers: Vec<Watcher>,
}

#[derive(Debug)]
struct Watcher {
    inbox: Arc<Inbox>,
    position: SessionPosition,
    bound: FetchBound,
    /// Whether the position was reported. The reader then reads the partition and watches again.
    is_marked: bool,
    /// A follower whose fetches skip the partition.
    idle_follower: Option<(NodeId, BrokerEpoch)>,
}

impl Watched {
    pub(super) fn new(partition: Partition) -> Self {
        Self { partition, watchers: Vec::new() }
    }

    /// Reports `growth`, which happened since the read, and keeps reporting unless that wakes the
    /// reader. `None` stands for any other change.
    pub(super) fn watch(
        &mut self,
        watch: &Watch,
        interest: Interest,
        is_idle: bool,
        growth: Option<Growth>,
    ) -> WakeUps {
        let Interest { position, bound, follower, .. } = interest;
        let (inbox, idle_follower) = (Arc::clone(&watch.0), follower.filter(|_| is_idle));
        let mut watcher = Watcher { inbox, position, bound, is_marked: false, idle_follower };
        let mut wake_ups = WakeUps::default();
        if watcher.report(growth, &mut wake_ups) {
            self.put(watcher);
        }
        wake_ups
    }

    /// Frees the memory of readers that have left.
    pub(super) fn shrink(&mut self) {
        self.remove_closed();
        self.watchers.shrink_to_fit();
    }

    /// Whether a reader waits for the end of a transaction.
    pub(super) fn awaits_marker(&self) -> bool {
        self.watchers.iter().any(|it| it.bound == FetchBound::LastStable)
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.watchers.len()
    }

    /// Adds a watcher, or replaces that of the same watch.
    fn put(&mut self, watcher: Watcher) {
        let find = |watchers: &[Watcher]| {
            watchers.binary_search_by_key(&watcher.inbox.id, |other| other.inbox.id)
        };
        if let Ok(at) = find(&self.watchers) {
            let mut old = std::mem::replace(&mut self.watchers[at], watcher);
            let end_offset = self.partition.end_offset();
            old.report_fetches(&mut self.partition, end_offset);
            if old.position != self.watchers[at].position && !old.is_marked {
                // A repeated or superseded entry must not leave the other idle and unwatched.
                old.inbox.mark(old.position);
            }
            return;
        }
        if self.watchers.len() == self.watchers.capacity() {
            self.remove_closed();
            // Grow slowly at first, since most of many partitions have two or three readers.
            self.watchers.reserve_exact(1 + self.watchers.len() / 4);
        }
        let at = find(&self.watchers).unwrap_or_else(|at| at);
        self.watchers.insert(at, watcher);
    }

    fn remove_closed(&mut self) {
        let Self { partition, watchers } = self;
        let end_offset = partition.end_offset();
        for mut closed in watchers.extract_if(.., |watcher| watcher.inbox.is_closed()) {
            closed.report_fetches(partition, end_offset);
        }
    }
}

impl Watcher {
    /// Reports a growth, or with `None` any other change. Returns whether to keep watching.
    fn report(&mut self, growth: Option<Growth>, wake_ups: &mut WakeUps) -> bool {
        let bytes = match growth {
            Some(Growth::None) => return true,
            Some(Growth::HighWatermark) => {
                if !std::mem::replace(&mut self.is_marked, true) {
                    self.inbox.mark(self.position);
                }
                return !is_seeded(Bug::LoseWakeUp);
            }
            Some(Growth::Bytes(bytes)) => Some(bytes),
            None => None,
        };
        let was_marked = std::mem::replace(&mut self.is_marked, true);
        self.inbox.report((!was_marked).then_some(self.position), bytes, wake_ups)
    }

    /// Credits the follower with the fetches that skipped the partition at `end_offset`.
    fn report_fetches(&mut self, partition: &mut Partition, end_offset: i64) {
        if let Some(follower) = self.idle_follower.take() {
            let at_ms = self.inbox.fetched_ms.load(Ordering::Relaxed);
            partition.follower_fetched_idle(follower, end_offset, at_ms);
        }
    }
}

/// The locked replication state.
pub(super) struct Core<'a>(pub(super) MutexGuard<'a, Watched>);

impl Deref for Core<'_> {
    type Target = Partition;

    fn deref(&self) -> &Partition {
        &self.0.partition
    }
}

/// The replication state, locked for a change. When dropped, it passes a higher high watermark to
/// the log and the delayed produces, and reports moved ends to the watchers.
pub(super) struct CoreMut<'a> {
    log: &'a Log,
    produces: &'a WaitLists,
    state: MutexGuard<'a, Watched>,
    published: LogEnds,
    ends_watches: bool,
    /// Follows `state`, so that fetches wake after it is unlocked.
    wake_ups: WakeUps,
}

impl<'a> CoreMut<'a> {
    pub(super) fn new(
        state: MutexGuard<'a, Watched>,
        log: &'a Log,
        produces: &'a WaitLists,
    ) -> Self {
        let (published, wake_ups) = (state.partition.ends(), WakeUps::default());
        Self { log, produces, state, published, ends_watches: false, wake_ups }
    }

    /// Makes all readers read again, for a change other than a growth.
    pub(super) fn end_watches(&mut self) {
        self.ends_watches = true;
    }

    /// Unlocks, and leaves it to the caller when fetches wake.
    pub(super) fn into_wake_ups(mut self) -> WakeUps {
        self.publish();
        std::mem::take(&mut self.wake_ups)
    }

    fn publish(&mut self) {
        let after = self.state.partition.ends();
        let before = std::mem::replace(&mut self.published, after);
        let has_committed = after.high_watermark > before.high_watermark;
        let is_awaited = has_committed && self.state.awaits_marker();
        let Watched { partition, watchers } = &mut *self.state;
        let mut has_released = false;
        if has_committed {
            let unstable = is_awaited.then(|| self.log.first_unstable_offset());
            self.log.set_high_watermark(after.high_watermark);
            has_released = unstable.is_some_and(|it| it != self.log.first_unstable_offset());
            self.produces.settle_produces(|epoch, required| partition.ack(epoch, required));
        }
        let ends_watches = std::mem::take(&mut self.ends_watches)
            || after.end_offset < before.end_offset
            || after.high_watermark < before.high_watermark;
        if after == before && !ends_watches {
            return;
        }
        self.wake_ups.are_relayed = !has_committed && after.bytes.unreplicated() <= RELAY_MAX_BYTES;
        watchers.retain_mut(|watcher| {
            let must_read =
                ends_watches || (has_released && watcher.bound == FetchBound::LastStable);
            let growth = (!must_read).then(|| watcher.bound.growth(&before, &after));
            if !matches!(growth, Some(Growth::None | Growth::HighWatermark)) {
                watcher.report_fetches(partition, before.end_offset);
            }
            watcher.report(growth, &mut self.wake_ups)
        });
    }
}

impl Drop for CoreMut<'_> {
    fn drop(&mut self) {
        self.publish();
    }
}

impl Deref for CoreMut<'_> {
    type Target = Partition;

    fn deref(&self) -> &Partition {
        &self.state.partition
    }
}

impl DerefMut for CoreMut<'_> {
    fn deref_mut(&mut self) -> &mut Partition {
        &mut self.state.partition
    }
}
