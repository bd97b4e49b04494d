//! Tracks the writes that request threads make to one disk, and limits them while it is slow.

use std::sync::atomic::{AtomicU32, Ordering};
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

/// The running writes of one log directory.
#[derive(Debug)]
pub struct DiskWrites {
    started: Mutex<Vec<Instant>>,
    /// Consecutive slow writes, up to [`SLOW_STREAK`].
    streak: AtomicU32,
    turns: Arc<Semaphore>,
}

struct RunningWrite<'a> {
    writes: &'a DiskWrites,
    started: Instant,
}

impl Default for DiskWrites {
    fn default() -> Self {
        barnabas_disk::set_contention_hook(handoff::wait_for_lock);
        Self {
            started: Mutex::default(),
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
        self.streak.load(Ordering::Relaxed) == SLOW_STREAK || self.longest() >= SLOW
    }

    /// How long the oldest running write has taken, if it is stalled.
    #[must_use]
    pub fn stall(&self) -> Option<Duration> {
        Some(self.longest()).filter(|longest| *longest >= STALLED)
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
        let started = Instant::now();
        self.started.lock().unpoisoned().push(started);
        RunningWrite { writes: self, started }
    }

    fn longest(&self) -> Duration {
        self.started.lock().unpoisoned().iter().min().map_or(Duration::ZERO, Instant::elapsed)
    }
}

impl Drop for RunningWrite<'_> {
    fn drop(&mut self) {
        let is_slow = self.started.elapsed() >= SLOW;
        let mut running = self.writes.started.lock().unpoisoned();
        let streak = if is_slow { self.writes.streak.load(Ordering::Relaxed) + 1 } else { 0 };
        self.writes.streak.store(streak.min(SLOW_STREAK), Ordering::Relaxed);
        if let Some(index) = running.iter().position(|started| *started == self.started) {
            running.swap_remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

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
