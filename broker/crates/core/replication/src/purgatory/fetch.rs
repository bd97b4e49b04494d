//! Fetch requests that wait for bytes (`DelayedFetch`).

use super::WaitId;
use super::waits::{Waiting, Waits};
use crate::partition::ReadableBytes;

/// A delayed fetch. Fetches with an error, a diverging epoch or a preferred read replica must not
/// be delayed.
#[derive(Debug)]
pub struct FetchWait<K, T> {
    /// Time at which the fetch completes regardless of `min_bytes`.
    pub deadline_ms: i64,
    /// Bytes that end the wait, summed over the partitions.
    pub min_bytes: u64,
    /// The watched partitions.
    pub partitions: Vec<WaitingFetch<K>>,
    /// Handed back on completion.
    pub token: T,
}

/// One partition of a waiting fetch.
#[derive(Debug)]
pub struct WaitingFetch<K> {
    /// The key of the partition whose new records count towards `min_bytes`.
    pub partition: K,
    /// How far this fetch may read.
    pub bound: FetchBound,
    /// Bytes that the read found already.
    pub available: u64,
    /// The request's per-partition limit, which caps `available`.
    pub max_bytes: u64,
    /// [`crate::Partition::progress`] when it was read.
    pub seen: ReadableBytes,
}

/// How far a fetch may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchBound {
    /// A follower: to the log's end.
    LogEnd,
    /// A consumer: to the high watermark.
    HighWatermark,
    /// A follower that serves consumers: reads to the log end, and also completes when the high
    /// watermark moves.
    Both,
}

/// The waiting fetch requests of one broker.
#[derive(Debug)]
pub struct FetchPurgatory<K, T> {
    waits: Waits<K, FetchWait<K, T>>,
}

impl<K, T> Default for FetchPurgatory<K, T> {
    fn default() -> Self {
        Self { waits: Waits::default() }
    }
}

impl<K: Clone + Ord, T> FetchPurgatory<K, T> {
    /// Adds a delayed fetch.
    ///
    /// The caller must then call [`Self::progressed`] for every partition, so that bytes appended
    /// since the read are not missed.
    pub fn wait(&mut self, wait: FetchWait<K, T>) -> WaitId {
        self.waits.insert(wait)
    }

    /// Records newly readable bytes. Returns the requests that now have enough.
    pub fn progressed(&mut self, partition: &K, progress: ReadableBytes) -> Vec<T> {
        tokens(self.waits.take_if(partition, |wait| {
            for waiting in &mut wait.partitions {
                if waiting.partition == *partition {
                    waiting.progressed(progress);
                }
            }
            let available: u64 = wait.partitions.iter().map(|w| w.available.min(w.max_bytes)).sum();
            available >= wait.min_bytes
        }))
    }

    /// Completes all requests for a partition after a leader or epoch change, truncation, deletion
    /// or error.
    pub fn interrupted(&mut self, partition: &K) -> Vec<T> {
        tokens(self.waits.take_if(partition, |_| true))
    }

    /// Completes the expired requests.
    pub fn expire(&mut self, now_ms: i64) -> Vec<T> {
        tokens(self.waits.take_due(now_ms))
    }

    /// Removes the request of a disconnected client.
    pub fn cancel(&mut self, id: WaitId) -> Option<T> {
        self.waits.remove(id).map(|wait| wait.token)
    }

    /// The next time to call [`Self::expire`].
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.waits.next_deadline()
    }

    /// Number of delayed requests.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.waits.len()
    }
}

fn tokens<K, T>(finished: Vec<FetchWait<K, T>>) -> Vec<T> {
    finished.into_iter().map(|wait| wait.token).collect()
}

impl<K, T> Waiting<K> for FetchWait<K, T> {
    fn deadline_ms(&self) -> i64 {
        self.deadline_ms
    }

    fn partitions<'a>(&'a self) -> impl Iterator<Item = &'a K>
    where
        K: 'a,
    {
        self.partitions.iter().map(|waiting| &waiting.partition)
    }
}

impl<K> WaitingFetch<K> {
    fn progressed(&mut self, progress: ReadableBytes) {
        if self.bound == FetchBound::Both
            && progress.high_watermark_bytes > self.seen.high_watermark_bytes
        {
            self.available = u64::MAX;
        }
        let (before, after) = match self.bound {
            FetchBound::LogEnd | FetchBound::Both => {
                (self.seen.log_end_bytes, progress.log_end_bytes)
            }
            FetchBound::HighWatermark => {
                (self.seen.high_watermark_bytes, progress.high_watermark_bytes)
            }
        };
        // Progress reports may arrive out of order; ignore older ones.
        if after > before {
            self.available = self.available.saturating_add(after - before);
            self.seen = progress;
        }
    }
}
