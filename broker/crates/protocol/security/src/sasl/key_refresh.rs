//! JWKS refresh schedule (`RefreshingHttpsJwks`).

/// Minimum interval between fetches triggered by unknown keys, which any client can cause.
const MISS_INTERVAL_MS: i64 = 10_000;

/// How often keys are fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefreshIntervals {
    /// `sasl.oauthbearer.jwks.endpoint.refresh.ms`: after a success.
    pub refresh_ms: i64,
    /// `sasl.oauthbearer.jwks.endpoint.retry.backoff.ms`: after a failure. It doubles with each
    /// further one.
    pub retry_ms: i64,
    /// `sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms`: the backoff limit.
    pub retry_max_ms: i64,
}

/// Refresh schedule of one endpoint. Times are monotonic.
#[derive(Clone, Debug)]
pub struct KeyRefresh {
    intervals: RefreshIntervals,
    due_ms: i64,
    /// When the last fetch ended, if there was one.
    last_ms: Option<i64>,
    /// Consecutive failures.
    failures: u32,
}

impl KeyRefresh {
    /// A schedule whose first fetch is due now.
    #[must_use]
    pub fn new(intervals: RefreshIntervals, now_ms: i64) -> Self {
        Self { intervals, due_ms: now_ms, last_ms: None, failures: 0 }
    }

    /// When the next fetch is due.
    #[must_use]
    pub fn due_ms(&self) -> i64 {
        self.due_ms
    }

    /// Records a successful fetch.
    pub fn succeeded(&mut self, now_ms: i64) {
        self.failures = 0;
        self.schedule_next(now_ms, self.intervals.refresh_ms);
    }

    /// Records a failed fetch.
    pub fn failed(&mut self, now_ms: i64) {
        let factor = 1_i64.checked_shl(self.failures).filter(|it| *it > 0).unwrap_or(i64::MAX);
        self.failures = self.failures.saturating_add(1);
        let delay_ms = self.intervals.retry_ms.saturating_mul(factor);
        self.schedule_next(now_ms, delay_ms.min(self.intervals.retry_max_ms));
    }

    /// Records a token with an unknown key, which may indicate a key rotation.
    pub fn missed(&mut self, now_ms: i64) {
        let earliest_ms = self.last_ms.map_or(now_ms, |last_ms| last_ms + MISS_INTERVAL_MS);
        self.due_ms = self.due_ms.min(earliest_ms.max(now_ms));
    }

    fn schedule_next(&mut self, now_ms: i64, delay_ms: i64) {
        self.last_ms = Some(now_ms);
        self.due_ms = now_ms.saturating_add(delay_ms.max(1));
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
    fn backs_off_on_failure_and_refreshes_after_success() {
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
    fn unknown_key_triggers_rate_limited_fetch() {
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
