//! Backoff after failed sign-ins. No I/O.
//!
//! A client is a user name at an address, because all users behind a proxy share the address. The
//! listener's password verifier limits the rate of an address across user names.

use std::collections::BTreeMap;
use std::time::Duration;

/// The number of failures after which the backoff starts, at one second.
const FREE_ATTEMPTS: u32 = 5;
const BACKOFF_MAX_MS: i64 = 60_000;
const FORGET_AFTER_MS: i64 = 15 * 60_000;
/// Clients in each of the two generations.
const GENERATION_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Attempts {
    current: BTreeMap<u128, Failures>,
    previous: BTreeMap<u128, Failures>,
}

#[derive(Clone, Copy)]
struct Failures {
    count: u32,
    retry_at_ms: i64,
}

impl Attempts {
    /// Admits an attempt, or returns the wait in whole seconds. The attempt counts as failed until
    /// it succeeds, so neither concurrent requests nor disconnects avoid the backoff.
    pub(super) fn start(&mut self, client: u128, now_ms: i64) -> Result<(), Duration> {
        let count = match self.current.get(&client).or_else(|| self.previous.get(&client)) {
            Some(it) if now_ms < it.retry_at_ms => {
                return Err(Duration::from_secs(it.retry_at_ms.abs_diff(now_ms).div_ceil(1000)));
            }
            Some(it) if now_ms - it.retry_at_ms < FORGET_AFTER_MS => it.count.saturating_add(1),
            _ => 1,
        };
        let doublings = count.checked_sub(FREE_ATTEMPTS);
        let backoff_ms = doublings.map_or(0, |it| BACKOFF_MAX_MS.min(1000 << it.min(16)));
        if self.current.len() >= GENERATION_MAX {
            self.previous = std::mem::take(&mut self.current);
        }
        self.current.insert(client, Failures { count, retry_at_ms: now_ms + backoff_ms });
        Ok(())
    }

    pub(super) fn succeed(&mut self, client: u128) {
        self.current.remove(&client);
        self.previous.remove(&client);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admitted(attempts: &mut Attempts, now_ms: i64) -> usize {
        (0..100).filter(|_| attempts.start(0, now_ms).is_ok()).count()
    }

    #[test]
    fn doubles_backoff_until_success_or_pause() {
        let (mut attempts, mut now_ms) = (Attempts::default(), 0);
        assert_eq!(admitted(&mut attempts, now_ms), 5);
        for seconds in [1_u32, 2, 4, 8, 16, 32, 60, 60] {
            assert_eq!(attempts.start(0, now_ms + 1), Err(Duration::from_secs(seconds.into())));
            now_ms += i64::from(seconds) * 1000;
            assert_eq!(admitted(&mut attempts, now_ms), 1);
        }
        attempts.succeed(0);
        assert_eq!(admitted(&mut attempts, now_ms), 5);
        assert_eq!(admitted(&mut attempts, now_ms + 1000 + FORGET_AFTER_MS), 5);
    }

    #[test]
    fn admits_new_clients_within_bounded_memory() {
        let mut attempts = Attempts::default();
        assert!((0..35_000).all(|client| attempts.start(client, 0).is_ok()));
        assert!(attempts.current.len() + attempts.previous.len() <= 2 * GENERATION_MAX);
    }
}
