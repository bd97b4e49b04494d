//! From an offset to the batch that holds it.

use std::collections::VecDeque;

use barnabas_bugs::Unpoisoned;
use barnabas_records::BatchHeader;

use super::{Placed, Segment, SegmentState, Walk, WalkError};
use crate::disk::{DiskError, OpenMode, PartitionDir};
use crate::index::IndexError;

/// Batches remembered at the end of the active segment: consumers at the tail and the high
/// watermark of the last appends are found without a look at a file.
const RECENT: usize = 16;

/// A batch's place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Located {
    pub(crate) base_offset: i64,
    pub(crate) last_offset: i64,
    pub(crate) position: u64,
    pub(crate) size: u64,
}

impl Located {
    fn new(header: &BatchHeader, position: u64) -> Self {
        Self {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            position,
            size: header.size() as u64,
        }
    }
}

/// The last batches that were appended, oldest first, without a gap.
#[derive(Debug, Default)]
pub(super) struct Recent {
    batches: VecDeque<Located>,
}

impl Recent {
    pub(super) fn push(&mut self, header: &BatchHeader, position: u64) {
        if self.batches.len() == RECENT {
            self.batches.pop_front();
        }
        self.batches.push_back(Located::new(header, position));
    }

    /// The first batch that ends at or above `offset`, `Some(None)` if there is none; `None` if
    /// it may be one that is not remembered.
    fn find(&self, offset: i64) -> Option<Option<Located>> {
        let oldest = self.batches.front()?;
        if offset < oldest.base_offset {
            return None;
        }
        let at = self.batches.partition_point(|batch| batch.last_offset < offset);
        Some(self.batches.get(at).copied())
    }
}

impl Segment {
    /// The first batch that ends at or above `offset`; `None` if all end below.
    pub(crate) fn find(&self, offset: i64) -> Result<Option<Located>, WalkError> {
        let from = {
            let mut state = self.state.lock().unpoisoned();
            if let Some(found) = state.recent.find(offset) {
                return Ok(found);
            }
            state.scan_from(&self.partition_dir, self, offset)
        };
        let file = self.file()?;
        let size = self.size();
        let mut walk = Walk::new(file.as_ref(), from, size);
        let mut last = None;
        while let Some(placed) = walk.next()? {
            if placed.header.last_offset() >= offset {
                return Ok(Some(Located::new(&placed.header, placed.position)));
            }
            last = Some(placed);
        }
        if let Some(last) = last {
            self.remember_last(&last, size);
        }
        Ok(None)
    }

    /// Spares those who ask for the end of a segment that was idle the way there.
    fn remember_last(&self, last: &Placed, size: u64) {
        let mut state = self.state.lock().unpoisoned();
        if state.recent.batches.is_empty() && self.size() == size {
            state.recent.push(&last.header, last.position);
        }
    }

    /// Offset after the last batch that ends below `offset`; the base offset if there is none.
    pub(crate) fn end_below(&self, offset: i64) -> Result<i64, WalkError> {
        match self.find(offset)? {
            None => self.end_offset(),
            // Batches follow one another, but for gaps that compaction leaves.
            Some(first) => Ok(first.base_offset.min(offset)),
        }
    }

    /// A position at or before the first batch that ends at or above `offset`.
    pub(crate) fn scan_from(&self, offset: i64) -> u64 {
        self.state.lock().unpoisoned().scan_from(&self.partition_dir, self, offset)
    }

    /// Offset after the last batch; the base offset of an empty segment.
    pub(crate) fn end_offset(&self) -> Result<i64, WalkError> {
        if self.size() == 0 {
            return Ok(self.base);
        }
        let from = self.scan_from(i64::MAX);
        let file = self.file()?;
        let mut walk = Walk::new(file.as_ref(), from, self.size());
        let mut end = self.base;
        while let Some(placed) = walk.next()? {
            end = placed.header.next_offset();
        }
        Ok(end)
    }

    /// Builds offset and time index anew from the log.
    pub(crate) fn rebuild_indexes(&self) -> Result<(), WalkError> {
        self.state.lock().unpoisoned().rebuild(&self.partition_dir, self)
    }

    /// Largest timestamp of the first batch; `None` if it has none.
    pub(crate) fn first_timestamp(&self) -> Result<Option<i64>, DiskError> {
        let known = self.state.lock().unpoisoned().first_timestamp;
        if known.is_some() || self.size() == 0 {
            return Ok(known);
        }
        let file = self.file()?;
        let first = match Walk::new(file.as_ref(), 0, self.size()).next() {
            Ok(first) => first,
            Err(WalkError::Disk(error)) => return Err(error),
            Err(WalkError::Invalid { .. }) => None,
        };
        let timestamp = first.map(|placed| placed.header.max_timestamp).filter(|ms| *ms >= 0);
        self.state.lock().unpoisoned().first_timestamp = timestamp;
        Ok(timestamp)
    }
}

impl SegmentState {
    pub(super) fn scan_from(
        &mut self,
        partition_dir: &PartitionDir,
        segment: &Segment,
        offset: i64,
    ) -> u64 {
        self.load_indexes(partition_dir, segment);
        let position = self.offsets.position(partition_dir, offset).map_or(0, u64::from);
        if position < segment.size() { position } else { 0 }
    }

    /// Loads both indexes; rebuilds what is corrupt. An index that cannot be read at all is left
    /// alone: everything can be found by walking over the log.
    pub(super) fn load_indexes(&mut self, partition_dir: &PartitionDir, segment: &Segment) {
        if self.offsets.entries.is_loaded() && self.times.entries.is_loaded() {
            return;
        }
        let loaded = self.offsets.load(partition_dir).and_then(|()| self.times.load(partition_dir));
        if let Err(error) = loaded
            && !segment.is_deleted()
        {
            tracing::warn!(%error, "rebuilding the indexes of a segment");
            if let Err(error) = self.rebuild(partition_dir, segment) {
                tracing::warn!(%error, "cannot rebuild the indexes of a segment");
            }
        }
    }

    pub(super) fn load_times(
        &mut self,
        partition_dir: &PartitionDir,
        segment: &Segment,
    ) -> Result<(), IndexError> {
        self.load_indexes(partition_dir, segment);
        self.times.entries.load(partition_dir)
    }

    /// Builds offset and time index anew from the log.
    fn rebuild(
        &mut self,
        partition_dir: &PartitionDir,
        segment: &Segment,
    ) -> Result<(), WalkError> {
        self.offsets.entries.reset(partition_dir)?;
        self.times.entries.reset(partition_dir)?;
        let name = super::file_name(segment.base, super::Suffix::Log);
        let file = partition_dir.disk().open(&partition_dir.path(&name), OpenMode::Read)?;
        self.largest = super::Largest::Known(None);
        self.since_entry = 0;
        let mut walk = Walk::new(file.as_ref(), 0, segment.size());
        while let Some(placed) = walk.next()? {
            let interval = crate::config::INDEX_INTERVAL_BYTES;
            self.note(partition_dir, &placed.header, placed.position, interval);
        }
        if let super::Largest::Known(Some(largest)) = self.largest {
            let pushed = self.times.push(partition_dir, largest);
            super::warn_of_index(&pushed);
        }
        super::warn_of_index(&self.sync_rebuilt(partition_dir));
        Ok(())
    }

    fn sync_rebuilt(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        self.write_indexes(partition_dir)?;
        self.offsets.entries.sync(partition_dir)?;
        self.times.entries.sync(partition_dir)?;
        Ok(())
    }
}
