//! Reads, as ranges of segment files.

use barnabas_bugs::Unpoisoned;

use super::{Log, ReadError, View};
use crate::disk::ReadMode;
use crate::index::AbortedTxn;
use crate::segment::{FileRange, Segment};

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
    /// by `max_bytes`, and is empty if the first batch does not fit and `min_one` is unset. Reads
    /// no record data and does not lock the log during I/O.
    ///
    /// # Errors
    ///
    /// Fails with `OutOfRange` if `offset` is outside the log, or `Remote` if it is not local.
    pub fn read(&self, request: &ReadRequest) -> Result<ReadResult, ReadError> {
        self.touch_for(request);
        self.with_view(|view| read_in(view, request, ReadMode::Exact))
    }

    /// Like [`Log::read`], but returns `None` instead of waiting for the disk.
    ///
    /// # Errors
    ///
    /// See [`Log::read`].
    pub fn read_cached(&self, request: &ReadRequest) -> Result<Option<ReadResult>, ReadError> {
        self.touch_for(request);
        let view = self.view.lock().unpoisoned().clone();
        match read_in(&view, request, ReadMode::Cached) {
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
}

fn read_in(view: &View, request: &ReadRequest, mode: ReadMode) -> Result<ReadResult, ReadError> {
    let ReadRequest { offset, upper, .. } = *request;
    view.check_local(offset)?;
    let mut result = ReadResult::default();
    let mut index = view.floor(offset);
    let has_room = request.max_bytes > 0 || request.min_one;
    while has_room && offset < upper.min(view.end) && index < view.segments.len() {
        let segment = &view.segments[index];
        if segment.base() >= upper {
            break;
        }
        match find_range(segment, readable(view, index, upper, mode)?, request, mode)? {
            // Compaction left a gap here.
            SegmentRead::Later => index += 1,
            SegmentRead::Nothing => break,
            SegmentRead::TooLarge => {
                result.is_final = true;
                break;
            }
            SegmentRead::Range(range) => {
                let is_closed = index + 1 < view.segments.len();
                result.is_final = is_closed && upper >= view.end_of(index);
                result.range = Some(range);
                break;
            }
        }
    }
    if request.aborted {
        result.aborted = Some(match &result.range {
            Some(range) => {
                let mut until = view.end_of(index).min(upper);
                if range.len() >= request.max_bytes {
                    let end = range.position() + range.len() as u64;
                    let above = view.segments[index].offset_above(mode, end)?;
                    until = until.min(above.unwrap_or(until));
                }
                view.aborted_with(mode, offset, until)?
            }
            None => Vec::new(),
        });
    }
    Ok(result)
}

/// Position up to which the segment may be read.
fn readable(view: &View, index: usize, upper: i64, mode: ReadMode) -> Result<u64, ReadError> {
    let segment = &view.segments[index];
    // Bytes that were appended after the view was copied lie above its end.
    let is_active = index + 1 == view.segments.len();
    if upper >= view.end_of(index) && !is_active {
        return Ok(segment.size());
    }
    let size = segment.size();
    let found = segment.find_with(mode, upper.min(view.end))?;
    Ok(found.map_or(size, |batch| batch.position))
}

/// The result of a read within one segment.
enum SegmentRead {
    /// Every batch ends below the offset: it is in a later segment.
    Later,
    /// No batch is readable yet.
    Nothing,
    /// The first batch exceeds `max_bytes`.
    TooLarge,
    Range(FileRange),
}

fn find_range(
    segment: &Segment,
    limit: u64,
    request: &ReadRequest,
    mode: ReadMode,
) -> Result<SegmentRead, ReadError> {
    let Some(first) = segment.find_with(mode, request.offset)? else {
        return Ok(SegmentRead::Later);
    };
    let whole = usize::try_from(first.size).unwrap_or(usize::MAX);
    let max = if request.min_one { request.max_bytes.max(whole) } else { request.max_bytes };
    let available = usize::try_from(limit.saturating_sub(first.position)).unwrap_or(usize::MAX);
    if available == 0 {
        return Ok(SegmentRead::Nothing);
    }
    if max < whole {
        return Ok(SegmentRead::TooLarge);
    }
    Ok(SegmentRead::Range(segment.range(mode, &first, available.min(max))?))
}
