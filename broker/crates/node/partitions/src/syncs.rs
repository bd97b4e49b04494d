//! The replicas of a log directory that wait for a sync, and their unsynced bytes.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::PartitionKey;

/// A topic that opted out of durable acknowledgements is synced this long after an append.
const RELAXED_DELAY: Duration = Duration::from_secs(1);
/// Producers wait while a log directory has more unsynced bytes.
const UNSYNCED_BYTES_MAX: u64 = 64 << 20;
/// The bytes of topics that opted out count only this fraction, since they wait for their sync.
const RELAXED_SHARE: u64 = 16;

/// What the request threads share with the thread that runs a directory's rounds.
#[derive(Debug, Default)]
pub(super) struct Syncs {
    queue: Mutex<Queue>,
    /// Starts a round.
    pub(super) wake: Notify,
    /// Notified whenever a round or a sync has ended.
    pub(super) progress: Notify,
    unsynced_bytes: AtomicU64,
    /// The last progress, while a sync is running.
    busy_since: Mutex<Option<Instant>>,
    is_stopping: AtomicBool,
    /// Held while rounds may run.
    pub(super) running: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug, Default)]
struct Queue {
    due: Vec<PartitionKey>,
    relaxed: Vec<PartitionKey>,
    /// When `relaxed` becomes due.
    deadline: Option<Instant>,
}

/// Starts a round when dropped. Hold it until all appends of a request are done, so that they share
/// the round.
#[derive(Debug, Default)]
pub struct RoundStart(Option<Arc<Syncs>>);

/// Bytes that count as unsynced until this is dropped.
#[derive(Debug)]
pub(super) struct UnsyncedBytes {
    pub(super) syncs: Arc<Syncs>,
    pub(super) bytes: u64,
}

impl Syncs {
    pub(super) fn push_due(self: &Arc<Self>, key: PartitionKey) -> RoundStart {
        self.queue.lock().unpoisoned().due.push(key);
        RoundStart(Some(Arc::clone(self)))
    }

    pub(super) fn push_relaxed(&self, key: PartitionKey) {
        let mut queue = self.queue.lock().unpoisoned();
        queue.relaxed.push(key);
        if queue.deadline.is_none() {
            queue.deadline = Some(Instant::now() + RELAXED_DELAY);
            self.wake.notify_one();
        }
    }

    /// Moves the replicas that are due to `keys`. Returns when others become due.
    pub(super) fn take_due(&self, keys: &mut Vec<PartitionKey>) -> Option<Instant> {
        let mut queue = self.queue.lock().unpoisoned();
        keys.append(&mut queue.due);
        if queue.deadline.take_if(|deadline| *deadline <= Instant::now()).is_some() {
            keys.append(&mut queue.relaxed);
        }
        queue.deadline
    }

    /// Counts appended bytes. Returns the amount to release after their sync.
    pub(super) fn add_bytes(&self, bytes: u64, is_durable: bool) -> u64 {
        let counted = if is_durable { bytes } else { bytes / RELAXED_SHARE };
        self.unsynced_bytes.fetch_add(counted, Ordering::Relaxed);
        counted
    }

    /// Whether every sync should start at once, before producers have to wait.
    pub(super) fn is_pressing(&self) -> bool {
        self.unsynced_bytes.load(Ordering::Relaxed) > UNSYNCED_BYTES_MAX / 4
    }

    /// Whether producers must wait. Topics that opted out wait first, so that they cannot keep the
    /// others out.
    pub(super) fn is_backlogged(&self, is_durable: bool) -> bool {
        let limit = if is_durable { UNSYNCED_BYTES_MAX } else { UNSYNCED_BYTES_MAX / 2 };
        self.unsynced_bytes.load(Ordering::Relaxed) > limit
    }

    /// Records progress. `is_busy` says whether a sync is running from now on.
    pub(super) fn set_busy(&self, is_busy: bool) {
        *self.busy_since.lock().unpoisoned() = is_busy.then(Instant::now);
    }

    /// How long a running sync has made no progress.
    pub(super) fn waiting_time(&self) -> Option<Duration> {
        self.busy_since.lock().unpoisoned().map(|since| since.elapsed())
    }

    pub(super) fn stop(&self) {
        self.is_stopping.store(true, Ordering::Release);
        self.wake.notify_one();
        self.progress.notify_waiters();
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }
}

impl Drop for RoundStart {
    fn drop(&mut self) {
        if let Some(syncs) = &self.0 {
            syncs.wake.notify_one();
        }
    }
}

impl Drop for UnsyncedBytes {
    fn drop(&mut self) {
        let before = self.syncs.unsynced_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        if before > UNSYNCED_BYTES_MAX / 2 {
            self.syncs.progress.notify_waiters();
        }
    }
}
