//! Compares remote segments with the records of a log.
//!
//! If a volume snapshot takes the cluster metadata back with the log, new records get the offsets
//! and leader epochs of uploaded ones. Only their content differs.

use std::ops::Range;

use barnabas_records::crc::Crc32c;
use barnabas_records::{BatchHeader, Batches, RecordBatch};
use barnabas_storage::{Log, LogSlice, ReadError, ReadRequest};
use barnabas_tiering::{BatchId, RemoteSegment};
use bytes::Bytes;

use crate::error::BucketError;
use crate::local_log::batch_from;

/// The size of each read for a checksum, and of a segment that is cheap to compare.
const READ_BYTES: usize = 1 << 20;

/// The value of [`RemoteSegment::last_batch`] for a slice. Blocks on the disk.
pub(crate) fn last_batch(slice: &LogSlice) -> Result<Option<BatchId>, BucketError> {
    let Some(chunk) = slice.index.chunks.last() else { return Ok(None) };
    let bytes = slice.read(chunk.position, usize::MAX).map_err(BucketError::local)?;
    let headers = Batches::new(bytes).map_while(Result::ok).map(|batch| batch.header);
    let last = headers.filter(|header| !is_cleaned(header)).last();
    Ok(last.map(|header| BatchId { offset: header.base_offset, crc: header.crc }))
}

/// The offset of the first of the contiguous `segments` whose records the log has replaced. Skips
/// those that the log already counts as uploaded. Blocks on the disk.
pub fn replaced_from(log: &Log, segments: &[RemoteSegment]) -> Result<Option<i64>, BucketError> {
    let (uploaded, mut first) = (log.uploaded_offset(), None);
    for segment in segments.iter().rev().take_while(|it| Some(it.end_offset) > uploaded) {
        match has_last_batch(log, segment)? {
            Some(true) => break,
            Some(false) => first = Some(segment.base_offset),
            None => {}
        }
    }
    Ok(first)
}

/// Whether the log has other records than a backup's `segment` at its offsets. Not every segment
/// names its last batch, so this also compares the timestamps, and the checksum of a small segment.
/// If the log `is_suspect`, compares any size and checksum. Blocks on the disk.
pub fn has_rewritten(
    log: &Log,
    segment: &RemoteSegment,
    is_suspect: bool,
) -> Result<bool, BucketError> {
    if has_last_batch(log, segment)? == Some(false) {
        return Ok(true);
    }
    let offsets = segment.base_offset..segment.end_offset;
    if segment.log_bytes == 0 {
        return Ok(false);
    }
    let last = batch_from(log, offsets.end.saturating_sub(1), log.end_offset()).ok().flatten();
    let Some(last) = last.filter(|batch| batch.base_offset < offsets.end) else { return Ok(false) };
    if last.max_timestamp > segment.max_timestamp_ms {
        return Ok(true);
    }
    if offsets.start < log.local_start_offset() {
        return Ok(false);
    }
    Ok(match log.size_between(offsets.start, offsets.end) {
        // Replicas also differ if the topic was compacted earlier.
        Ok(bytes) if bytes != segment.log_bytes => is_suspect && !log.config().compact,
        Ok(bytes) if is_suspect || bytes <= READ_BYTES as u64 => {
            // The cleaner or retention may have changed the log meanwhile.
            checksum(log, offsets)
                .is_some_and(|(read, crc)| read == bytes && crc != segment.log_crc)
        }
        _ => false,
    })
}

/// Whether the log has the segment's last batch; `None` if it cannot tell.
fn has_last_batch(log: &Log, segment: &RemoteSegment) -> Result<Option<bool>, BucketError> {
    // A segment that is the only copy of some records must stay.
    let is_local = !log.has_remote() || segment.base_offset >= log.local_start_offset();
    let Some(last) = segment.last_batch.filter(|_| is_local) else { return Ok(None) };
    let offsets = last.offset.max(log.start_offset())..log.end_offset();
    if offsets.start >= segment.end_offset {
        return Ok(None);
    }
    let batch = match read(log, offsets, 0) {
        Err(ReadError::Disk(error)) if !error.is_not_found() => {
            return Err(BucketError::local(error));
        }
        read => read.ok().and_then(|bytes| RecordBatch::parse(&bytes).ok()),
    };
    // A damaged batch must not replace the intact copy, and a later one follows a compaction gap.
    let intact = batch.filter(|it| it.verify().is_ok()).map(|it| it.header);
    let original = intact.filter(|it| it.base_offset <= last.offset && !is_cleaned(it));
    Ok(original.map(|it| (it.base_offset, it.crc) == (last.offset, last.crc)))
}

/// The size and the CRC-32C of the batches in `offsets`, if they are readable and not cleaned.
fn checksum(log: &Log, mut offsets: Range<i64>) -> Option<(u64, u32)> {
    let (mut size, mut crc) = (0, Crc32c::default());
    while !offsets.is_empty() {
        let from = offsets.start;
        let bytes = read(log, offsets.clone(), READ_BYTES).ok()?;
        // A read can end inside a batch.
        for batch in Batches::new(bytes).map_while(Result::ok) {
            batch.verify().ok().filter(|()| !is_cleaned(&batch.header))?;
            crc.update(batch.bytes());
            size += batch.bytes().len() as u64;
            offsets.start = batch.header.next_offset();
        }
        if offsets.start <= from {
            return None;
        }
    }
    Some((size, crc.value()))
}

/// Reads at least one whole batch, if there is one.
fn read(log: &Log, offsets: Range<i64>, max_bytes: usize) -> Result<Bytes, ReadError> {
    let Range { start: offset, end: upper } = offsets;
    let request = ReadRequest { offset, upper, max_bytes, min_one: true, aborted: false };
    Ok(log.read(&request)?.range.map(|range| range.read()).transpose()?.unwrap_or_default())
}

/// Whether the cleaner has rewritten a batch, which each replica does differently.
fn is_cleaned(batch: &BatchHeader) -> bool {
    batch.lacks_records() || batch.delete_horizon_ms().is_some()
}
