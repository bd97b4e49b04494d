//! A token bucket (`org.apache.kafka.common.metrics.stats.TokenBucket`).

use std::time::Duration;

use crate::Window;
use crate::window::throttle_duration;

/// A token bucket that holds one window's worth of quota. A burst may overdraw it; the client is
/// then throttled until it refills to zero.
#[derive(Clone, Copy, Debug, Default)]
pub struct TokenBucket {
    /// The token count and its timestamp. `None` if the bucket is unused and so full.
    level: Option<(f64, i64)>,
}

impl TokenBucket {
    /// Takes tokens, overdrawing the bucket if necessary.
    pub fn take(&mut self, window: Window, limit: f64, tokens: f64, now_ms: i64) {
        let remaining = self.tokens(window, limit, now_ms) - tokens;
        self.level = Some((remaining, now_ms));
    }

    /// The time until the bucket is no longer overdrawn.
    #[must_use]
    pub fn excess(&self, window: Window, limit: f64, now_ms: i64) -> Duration {
        let tokens = self.tokens(window, limit, now_ms);
        if tokens >= 0.0 { Duration::ZERO } else { throttle_duration(-tokens / limit * 1e3) }
    }

    /// Forgives the debt beyond `debt_max` tokens.
    pub(crate) fn limit_debt(&mut self, window: Window, limit: f64, debt_max: f64, now_ms: i64) {
        self.level = Some((self.tokens(window, limit, now_ms).max(-debt_max), now_ms));
    }

    pub(crate) fn tokens(&self, window: Window, limit: f64, now_ms: i64) -> f64 {
        let full = limit * window.length_ms() as f64 / 1e3;
        self.level.map_or(full, |(tokens, since_ms)| {
            full.min(tokens + limit * (now_ms - since_ms).max(0) as f64 / 1e3)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example from Kafka's `TokenBucket`: 5 per second, a 100 s window and a burst of 560.
    #[test]
    fn throttles_burst_until_refilled() {
        let window = Window { samples: 100, sample: Duration::from_secs(1) };
        let mut bucket = TokenBucket::default();
        bucket.take(window, 5.0, 560.0, 1_000);
        assert_eq!(bucket.excess(window, 5.0, 1_000), Duration::from_secs(12));
        assert_eq!(bucket.excess(window, 5.0, 12_999), Duration::from_millis(1));
        assert_eq!(bucket.excess(window, 5.0, 13_000), Duration::ZERO);
        // An idle bucket holds at most 100 s of tokens.
        bucket.take(window, 5.0, 505.0, 10_000_000);
        assert_eq!(bucket.excess(window, 5.0, 10_000_000), Duration::from_secs(1));
    }
}
