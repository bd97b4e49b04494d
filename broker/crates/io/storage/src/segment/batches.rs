//! Buffered sequential reading of a segment's batches, with every check that a batch allows.
//!
//! The CRC covers neither the base offset nor the leader epoch. A wrong base offset makes a batch
//! overlap a neighbour, unless it fits into a gap that compaction has left.

use std::sync::Arc;

use barnabas_records::{BatchError, BatchHeader, HEADER_LEN, RecordBatch};
use bytes::Bytes;

use super::{Boundary, Damage, OUT_OF_ORDER, PositionedBatch, Segment, Walk, WalkError};
use crate::disk::{DeviceReads, DiskError, DiskFile, ReadMode, read_salvaging};
use crate::epoch::EpochCache;

const OVERLAP: BatchError = BatchError::MalformedRecord("offsets overlap the next batch");
const UNREADABLE: BatchError = BatchError::MalformedRecord("a sector is unreadable");
const WRONG_EPOCH: BatchError = BatchError::MalformedRecord("unexpected leader epoch");
/// A larger batch is checked before it is loaded, because its length may be what is damaged.
const TRUSTED_BYTES_MAX: usize = 8 << 20;
/// Bytes read at a time in search of the first intact batch after damage.
const SEARCH_BYTES: usize = 256 << 10;

/// A part of a segment without known damage.
#[derive(Clone, Debug)]
pub(crate) struct Span {
    pub(crate) segment: Arc<Segment>,
    pub(crate) file: Arc<dyn DiskFile>,
    pub(crate) start: Boundary,
    pub(crate) end: Boundary,
    /// Set if damage follows, and not the end of the segment.
    pub(crate) damage: Option<BatchError>,
    pub(crate) epochs: EpochCache,
}

/// The batches of a span. Its start advances with every batch.
pub(crate) struct StoredBatches {
    span: Span,
    /// Bytes from the span's start on.
    ahead: Bytes,
    /// Read size in bytes, exceeded only for larger batches.
    buffer_bytes: usize,
    mode: ReadMode,
    previous_epoch: Option<i32>,
    /// A sector in or after `ahead` could not be read.
    has_bad_sector: bool,
}

impl StoredBatches {
    pub(crate) fn new(span: Span, buffer_bytes: usize, mode: ReadMode) -> Self {
        let ahead = Bytes::new();
        Self { span, ahead, buffer_bytes, mode, previous_epoch: None, has_bad_sector: false }
    }

    /// The place before the next batch.
    pub(crate) fn boundary(&self) -> Boundary {
        self.span.start
    }

    pub(crate) fn file(&self) -> &Arc<dyn DiskFile> {
        &self.span.file
    }

    /// The unchecked header of the next batch, if there is one.
    pub(crate) fn peek(&mut self) -> Result<Option<BatchHeader>, DiskError> {
        self.fill(HEADER_LEN)?;
        Ok(BatchHeader::parse(&self.ahead).ok())
    }

    /// Whether the bytes below `position` are readable and buffered.
    pub(crate) fn has_read_all(&self, position: u64) -> bool {
        !self.has_bad_sector && self.span.start.position + self.ahead.len() as u64 >= position
    }

    /// Whether there is a next batch that needs no further read.
    pub(crate) fn is_next_buffered(&self) -> bool {
        let needed = |header: BatchHeader| header.size() + HEADER_LEN;
        let needed = BatchHeader::parse(&self.ahead).map_or(HEADER_LEN, needed);
        let left = self.left(self.span.start.position);
        left > 0 && self.ahead.len() >= needed.min(left)
    }

    /// Whether offsets are missing before the next batch, or before the end of the span.
    pub(crate) fn is_at_gap(&mut self) -> Result<bool, DiskError> {
        let next = self.peek()?.map_or(self.span.end.offset, |header| header.base_offset);
        Ok(next != self.span.start.offset)
    }

    /// Accepts the leader epoch of the next batch, which earlier batches have confirmed.
    pub(crate) fn confirm_epoch(&mut self) -> Result<(), DiskError> {
        self.previous_epoch = self.peek()?.map(|header| header.partition_leader_epoch);
        Ok(())
    }

    pub(crate) fn next(&mut self) -> Result<Option<RecordBatch>, WalkError> {
        let position = self.span.start.position;
        let invalid = |reason| WalkError::Invalid { position, reason };
        if position >= self.span.end.position {
            return self.span.damage.map_or(Ok(None), |reason| Err(invalid(reason)));
        }
        self.fill(HEADER_LEN)?;
        let header = BatchHeader::parse(&self.ahead).map_err(invalid)?;
        let placed = PositionedBatch { position, header };
        if placed.end() > self.span.end.position {
            return Err(invalid(BatchError::Truncated));
        }
        if header.size() > TRUSTED_BYTES_MAX {
            let mut walk = Walk::new(self.span.file.as_ref(), position, placed.end());
            walk.check_crc(&placed).map_err(|error| match error {
                WalkError::Disk(error) if error.is_unreadable() => invalid(UNREADABLE),
                error => error,
            })?;
        }
        self.fill(header.size() + HEADER_LEN)?;
        let batch = RecordBatch::parse(&self.ahead).map_err(invalid)?;
        batch.verify().map_err(invalid)?;
        let rest = self.ahead.slice(header.size()..);
        self.check_place(&header, BatchHeader::parse(&rest).ok()).map_err(invalid)?;
        (self.ahead, self.previous_epoch) = (rest, Some(header.partition_leader_epoch));
        self.span.start = Boundary { position: placed.end(), offset: header.next_offset() };
        Ok(Some(batch))
    }

