//! Verifies located records before they leave the broker.

use std::ops::Range;
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_records::{BatchHeader, HEADER_LEN};
use bytes::Bytes;

use super::{Log, ReadError, ReadRequest};
use crate::disk::{DiskError, ReadMode};
use crate::segment::{Boundary, FileRange, WalkError};

/// Bytes read at a time.
const BUFFER_BYTES: u64 = 1 << 20;

/// A step of a scrub.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scrubbed {
    /// The bytes that were read.
    pub bytes: u64,
    /// The offset of the next step; `None` at the end.
    pub next_offset: Option<i64>,
}

impl Log {
    /// Verifies the whole batches of a range from [`Log::read`], and reads it into memory.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or with `Corrupt` after recording the damage.
    pub fn load(&self, range: &FileRange) -> Result<Bytes, ReadError> {
        self.verify(range, None, range.len())?;
        Ok(range.read_with(ReadMode::Exact)?)
    }

    /// Verifies the whole batches that begin in the first `len` bytes of a range from
    /// [`Log::read`]. Pass the result as `from` to continue with a greater `len`.
    ///
    /// # Errors
    ///
    /// See [`Log::load`].
    pub fn verify(
        &self,
        range: &FileRange,
        from: Option<Boundary>,
        len: usize,
    ) -> Result<Option<Boundary>, ReadError> {
        let Some((segment, file, start)) = range.origin() else { return Ok(None) };
        if is_seeded(Bug::ServeUnverified) {
            return Ok(None);
        }
        let (from, until) = (from.unwrap_or(start), range.position() + len as u64);
        let buffer_bytes = until.saturating_sub(from.position).min(BUFFER_BYTES) as usize;
        let reading = (buffer_bytes + HEADER_LEN, ReadMode::Exact);
        let mut batches = self.verified_batches(segment, Arc::clone(file), from, reading);
        let (mut last, mut next) = (from, from);
        while next.position < until {
            // Readers ignore a partial batch at the end, but it must be readable.
            let is_cut = |it: BatchHeader| next.position + it.size() as u64 > range.positions().end;
            let is_partial = next.position > start.position
                && batches.stored.peek()?.is_some_and(is_cut)
                && batches.stored.has_read_all(until);
            if is_partial || batches.next()?.is_none() {
                break;
            }
            (last, next) = (next, batches.stored.boundary());
        }
        segment.integrity.set_verified(from.position..next.position);
        // The rest of the last batch may be evicted before it is sent.
        Ok(Some(if next.position > until { last } else { next }))
    }

    /// Verifies about `max_bytes` of `offsets` as the disk has them, and records damage. Does not
    /// use the page cache for records, if the file system can bypass it.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn scrub(&self, offsets: Range<i64>, max_bytes: usize) -> Result<Scrubbed, ReadError> {
        let findings = self.findings();
        let skip = |at, damage: Range<i64>| if damage.contains(&at) { damage.end } else { at };
        let start = offsets.start.max(self.local_start_offset());
        let offset = self.damaged_offsets().into_iter().fold(start, skip);
        if offset >= offsets.end.min(self.end_offset()) {
            return Ok(Scrubbed { bytes: 0, next_offset: None });
        }
        let scrubbed = self.scrub_segment(offset, max_bytes);
        self.mark_accessed();
        match scrubbed {
            // The next step skips the damage.
            Err(_) if self.findings() != findings => {
                Ok(Scrubbed { bytes: 0, next_offset: Some(offset) })
            }
            scrubbed => scrubbed,
        }
    }

    fn scrub_segment(&self, offset: i64, max_bytes: usize) -> Result<Scrubbed, ReadError> {
        self.with_view(|view| {
            let index = view.floor(offset);
            let segment = &view.segments[index];
            let Some(first) = self.find_checked(segment, ReadMode::Exact, offset)? else {
                let next_offset = view.segments.get(index + 1).map(|next| next.base());
                return Ok(Scrubbed { bytes: 0, next_offset });
            };
            if first.position == 0 && index + 1 < view.segments.len() {
                // The segment can restore its transaction index only while it is intact itself.
                let offsets = (offset, offset);
                let checked =
                    self.collect_aborted(view, index, ReadMode::Exact, offsets, &mut vec![]);
                if let Err(WalkError::Disk(error)) = checked {
                    return Err(error.into());
                }
            }
            let file = segment.uncached_file().map_err(WalkError::from);
            let file = self.explain(segment, ReadMode::Exact, file)?;
            let start = Boundary { position: first.position, ..segment.start() };
            let mut batches =
                self.verified_batches(segment, file, start, (max_bytes, ReadMode::Exact));
            while batches.next()?.is_some() && batches.stored.is_next_buffered() {}
            let end = batches.stored.boundary();
            let next_offset = Some(end.offset.max(offset + 1));
            Ok(Scrubbed { bytes: end.position - start.position, next_offset })
        })
    }

    /// Records any damage of the batch at `offset`.
    pub(super) fn verify_at(&self, offset: i64) -> Result<(), DiskError> {
        let upper = self.end_offset();
        let request = ReadRequest { offset, max_bytes: 1, upper, min_one: true, aborted: false };
        let range = self.locate(&request).map(|found| found.range);
        match range.and_then(|range| range.map_or(Ok(None), |it| self.verify(&it, None, 1))) {
            Err(ReadError::Disk(error)) if !error.is_not_found() => Err(error),
            _ => Ok(()),
        }
    }
}
