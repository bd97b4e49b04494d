//! Replication throttles (KIP-73).

use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_replication::Throttle;
use barnabas_runtime::{Clock, Unpoisoned};

/// The leader-side and follower-side throttles for out-of-sync replicas.
#[derive(Debug)]
pub struct Throttles {
    clock: Arc<dyn Clock>,
    leader: Mutex<Throttle>,
    follower: Mutex<Throttle>,
}

impl Throttles {
    /// Creates unlimited throttles.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, leader: Mutex::default(), follower: Mutex::default() }
    }

    /// Applies `leader.replication.throttled.rate` and `follower.replication.throttled.rate`.
    pub fn set_rates(&self, leader: i64, follower: i64) {
        let now_ms = self.clock.monotonic_ms();
        lock(&self.leader).set_rate(leader, now_ms);
        lock(&self.follower).set_rate(follower, now_ms);
    }

    /// Whether a leader may send more to a throttled follower now.
    #[must_use]
    pub fn may_send(&self) -> bool {
        lock(&self.leader).wait_ms(self.clock.monotonic_ms()) == 0
    }

    /// Records bytes sent to a throttled follower.
    pub fn record_sent(&self, bytes: u64) {
        lock(&self.leader).record(bytes, self.clock.monotonic_ms());
    }

    /// Records bytes fetched as a throttled follower. Returns whether the limit is exceeded.
    pub fn record_fetched(&self, bytes: u64) -> bool {
        lock(&self.follower).record(bytes, self.clock.monotonic_ms());
        self.follower_bytes() == 0
    }

    /// Bytes that throttled followers may fetch now.
    #[must_use]
    pub fn follower_bytes(&self) -> i64 {
        lock(&self.follower).available(self.clock.monotonic_ms())
    }

    /// How long throttled followers have to wait at the current rate, in milliseconds.
    #[must_use]
    pub fn follower_wait_ms(&self) -> i64 {
        lock(&self.follower).wait_ms(self.clock.monotonic_ms())
    }
}

fn lock(throttle: &Mutex<Throttle>) -> MutexGuard<'_, Throttle> {
    throttle.lock().unpoisoned()
}
