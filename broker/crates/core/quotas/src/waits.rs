//! How long clients had to wait lately (`org.apache.kafka.common.metrics.stats.Avg`).

use std::time::Duration;

/// The default of `metrics.sample.window.ms`.
const SAMPLE_MS: i64 = 30_000;

/// The waits of the last half minute, or of up to a minute.
#[derive(Clone, Debug, Default)]
pub(crate) struct Waits {
    earlier: Sample,
    current: Sample,
    since_ms: i64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    sum_ms: f64,
    count: f64,
}

impl Waits {
    /// How long a wait counts at most, ms.
    pub(crate) const LAST_MS: i64 = 2 * SAMPLE_MS;

    pub(crate) fn add(&mut self, wait: Duration, now_ms: i64) {
        self.forget(now_ms);
        self.current.sum_ms += wait.as_millis() as f64;
        self.current.count += 1.0;
    }

    /// The average of those who had to wait, ms; 0 if nobody had to.
    pub(crate) fn average_ms(&mut self, now_ms: i64) -> f64 {
        self.forget(now_ms);
        let count = self.earlier.count + self.current.count;
        if count == 0.0 { 0.0 } else { (self.earlier.sum_ms + self.current.sum_ms) / count }
    }

    fn forget(&mut self, now_ms: i64) {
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
    fn a_wait_counts_for_half_a_minute_and_not_for_longer_than_a_minute() {
        let mut waits = Waits::default();
        assert_eq!(waits.average_ms(990_000), 0.0);
        waits.add(Duration::from_millis(100), 990_000);
        waits.add(Duration::from_millis(300), 1_000_000);
        for (after_ms, average_ms) in [(0, 200.0), (30_000, 200.0), (60_000, 0.0)] {
            assert_eq!(waits.average_ms(1_000_000 + after_ms), average_ms, "after {after_ms} ms");
        }
    }

    #[test]
    fn who_comes_back_after_a_pause_has_not_waited() {
        let mut waits = Waits::default();
        waits.add(Duration::from_millis(100), 0);
        assert_eq!(waits.average_ms(Waits::LAST_MS), 0.0);
    }
}
