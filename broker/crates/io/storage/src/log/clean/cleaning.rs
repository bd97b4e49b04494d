//! One cleaning: two scans of the closed segments.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;
use barnabas_records::{BatchError, EncodedBatch, MAX_COMPACTED_BYTES, RecordBatch};

use super::{CleanError, CleanOptions, Cleaned, Pace};
use crate::cleaner::{
    BatchFilter, Cleanable, OffsetMap, ProducerBatches, SegmentExtent, Transactions, control_type,
    group,
};
use crate::disk::{PartitionDir, ReadMode};
use crate::log::replace::{StagedSegment, remove_staged_files};
use crate::log::view::View;
use crate::log::{Log, LogConfig, LogError};
use crate::segment::{Boundary, PendingBatch, Segment, WalkError};

/// A snapshot of the log at the start of a cleaning, and the cleaning's options.
pub(super) struct Cleaning<'a> {
    pub(super) log: &'a Log,
    pub(super) options: &'a CleanOptions<'a>,
    pub(super) truncations: u64,
    pub(super) partition_dir: Arc<PartitionDir>,
    pub(super) config: Arc<LogConfig>,
    pub(super) view: View,
    /// Bytes read and written since the last `pace` call.
    pub(super) bytes: Cell<u64>,
}

impl Cleaning<'_> {
    pub(super) fn run(&self, cleanable: &Cleanable) -> Result<Cleaned, CleanError> {
        let mut result =
            Cleaned { upto: cleanable.upto, truncations: self.truncations, ..Cleaned::default() };
        let (mut from, mut upto) = (cleanable.from, cleanable.upto);
        if upto <= from {
            // Only whole closed segments can be rewritten.
            upto = self.view.segments[self.view.floor(from)].base();
            from = upto;
            if !self.options.has_removable_tombstones || upto == self.view.segments[0].base() {
                return Ok(result);
            }
        }
        remove_staged_files(&self.partition_dir)?;
        // An old value may be removed only once the new value is durable.
        self.log.flush(upto)?;
        let (newest, covered) = self.newest_offsets(from, upto)?;
        result.upto = covered.max(cleanable.from);
        let segments = &self.view.segments[..=self.view.floor(covered - 1)];
        let start = segments[0].base();
        let mut batch_filter = BatchFilter {
            offset_map: Arc::new(newest),
            map_end_offset: covered,
            transactions: self.transactions(start, upto)?,
            producer_batches: Arc::new(ProducerBatches::new(
                self.log.producers.lock().unpoisoned().entries(),
            )),
            now_ms: self.options.now_ms,
            delete_retention_ms: self.config.delete_retention_ms,
            removal_bound: self.options.removal_bound,
            first_deferred_offset: None,
            epoch: -1,
        };
        let grouped = |(index, segment): (usize, &Arc<Segment>)| SegmentExtent {
            base: segment.base(),
            end: self.view.end_of(index),
            size: segment.size(),
            index_size: segment.index_size(),
        };
        let grouped: Vec<SegmentExtent> = segments.iter().enumerate().map(grouped).collect();
        let (max_size, max_index) = (self.config.segment_bytes, self.config.segment_index_bytes);
        for range in group(&grouped, max_size, max_index.into()) {
            let old = &segments[range];
            let before: u64 = old.iter().map(|segment| segment.size()).sum();
            let after = self.rewrite(old, &mut batch_filter)?;
            result.bytes_before += before;
            result.bytes_after += after.unwrap_or(before);
        }
        Ok(Cleaned { first_deferred_offset: batch_filter.first_deferred_offset, ..result })
    }

    /// Builds the offset map for `from..upto`, stopping early when it is full. Also returns the
    /// offset reached.
    fn newest_offsets(&self, from: i64, upto: i64) -> Result<(OffsetMap, i64), CleanError> {
        let mut newest =
            OffsetMap::new(from..upto, self.options.key_bytes, self.options.load_factor);
        let mut transactions = self.transactions(from, upto)?;
        let dirty = &self.view.segments[self.view.floor(from)..self.view.floor(upto)];
        for segment in dirty {
            let flow = self.read(segment, segment.scan_from(from), |batch, _| {
                let header = &batch.header;
                if header.last_offset() < from {
                    return Ok(ControlFlow::Continue(()));
                }
                let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
                if header.is_control() {
                    transactions.end(header, control_type(&batch, &plain)?);
                    return Ok(ControlFlow::Continue(()));
                }
                if transactions.is_aborted(header) {
                    return Ok(ControlFlow::Continue(()));
                }
                let full_at = newest.put_batch(header, &plain)?;
                Ok(full_at.map_or(ControlFlow::Continue(()), ControlFlow::Break))
            })?;
            if let ControlFlow::Break(covered) = flow {
                return Ok((newest, covered));
            }
        }
        Ok((newest, upto))
    }

    fn transactions(&self, from: i64, upto: i64) -> Result<Transactions, CleanError> {
        let aborted = self.log.aborted_in(&self.view, ReadMode::Exact, from, upto);
        Ok(Transactions::new(aborted.map_err(|error| self.walk_error(error))?))
    }

    /// Replaces adjacent segments with one cleaned segment. Returns its size, or `None` if nothing
    /// changed.
    fn rewrite(
        &self,
        old: &[Arc<Segment>],
        batch_filter: &mut BatchFilter,
    ) -> Result<Option<u64>, CleanError> {
        if old.iter().all(|segment| segment.size() == 0) {
            return Ok(None);
        }
        if let [segment] = old
            && !self.would_change(segment, batch_filter)?
        {
            return Ok(None);
        }
        let staged =
            StagedSegment::create(&self.partition_dir, old[0].base(), self.options.now_ms)?;
        let written = self.clean_into(old, batch_filter, &staged.segment).and_then(|changed| {
            if !changed {
                return Ok(false);
            }
            staged.finish()?;
            self.check_interrupt()?;
            self.log.replace(old, &staged, self.truncations, false, self.options.now_ms)
        });
        if !matches!(written, Ok(true)) && !self.log.has_failed() {
            staged.discard()?;
        }
        Ok(written?.then(|| staged.segment.size()))
    }

    /// Whether cleaning would change a segment. If not, advances the filter past it.
    fn would_change(
        &self,
        segment: &Arc<Segment>,
        batch_filter: &mut BatchFilter,
    ) -> Result<bool, CleanError> {
        let mut ahead = batch_filter.clone();
        let flow = self.read(segment, 0, |batch, is_last| {
            let unchanged = ahead.filter_batch(&batch, is_last)?.unchanged;
            Ok(if unchanged { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        if flow.is_continue() {
            *batch_filter = ahead;
        }
        Ok(flow.is_break())
    }

    /// Writes the retained batches to `output`. Returns whether anything changed.
    fn clean_into(
        &self,
        old: &[Arc<Segment>],
        batch_filter: &mut BatchFilter,
        output: &Segment,
    ) -> Result<bool, CleanError> {
        let last = old.iter().rposition(|segment| segment.size() > 0);
        let mut changed = old.len() > 1;
        let (mut pending, mut pending_bytes) = (Vec::new(), 0);
        for (index, segment) in old.iter().enumerate() {
            let flow: ControlFlow<()> = self.read(segment, 0, |batch, ends_segment| {
                let filtered =
                    batch_filter.filter_batch(&batch, ends_segment && last == Some(index))?;
                changed |= !filtered.unchanged;
                if let Some(aborted) = filtered.aborted {
                    output.add_aborted(aborted);
                }
                if let Some(batch) = filtered.batch {
                    pending_bytes += batch.size();
                    pending.push(batch);
                }
                if pending_bytes >= self.options.buffer_bytes {
                    self.write(output, &mut pending)?;
                    pending_bytes = 0;
                }
                Ok(ControlFlow::Continue(()))
            })?;
            debug_assert!(flow.is_continue());
        }
        self.write(output, &mut pending)?;
        Ok(changed)
    }

    fn write(&self, output: &Segment, batches: &mut Vec<EncodedBatch>) -> Result<(), CleanError> {
        let appending = |batch| {
            let [_, payload] = EncodedBatch::parts(batch);
            PendingBatch { header: batch.header(), payload }
        };
        let appending: Vec<PendingBatch<'_>> = batches.iter().map(appending).collect();
        let bytes: u64 = batches.iter().map(|batch| batch.size() as u64).sum();
        self.bytes.set(self.bytes.get() + bytes);
        output.append(&appending, &self.config, -1).map_err(|failure| failure.error)?;
        batches.clear();
        Ok(())
    }

    /// Visits a segment's batches from `position`. The callback's flag is true for the last batch.
    fn read<T>(
        &self,
        segment: &Arc<Segment>,
        position: u64,
        mut visit: impl FnMut(RecordBatch, bool) -> Result<ControlFlow<T>, FilterError>,
    ) -> Result<ControlFlow<T>, CleanError> {
        let size = segment.size();
        let file = self.log.file_of(segment).map_err(|error| self.walk_error(error))?;
        let start = Boundary { position, ..segment.start() };
        let reading = (self.options.buffer_bytes, ReadMode::Sequential);
        let mut batches = self.log.verified_batches(segment, file, start, reading);
        loop {
            let position = batches.stored.boundary().position;
            let next = batches.next().map_err(|error| self.walk_error(error))?;
            let Some(batch) = next else { return Ok(ControlFlow::Continue(())) };
            self.bytes.set(self.bytes.get() + batch.header.size() as u64);
            self.check_interrupt()?;
            match visit(batch, batches.stored.boundary().position == size) {
                Ok(ControlFlow::Continue(())) => {}
                Ok(flow) => return Ok(flow),
                Err(FilterError::Clean(error)) => return Err(error),
                Err(FilterError::Batch(reason)) => {
                    return Err(self.walk_error(WalkError::Invalid { position, reason }));
                }
            }
        }
    }

    /// Applies the throttle when due, and fails if the cleaning must stop.
    fn check_interrupt(&self) -> Result<(), CleanError> {
        if self.is_interrupted() {
            return Err(CleanError::Interrupted);
        }
        if self.bytes.get() < self.options.buffer_bytes as u64 {
            return Ok(());
        }
        loop {
            match (self.options.pace)(self.bytes.take()) {
                _ if self.is_interrupted() => return Err(CleanError::Interrupted),
                Pace::Continue => return Ok(()),
                Pace::Wait => {}
                Pace::Stop => return Err(CleanError::Interrupted),
            }
        }
    }

    fn is_interrupted(&self) -> bool {
        self.log.is_deleted()
            || self.log.is_cleaning_paused.load(Ordering::Acquire)
            || self.log.truncations() != self.truncations
    }

    /// Maps errors caused by concurrent changes to the log to `Interrupted`.
    pub(super) fn classify_error(&self, error: CleanError) -> CleanError {
        let is_missing = matches!(
            &error,
            CleanError::Log(LogError::Disk(error)) if error.is_not_found()
        );
        let was_removed = self.view.segments.iter().any(|segment| segment.is_deleted());
        if self.is_interrupted() || is_missing && was_removed {
            CleanError::Interrupted
        } else {
            error
        }
    }

    fn walk_error(&self, error: WalkError) -> CleanError {
        CleanError::Log(LogError::from_walk(self.partition_dir.dir(), error))
    }
}

/// Why a batch cannot be cleaned.
enum FilterError {
    Batch(BatchError),
    Clean(CleanError),
}

impl From<BatchError> for FilterError {
    fn from(error: BatchError) -> Self {
        Self::Batch(error)
    }
}

impl From<CleanError> for FilterError {
    fn from(error: CleanError) -> Self {
        Self::Clean(error)
    }
}
