//! Tracks the writes that request threads make to one disk, and limits them while it is slow.

use std::sync::atomic::{AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::handoff::{self, SLOW};
use crate::{Unpoisoned, backpressure};

/// Requests that may block a thread each on a slow disk.
const TURNS: u32 = 4;
/// Consecutive slow writes that make a disk slow. A single one may only have been preempted.
const SLOW_STREAK: u32 = 2;
/// A write that takes this long is stalled, not just slow.
const STALLED: Duration = Duration::from_millis(300);
const SHARDS: usize = 64;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// This thread's index in [`DiskWrites::shards`].
    static SHARD: usize = THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS;
}

/// The running writes of one log directory.
#[derive(Debug)]
pub struct DiskWrites {
    shards: Box<[Shard]>,
    /// The origin of all times in nanoseconds.
    created: Instant,
    /// The time before which no running write can be slow.
    fast_until_ns: AtomicU64,
    /// Consecutive slow writes, up to [`SLOW_STREAK`].
    streak: AtomicU32,
    turns: Arc<Semaphore>,
}

/// The start times of running writes, usually of one thread. Has its own cache lines.
#[derive(Debug)]
#[repr(align(128))]
struct Shard {
    running_ns: Mutex<Vec<u64>>,
    /// The minimum of `running_ns`, or `u64::MAX`. Other threads read this without the lock.
    oldest_ns: AtomicU64,
}

struct RunningWrite<'a> {
    writes: &'a DiskWrites,
    shard: &'a Shard,
    started: Instant,
}

impl Default for DiskWrites {
    fn default() -> Self {
        barnabas_disk::set_contention_hook(handoff::wait_for_lock);
        Self {
            shards: std::iter::repeat_with(Shard::new).take(SHARDS).collect(),
            created: Instant::now(),
            fast_until_ns: AtomicU64::new(0),
            streak: AtomicU32::new(0),
            turns: Arc::new(Semaphore::new(TURNS as usize)),
        }
    }
}

impl DiskWrites {
    /// Runs `write` on this thread. The thread's other tasks move to another thread if the disk is
    /// slow or the write stalls.
    pub fn run<T>(&self, write: impl FnOnce() -> T) -> T {
        let tracked = || {
            let _running = self.begin();
            write()
        };
        if self.is_slow() { handoff::immediately(tracked) } else { handoff::if_stalled(tracked) }
    }

    /// Whether the last writes were slow, or a running one is.
    #[must_use]
    pub fn is_slow(&self) -> bool {
        self.streak.load(Ordering::Relaxed) == SLOW_STREAK || self.slowest(Instant::now()).is_some()
    }

    /// How long the oldest running write has taken, if it is stalled.
    #[must_use]
    pub fn stall(&self) -> Option<Duration> {
        self.slowest(Instant::now()).filter(|longest| *longest >= STALLED)
    }

    /// If the disk is slow, waits without a thread until the caller may block on it. Pauses the
    /// caller's connection meanwhile. Drop the result before the next await.
    pub async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        if !self.is_slow() {
            return None;
        }
        Box::pin(backpressure::apply(Arc::clone(&self.turns).acquire_owned())).await.ok()
    }

    /// Acts as if hung writes held every turn until `end` completes. For simulated nodes, whose
    /// single thread cannot block.
    pub async fn simulate_stall<T>(&self, end: impl Future<Output = T>) -> T {
        let _turns = self.turns.acquire_many(TURNS).await;
        let _running = self.begin();
        end.await
    }

    fn begin(&self) -> RunningWrite<'_> {
        let (shard, started) = (&self.shards[SHARD.with(|index| *index)], Instant::now());
        shard.update(|running| running.push(self.time_ns(started)));
        RunningWrite { writes: self, shard, started }
    }

    /// How long the oldest running write has taken, if it is slow. While writes are fast, visits
    /// the shards about once per [`SLOW`].
    fn slowest(&self, now: Instant) -> Option<Duration> {
        let now_ns = self.time_ns(now);
        if now_ns < self.fast_until_ns.load(Ordering::Relaxed) {
            return None;
        }
        let starts = self.shards.iter().map(|shard| shard.oldest_ns.load(Ordering::Relaxed));
        let oldest_ns = starts.fold(now_ns, u64::min);
        self.fast_until_ns.store(oldest_ns + SLOW.as_nanos() as u64, Ordering::Relaxed);
        Some(Duration::from_nanos(now_ns - oldest_ns)).filter(|longest| *longest >= SLOW)
    }

    fn time_ns(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.created).as_nanos() as u64
    }
}

impl Shard {
    fn new() -> Self {
        Self { running_ns: Mutex::default(), oldest_ns: AtomicU64::new(u64::MAX) }
    }

    fn update(&self, change: impl FnOnce(&mut Vec<u64>)) {
        let mut running = self.running_ns.lock().unpoisoned();
        change(&mut running);
        self.oldest_ns.store(running.iter().copied().fold(u64::MAX, u64::min), Ordering::Relaxed);
    }
}

impl Drop for RunningWrite<'_> {
    fn drop(&mut self) {
        let is_slow = self.started.elapsed() >= SLOW;
        // Store only changes, so that all cores keep the value cached.
        let _ = self.writes.streak.try_update(Ordering::Relaxed, Ordering::Relaxed, |streak| {
            let next = if is_slow { SLOW_STREAK.min(streak + 1) } else { 0 };
            (next != streak).then_some(next)
        });
        let started_ns = self.writes.time_ns(self.started);
        self.shard.update(|running| {
            if let Some(index) = running.iter().position(|at_ns| *at_ns == started_ns) {
                running.swap_remove(index);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn visits_shards_only_once_write_can_be_slow() {
        let writes = DiskWrites { created: Instant::now() - SLOW, ..DiskWrites::default() };
        let write = std::thread::scope(|scope| scope.spawn(|| writes.begin()).join().unwrap());
        assert_eq!(writes.slowest(write.started + SLOW / 4), None);
        // A visit would find this entry.
        write.shard.update(|running| running.push(0));
        assert_eq!(writes.slowest(write.started + SLOW / 2), None);
        write.shard.update(|running| running.truncate(1));
        assert_eq!(writes.slowest(write.started + SLOW), Some(SLOW));
    }

    #[test]
    fn finds_oldest_running_write_without_locking_shard() {
        let writes = DiskWrites::default();
        let (first, second) = (writes.begin(), writes.begin());
        let now = second.started + SLOW;
        let locked = first.shard.running_ns.lock().unwrap();
        assert_eq!(writes.slowest(now), Some(now - first.started));
        drop(locked);
        drop(first);
        assert_eq!(writes.slowest(now), Some(SLOW));
        drop(second);
        assert_eq!(writes.slowest(now), None);
    }

    #[tokio::test]
    async fn limits_turns_and_pauses_connection_on_slow_disk() {
        let writes = DiskWrites::default();
        writes.run(|| std::thread::sleep(SLOW));
        assert!(writes.turn().await.is_none(), "one slow write does not make the disk slow");
        writes.run(|| std::thread::sleep(SLOW));
        let mut turns = futures::future::join_all((0..TURNS).map(|_| writes.turn())).await;
        let attempt = || backpressure::detect(|| writes.turn().now_or_never().is_some());
        assert_eq!(attempt(), (false, true));
        turns.pop();
        assert_eq!(attempt(), (true, false));
        assert_eq!(writes.stall(), None);
    }
}
