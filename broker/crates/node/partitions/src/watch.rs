//! How a fetch session learns that one of its idle partitions has changed.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use barnabas_replication::{BrokerEpoch, LinePlace, NodeId, Partition, SessionWatch};
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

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
    pub(super) fn new(
        watch: &Arc<Watch>,
        place: LinePlace,
        follower: Option<(NodeId, BrokerEpoch)>,
    ) -> Self {
        let fetched_ms = Arc::clone(&watch.fetched_ms);
        Self { watch: Arc::downgrade(watch), place, follower, fetched_ms }
    }

    /// Whether its session still exists, and is not the one of `watch`.
    pub(super) fn is_of_another(&self, watch: &Arc<Watch>) -> bool {
        self.watch.upgrade().is_some_and(|own| !Arc::ptr_eq(&own, watch))
    }

    /// The session learns that the partition is no longer idle.
    pub(super) fn report_change(self) {
        if let Some(watch) = self.watch.upgrade() {
            watch.places().push(self.place);
            watch.notify.notify_waiters();
        }
    }

    /// The leader learns of the fetches that have passed over the partition.
    pub(super) fn report_fetches(&self, core: &mut Partition) {
        if let Some(follower) = self.follower {
            core.follower_fetched_idle(follower, self.fetched_ms.load(Ordering::Relaxed));
        }
    }
}
