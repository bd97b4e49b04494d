//! Groups adjacent segments for merging (`Cleaner.groupSegmentsBySize`).

use std::ops::Range;

/// The offsets and sizes of a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentExtent {
    pub(crate) base: i64,
    /// Exclusive end offset.
    pub(crate) end: i64,
    /// Size of the log file, bytes.
    pub(crate) size: u64,
    /// Size of the larger index, bytes.
    pub(crate) index_size: u64,
}

/// Splits segments into runs of at most `max_size` bytes each, with indexes of at most `max_index`
/// and offsets that fit into 32 bits. Each run has at least one segment.
pub(crate) fn group(
    segments: &[SegmentExtent],
    max_size: u64,
    max_index: u64,
) -> Vec<Range<usize>> {
    let mut groups = Vec::new();
    let mut start = 0;
    while start < segments.len() {
        let first = segments[start];
        let (mut size, mut index_size) = (first.size, first.index_size);
        let mut end = start + 1;
        while let Some(next) = segments.get(end) {
            size += next.size;
            index_size += next.index_size;
            let fits = size <= max_size && index_size <= max_index;
            if !fits || i32::try_from(next.end.saturating_sub(first.base)).is_err() {
                break;
            }
            end += 1;
        }
        groups.push(start..end);
        start = end;
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(base: i64, size: u64, index_size: u64) -> SegmentExtent {
        SegmentExtent { base, end: base + 10, size, index_size }
    }

    #[test]
    fn merges_small_adjacent_segments() {
        let sizes = [300, 300, 300, 1200, 100, 900, 200];
        let segments: Vec<_> =
            (0..).zip(sizes).map(|(at, size)| segment(at * 10, size, 8)).collect();
        assert_eq!(group(&segments, 1000, 100), [0..3, 3..4, 4..6, 6..7]);
        assert_eq!(group(&segments, 1000, 16), [0..2, 2..3, 3..4, 4..6, 6..7]);
        assert_eq!(group(&[], 1000, 100), []);
    }

    #[test]
    fn group_offsets_fit_in_32_bits() {
        let far = i64::from(i32::MAX);
        let segments = [segment(0, 1, 8), segment(far - 20, 1, 8), segment(far - 5, 1, 8)];
        assert_eq!(group(&segments, 1000, 100), [0..2, 2..3]);
    }
}
