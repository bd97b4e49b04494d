//! Exports runs of batches for tiered storage and backups.

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;
use barnabas_records::BatchHeader;
use barnabas_records::crc::Crc32c;
use bytes::Bytes;

use super::producers::{list_snapshots, load_snapshot};
use super::replay::{replay_below, replay_parsed};
use super::{Log, ReadError, View};
use crate::disk::{DiskError, ReadMode};
use crate::epoch::EpochEntry;
use crate::producer::{ProducerEntry, Producers};
use crate::segment::{Boundary, FileRange, WalkError};
use crate::slice::{SliceChunk, SliceIndex};

/// A chunk ends with the batch that reaches this size.
const CHUNK_BYTES: u64 = 256 << 10;
/// Read size while verifying batches.
const BUFFER_BYTES: usize = 1 << 20;
/// Maximum segment files that a slice keeps open.
const FILES_MAX: usize = 64;

/// The parameters of [`Log::export`].
#[derive(Clone, Copy, Debug)]
pub struct ExportRequest<'a> {
    /// First offset.
    pub from: i64,
    /// Exclusive end offset, at most the high watermark.
    pub until: i64,
    /// Maximum size of the slice. The first batch may exceed it.
    pub max_bytes: u64,
    /// The index of this log's slice that ends at `from`. Saves replaying the start of the segment.
    pub previous: Option<&'a SliceIndex>,
}

/// Whole batches of a log. They stay readable if retention or compaction deletes their segments.
#[derive(Clone, Debug)]
pub struct LogSlice {
    /// The bytes, in order.
    pub ranges: Vec<FileRange>,
    /// The description of the bytes.
    pub index: SliceIndex,
    /// The bytes are valid only if [`Log::truncations`] still has this value after they were read.
    pub truncations: u64,
    /// The checksum of the bytes as they were verified. A later read may get others from the disk.
    pub crc: Crc32c,
}

impl LogSlice {
    /// A slice without batches.
    #[must_use]
    pub fn empty(index: SliceIndex, truncations: u64) -> Self {
        Self { ranges: Vec::new(), index, truncations, crc: Crc32c::default() }
    }

    /// Reads `max` bytes at `position`, or fewer at the end. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, and may fail after a truncation.
    pub fn read(&self, position: u64, max: usize) -> Result<Bytes, DiskError> {
        self.read_into(position, max, Vec::new())
    }

    /// Like [`LogSlice::read`], but overwrites `buffer` instead of allocating.
    ///
    /// # Errors
    ///
    /// See [`LogSlice::read`].
    pub fn read_into(
        &self,
        position: u64,
        max: usize,
        mut buffer: Vec<u8>,
    ) -> Result<Bytes, DiskError> {
        let (mut skip, mut filled) = (usize::try_from(position).unwrap_or(usize::MAX), 0);
        let size: usize = self.ranges.iter().map(FileRange::len).sum();
        buffer.resize(size.saturating_sub(skip).min(max), 0);
        for range in &self.ranges {
            let part = range.slice(skip, buffer.len() - filled);
            skip = skip.saturating_sub(range.len());
            if !part.is_empty() {
                part.read_into(&mut buffer[filled..filled + part.len()])?;
                filled += part.len();
            }
        }
        Ok(buffer.into())
    }
}

impl Log {
    /// Verifies and indexes the batches from the one that contains `from`. The slice may end below
    /// `until` because of its size or its number of files. Returns `None` if it would cover no
    /// offset. Does not block appends.
    ///
    /// # Errors
    ///
    /// Fails if `from` is not local, on a disk error, or if a batch is corrupt. The last keeps a
    /// damaged replica from replacing the intact ones.
    pub fn export(&self, request: &ExportRequest<'_>) -> Result<Option<LogSlice>, ReadError> {
        let (truncations, View { end, .. }) = self.versioned_view();
        let request = ExportRequest { until: request.until.min(end), ..*request };
        let (from, epochs) = (request.from, self.epochs());
        let exported = self.with_view(|view| {
            view.check_local(from)?;
            if from >= request.until {
                return Ok(None);
            }
            let mut producers = match request.previous.filter(|it| it.end_offset == from) {
                Some(previous) => Producers::restore_all(previous.producers.clone(), from),
                None => self.producers_at(view, from)?,
            };
            let mut slice = LogSlice::empty(SliceIndex::empty_at(from), truncations);
            for number in view.floor(from)..view.segments.len() {
                let until = view.end_of(number).min(request.until);
                let part = ExportRequest { until, ..request };
                slice.add_segment(self, view, number, &part, &mut producers)?;
                let is_full = slice.index.end_offset < until || slice.ranges.len() == FILES_MAX;
                if is_full || until == request.until {
                    break;
                }
            }
            slice.index.epochs = epochs_below(&epochs, slice.index.end_offset);
            slice.index.producers = self.unexpired(&producers);
            Ok(Some(slice))
        });
        self.mark_accessed();
        Ok(exported?.filter(|slice| slice.index.end_offset > from))
    }

