//! How a fetch session learns that one of its idle partitions has changed.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use barnabas_replication::{BrokerEpoch, LinePlace, NodeId, Partition, SessionWatch};
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

use crate::{Read, Replica};

/// The changes of the idle partitions of one session.
#[derive(Debug, Default)]
pub struct Watch {
    changed: Mutex<Vec<LinePlace>>,
    notify: Notify,
    /// When the session last fetched, monotonic ms. Partitions need it after the session's end.
    fetched_ms: Arc<AtomicI64>,
}

impl Watch {
    /// The session fetches: that counts for its idle partitions, too.
    pub fn fetched(&self, now_ms: i64) {
        self.fetched_ms.fetch_max(now_ms, Ordering::Relaxed);
    }

    /// Waits until there is a change to be taken.
    pub async fn changed(&self) {
        loop {
            // From here on no change is missed.
            let notified = self.notify.notified();
            if !self.places().is_empty() {
                return;
            }
            notified.await;
        }
    }

    fn places(&self) -> MutexGuard<'_, Vec<LinePlace>> {
        self.changed.lock().unpoisoned()
    }
}

impl SessionWatch for Watch {
    fn take_changed(&self) -> Vec<LinePlace> {
        std::mem::take(&mut *self.places())
    }
}

/// A session for which a partition is idle.
#[derive(Debug)]
pub(super) struct Watcher {
    watch: Weak<Watch>,
    place: LinePlace,
    follower: Option<(NodeId, BrokerEpoch)>,
    fetched_ms: Arc<AtomicI64>,
}

impl Watcher {
    /// The leader learns of the fetches that have passed over the partition.
    fn report_fetches(&self, core: &mut Partition) {
        if let Some(follower) = self.follower {
            core.follower_fetched_idle(follower, self.fetched_ms.load(Ordering::Relaxed));
        }
    }
}

impl Replica {
    /// Has the next change reported, if the partition is idle for a reader at `offset` and still
    /// as it was `read`. Returns whether it is.
    pub fn watch(
        &self,
        (watch, place): (&Arc<Watch>, LinePlace),
        follower: Option<(NodeId, BrokerEpoch)>,
        offset: i64,
        read: &Read,
    ) -> bool {
        let mut core = self.core();
        let is_as_read = core.leader_epoch() == read.leader_epoch
            && (core.end_offset(), core.high_watermark()) == (read.end_offset, read.high_watermark)
            && self.log.start_offset() == read.log_start_offset;
        if !is_as_read || !core.is_idle_for(follower, offset) || self.is_offline() {
            return false;
        }
        let fetched_ms = Arc::clone(&watch.fetched_ms);
        let new = Watcher { watch: Arc::downgrade(watch), place, follower, fetched_ms };
        let mut watchers = self.watchers.lock().unpoisoned();
        // One for each session that exists, so that sessions which come and go leave nothing.
        watchers.retain(|known| {
            known.report_fetches(&mut core);
            known.watch.strong_count() > 0 && !known.watch.ptr_eq(&new.watch)
        });
        watchers.reserve_exact(1);
        watchers.push(new);
        true
    }

    /// The replication state, for a change that readers at the log's end have to see.
    pub(super) fn core_to_change(&self) -> MutexGuard<'_, Partition> {
        let mut core = self.core();
        self.end_watches(&mut core);
        core
    }

    /// Makes the partition active in all sessions. They read it when `core` is unlocked.
    pub(super) fn end_watches(&self, core: &mut Partition) {
        let watchers = std::mem::take(&mut *self.watchers.lock().unpoisoned());
        for watcher in watchers {
            watcher.report_fetches(core);
            if let Some(watch) = watcher.watch.upgrade() {
                watch.places().push(watcher.place);
                watch.notify.notify_waiters();
            }
        }
    }
}
