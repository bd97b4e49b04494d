//! Batch lookup by offset.

use std::collections::VecDeque;
use std::fmt::Display;
use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use barnabas_bugs::Unpoisoned;
use barnabas_records::BatchHeader;

use super::tail::{TAIL_BYTES, TailCache};
use super::{
    Damage, FileRange, OUT_OF_ORDER, PositionedBatch, Segment, SegmentState, Walk, WalkError,
};
use crate::disk::{DeviceReads, DiskError, DiskFile, OpenMode, PAGE, PartitionDir, ReadMode};
use crate::index::IndexError;

/// Number of batch locations cached at the end of the active segment, so that tail reads and high
/// watermark lookups need no I/O.
const RECENT: usize = 16;
/// The same with a [`TailCache`], whose readers may be many small batches behind.
const RECENT_WITH_TAIL: usize = 128;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchLocation {
    pub(crate) base_offset: i64,
    pub(crate) last_offset: i64,
    pub(crate) position: u64,
    pub(crate) size: u64,
    /// Wall-clock time of the append; -1 if the batch was found in the file.
    pub(crate) appended_ms: i64,
}

impl BatchLocation {
    fn new(header: &BatchHeader, position: u64) -> Self {
        Self {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            position,
            size: header.size() as u64,
            appended_ms: -1,
        }
    }

    fn of_damage(Damage { start, end, .. }: &Damage) -> Self {
        Self {
            base_offset: start.offset,
            last_offset: end.offset - 1,
            position: start.position,
            size: end.position - start.position,
            appended_ms: -1,
        }
    }
}

/// The last batches that were appended, oldest first, without a gap.
#[derive(Debug, Default)]
pub(super) struct RecentBatches {
    batches: VecDeque<BatchLocation>,
    /// Whether the batches were appended, as opposed to found in the file.
    is_growing: bool,
    /// Created by the first small read, so that followers and unread logs copy nothing.
    tail: Option<Box<TailCache>>,
}

impl RecentBatches {
    pub(super) fn push(&mut self, header: &BatchHeader, position: u64) {
        let limit = if self.tail.is_some() { RECENT_WITH_TAIL } else { RECENT };
        if self.batches.len() == limit {
            self.batches.pop_front();
        } else if self.batches.is_empty() {
            // Less than the default, since most of many partitions see few batches.
            self.batches.reserve_exact(2);
        }
        self.batches.push_back(BatchLocation::new(header, position));
    }

    /// Sets the append time of the last `count` batches.
    pub(super) fn stamp(&mut self, count: usize, now_ms: i64) {
        for batch in self.batches.iter_mut().rev().take(count) {
            batch.appended_ms = now_ms;
        }
    }

    /// Records the bytes of a successful append.
    pub(super) fn written(&mut self, slices: &[IoSlice<'_>], position: u64) {
        self.is_growing = true;
        if let Some(tail) = &mut self.tail {
            tail.record(slices, position);
        }
    }

    /// The first batch that ends at or above `offset`. `Some(None)` if there is none, `None` on a
    /// cache miss.
    fn find(&self, offset: i64) -> Option<Option<BatchLocation>> {
        let oldest = self.batches.front()?;
        if offset < oldest.base_offset {
            return None;
        }
        let at = self.batches.partition_point(|batch| batch.last_offset < offset);
        Some(self.batches.get(at).copied())
    }
}

impl Segment {
    /// A range of the log file, in memory if the tail cache has it.
    pub(crate) fn range(
        self: &Arc<Self>,
        mode: ReadMode,
        first: &BatchLocation,
        len: usize,
    ) -> Result<FileRange, DiskError> {
        match self.read_tail(first.position, len) {
            Some(range) => self.check_in_use().map(|()| range),
            None => {
                let file = self.file_with(mode)?;
                Ok(FileRange::new(file, first.position, len, first.appended_ms).of(self))
            }
        }
    }

