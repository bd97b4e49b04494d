//! Computes a log's cleanable range and dirty ratio (`LogCleanerManager`).

#[derive(Clone, Copy, Debug)]
pub(crate) struct ClosedSegment {
    /// Exclusive end offset.
    pub(crate) end: i64,
    /// Bytes.
    pub(crate) size: u64,
    /// Time of the first record, in milliseconds; `None` if no maximum lag is set.
    pub(crate) first_ms: Option<i64>,
    /// Largest timestamp, in milliseconds; `None` if no minimum lag is set.
    pub(crate) newest_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct CleaningBounds {
    /// First offset that was not cleaned.
    pub(crate) from: i64,
    /// The lower of the high watermark and the last stable offset.
    pub(crate) stable: i64,
    /// `min.compaction.lag.ms`.
    pub(crate) min_lag_ms: i64,
    /// `max.compaction.lag.ms`.
    pub(crate) max_lag_ms: i64,
    pub(crate) now_ms: i64,
}

/// The currently cleanable range of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleanable {
    /// First offset that was not cleaned.
    pub from: i64,
    /// Offset at which a cleaning ends; not above `from` if there is nothing to clean.
    pub upto: i64,
    /// Bytes of segments that were cleaned.
    pub clean_bytes: u64,
    /// Bytes of cleanable dirty segments.
    pub dirty_bytes: u64,
    /// Some dirty records are older than `max.compaction.lag.ms`.
    pub is_overdue: bool,
}

impl Cleanable {
    /// Share of the cleanable log that is dirty, 0 to 1.
    #[must_use]
    pub fn dirty_ratio(&self) -> f64 {
        let all = self.clean_bytes + self.dirty_bytes;
        if all == 0 { 0.0 } else { self.dirty_bytes as f64 / all as f64 }
    }

    /// Whether the log is overdue or its dirty ratio exceeds `min_ratio`
    /// (`min.cleanable.dirty.ratio`).
    #[must_use]
    pub fn is_due(&self, min_ratio: f64) -> bool {
        self.dirty_bytes > 0 && (self.is_overdue || self.dirty_ratio() > min_ratio)
    }
}

/// Computes the cleanable range from a log's closed segments, given in order.
pub(crate) fn cleanable(segments: &[ClosedSegment], bounds: &CleaningBounds) -> Cleanable {
    let CleaningBounds { from, stable, min_lag_ms, max_lag_ms, now_ms } = *bounds;
    let mut range = Cleanable { from, upto: from, ..Cleanable::default() };
    for segment in segments {
        if segment.end <= from {
            range.clean_bytes += segment.size;
            continue;
        }
        let age_ms = |at: i64| now_ms.saturating_sub(at);
        let is_young =
            min_lag_ms > 0 && segment.newest_ms.is_some_and(|newest| age_ms(newest) < min_lag_ms);
        if segment.end > stable || is_young {
            break;
        }
        range.upto = segment.end;
        range.dirty_bytes += segment.size;
        range.is_overdue |= segment.first_ms.is_some_and(|first| age_ms(first) > max_lag_ms);
    }
    range
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 100_000;

    /// Segments of 10 offsets and 100 bytes, spanning one second each and ending at `NOW`.
    fn segments(count: i64) -> Vec<ClosedSegment> {
        let segment = |at: i64| ClosedSegment {
            end: 10 * (at + 1),
            size: 100,
            first_ms: Some(NOW - 1_000 * (count - at)),
            newest_ms: Some(NOW - 1_000 * (count - at - 1)),
        };
        (0..count).map(segment).collect()
    }

    fn bounds(from: i64) -> CleaningBounds {
        CleaningBounds { from, stable: i64::MAX, min_lag_ms: 0, max_lag_ms: i64::MAX, now_ms: NOW }
    }

    fn range(bounds: &CleaningBounds) -> (i64, u64, u64) {
        let range = cleanable(&segments(5), bounds);
        (range.upto, range.clean_bytes, range.dirty_bytes)
    }

    #[test]
    fn cleans_only_whole_stable_segments() {
        assert_eq!(range(&bounds(0)), (50, 0, 500));
        assert_eq!(range(&bounds(20)), (50, 200, 300));
        assert_eq!(range(&bounds(25)), (50, 200, 300), "the offset map was full");
        assert_eq!(range(&bounds(50)), (50, 500, 0));
        assert_eq!(range(&CleaningBounds { stable: 39, ..bounds(0) }), (30, 0, 300));
        assert_eq!(range(&CleaningBounds { stable: 40, ..bounds(0) }), (40, 0, 400));
        assert_eq!(range(&CleaningBounds { stable: 5, ..bounds(0) }), (0, 0, 0));
    }

    #[test]
    fn applies_min_and_max_compaction_lag() {
        let lagging = |min_lag_ms, max_lag_ms| {
            cleanable(&segments(5), &CleaningBounds { min_lag_ms, max_lag_ms, ..bounds(20) })
        };
        assert_eq!(lagging(2_000, i64::MAX).upto, 30);
        assert_eq!(lagging(i64::MAX, i64::MAX).upto, 20);
        assert!(lagging(0, 2_999).is_overdue && !lagging(0, 3_000).is_overdue);
        assert!(!lagging(i64::MAX, 1).is_overdue, "an uncleanable log is not overdue");
    }

    #[test]
    fn log_is_due_above_min_dirty_ratio() {
        let half = Cleanable { clean_bytes: 100, dirty_bytes: 100, ..Cleanable::default() };
        assert!(half.is_due(0.49) && !half.is_due(0.5));
        assert!(Cleanable { is_overdue: true, ..half }.is_due(1.0));
        assert!(!Cleanable { dirty_bytes: 0, ..half }.is_due(0.0));
        assert!(!Cleanable::default().is_due(0.0));
    }
}
