//! Reads, as ranges of segment files.

use super::{Log, ReadError, View};
use crate::index::AbortedTxn;
use crate::segment::{FileRange, Segment};

/// What to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadRequest {
    /// First offset wanted; the batch that holds it may start below.
    pub offset: i64,
    /// Bytes to return at most.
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
    /// The bytes, of one segment. `None` if there are none.
    pub range: Option<FileRange>,
    /// Aborted transactions, if asked for.
    pub aborted: Option<Vec<AbortedTxn>>,
    /// Whoever waits for more bytes waits in vain: the next batch is there and too large for
    /// `max_bytes`, or all of a closed segment is in the range and more will be in the next one.
    pub is_final: bool,
}

impl Log {
    /// Finds the bytes from the batch that holds `offset` on.
    ///
    /// As Apache Kafka does, the range lies in one segment, ends at a batch boundary only if it
    /// reaches the segment's end or `upper`, and is empty if `max_bytes` does not cover the first
    /// batch (without `min_one`). Nothing of the data is read here; the log is not locked while
    /// its files are.
    ///
    /// # Errors
    /// `OutOfRange` for an offset below the log's start or above its end.
    pub fn read(&self, request: &ReadRequest) -> Result<ReadResult, ReadError> {
        // Who waits at the end needs no files: readers ask for idle logs again and again.
        if request.offset < request.upper {
            self.touch();
        }
        self.look(|view| read_in(view, request))
    }
}

fn read_in(view: &View, request: &ReadRequest) -> Result<ReadResult, ReadError> {
    let ReadRequest { offset, upper, .. } = *request;
    if offset < view.start || offset > view.end {
        return Err(ReadError::OutOfRange { offset, start: view.start, end: view.end });
    }
    let mut result = ReadResult::default();
    let mut index = view.floor(offset);
    while offset < upper.min(view.end) && index < view.segments.len() {
        let segment = &view.segments[index];
        if segment.base() >= upper {
            break;
        }
        match find_range(segment, readable(view, index, upper)?, request)? {
            // Compaction left a gap here.
            SegmentRead::Later => index += 1,
            SegmentRead::Nothing => break,
            SegmentRead::TooLarge => {
                // Nothing wanted is no reason to hurry.
                result.is_final = request.max_bytes > 0;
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
        let until = view.end_of(index.min(view.segments.len() - 1)).min(upper);
        result.aborted = Some(match &result.range {
            Some(_) => view.aborted(offset, until)?,
            None => Vec::new(),
        });
    }
    Ok(result)
}

/// Position up to which the segment may be read.
fn readable(view: &View, index: usize, upper: i64) -> Result<u64, ReadError> {
    let segment = &view.segments[index];
    // Bytes that were appended after the view was copied lie above its end.
    let is_active = index + 1 == view.segments.len();
    if upper >= view.end_of(index) && !is_active {
        return Ok(segment.size());
    }
    let size = segment.size();
    let found = segment.find(upper.min(view.end))?;
    Ok(found.map_or(size, |batch| batch.position))
}

/// What a segment has of what is wanted.
enum SegmentRead {
    /// Every batch ends below the offset: it is in a later segment.
    Later,
    /// There is none yet that may be read.
    Nothing,
    /// The first is larger than what is wanted.
    TooLarge,
    Range(FileRange),
}

fn find_range(
    segment: &Segment,
    limit: u64,
    request: &ReadRequest,
) -> Result<SegmentRead, ReadError> {
    let Some(first) = segment.find(request.offset)? else { return Ok(SegmentRead::Later) };
    let whole = usize::try_from(first.size).unwrap_or(usize::MAX);
    let max = if request.min_one { request.max_bytes.max(whole) } else { request.max_bytes };
    let available = usize::try_from(limit.saturating_sub(first.position)).unwrap_or(usize::MAX);
    if available == 0 {
        return Ok(SegmentRead::Nothing);
    }
    if max < whole {
        return Ok(SegmentRead::TooLarge);
    }
    Ok(SegmentRead::Range(FileRange::new(segment.file()?, first.position, available.min(max))))
}