    fn read_tail(&self, position: u64, len: usize) -> Option<FileRange> {
        if self.size().saturating_sub(position) > TAIL_BYTES as u64 {
            return None;
        }
        let recent = &mut self.state.try_lock().ok()?.recent;
        if recent.is_growing && recent.tail.is_none() {
            recent.tail = TailCache::new(self.partition_dir.volume()).map(Box::new);
        }
        Some(FileRange::in_memory(recent.tail.as_ref()?.read(position, len)?, position))
    }

    /// The first batch that ends at or above `offset`; `None` if all end below. Known damage counts
    /// as one batch.
    pub(crate) fn find(&self, offset: i64) -> Result<Option<BatchLocation>, WalkError> {
        self.find_with(ReadMode::Sequential, offset)
    }

    /// Like [`Segment::find`], in the given mode.
    pub(crate) fn find_with(
        &self,
        mode: ReadMode,
        offset: i64,
    ) -> Result<Option<BatchLocation>, WalkError> {
        let damage = self.integrity.first_damage(|it| it.end.offset > offset);
        if let Some(damage) = damage.filter(|it| it.start.offset <= offset) {
            return Ok(Some(BatchLocation::of_damage(&damage)));
        }
        if let Some(found) = self.state_with(mode)?.recent.find(offset) {
            return Ok(found);
        }
        let (file, size) = (self.file_with(mode)?, self.size());
        let device = DeviceReads::watch(file.as_ref());
        let from = self.scan_from_with(mode, offset)?.max(self.intact_from(offset));
        let (mut walk, mut last) = (self.walk(file.as_ref(), from).with_mode(mode), None);
        let found = loop {
            match walk.next() {
                Ok(Some(placed)) if placed.header.last_offset() < offset => last = Some(placed),
                found => break found,
            }
        };
        if device.has_read() {
            self.integrity.forget(from..last.map_or(from, |it| it.end()) + PAGE as u64, size);
        }
        let found = found?.map(|placed| BatchLocation::new(&placed.header, placed.position));
        if let (None, Some(last)) = (found, last) {
            self.remember_last(&last, size);
        }
        Ok(found)
    }

    /// The position after the last damage below `offset`.
    fn intact_from(&self, offset: i64) -> u64 {
        self.integrity.last_damage_end(|end| end.offset <= offset).map_or(0, |end| end.position)
    }

    /// Iterates over the headers from the batch with `offset`, or an earlier one.
    pub(crate) fn walk_from<'a>(&'a self, file: &'a dyn DiskFile, offset: i64) -> Walk<'a> {
        self.walk(file, self.scan_from(offset).max(self.intact_from(offset)))
    }

    /// Fails if a header of the batches with these offsets is invalid, out of order or beyond them.
    pub(crate) fn check_headers(&self, offsets: Range<i64>) -> Result<(), WalkError> {
        let file = self.file()?;
        let mut walk = self.walk_from(file.as_ref(), offsets.start);
        let mut next = self.base;
        while next < offsets.end
            && let Some(PositionedBatch { position, header }) = walk.next()?
        {
            if header.base_offset < next || header.next_offset() > offsets.end {
                return Err(WalkError::Invalid { position, reason: OUT_OF_ORDER });
            }
            next = header.next_offset();
        }
        Ok(())
    }

    /// Caches the last batch, so that later lookups at the end of an idle segment need no scan.
    fn remember_last(&self, last: &PositionedBatch, size: u64) {
        let Ok(mut state) = self.state.try_lock() else { return };
        if state.recent.batches.is_empty() && self.size() == size {
            state.recent.push(&last.header, last.position);
        }
    }

    /// Offset after the last batch that ends below `offset`; the base offset if there is none.
    pub(crate) fn end_below(&self, offset: i64) -> Result<i64, WalkError> {
        match self.find(offset)? {
            None => self.end_offset(),
            // Batches are contiguous except for compaction gaps.
            Some(first) => Ok(first.base_offset.min(offset)),
        }
    }

    /// A position at or before the first batch that ends at or above `offset`.
    pub(crate) fn scan_from(&self, offset: i64) -> u64 {
        // The scan reports a disk error.
        self.scan_from_with(ReadMode::Sequential, offset).unwrap_or(0)
    }

