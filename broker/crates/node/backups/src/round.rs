//! The order in which the uploader starts partitions, and when it stops to report. No I/O.

use std::cmp::Reverse;

/// How long a broker with a backlog works before it writes a part and reads the catalog again.
const ROUND_MS: i64 = 300_000;
/// How long a round continues after a failure, which the status only shows when the round ends.
const AFTER_FAILURE_MS: i64 = 10_000;

/// The uploads that end up in one part.
pub(crate) struct Round<T> {
    /// The next upload is the last element.
    due: Vec<T>,
    end_ms: i64,
}

impl<T> Round<T> {
    /// Uploads that have failed more often start later, so that they cannot starve the others.
    pub(crate) fn new(mut due: Vec<T>, failures: impl Fn(&T) -> u32, now_ms: i64) -> Self {
        due.sort_by_key(|upload| Reverse(failures(upload)));
        Self { due, end_ms: now_ms + ROUND_MS }
    }

    /// The next upload, unless the round is over.
    pub(crate) fn start_next(&mut self, now_ms: i64) -> Option<T> {
        if now_ms < self.end_ms { self.due.pop() } else { None }
    }

    /// Shortens the round.
    pub(crate) fn record_failure(&mut self, now_ms: i64) {
        self.end_ms = self.end_ms.min(now_ms + AFTER_FAILURE_MS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn continues_after_failure_for_limited_time() {
        let mut round = Round::new(vec!['a', 'b', 'c'], |_| 0, 0);
        assert_eq!(round.start_next(0), Some('c'));
        round.record_failure(1);
        assert_eq!(round.start_next(AFTER_FAILURE_MS), Some('b'));
        round.record_failure(AFTER_FAILURE_MS);
        assert_eq!(round.start_next(AFTER_FAILURE_MS + 1), None);
    }

    #[test]
    fn starts_failing_uploads_last() {
        let mut round = Round::new(vec![0, 2, 1], |failures| *failures, 0);
        assert!(std::iter::from_fn(|| round.start_next(ROUND_MS - 1)).eq([0, 1, 2]));
    }
}
