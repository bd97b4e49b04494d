//! The average recent throttle time (`org.apache.kafka.common.metrics.stats.Avg`).

use std::time::Duration;

/// The default of `metrics.sample.window.ms`.
const SAMPLE_MS: i64 = 30_000;

/// Throttle times of the last 30 to 60 seconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct ThrottleTimes {
    earlier: Sample,
    current: Sample,
    since_ms: i64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    sum_ms: f64,
    count: f64,
}

impl ThrottleTimes {
    /// The longest that a throttle time stays in the average.
    pub(crate) const TTL_MS: i64 = 2 * SAMPLE_MS;

    pub(crate) fn add(&mut self, wait: Duration, now_ms: i64) {
        self.expire(now_ms);
        self.current.sum_ms += wait.as_millis() as f64;
        self.current.count += 1.0;
    }

    /// The average over throttled requests, or 0 if there were none.
    pub(crate) fn average_ms(&mut self, now_ms: i64) -> f64 {
        self.expire(now_ms);
        let count = self.earlier.count + self.current.count;
        if count == 0.0 { 0.0 } else { (self.earlier.sum_ms + self.current.sum_ms) / count }
    }

    fn expire(&mut self, now_ms: i64) {
        let ended = (now_ms - self.since_ms) / SAMPLE_MS;
        if ended > 0 {
            let current = std::mem::take(&mut self.current);
            self.earlier = if ended == 1 { current } else { Sample::default() };
            self.since_ms += ended * SAMPLE_MS;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttle_times_expire_after_30_to_60_seconds() {
        let mut waits = ThrottleTimes::default();
        assert_eq!(waits.average_ms(990_000), 0.0);
        waits.add(Duration::from_millis(100), 990_000);
        waits.add(Duration::from_millis(300), 1_000_000);
        for (after_ms, average_ms) in [(0, 200.0), (30_000, 200.0), (60_000, 0.0)] {
            assert_eq!(waits.average_ms(1_000_000 + after_ms), average_ms, "after {after_ms} ms");
        }
    }

    #[test]
    fn average_resets_after_idle_period() {
        let mut waits = ThrottleTimes::default();
        waits.add(Duration::from_millis(100), 0);
        assert_eq!(waits.average_ms(ThrottleTimes::TTL_MS), 0.0);
    }
}
