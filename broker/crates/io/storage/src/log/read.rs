//! Reads, as ranges of segment files.

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::{Log, ReadError, View};
use crate::disk::{DiskError, ReadMode};
use crate::index::AbortedTxn;
use crate::segment::{BatchLocation, FileRange, Segment, WalkError};

/// The parameters of a log read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadRequest {
    /// First offset to read. Its batch may start earlier.
    pub offset: i64,
    /// Maximum bytes to return.
    pub max_bytes: usize,
    /// Offset at which to stop: the high watermark, last stable offset or log end.
    pub upper: i64,
    /// Return the first batch whole even if it exceeds `max_bytes`.
    pub min_one: bool,
    /// Look up the aborted transactions of the range (read_committed).
    pub aborted: bool,
}

/// Result of a read.
#[derive(Clone, Debug, Default)]
pub struct ReadResult {
    /// The byte range within one segment; `None` if empty.
    pub range: Option<FileRange>,
    /// Aborted transactions, if requested.
    pub aborted: Option<Vec<AbortedTxn>>,
    /// Waiting would not yield more bytes: the next batch exceeds `max_bytes`, or the range is in a
    /// fully readable closed segment.
    pub is_final: bool,
}

impl Log {
    /// Locates the bytes starting at the batch that contains `offset`.
    ///
    /// As in Apache Kafka, the range is within one segment, may end in a partial batch when limited
    /// by `max_bytes`, and is empty if the first batch does not fit and `min_one` is unset. Does
    /// not lock the log during I/O. The range ends before known damage, but is not
    /// [verified](Log::verify).
    ///
    /// # Errors
    ///
    /// Fails with `OutOfRange` if `offset` is outside the log, `Remote` if it is not local, or
    /// `Corrupt` if it is damaged.
    pub fn read(&self, request: &ReadRequest) -> Result<ReadResult, ReadError> {
        self.touch_for(request);
        self.locate(request)
    }

    /// Like [`Log::read`], without counting as a use of the log.
    pub(super) fn locate(&self, request: &ReadRequest) -> Result<ReadResult, ReadError> {
        loop {
            let findings = self.findings();
            match self.with_view(|view| self.read_in(view, request, ReadMode::Exact)) {
                // The damage may be elsewhere, and the next lookup avoids it.
                Err(ReadError::Corrupt { .. }) if self.findings() != findings => {}
                found => return found,
            }
        }
    }

    /// Like [`Log::read`], but returns `None` instead of waiting for the disk.
    ///
    /// # Errors
    ///
    /// See [`Log::read`].
    pub fn read_cached(&self, request: &ReadRequest) -> Result<Option<ReadResult>, ReadError> {
        self.touch_for(request);
        let view = self.view.lock().unpoisoned().clone();
        match self.read_in(&view, request, ReadMode::Cached) {
            // A missing or corrupt segment may be a mutation in progress, which `read` waits for.
            Err(ReadError::Disk(error)) if error.is_cache_miss() || error.is_not_found() => {
                Ok(None)
            }
            Err(ReadError::Corrupt { .. }) => Ok(None),
            found => found.map(Some),
        }
    }

    fn touch_for(&self, request: &ReadRequest) {
        // Polling at the log end needs no files and must not keep an idle log open.
        if request.offset < request.upper {
            self.touch();
        }
    }

