//! When the keys of an issuer are fetched from its endpoint (`RefreshingHttpsJwks`).

/// Shortest time between two fetches because of tokens with unknown keys, ms: everybody can send
/// such tokens.
const MISS_PAUSE_MS: i64 = 10_000;

/// How often keys are fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefreshIntervals {
    /// `sasl.oauthbearer.jwks.endpoint.refresh.ms`: after a success.
    pub refresh_ms: i64,
    /// `sasl.oauthbearer.jwks.endpoint.retry.backoff.ms`: after a failure. It doubles with each
    /// further one.
    pub retry_ms: i64,
    /// `sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms`: what it does not grow beyond.
    pub retry_max_ms: i64,
}

/// The schedule of one endpoint. Times are those of a clock that never goes back.
#[derive(Clone, Debug)]
pub struct KeyRefresh {
    intervals: RefreshIntervals,
    due_ms: i64,
    /// When the last fetch ended, if there was one.
    last_ms: Option<i64>,
    /// How many have failed since the last success.
    failures: u32,
}

impl KeyRefresh {
    /// A schedule whose first fetch is due now.
    #[must_use]
    pub fn new(intervals: RefreshIntervals, now_ms: i64) -> Self {
        Self { intervals, due_ms: now_ms, last_ms: None, failures: 0 }
    }

    /// When the next fetch has to begin.
    #[must_use]
    pub fn due_ms(&self) -> i64 {
        self.due_ms
    }

    /// The keys have come.
    pub fn succeeded(&mut self, now_ms: i64) {
        self.failures = 0;
        self.plan(now_ms, self.intervals.refresh_ms);
    }

    /// The keys have not come.
    pub fn failed(&mut self, now_ms: i64) {
        let factor = 1_i64.checked_shl(self.failures).filter(|it| *it > 0).unwrap_or(i64::MAX);
        self.failures = self.failures.saturating_add(1);
        let pause_ms = self.intervals.retry_ms.saturating_mul(factor);
        self.plan(now_ms, pause_ms.min(self.intervals.retry_max_ms));
    }

    /// Somebody has a token whose key is not known: the issuer may have a new one.
    pub fn missed(&mut self, now_ms: i64) {
        let earliest_ms = self.last_ms.map_or(now_ms, |last_ms| last_ms + MISS_PAUSE_MS);
        self.due_ms = self.due_ms.min(earliest_ms.max(now_ms));
    }

    fn plan(&mut self, now_ms: i64, pause_ms: i64) {
        self.last_ms = Some(now_ms);
        self.due_ms = now_ms.saturating_add(pause_ms.max(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schedule() -> KeyRefresh {
        let intervals =
            RefreshIntervals { refresh_ms: 3_600_000, retry_ms: 100, retry_max_ms: 1000 };
        KeyRefresh::new(intervals, 5000)
    }

    #[test]
    fn failures_are_repeated_ever_later_and_successes_after_an_hour() {
        let mut schedule = schedule();
        assert_eq!(schedule.due_ms(), 5000);
        let pauses: Vec<i64> = (0..6)
            .map(|_| {
                schedule.failed(6000);
                schedule.due_ms() - 6000
            })
            .collect();
        assert_eq!(pauses, [100, 200, 400, 800, 1000, 1000]);
        for _ in 0..100 {
            schedule.failed(6000);
        }
        assert_eq!(schedule.due_ms(), 7000);
        schedule.succeeded(7000);
        assert_eq!(schedule.due_ms(), 3_607_000);
        schedule.failed(8000);
        assert_eq!(schedule.due_ms(), 8100);
    }

    #[test]
    fn unknown_keys_cause_a_fetch_at_once_but_not_one_after_the_other() {
        let mut schedule = schedule();
        schedule.succeeded(5000);
        schedule.missed(100_000);
        assert_eq!(schedule.due_ms(), 100_000);
        schedule.succeeded(100_050);
        for at_ms in [100_060, 101_000, 109_000] {
            schedule.missed(at_ms);
            assert_eq!(schedule.due_ms(), 110_050);
        }
    }
}
