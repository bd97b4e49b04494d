//! The follower's fetch timeout.

use barnabas_bugs::{Bug, is_seeded};

/// The default initial timeout, in milliseconds. Short, because a dead host does not reset its
/// connections and followers must reach the process that takes over its address.
const INITIAL_MS: i64 = 5_000;
/// Maximum adaptive timeout, in milliseconds.
const MAX_MS: i64 = 320_000;

/// Read timeout of a fetch, in addition to `replica.fetch.wait.max.ms`.
///
/// An explicit `replica.socket.timeout.ms` is fixed. Otherwise the timeout starts short and doubles
/// on each expiry, so that fetches from a slow leader eventually succeed.
#[derive(Clone, Copy, Debug)]
pub struct FetchTimeout {
    configured_ms: Option<i64>,
    adaptive_ms: i64,
}

impl FetchTimeout {
    /// `configured_ms` is `replica.socket.timeout.ms`, if it is set explicitly.
    #[must_use]
    pub fn new(configured_ms: Option<i64>) -> Self {
        Self { configured_ms, adaptive_ms: INITIAL_MS }
    }

    /// The timeout for the next fetch, in milliseconds.
    #[must_use]
    pub fn ms(&self) -> i64 {
        if is_seeded(Bug::LimitWholeFetch) {
            return self.configured_ms.map_or(INITIAL_MS, |ms| ms.min(INITIAL_MS));
        }
        self.configured_ms.unwrap_or(self.adaptive_ms)
    }

    /// A fetch timed out on an established connection.
    pub fn expired(&mut self) {
        self.adaptive_ms = (self.adaptive_ms * 2).min(MAX_MS);
    }

    /// Records a successful fetch that took `took_ms` longer than its maximum wait. The timeout
    /// stays high while fetches are slow.
    pub fn succeeded(&mut self, took_ms: i64) {
        self.adaptive_ms = took_ms.saturating_mul(2).clamp(INITIAL_MS, self.adaptive_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_timeout_adapts_to_leader_latency() {
        let mut timeout = FetchTimeout::new(None);
        for expected_ms in [5_000, 10_000, 20_000, 40_000] {
            assert_eq!(timeout.ms(), expected_ms);
            timeout.expired();
        }
        timeout.succeeded(45_000);
        assert_eq!(timeout.ms(), 80_000);
        (0..100).for_each(|_| timeout.expired());
        assert_eq!(timeout.ms(), MAX_MS);
        timeout.succeeded(-400);
        assert_eq!(timeout.ms(), INITIAL_MS);
    }

    #[test]
    fn configured_timeout_is_fixed() {
        for configured_ms in [100, 60_000] {
            let mut timeout = FetchTimeout::new(Some(configured_ms));
            assert_eq!(timeout.ms(), configured_ms);
            timeout.expired();
            assert_eq!(timeout.ms(), configured_ms);
        }
    }
}
