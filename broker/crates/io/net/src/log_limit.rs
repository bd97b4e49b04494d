//! Per-client rate limiting of log lines.

use std::collections::HashMap;
use std::hash::{BuildHasher, Hash, RandomState};

/// The default length of a rate limit window.
const WINDOW_MS: i64 = 10_000;
/// Maximum clients with individual counters. The rest share an overflow counter, which bounds
/// memory and log volume.
const CLIENTS_MAX: usize = 10_000;

/// Counts log lines per client.
#[derive(Debug)]
pub struct LogRateLimiter {
    lines_max: u32,
    window_ms: i64,
    /// Names can be long, so the map holds hashes. The random key prevents chosen collisions.
    hasher: RandomState,
    counters: HashMap<u64, Counter>,
    overflow: Counter,
    /// The earliest time to scan a full map for idle clients again.
    sweep_ms: i64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counter {
    ends_ms: i64,
    lines: u32,
    suppressed: u64,
}

impl LogRateLimiter {
    /// Admits `lines_max` lines per client in ten seconds.
    #[must_use]
    pub fn new(lines_max: u32) -> Self {
        Self {
            lines_max,
            window_ms: WINDOW_MS,
            hasher: RandomState::new(),
            counters: HashMap::new(),
            overflow: Counter::default(),
            sweep_ms: i64::MIN,
        }
    }

    /// Replaces the ten seconds.
    #[must_use]
    pub fn with_window_ms(self, window_ms: i64) -> Self {
        Self { window_ms, ..self }
    }

    /// Returns the number of lines suppressed since the last one, or `None` to suppress this one.
    pub fn admit(&mut self, client: &impl Hash, now_ms: i64) -> Option<u64> {
        let (key, lines_max) = (self.hasher.hash_one(client), self.lines_max);
        let ends_ms = now_ms + self.window_ms;
        let counter = self.counter(key, now_ms);
        if counter.ends_ms <= now_ms {
            *counter = Counter { ends_ms, lines: 0, ..*counter };
        }
        if counter.lines == lines_max {
            counter.suppressed += 1;
            return None;
        }
        counter.lines += 1;
        Some(std::mem::take(&mut counter.suppressed))
    }

    fn counter(&mut self, key: u64, now_ms: i64) -> &mut Counter {
        if self.counters.len() >= CLIENTS_MAX && !self.counters.contains_key(&key) {
            if self.sweep_ms <= now_ms {
                self.counters.retain(|_, counter| counter.ends_ms > now_ms);
                self.sweep_ms = now_ms + WINDOW_MS;
            }
            if self.counters.len() >= CLIENTS_MAX {
                return &mut self.overflow;
            }
        }
        self.counters.entry(key).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_clients_independently() {
        let (client, other) = ("10.0.0.1", "10.0.0.2");
        let mut limiter = LogRateLimiter::new(2);
        let admitted: Vec<_> = (0..5).map(|now_ms| limiter.admit(&client, now_ms)).collect();
        assert_eq!(admitted, [Some(0), Some(0), None, None, None]);
        assert_eq!(limiter.admit(&other, 5), Some(0));
        assert_eq!(limiter.admit(&client, WINDOW_MS), Some(3));
        assert_eq!(limiter.admit(&client, WINDOW_MS), Some(0));
    }

    #[test]
    fn uses_overflow_counter_only_while_full() {
        let mut limiter = LogRateLimiter::new(1);
        for client in 0..CLIENTS_MAX {
            assert_eq!([limiter.admit(&client, 0), limiter.admit(&client, 0)], [Some(0), None]);
        }
        let others = CLIENTS_MAX..CLIENTS_MAX + 100;
        assert_eq!(others.clone().filter_map(|client| limiter.admit(&client, 1)).count(), 1);
        assert_eq!(limiter.counters.len(), CLIENTS_MAX);
        assert_eq!(limiter.admit(&0_usize, WINDOW_MS), Some(1));
        for client in others {
            assert_eq!(
                limiter.admit(&client, WINDOW_MS + 1),
                Some(0),
                "client should get its own counter after the sweep"
            );
        }
    }
}