    /// Finds the extent of the damage for which [`StoredBatches::next`] has failed.
    pub(crate) fn measure_damage(mut self, reason: BatchError) -> Result<Damage, DiskError> {
        let cause = if self.has_bad_sector { UNREADABLE } else { reason };
        let (start, mut suspect) = (self.span.start, self.span.start.position);
        if reason == OVERLAP {
            // Either batch may have the wrong offset.
            suspect += self.peek()?.map_or(0, |header| header.size() as u64);
        }
        let by_length = match self.probe(suspect).peek()? {
            Some(header) => self.intact_at(suspect + header.size() as u64)?,
            None => None,
        };
        let end = by_length.map_or_else(|| self.search(suspect + 1), Ok)?;
        Ok(Damage { start, end, reason: cause })
    }

    fn check_place(
        &self,
        batch: &BatchHeader,
        following: Option<BatchHeader>,
    ) -> Result<(), BatchError> {
        let Span { start, end, epochs, .. } = &self.span;
        let is_inside = batch.base_offset >= start.offset && batch.next_offset() <= end.offset;
        if !is_inside || batch.last_offset_delta < 0 {
            return Err(OUT_OF_ORDER);
        }
        if following.is_some_and(|it| it.base_offset < batch.next_offset()) {
            return Err(OVERLAP);
        }
        let (epoch, later) =
            (batch.partition_leader_epoch, following.map(|it| it.partition_leader_epoch));
        let is_ordered = self.previous_epoch.map_or(start.position == 0, |it| it <= epoch)
            && later.is_none_or(|it| it >= epoch);
        let is_expected = epochs
            .epoch_of(batch.base_offset)
            .map_or(later.is_none_or(|it| it >= epoch), |it| it == epoch)
            || (is_ordered && epochs.allows(batch.base_offset, epoch));
        // Two batches that agree outweigh the epoch file, which has no checksum.
        let is_shared = [self.previous_epoch, later].contains(&Some(epoch));
        if is_expected || is_shared || epoch == -1 { Ok(()) } else { Err(WRONG_EPOCH) }
    }

    /// The first intact batch from `from` on, or the end of the span.
    fn search(&self, from: u64) -> Result<Boundary, DiskError> {
        let offsets = self.span.start.offset..self.span.end.offset;
        for start in (from..self.span.end.position).step_by(SEARCH_BYTES) {
            let (bytes, _) = self.read(start, SEARCH_BYTES + HEADER_LEN - 1)?;
            if bytes.is_empty() {
                break;
            }
            for (position, window) in (start..).zip(bytes.windows(HEADER_LEN)) {
                if BatchHeader::parse(window).is_ok_and(|it| offsets.contains(&it.base_offset))
                    && let Some(boundary) = self.intact_at(position)?
                {
                    return Ok(boundary);
                }
            }
        }
        Ok(self.span.end)
    }

    /// The boundary at `position`, if the span ends there or an intact batch starts there.
    fn intact_at(&self, position: u64) -> Result<Option<Boundary>, DiskError> {
        let end = self.span.end;
        if position >= end.position {
            return Ok(Some(end).filter(|end| end.position == position));
        }
        let mut probe = self.probe(position);
        let offset = match probe.next() {
            Ok(Some(batch)) => batch.header.base_offset,
            Err(WalkError::Disk(error)) => return Err(error),
            Ok(None) | Err(WalkError::Invalid { .. }) => return Ok(None),
        };
        // The value of a record can be a batch, too.
        let is_followed = probe.boundary().position == end.position || probe.peek()?.is_some();
        Ok(is_followed.then_some(Boundary { position, offset }))
    }

    fn probe(&self, position: u64) -> Self {
        let start = Boundary { position, ..self.span.start };
        Self::new(Span { start, ..self.span.clone() }, 0, self.mode)
    }

    /// Buffers at least `bytes`, unless the span or the file ends before.
    fn fill(&mut self, bytes: usize) -> Result<(), DiskError> {
        let position = self.span.start.position;
        if self.ahead.len() < bytes.min(self.left(position)) {
            (self.ahead, self.has_bad_sector) =
                self.read(position, bytes.max(self.buffer_bytes))?;
        }
        Ok(())
    }

    fn read(&self, position: u64, max_bytes: usize) -> Result<(Bytes, bool), DiskError> {
        let mut buffer = vec![0; max_bytes.min(self.left(position))];
        let Span { segment, file, .. } = &self.span;
        let device = DeviceReads::watch(file.as_ref());
        let read = read_salvaging(self.mode, file.as_ref(), &mut buffer, position);
        if device.has_read() {
            let reads_ahead = self.mode == ReadMode::Sequential;
            let end = if reads_ahead { segment.size() } else { position + buffer.len() as u64 };
            segment.integrity.forget(position..end, segment.size());
        }
        let (read, has_failed) = read?;
        buffer.truncate(read);
        Ok((buffer.into(), has_failed))
    }

    fn left(&self, position: u64) -> usize {
        usize::try_from(self.span.end.position.saturating_sub(position)).unwrap_or(usize::MAX)
    }
}
