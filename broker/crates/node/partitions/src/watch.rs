//! Notifies fetch sessions of changes to their idle partitions.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use barnabas_replication::{BrokerEpoch, NodeId, Partition, SessionPosition, SessionWatch};
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

/// Collects changes to a session's idle partitions.
#[derive(Debug, Default)]
pub struct Watch {
    changed: Mutex<Vec<SessionPosition>>,
    notify: Notify,
    /// When the session last fetched, monotonic ms. Partitions need it after the session's end.
    fetched_ms: Arc<AtomicI64>,
}

impl Watch {
    /// Records a fetch, which also applies to the session's idle partitions.
    pub fn fetched(&self, now_ms: i64) {
        self.fetched_ms.fetch_max(now_ms, Ordering::Relaxed);
    }

    /// Waits for a pending change.
    pub async fn changed(&self) {
        loop {
            // Register before checking, so that no notification is missed.
            let notified = self.notify.notified();
            if !self.positions().is_empty() {
                return;
            }
            notified.await;
        }
    }

    fn positions(&self) -> MutexGuard<'_, Vec<SessionPosition>> {
        self.changed.lock().unpoisoned()
    }
}

impl SessionWatch for Watch {
    fn take_changed(&self) -> Vec<SessionPosition> {
        std::mem::take(&mut *self.positions())
    }
}

/// A session for which a partition is idle.
#[derive(Debug)]
pub(super) struct Watcher {
    watch: Weak<Watch>,
    position: SessionPosition,
    follower: Option<(NodeId, BrokerEpoch)>,
    fetched_ms: Arc<AtomicI64>,
}

impl Watcher {
    pub(super) fn new(
        watch: &Arc<Watch>,
        position: SessionPosition,
        follower: Option<(NodeId, BrokerEpoch)>,
    ) -> Self {
        let fetched_ms = Arc::clone(&watch.fetched_ms);
        Self { watch: Arc::downgrade(watch), position, follower, fetched_ms }
    }

    /// Whether this watcher belongs to a live session other than that of `watch`.
    pub(super) fn is_for_other_session(&self, watch: &Arc<Watch>) -> bool {
        self.watch.upgrade().is_some_and(|current| !Arc::ptr_eq(&current, watch))
    }

    /// Notifies the session that the partition is no longer idle.
    pub(super) fn report_change(self) {
        if let Some(watch) = self.watch.upgrade() {
            watch.positions().push(self.position);
            watch.notify.notify_waiters();
        }
    }

    /// Credits the follower with the fetches that skipped this idle partition.
    pub(super) fn report_fetches(&self, core: &mut Partition) {
        if let Some(follower) = self.follower {
            core.follower_fetched_idle(follower, self.fetched_ms.load(Ordering::Relaxed));
        }
    }
}
