//! How many lines a client may cause.

use std::hash::{DefaultHasher, Hash, Hasher};

/// The time in which lines are counted.
const WINDOW_MS: i64 = 10_000;
/// Clients share counters: there is no end to clients.
const COUNTERS: usize = 256;

/// Counts the lines of clients.
#[derive(Debug)]
pub(super) struct Pace {
    lines_max: u32,
    counters: Vec<Counter>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counter {
    ends_ms: i64,
    lines: u32,
    left_out: u64,
}

impl Pace {
    pub(super) fn new(lines_max: u32) -> Self {
        Self { lines_max, counters: vec![Counter::default(); COUNTERS] }
    }

    /// Whether a client may cause another line: how many were left out since the last one.
    pub(super) fn admit(&mut self, client: &impl Hash, now_ms: i64) -> Option<u64> {
        let mut hasher = DefaultHasher::new();
        client.hash(&mut hasher);
        let index = usize::try_from(hasher.finish() % COUNTERS as u64).unwrap_or(0);
        let counter = &mut self.counters[index];
        if counter.ends_ms <= now_ms {
            *counter = Counter { ends_ms: now_ms + WINDOW_MS, lines: 0, ..*counter };
        }
        if counter.lines == self.lines_max {
            counter.left_out += 1;
            return None;
        }
        counter.lines += 1;
        Some(std::mem::take(&mut counter.left_out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_with_too_many_lines_is_counted_and_others_are_not_concerned() {
        let (client, other) = ("10.0.0.1", "10.0.0.2");
        let mut pace = Pace::new(2);
        let admitted: Vec<_> = (0..5).map(|now_ms| pace.admit(&client, now_ms)).collect();
        assert_eq!(admitted, [Some(0), Some(0), None, None, None]);
        assert_eq!(pace.admit(&other, 5), Some(0));
        assert_eq!(pace.admit(&client, WINDOW_MS), Some(3));
        assert_eq!(pace.admit(&client, WINDOW_MS), Some(0));
    }
}
