//! The memory that a node's state leaves free for requests and responses.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use barnabas_runtime::machine;
use tokio::time::Instant;

/// How long a measurement is used.
const SAMPLE_MS: u64 = 100;
/// The part of the free memory that each pool gets: requests, long lists, query responses and other
/// responses.
const SHARE_DIVISOR: usize = 4;
/// The part of the limit that never counts as free, for what no pool sees coming: the pages of the
/// executable, a zstd window, and a response that outgrows its reservation.
const RESERVE_DIVISOR: usize = 4;
const RESERVE_MAX: usize = 64 << 20;
/// The part of the limit that always counts as free, so that a full node still serves clients.
const FLOOR_DIVISOR: usize = 16;

/// Measures the free memory on demand. What the pools hold on the heap is not free either, so
/// their shares shrink as they fill, which leaves room to build responses and for the page cache.
#[derive(Debug)]
pub struct Headroom {
    /// The memory limit in bytes.
    pub limit: usize,
    resident: fn() -> Option<usize>,
    created: Instant,
    next_sample_ms: AtomicU64,
    free: AtomicUsize,
}

impl Headroom {
    /// The headroom of this process, if its memory limit is known.
    #[must_use]
    pub fn of_process() -> Option<Self> {
        machine::memory_bytes().map(|limit| Self::new(limit, machine::resident_bytes))
    }

    /// `resident` returns the bytes of the process that the kernel cannot reclaim.
    #[must_use]
    pub fn new(limit: usize, resident: fn() -> Option<usize>) -> Self {
        let (next_sample_ms, free) = (0.into(), limit.into());
        Self { limit, resident, created: Instant::now(), next_sample_ms, free }
    }

    /// The bytes that the process does not use, without the reserve.
    fn free(&self) -> usize {
        let now_ms = u64::try_from(self.created.elapsed().as_millis()).unwrap_or_default();
        if now_ms >= self.next_sample_ms.load(Ordering::Relaxed) {
            self.next_sample_ms.store(now_ms + SAMPLE_MS, Ordering::Relaxed);
            if let Some(resident) = (self.resident)() {
                let usable = self.limit - (self.limit / RESERVE_DIVISOR).min(RESERVE_MAX);
                self.free.store(usable.saturating_sub(resident), Ordering::Relaxed);
            }
        }
        self.free.load(Ordering::Relaxed).max(self.limit / FLOOR_DIVISOR)
    }

    /// The bytes that one pool may hold; never 0.
    pub fn share(&self) -> usize {
        (self.free() / SHARE_DIVISOR).max(1)
    }

    /// The bytes that one request may take.
    pub fn request_max(&self) -> usize {
        self.free() / 2
    }

    /// What `bytes` take from a pool of which only `usable` bytes may be filled. Its `capacity` is
    /// fixed, so requests weigh more instead.
    #[must_use]
    pub fn weigh(bytes: usize, capacity: usize, usable: usize) -> usize {
        usize::try_from(bytes as u128 * capacity as u128 / usable as u128).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn share_follows_the_resident_memory() {
        static RESIDENT: AtomicUsize = AtomicUsize::new(0);
        let headroom = Headroom::new(256, || Some(RESIDENT.load(Ordering::Relaxed)));
        for (resident, share) in [(16, 44), (156, 9), (300, 4), (56, 34)] {
            RESIDENT.store(resident, Ordering::Relaxed);
            tokio::time::advance(Duration::from_millis(SAMPLE_MS)).await;
            assert_eq!(headroom.share(), share);
        }
    }
}