    /// A slice without batches from `from` to the first local segment. It lets readers and other
    /// replicas pass records that they cannot get from this log.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn export_gap(&self, from: i64) -> Result<LogSlice, ReadError> {
        // Keeps retention from removing the snapshot at the local start.
        let _writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        let state = self.state_below(&view, view.segments[0].base())?;
        let index = SliceIndex { base_offset: from.min(state.end_offset), ..state };
        Ok(LogSlice::empty(index, self.truncations()))
    }

    /// An index without batches, with the epochs and producer state from the log start to `end`.
    pub(super) fn state_below(&self, view: &View, end: i64) -> Result<SliceIndex, WalkError> {
        Ok(SliceIndex {
            base_offset: view.start.min(end),
            end_offset: end,
            epochs: epochs_below(&self.epochs(), end),
            producers: self.unexpired(&self.producers_at(view, end)?),
            ..SliceIndex::default()
        })
    }

    /// The producer state before the batch that contains `offset`.
    pub(super) fn producers_at(&self, view: &View, offset: i64) -> Result<Producers, WalkError> {
        let (partition_dir, first) = (self.partition_dir(), view.segments[0].base());
        let mut producers = Producers::starting_at(first);
        let snapshots = list_snapshots(&partition_dir)?.into_iter().rev();
        for snapshot in snapshots.filter(|at| (first..=offset).contains(at)) {
            if let Some(entries) = load_snapshot(&partition_dir, snapshot)? {
                producers = Producers::restore_all(entries, snapshot);
                break;
            }
        }
        for segment in &view.segments[view.floor(producers.end())..] {
            if segment.base().max(producers.end()) >= offset {
                break;
            }
            replay_below(&mut producers, segment, offset, self.local_from(), |_| Ok(()))?;
        }
        Ok(producers)
    }

    /// The entries of an earlier state, without the producers that have expired since.
    fn unexpired(&self, earlier: &Producers) -> Vec<ProducerEntry> {
        let is_known = |id| self.producers.lock().unpoisoned().get(id).is_some();
        let entries = earlier.entries();
        entries
            .filter(|it| it.txn_first_offset.is_some() || is_known(it.producer_id))
            .cloned()
            .collect()
    }
}

impl LogSlice {
    /// Extends the slice towards `request.until`, which is within the segment or at its end.
    fn add_segment(
        &mut self,
        log: &Log,
        view: &View,
        number: usize,
        request: &ExportRequest<'_>,
        producers: &mut Producers,
    ) -> Result<(), WalkError> {
        let (index, segment) = (&mut self.index, &view.segments[number]);
        let from = std::mem::replace(&mut index.end_offset, request.until);
        let Some(first) = log.find_checked(segment, ReadMode::Exact, from)? else { return Ok(()) };
        let (file, mut len) = (log.file_of(segment)?, 0);
        let start = Boundary { position: first.position, ..segment.start() };
        let reading = (BUFFER_BYTES, ReadMode::Sequential);
        let mut batches = log.verified_batches(segment, Arc::clone(&file), start, reading);
        while batches.stored.boundary().offset < request.until
            && let Some(batch) = batches.next()?
        {
            let header = &batch.header;
            let is_full = index.size > 0 && index.size + header.size() as u64 > request.max_bytes;
            if is_full || header.next_offset() > request.until {
                index.end_offset = header.base_offset.min(request.until);
                break;
            }
            add_batch(index, header);
            self.crc.update(batch.bytes());
            replay_parsed(producers, &batch, log.local_from());
            len += header.size();
        }
        segment.integrity.set_verified(first.position..batches.stored.boundary().position);
        if len > 0 {
            self.ranges.push(FileRange::new(file, first.position, len, -1));
            let end = index.end_offset;
            log.collect_aborted(view, number, ReadMode::Exact, (from, end), &mut index.aborted)?;
            index.aborted.retain(|txn| txn.last_offset < end);
        }
        Ok(())
    }
}

fn add_batch(index: &mut SliceIndex, header: &BatchHeader) {
    let (position, max_timestamp) = (index.size, header.max_timestamp);
    match index.chunks.last_mut().filter(|chunk| position - chunk.position < CHUNK_BYTES) {
        Some(chunk) => chunk.max_timestamp = chunk.max_timestamp.max(max_timestamp),
        None => {
            index.chunks.push(SliceChunk { offset: header.base_offset, position, max_timestamp });
        }
    }
    index.size += header.size() as u64;
}

fn epochs_below(epochs: &[EpochEntry], end: i64) -> Vec<EpochEntry> {
    epochs.iter().copied().take_while(|entry| entry.start_offset < end).collect()
}
