//! Connection creation rate limits.

use std::net::IpAddr;
use std::sync::Mutex;

use barnabas_quotas::{ConnectionDecision, ConnectionRates, Window};
use barnabas_runtime::Unpoisoned;
use tokio::time::Instant;

/// Tracks the connection rate of all listeners against dynamically configurable limits.
#[derive(Debug)]
pub struct ConnectionRateLimiter {
    start: Instant,
    limiter: Mutex<barnabas_quotas::ConnectionRateLimiter>,
}

impl ConnectionRateLimiter {
    pub(super) fn new(window: Window) -> Self {
        let limiter = Mutex::new(barnabas_quotas::ConnectionRateLimiter::new(window));
        Self { start: Instant::now(), limiter }
    }

    /// Changes the limits.
    pub fn set_rates(&self, rates: ConnectionRates) {
        self.limiter.lock().unpoisoned().set_rates(rates);
    }

    /// Records a new connection. `client` is the peer address, or `None` on an internal listener.
    pub(super) fn add(&self, listener: &str, client: Option<IpAddr>) -> ConnectionDecision {
        let now_ms = self.now_ms();
        self.limiter.lock().unpoisoned().add(&listener.to_ascii_lowercase(), client, now_ms)
    }

    /// Counts a connection against the rate of its address only; returns whether it is admitted.
    pub(super) fn admits_address(&self, address: IpAddr) -> bool {
        let now_ms = self.now_ms();
        self.limiter.lock().unpoisoned().add_address(address, now_ms).is_zero()
    }

    fn now_ms(&self) -> i64 {
        i64::try_from(self.start.elapsed().as_millis()).unwrap_or(i64::MAX)
    }
}