    fn read_in(
        &self,
        view: &View,
        request: &ReadRequest,
        mode: ReadMode,
    ) -> Result<ReadResult, ReadError> {
        let ReadRequest { offset, upper, .. } = *request;
        view.check_local(offset)?;
        let mut result = ReadResult::default();
        let mut index = view.floor(offset);
        let has_room = request.max_bytes > 0 || request.min_one;
        while has_room && offset < upper.min(view.end) && index < view.segments.len() {
            if view.segments[index].base() >= upper {
                break;
            }
            match self.find_range(view, index, request, mode)? {
                // Compaction left a gap here.
                SegmentRead::Later => index += 1,
                SegmentRead::Nothing => break,
                SegmentRead::TooLarge => {
                    result.is_final = true;
                    break;
                }
                SegmentRead::Range(range, is_final) => {
                    (result.range, result.is_final) = (Some(range), is_final);
                    break;
                }
            }
        }
        if request.aborted {
            result.aborted = Some(match &result.range {
                Some(range) => {
                    let mut until = view.end_of(index).min(upper);
                    if range.len() >= request.max_bytes {
                        let above =
                            view.segments[index].offset_above(mode, range.positions().end)?;
                        until = until.min(above.unwrap_or(until));
                    }
                    self.aborted_in(view, mode, offset, until)?
                }
                None => Vec::new(),
            });
        }
        Ok(result)
    }

    fn find_range(
        &self,
        view: &View,
        index: usize,
        request: &ReadRequest,
        mode: ReadMode,
    ) -> Result<SegmentRead, WalkError> {
        let segment = &view.segments[index];
        // Bytes that were appended after the view was copied lie above its end.
        let is_whole = index + 1 < view.segments.len() && request.upper >= view.end_of(index);
        let mut limit = segment.size();
        if !is_whole {
            let above = segment.find_with(mode, request.upper.min(view.end));
            limit = self.explain(segment, mode, above)?.map_or(limit, |batch| batch.position);
        }
        let Some(first) = self.find_checked(segment, mode, request.offset)? else {
            return Ok(SegmentRead::Later);
        };
        let damage = segment.integrity.first_damage(|it| it.end.position > first.position);
        let damage = damage.filter(|it| it.start.position < limit.max(first.position + 1));
        if let Some(damage) = damage {
            if damage.start.position <= first.position {
                return Err(damage.error());
            }
            limit = damage.start.position;
        }
        let whole = usize::try_from(first.size).unwrap_or(usize::MAX);
        let max = if request.min_one { request.max_bytes.max(whole) } else { request.max_bytes };
        let available = usize::try_from(limit.saturating_sub(first.position)).unwrap_or(usize::MAX);
        if available < whole {
            self.confirm(segment, mode, first.position)?;
            return Ok(SegmentRead::Nothing);
        }
        if max < whole {
            return Ok(SegmentRead::TooLarge);
        }
        let range = segment.range(mode, &first, available.min(max)).map_err(WalkError::from);
        Ok(SegmentRead::Range(self.explain(segment, mode, range)?, is_whole || damage.is_some()))
    }

    /// Like [`Segment::find_with`], but does not mistake a damaged header for a compaction gap.
    pub(super) fn find_checked(
        &self,
        segment: &Arc<Segment>,
        mode: ReadMode,
        offset: i64,
    ) -> Result<Option<BatchLocation>, WalkError> {
        let found = self.explain(segment, mode, segment.find_with(mode, offset))?;
        if found.is_none_or(|batch| batch.base_offset > offset.max(segment.base())) {
            self.confirm(segment, mode, found.map_or(segment.size(), |batch| batch.position))?;
        }
        Ok(found)
    }

    /// Checks the batches around `position`, unless they are verified.
    fn confirm(
        &self,
        segment: &Arc<Segment>,
        mode: ReadMode,
        position: u64,
    ) -> Result<(), WalkError> {
        let around = position.saturating_sub(1)..segment.size().min(position + 1);
        match mode {
            _ if segment.integrity.is_verified(around) => Ok(()),
            ReadMode::Cached => Err(DiskError::cache_miss().into()),
            ReadMode::Sequential | ReadMode::Exact => self.diagnose(segment, position),
        }
    }
}

/// The result of a read within one segment.
enum SegmentRead {
    /// Every batch ends below the offset: it is in a later segment.
    Later,
    /// No batch is readable yet.
    Nothing,
    /// The first batch exceeds `max_bytes`.
    TooLarge,
    /// The bytes, and whether appends could not add to them.
    Range(FileRange, bool),
}
