//! How long a follower waits for a silent leader.

use barnabas_bugs::{Bug, is_seeded};

/// The default initial timeout, ms. Short, because a dead host does not reset its connections and
/// followers must reach the process that takes over its address.
const FIRST_MS: i64 = 5_000;
/// Maximum adaptive timeout, ms.
const LONGEST_MS: i64 = 320_000;

/// The time without a byte from the leader, beyond `replica.fetch.wait.max.ms`, after which a
/// fetch fails.
///
/// A configured `replica.socket.timeout.ms` applies as it is. Otherwise the timeout starts short
/// and doubles whenever it expires, so that a leader with a slow disk is waited for eventually.
#[derive(Clone, Copy, Debug)]
pub struct FetchTimeout {
    configured_ms: Option<i64>,
    adaptive_ms: i64,
}

impl FetchTimeout {
    /// `configured_ms` is `replica.socket.timeout.ms`, if it is set explicitly.
    #[must_use]
    pub fn new(configured_ms: Option<i64>) -> Self {
        Self { configured_ms, adaptive_ms: FIRST_MS }
    }

    /// The timeout for the next fetch, ms.
    #[must_use]
    pub fn ms(&self) -> i64 {
        if is_seeded(Bug::LimitWholeFetch) {
            return self.configured_ms.map_or(FIRST_MS, |ms| ms.min(FIRST_MS));
        }
        self.configured_ms.unwrap_or(self.adaptive_ms)
    }

    /// A fetch timed out on an established connection.
    pub fn expired(&mut self) {
        self.adaptive_ms = (self.adaptive_ms * 2).min(LONGEST_MS);
    }

    /// A fetch succeeded after `took_ms` beyond its wait. The timeout stays up while fetches are
    /// slow.
    pub fn succeeded(&mut self, took_ms: i64) {
        self.adaptive_ms = took_ms.saturating_mul(2).clamp(FIRST_MS, self.adaptive_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_grows_for_a_slow_leader_and_shrinks_when_it_recovers() {
        let mut timeout = FetchTimeout::new(None);
        for expected_ms in [5_000, 10_000, 20_000, 40_000] {
            assert_eq!(timeout.ms(), expected_ms);
            timeout.expired();
        }
        timeout.succeeded(45_000);
        assert_eq!(timeout.ms(), 80_000);
        (0..100).for_each(|_| timeout.expired());
        assert_eq!(timeout.ms(), LONGEST_MS);
        timeout.succeeded(-400);
        assert_eq!(timeout.ms(), FIRST_MS);
    }

    #[test]
    fn a_configured_timeout_applies_as_it_is() {
        for configured_ms in [100, 60_000] {
            let mut timeout = FetchTimeout::new(Some(configured_ms));
            assert_eq!(timeout.ms(), configured_ms);
            timeout.expired();
            assert_eq!(timeout.ms(), configured_ms);
        }
    }
}
