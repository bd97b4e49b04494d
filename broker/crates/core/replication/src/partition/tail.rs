//! The end of the log: log end offset, high watermark, and how many bytes lie before each.

use std::collections::VecDeque;

use super::LogBounds;

/// Maximum number of individually tracked appends above the high watermark. Millions can accumulate
/// while replicas are down, so further appends merge into the last entry.
const TRACKED_APPENDS_MAX: usize = 1_024;

/// Bytes that became readable since the log was opened. Monotonic within an epoch, so a delayed
/// fetch can compute the growth since its read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadableBytes {
    /// Bytes appended, readable by followers.
    pub log_end_bytes: u64,
    /// Bytes below the high watermark, readable by consumers.
    pub high_watermark_bytes: u64,
}

impl ReadableBytes {
    /// Bytes above the high watermark.
    #[must_use]
    pub fn unreplicated(self) -> u64 {
        self.log_end_bytes.saturating_sub(self.high_watermark_bytes)
    }
}

/// The ends of a log, which decide what its readers can fetch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogEnds {
    /// The next offset to be written.
    pub end_offset: i64,
    /// The first offset that consumers must not see yet.
    pub high_watermark: i64,
    /// The bytes before each of them.
    pub bytes: ReadableBytes,
}

/// Invariant: `high_watermark <= end_offset`, and `unreplicated` holds the appends above the high
/// watermark in order.
#[derive(Debug)]
pub(super) struct Tail {
    end_offset: i64,
    high_watermark: i64,
    progress: ReadableBytes,
    unreplicated: VecDeque<Append>,
}

#[derive(Debug)]
struct Append {
    end_offset: i64,
    log_end_bytes: u64,
    /// The entry covers several appends.
    is_merged: bool,
}

impl Tail {
    pub(super) fn new(log: LogBounds) -> Self {
        let end_offset = log.end_offset.max(0);
        let start_offset = log.start_offset.clamp(0, end_offset);
        Self {
            end_offset,
            high_watermark: log.high_watermark.clamp(start_offset, end_offset),
            progress: ReadableBytes::default(),
            unreplicated: VecDeque::new(),
        }
    }

    pub(super) fn end_offset(&self) -> i64 {
        self.end_offset
    }

    pub(super) fn high_watermark(&self) -> i64 {
        self.high_watermark
    }

    pub(super) fn progress(&self) -> ReadableBytes {
        self.progress
    }

    pub(super) fn append(&mut self, end_offset: i64, bytes: u64) {
        assert!(end_offset >= self.end_offset, "the log end offset must not decrease");
        self.end_offset = end_offset;
        self.progress.log_end_bytes += bytes;
        let is_merged = self.unreplicated.len() >= TRACKED_APPENDS_MAX;
        if is_merged {
            self.unreplicated.pop_back();
        } else if self.unreplicated.is_empty() {
            // Less than the default, since most of many partitions have one append in flight.
            self.unreplicated.reserve_exact(1);
        }
        let log_end_bytes = self.progress.log_end_bytes;
        self.unreplicated.push_back(Append { end_offset, log_end_bytes, is_merged });
    }

    pub(super) fn raise(&mut self, offset: i64) -> bool {
        let offset = offset.min(self.end_offset);
        if offset <= self.high_watermark {
            return false;
        }
        let mut counted = std::mem::replace(&mut self.high_watermark, offset);
        let bytes = &mut self.progress.high_watermark_bytes;
        while let Some(append) = self.unreplicated.front().filter(|it| it.end_offset <= offset) {
            *bytes = append.log_end_bytes;
            counted = append.end_offset;
            self.unreplicated.pop_front();
        }
        if let Some(append) =
            self.unreplicated.front().filter(|it| it.is_merged && counted < offset)
        {
            // Credit a proportional share so that delayed fetches wake up.
            let (part, whole) = (offset.abs_diff(counted), append.end_offset.abs_diff(counted));
            let left = append.log_end_bytes.saturating_sub(*bytes);
            let share = u128::from(left) * u128::from(part) / u128::from(whole);
            *bytes += u64::try_from(share).unwrap_or(left).max(1).min(left);
        }
        true
    }

    pub(super) fn truncate(&mut self, end_offset: i64) {
        self.end_offset = self.end_offset.min(end_offset);
        self.high_watermark = self.high_watermark.min(self.end_offset);
        let retained_len =
            self.unreplicated.partition_point(|append| append.end_offset <= end_offset);
        self.unreplicated.truncate(retained_len);
        let tracked = self.unreplicated.back().map_or(self.high_watermark, |last| last.end_offset);
        if tracked < self.end_offset {
            let (end_offset, log_end_bytes) = (self.end_offset, self.progress.log_end_bytes);
            let is_merged = true;
            self.unreplicated.push_back(Append { end_offset, log_end_bytes, is_merged });
        }
    }

    pub(super) fn start_at_least(&mut self, offset: i64) {
        self.end_offset = self.end_offset.max(offset);
        self.raise(offset);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tail() -> Tail {
        Tail::new(LogBounds { start_offset: 0, end_offset: 0, high_watermark: 0 })
    }

    #[test]
    fn memory_does_not_grow_while_replicas_are_missing() {
        let mut tail = tail();
        for end_offset in 1..=1_000_000 {
            tail.append(end_offset, 10);
        }
        assert!(tail.unreplicated.len() <= TRACKED_APPENDS_MAX);
        assert!(tail.raise(100));
        assert_eq!(tail.progress().high_watermark_bytes, 1_000, "the first are tracked separately");
        for end_offset in [2_000, 2_001, 500_000] {
            let before = tail.progress().high_watermark_bytes;
            assert!(tail.raise(end_offset));
            let now = tail.progress().high_watermark_bytes;
            assert!(now > before && now.abs_diff(end_offset as u64 * 10) < 20, "{now}");
        }
        assert!(tail.raise(1_000_000));
        assert_eq!(tail.progress().high_watermark_bytes, 10_000_000);
    }

    #[test]
    fn bytes_left_after_truncation_become_readable() {
        let mut tail = tail();
        tail.append(10, 100);
        tail.append(20, 100);
        tail.truncate(15);
        assert!(tail.raise(15));
        assert_eq!(tail.progress().high_watermark_bytes, tail.progress().log_end_bytes);
    }
}
