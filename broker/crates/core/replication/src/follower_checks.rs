//! When a broker looks for followers that fell behind (`ReplicaManager`'s isr-expiration).

/// A check that comes so much later than it should means that this broker was suspended or
/// overloaded: what it did not hear in that time says nothing about the others.
const LATE_MS: i64 = 300;

/// The schedule of [`Partition::tick`](crate::Partition::tick).
#[derive(Debug)]
pub struct FollowerChecks {
    period_ms: i64,
    due_ms: i64,
    /// All partitions have their turn less often than those where followers may lack records.
    long_period_ms: i64,
    all_due_ms: i64,
    awake_since_ms: i64,
}

/// What to look at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerCheck {
    /// Since when this broker would have heard of a live follower.
    pub awake_since_ms: i64,
    /// Whether all partitions have their turn.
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

    /// The check that is due.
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
    fn silent_followers_are_looked_for_more_often_than_slow_ones() {
        let mut checks = FollowerChecks::new(30_000, 1_200, 0);
        let mut now_ms = 0;
        let mut turns = Vec::new();
        while turns.len() < 2 {
            now_ms = checks.deadline();
            if checks.begin(now_ms).all {
                turns.push(now_ms);
            }
        }
        assert_eq!(turns, [15_000, 30_000]);
        assert_eq!(checks.deadline() - now_ms, 150);
    }

    #[test]
    fn a_broker_that_stood_still_judges_by_what_it_heard_since() {
        let mut checks = FollowerChecks::new(30_000, 1_200, 0);
        assert_eq!(checks.begin(150 + LATE_MS).awake_since_ms, 0, "a little late");
        let now_ms = checks.deadline() + LATE_MS + 1;
        assert_eq!(checks.begin(now_ms).awake_since_ms, now_ms);
        assert_eq!(checks.begin(checks.deadline()).awake_since_ms, now_ms);
    }
}
