//! Which part of a log may be cleaned, and whether that is worth it (`LogCleanerManager`).

/// A closed segment, as far as it counts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Closed {
    /// Offset after its last one.
    pub(crate) end: i64,
    /// Bytes.
    pub(crate) size: u64,
    /// Timestamp of its first batch, ms; none if it has none or no limit of age is set.
    pub(crate) first_ms: Option<i64>,
    /// Newest timestamp, ms; none if no limit of age is set.
    pub(crate) newest_ms: Option<i64>,
}

/// What bounds a cleaning.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// First offset that was not cleaned.
    pub(crate) from: i64,
    /// What is at or above is not certain to stay: the high watermark or last stable offset.
    pub(crate) stable: i64,
    /// `min.compaction.lag.ms`.
    pub(crate) min_lag_ms: i64,
    /// `max.compaction.lag.ms`.
    pub(crate) max_lag_ms: i64,
    pub(crate) now_ms: i64,
}

/// What of a log may be cleaned now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleanable {
    /// First offset that was not cleaned.
    pub from: i64,
    /// Offset at which a cleaning ends; not above `from` if there is nothing to clean.
    pub upto: i64,
    /// Bytes of segments that were cleaned.
    pub clean_bytes: u64,
    /// Bytes of those that are to be.
    pub dirty_bytes: u64,
    /// Records wait for longer than `max.compaction.lag.ms`.
    pub is_overdue: bool,
}

impl Cleanable {
    /// Share of the cleanable log that is dirty, 0 to 1.
    #[must_use]
    pub fn dirty_ratio(&self) -> f64 {
        let all = self.clean_bytes + self.dirty_bytes;
        if all == 0 { 0.0 } else { self.dirty_bytes as f64 / all as f64 }
    }

    /// Whether to clean it: more than `min_ratio` is dirty (`min.cleanable.dirty.ratio`), or some
    /// of it is overdue.
    #[must_use]
    pub fn is_due(&self, min_ratio: f64) -> bool {
        self.dirty_bytes > 0 && (self.is_overdue || self.dirty_ratio() > min_ratio)
    }
}

/// Decides over the closed segments of a log, in order.
pub(crate) fn cleanable(segments: &[Closed], bounds: &Bounds) -> Cleanable {
    let Bounds { from, stable, min_lag_ms, max_lag_ms, now_ms } = *bounds;
    let mut found = Cleanable { from, upto: from, ..Cleanable::default() };
    for segment in segments {
        if segment.end <= from {
            found.clean_bytes += segment.size;
            continue;
        }
        let age_ms = |at: i64| now_ms.saturating_sub(at);
        let is_young =
            min_lag_ms > 0 && segment.newest_ms.is_some_and(|newest| age_ms(newest) < min_lag_ms);
        if segment.end > stable || is_young {
            break;
        }
        found.upto = segment.end;
        found.dirty_bytes += segment.size;
        found.is_overdue |= segment.first_ms.is_some_and(|first| age_ms(first) > max_lag_ms);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 100_000;

    /// Segments of 10 offsets and 100 bytes, each written in one second of the last ones.
    fn segments(count: i64) -> Vec<Closed> {
        let segment = |at: i64| Closed {
            end: 10 * (at + 1),
            size: 100,
            first_ms: Some(NOW - 1_000 * (count - at)),
            newest_ms: Some(NOW - 1_000 * (count - at - 1)),
        };
        (0..count).map(segment).collect()
    }

    fn bounds(from: i64) -> Bounds {
        Bounds { from, stable: i64::MAX, min_lag_ms: 0, max_lag_ms: i64::MAX, now_ms: NOW }
    }

    fn found(bounds: &Bounds) -> (i64, u64, u64) {
        let found = cleanable(&segments(5), bounds);
        (found.upto, found.clean_bytes, found.dirty_bytes)
    }

    #[test]
    fn only_whole_segments_that_are_certain_to_stay_are_cleaned() {
        assert_eq!(found(&bounds(0)), (50, 0, 500));
        assert_eq!(found(&bounds(20)), (50, 200, 300));
        assert_eq!(found(&bounds(25)), (50, 200, 300), "a cleaning had no room for more keys");
        assert_eq!(found(&bounds(50)), (50, 500, 0));
        assert_eq!(found(&Bounds { stable: 39, ..bounds(0) }), (30, 0, 300));
        assert_eq!(found(&Bounds { stable: 40, ..bounds(0) }), (40, 0, 400));
        assert_eq!(found(&Bounds { stable: 5, ..bounds(0) }), (0, 0, 0));
    }

    #[test]
    fn young_records_wait_and_old_ones_do_not() {
        let lagging = |min_lag_ms, max_lag_ms| {
            cleanable(&segments(5), &Bounds { min_lag_ms, max_lag_ms, ..bounds(20) })
        };
        assert_eq!(lagging(2_000, i64::MAX).upto, 30);
        assert_eq!(lagging(i64::MAX, i64::MAX).upto, 20);
        assert!(lagging(0, 2_999).is_overdue && !lagging(0, 3_000).is_overdue);
        assert!(!lagging(i64::MAX, 1).is_overdue, "nothing of it may be cleaned");
    }

    #[test]
    fn a_log_is_cleaned_when_more_than_its_share_is_dirty() {
        let half = Cleanable { clean_bytes: 100, dirty_bytes: 100, ..Cleanable::default() };
        assert!(half.is_due(0.49) && !half.is_due(0.5));
        assert!(Cleanable { is_overdue: true, ..half }.is_due(1.0));
        assert!(!Cleanable { dirty_bytes: 0, ..half }.is_due(0.0));
        assert!(!Cleanable::default().is_due(0.0));
    }
}
