//! Schedule of the checks for lagging followers (`ReplicaManager`'s isr-expiration).

/// A check delayed by more than this means that this broker was paused or overloaded, so followers
/// are not blamed for missing fetches in that period.
const LATE_MS: i64 = 300;

/// The schedule of [`Partition::tick`](crate::Partition::tick).
#[derive(Debug)]
pub struct FollowerChecks {
    period_ms: i64,
    due_ms: i64,
    /// Interval between checks of all partitions, rather than only those where followers may lag.
    long_period_ms: i64,
    all_due_ms: i64,
    awake_since_ms: i64,
}

/// The scope of one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerCheck {
    /// End of this broker's last pause.
    pub awake_since_ms: i64,
    /// Whether to check all partitions.
    pub all: bool,
}

impl FollowerChecks {
    /// A schedule for `replica.lag.time.max.ms`, and for followers that do not fetch at all.
    #[must_use]
    pub fn new(lag_time_max_ms: i64, silence_max_ms: i64, now_ms: i64) -> Self {
        let long_period_ms = lag_time_max_ms / 2;
        let period_ms = long_period_ms.min(silence_max_ms / 8).max(1);
        Self {
            period_ms,
            due_ms: now_ms + period_ms,
            long_period_ms,
            all_due_ms: now_ms + long_period_ms,
            awake_since_ms: now_ms,
        }
    }

    /// When the next check is due.
    #[must_use]
    pub fn deadline(&self) -> i64 {
        self.due_ms
    }

    /// Starts the due check and schedules the next.
    pub fn begin(&mut self, now_ms: i64) -> FollowerCheck {
        if now_ms - self.due_ms > LATE_MS {
            self.awake_since_ms = now_ms;
        }
        self.due_ms = now_ms + self.period_ms;
        let all = now_ms >= self.all_due_ms;
        if all {
            self.all_due_ms = now_ms + self.long_period_ms;
        }
        FollowerCheck { awake_since_ms: self.awake_since_ms, all }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_silent_followers_more_often_than_slow_ones() {
        let mut checks = FollowerChecks::new(30_000, 1_200, 0);
        let mut now_ms = 0;
        let mut full_checks = Vec::new();
        while full_checks.len() < 2 {
            now_ms = checks.deadline();
            if checks.begin(now_ms).all {
                full_checks.push(now_ms);
            }
        }
        assert_eq!(full_checks, [15_000, 30_000]);
        assert_eq!(checks.deadline() - now_ms, 150);
    }

    #[test]
    fn paused_broker_restarts_silence_window() {
        let mut checks = FollowerChecks::new(30_000, 1_200, 0);
        assert_eq!(checks.begin(150 + LATE_MS).awake_since_ms, 0, "a short delay is not a pause");
        let now_ms = checks.deadline() + LATE_MS + 1;
        assert_eq!(checks.begin(now_ms).awake_since_ms, now_ms);
        assert_eq!(checks.begin(checks.deadline()).awake_since_ms, now_ms);
    }
}