    /// Offset after the last batch; the base offset of an empty segment.
    pub(crate) fn end_offset(&self) -> Result<i64, WalkError> {
        if self.size() == 0 {
            return Ok(self.base);
        }
        if let Some(end) = self.integrity.last_damage_end(|end| end.position == self.size()) {
            return Ok(end.offset);
        }
        let file = self.file()?;
        let mut walk = self.walk_from(file.as_ref(), i64::MAX);
        let mut end = self.base;
        while let Some(placed) = walk.next()? {
            end = placed.header.next_offset();
        }
        Ok(end)
    }

    /// Rebuilds the offset and time indexes from the log.
    pub(crate) fn rebuild_indexes(&self) -> Result<(), WalkError> {
        self.state.lock().unpoisoned().rebuild(&self.partition_dir, self)
    }

    /// Largest timestamp of the first batch; `None` if it has none.
    pub(crate) fn first_timestamp(&self) -> Result<Option<i64>, DiskError> {
        let cached = self.state.lock().unpoisoned().first_timestamp;
        if cached.is_some() || self.size() == 0 {
            return Ok(cached);
        }
        let file = self.file()?;
        let first = match self.walk(file.as_ref(), 0).next() {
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
        if self.offsets.entries.is_known_empty() {
            return 0;
        }
        self.load_indexes(partition_dir, segment);
        let entry = self.offsets.at_or_below(partition_dir, offset).ok().flatten();
        let matches = |it: &_| segment.has_batch_of(ReadMode::Sequential, *it).unwrap_or(false);
        entry.filter(matches).map_or(0, |entry| entry.position.into())
    }

    /// Loads both indexes, rebuilding them if corrupt. If that fails, lookups fall back to scanning
    /// the log.
    pub(super) fn load_indexes(&mut self, partition_dir: &PartitionDir, segment: &Segment) {
        if self.offsets.entries.is_loaded() && self.times.entries.is_loaded() {
            return;
        }
        let loaded = self.offsets.load(partition_dir).and_then(|()| self.times.load(partition_dir));
        if let Err(error) = loaded {
            self.rebuild_or_warn(partition_dir, segment, &error);
        }
    }

    pub(super) fn rebuild_or_warn(
        &mut self,
        partition_dir: &PartitionDir,
        segment: &Segment,
        reason: &dyn Display,
    ) {
        if segment.is_deleted() {
            return;
        }
        let (dir, base) = (partition_dir.dir(), segment.base);
        tracing::warn!(dir = %dir.display(), base, %reason, "rebuilding the indexes of a segment");
        if let Err(error) = self.rebuild(partition_dir, segment) {
            tracing::warn!(%error, "failed to rebuild the indexes of a segment");
            // The scan ended early, so its last batches are not those of the segment.
            self.recent = RecentBatches::default();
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

    /// Rebuilds the offset and time indexes from the log.
    fn rebuild(
        &mut self,
        partition_dir: &PartitionDir,
        segment: &Segment,
    ) -> Result<(), WalkError> {
        self.offsets.entries.reset(partition_dir)?;
        self.times.entries.reset(partition_dir)?;
        let name = super::file_name(segment.base, super::Suffix::Log);
        let file = partition_dir.disk().open(&partition_dir.path(&name), OpenMode::Read)?;
        self.largest = super::MaxTimestamp::Known(None);
        self.since_entry = 0;
        self.recent = RecentBatches::default();
        segment.integrity.forget(0..segment.size(), segment.size());
        let mut walk = Walk::new(file.as_ref(), 0, segment.size());
        while let Some(placed) = walk.next()? {
            let interval = crate::config::INDEX_INTERVAL_BYTES;
            self.record(partition_dir, &placed.header, placed.position, interval);
        }
        if let super::MaxTimestamp::Known(Some(largest)) = self.largest {
            let pushed = self.times.push(partition_dir, largest);
            super::warn_on_index_error(&pushed);
        }
        super::warn_on_index_error(&self.sync_rebuilt(partition_dir));
        Ok(())
    }

    fn sync_rebuilt(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        self.write_indexes(partition_dir)?;
        self.offsets.entries.sync(partition_dir)?;
        self.times.entries.sync(partition_dir)?;
        Ok(())
    }
}
