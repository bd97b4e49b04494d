//! Whether remote segments hold the same records as a replica's log.
//!
//! Two logs with the same leader epoch at an offset are equal up to that offset. So the last offset
//! of a segment decides for the whole segment, and for all segments before it.

use crate::segment::{EpochStart, RemoteSegment};

/// The history of a replica's log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The log's leader epoch cache, ascending.
    pub epochs: Vec<EpochStart>,
    /// The log end offset.
    pub end_offset: i64,
}

impl Lineage {
    /// Whether all of `segment` belongs to this log.
    ///
    /// A segment that ends before the first known epoch belongs to the log unless its own epoch is
    /// later: the cache only lacks offsets below the log start and formats without epochs.
    pub fn contains(&self, segment: &RemoteSegment) -> bool {
        if segment.end_offset > self.end_offset {
            return false;
        }
        let Some(last) = segment.last_epoch() else { return true };
        match self.epochs.iter().rfind(|entry| entry.start_offset < segment.end_offset) {
            Some(entry) => entry.epoch == last,
            None => self.epochs.first().is_none_or(|first| last <= first.epoch),
        }
    }

    /// Adds the last epoch of `segment` if compaction removed its records before this log was
    /// copied. `next_batch` is the log's first batch at or after the start of that epoch.
    pub fn fill_gap(&mut self, segment: &RemoteSegment, next_batch: EpochStart) {
        let Some(last) = segment.epochs.last() else { return };
        let at = self.epochs.partition_point(|entry| entry.start_offset < segment.end_offset);
        let is_gap =
            next_batch.start_offset >= segment.end_offset && next_batch.epoch >= last.epoch;
        if is_gap && self.epochs[..at].last().is_none_or(|before| before.epoch < last.epoch) {
            self.epochs.insert(at, EpochStart { start_offset: segment.end_offset - 1, ..*last });
        }
    }

    /// The longest prefix of the contiguous `segments` that belongs to this log.
    pub fn common_prefix<'a>(&self, segments: &'a [RemoteSegment]) -> &'a [RemoteSegment] {
        let last = segments.iter().rposition(|segment| self.contains(segment));
        &segments[..last.map_or(0, |at| at + 1)]
    }
}
