//! A sliding-window rate (`org.apache.kafka.common.metrics.stats.Rate`).

use std::collections::VecDeque;
use std::time::Duration;

use crate::Window;
use crate::window::throttle_duration;

/// Usage samples within the quota window.
#[derive(Clone, Debug, Default)]
pub struct Rate {
    /// The oldest first.
    samples: VecDeque<Sample>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    start_ms: i64,
    last_ms: i64,
    sum: f64,
}

impl Rate {
    /// Records usage. A negative amount undoes earlier usage.
    pub fn record(&mut self, window: Window, amount: f64, now_ms: i64) {
        self.expire(window, now_ms);
        match self.samples.back_mut() {
            Some(current) if now_ms - current.start_ms < window.sample_ms() => {
                current.sum += amount;
                current.last_ms = now_ms.max(current.last_ms);
            }
            _ => {
                self.samples.push_back(Sample { start_ms: now_ms, last_ms: now_ms, sum: amount });
            }
        }
    }

    /// The throttle time that brings the average rate back to `limit` (`QuotaUtils.throttleTime`).
    pub fn excess(&mut self, window: Window, limit: f64, now_ms: i64) -> Duration {
        let average = self.average(window, now_ms);
        if average <= limit {
            return Duration::ZERO;
        }
        throttle_duration((average - limit) / limit * self.period_ms(window, now_ms) as f64)
    }

    /// Average usage per second.
    pub fn average(&mut self, window: Window, now_ms: i64) -> f64 {
        self.expire(window, now_ms);
        // `sum` returns -0 for an empty iterator.
        let used = self.samples.iter().fold(0.0, |used, sample| used + sample.sum);
        used * 1e3 / self.period_ms(window, now_ms) as f64
    }

    fn expire(&mut self, window: Window, now_ms: i64) {
        while self.samples.front().is_some_and(|it| now_ms - it.last_ms >= window.length_ms()) {
            self.samples.pop_front();
        }
    }

    /// The averaging period. Spans at least `samples - 1` samples, so that the first request after
    /// a pause does not look like a burst.
    fn period_ms(&self, window: Window, now_ms: i64) -> i64 {
        let elapsed = self.samples.front().map_or(0, |oldest| now_ms - oldest.start_ms).max(0);
        let full_samples = elapsed / window.sample_ms();
        let missing = (i64::from(window.samples) - 1 - full_samples).max(0);
        (elapsed + missing.saturating_mul(window.sample_ms())).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Window = Window { samples: 11, sample: Duration::from_secs(1) };

    #[test]
    fn twice_the_limit_throttles_for_one_period() {
        let mut rate = Rate::default();
        for second in 0..10 {
            rate.record(WINDOW, 200.0, second * 1_000);
            assert!(second > 4 || rate.excess(WINDOW, 100.0, second * 1_000).is_zero());
        }
        // 2000 in 10 s.
        assert_eq!(rate.excess(WINDOW, 100.0, 10_000), Duration::from_secs(10));
    }

    /// The example from Kafka's ClientQuotaManagerTest: a limit of 500 per second and a burst of
    /// 2300.
    #[test]
    fn burst_throttle_time_matches_kafka() {
        let mut rate = Rate::default();
        let mut now_ms = 0;
        for _ in 0..10 {
            rate.record(WINDOW, 400.0, now_ms);
            assert_eq!(rate.excess(WINDOW, 500.0, now_ms), Duration::ZERO);
            now_ms += 1_000;
        }
        now_ms += 500;
        rate.record(WINDOW, 2_300.0, now_ms);
        // (600 - 500) / 500 * 10.5 s.
        assert_eq!(rate.excess(WINDOW, 500.0, now_ms), Duration::from_millis(2_100));
    }

    #[test]
    fn ignores_samples_outside_window() {
        let mut rate = Rate::default();
        rate.record(WINDOW, 1e9, 0);
        assert!(!rate.excess(WINDOW, 100.0, 10_999).is_zero());
        assert!(rate.excess(WINDOW, 100.0, 11_000).is_zero());
        assert_eq!(rate.average(WINDOW, 11_000).to_string(), "0");
    }

    #[test]
    fn negative_amount_undoes_usage() {
        let mut rate = Rate::default();
        rate.record(WINDOW, 5_000.0, 7);
        rate.record(WINDOW, -5_000.0, 9);
        assert!(rate.excess(WINDOW, 1.0, 9).is_zero());
    }

    #[test]
    fn sample_count_is_bounded() {
        let mut rate = Rate::default();
        for at_ms in 0..100_000 {
            rate.record(WINDOW, 1.0, at_ms);
            assert!(rate.samples.len() <= 12);
        }
    }

    #[test]
    fn throttle_time_fits_in_i32() {
        let mut rate = Rate::default();
        rate.record(WINDOW, f64::MAX, 0);
        assert_eq!(rate.excess(WINDOW, 1e-300, 0).as_millis(), i32::MAX as u128);
    }
}
