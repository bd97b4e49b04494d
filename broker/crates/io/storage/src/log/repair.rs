//! Rewrites a damaged segment from its intact batches and those of another replica. The old files
//! stay until the new ones are complete and synced.

use std::ops::Range;
use std::sync::Arc;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};
use barnabas_records::control::end_txn_batch;
use barnabas_records::{
    BatchBuilder, BatchHeader, BatchOptions, Batches, ControlType, EncodedBatch, HEADER_LEN,
    MAX_COMPACTED_BYTES, RecordBatch,
};
use bytes::Bytes;

use super::offset_marker::DAMAGED_AT;
use super::replace::{StagedSegment, remove_staged_files};
use super::{Log, RepairError};
use crate::cleaner::{Transactions, control_type};
use crate::disk::{DiskError, ReadMode};
use crate::index::AbortedTxn;
use crate::segment::{Boundary, Damage, PendingBatch, Segment, WalkError};

/// Bytes read and written at a time.
const BUFFER_BYTES: usize = 1 << 20;
/// Bytes that one call copies, so that a repair can be abandoned.
const STEP_BYTES: u64 = 32 << 20;

/// The repair of one segment. End it with [`Repair::finish`] or [`Repair::abandon`].
#[derive(Debug)]
pub struct Repair {
    old: Arc<Segment>,
    staged: StagedSegment,
    truncations: u64,
    /// The aborted transactions with records or a marker in the segment.
    aborted: Vec<AbortedTxn>,
    /// The place in the old segment that the new one has reached.
    next: Boundary,
    filling: Option<Filling>,
    /// See [`Repair::changed_from`].
    changed_from: Option<i64>,
    /// Keeps the cleaner away.
    _token: Arc<()>,
}

/// The damaged range that is being replaced.
#[derive(Clone, Copy, Debug)]
struct Filling {
    damage: Damage,
    bytes: u64,
    /// Compaction has removed records from the copy.
    has_gaps: bool,
}

/// What a repair needs next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairStep {
    /// Another call of [`Repair::advance`].
    Advance,
    /// A call of [`Repair::fill`] with batches from the start of these offsets, or of
    /// [`Repair::skip`].
    Fill(Range<i64>),
    /// A call of [`Repair::finish`].
    Finish,
}

/// Committed batches from another replica.
#[derive(Clone, Debug, Default)]
pub struct IntactCopy {
    /// The batches. The last may be partial.
    pub records: Bytes,
    /// The producer id and first offset of their aborted transactions.
    pub aborted: Vec<(i64, i64)>,
}

impl Log {
    /// Begins to repair a damaged segment, after closing and syncing it.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, and with `Interrupted` if there is no such segment.
    pub fn begin_repair(&self, base_offset: i64, now_ms: i64) -> Result<Repair, RepairError> {
        let (mut running, token) = (self.pause_cleaning(), Arc::new(()));
        if running.strong_count() > 0 || self.has_failed() {
            return Err(RepairError::Interrupted);
        }
        if self.view.lock().unpoisoned().active().base() == base_offset {
            self.roll(now_ms)?;
        }
        let (truncations, view) = self.versioned_view();
        let (index, dir) = (view.floor(base_offset), self.partition_dir());
        if view.segments[index].base() != base_offset || index + 1 == view.segments.len() {
            return Err(RepairError::Interrupted);
        }
        let (old, end) = (Arc::clone(&view.segments[index]), view.end_of(index));
        self.flush(end)?;
        // Otherwise a replay of the journal would write the old bytes into the new file.
        self.store_list()?;
        remove_staged_files(&dir)?;
        let aborted = self.aborted_in(&view, ReadMode::Exact, base_offset, end);
        *running = Arc::downgrade(&token);
        Ok(Repair {
            aborted: aborted.map_err(|error| self.walk_error(error))?,
            staged: StagedSegment::create(&dir, base_offset, now_ms)?,
            next: old.start(),
            old,
            truncations,
            filling: None,
            changed_from: None,
            _token: token,
        })
    }
}

impl Repair {
    /// Copies intact batches up to the next damage. `may_have_gaps` allows a copy that lacks
    /// records, in a log that may have been compacted.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if the copy lacks records that this log had.
    pub fn advance(&mut self, log: &Log, may_have_gaps: bool) -> Result<RepairStep, RepairError> {
        if self.old.is_deleted() || log.truncations() != self.truncations {
            return Err(RepairError::Interrupted);
        }
        if let Some(Filling { damage, bytes, has_gaps }) = self.filling {
            let missing = self.next.offset.max(log.start_offset())..damage.end.offset;
            if !missing.is_empty() && !is_seeded(Bug::RepairWithoutRecords) {
                return Ok(RepairStep::Fill(missing));
            }
            if has_gaps && !may_have_gaps && bytes != damage.end.position - damage.start.position {
                return Err(RepairError::Mismatch(damage.start.offset));
            }
            // Even a complete copy can have values that only this log's cleaner has removed.
            if may_have_gaps {
                self.changed_from.get_or_insert(damage.start.offset);
            }
            (self.next, self.filling) = (damage.end, None);
        }
        let position = self.next.position;
        match self.old.integrity.first_damage(|it| it.end.position > position) {
            Some(damage) if damage.start.position == position => {
                self.filling = Some(Filling { damage, bytes: 0, has_gaps: false });
            }
            // Damage that was found since may cover batches that are already copied.
            Some(damage) if damage.start.position < position => {
                return Err(RepairError::Interrupted);
            }
            None if position >= self.old.size() => return Ok(RepairStep::Finish),
            _ => self.copy_intact(log)?,
        }
        Ok(RepairStep::Advance)
    }

    /// Adds the batches of a copy that belong to the damaged range.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if a batch is damaged or cannot be one of this log.
    pub fn fill(&mut self, log: &Log, copy: &IntactCopy) -> Result<(), RepairError> {
        let Some(mut filling) = self.filling else { return Ok(()) };
        let (start, end) = (log.start_offset(), filling.damage.end.offset);
        let epochs = log.epochs.lock().unpoisoned().cache.clone();
        let (mut transactions, mut kept) = (copy.transactions(), Vec::new());
        for batch in Batches::new(copy.records.clone()) {
            let batch = batch.and_then(|batch| batch.verify().map(|()| batch))?;
            let header = batch.header;
            if self.next.offset >= end {
                break;
            }
            filling.has_gaps |= header.base_offset > self.next.offset.max(start);
            if header.base_offset >= end {
                self.next.offset = end;
                break;
            }
            if header.records_count == 0 && !header.has_producer() && !header.is_control() {
                // The copy has given these offsets up. Its batch may cover others, too.
                self.write(log, &std::mem::take(&mut kept))?;
                self.skip(log, header.next_offset())?;
                continue;
            }
            let is_inside = header.base_offset >= self.next.offset && header.next_offset() <= end;
            if !is_inside || !epochs.allows(header.base_offset, header.partition_leader_epoch) {
                return Err(RepairError::Mismatch(header.base_offset));
            }
            self.next.offset = header.next_offset();
            if header.is_control() {
                let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
                transactions.end(&header, control_type(&batch, &plain)?);
            } else if transactions.is_aborted(&header) && !self.knows_abort(&header) {
                // The cleaner has dropped the index entry, so the batch would count as committed.
                filling.has_gaps = true;
                continue;
            }
            filling.has_gaps |= header.lacks_records();
            filling.bytes += header.size() as u64;
            kept.push(batch);
        }
        self.filling = Some(filling);
        self.write(log, &kept)
    }

    /// Gives up the damaged offsets below `until`. Empty batches take their place, so that readers
    /// and followers pass them. Abort markers are written again, or their records would count as
    /// committed.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn skip(&mut self, log: &Log, until: i64) -> Result<(), RepairError> {
        let until = self.filling.map_or(self.next.offset, |it| until.min(it.damage.end.offset));
        let epochs = log.epochs.lock().unpoisoned().cache.clone();
        while self.next.offset < until {
            let offset = self.next.offset;
            let abort =
                self.aborted.get(self.aborted.partition_point(|it| it.last_offset < offset));
            let mut batch = if let Some(txn) = abort.filter(|it| it.last_offset == offset) {
                let producers = log.producers.lock().unpoisoned();
                let epoch = producers.get(txn.producer_id).map_or(0, |it| it.producer_epoch);
                end_txn_batch(ControlType::Abort, txn.producer_id, epoch, 0, -1)
            } else {
                let starts = epochs.entries().iter().map(|entry| entry.start_offset);
                let ends = starts.chain(abort.map(|txn| txn.last_offset));
                empty_batch(ends.filter(|end| *end > offset).fold(until, i64::min) - offset)
            };
            batch.set_base_offset(offset);
            batch.set_partition_leader_epoch(epochs.epoch_of(offset).unwrap_or(-1));
            self.next.offset = batch.header().next_offset();
            self.write(log, &[RecordBatch::parse(&batch.to_bytes())?])?;
        }
        Ok(())
    }

    /// The offset from which the log must be compacted again, or an old value could outlive its
    /// tombstone. Store it before [`Repair::finish`].
    #[must_use]
    pub fn changed_from(&self) -> Option<i64> {
        self.changed_from
    }

    /// Durably swaps the new segment in. Call only after [`RepairStep::Finish`].
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or with `Interrupted`.
    pub fn finish(&self, log: &Log, now_ms: i64) -> Result<(), RepairError> {
        assert!(self.filling.is_none() && self.next.position >= self.old.size(), "incomplete");
        self.staged.finish()?;
        let _paused = log.pause_cleaning();
        log.replace(std::slice::from_ref(&self.old), &self.staged, self.truncations, true, now_ms)?;
        // A cleaning that was planned before must not start from its old offset.
        log.record_truncation();
        for damage in self.old.integrity.damage() {
            DAMAGED_AT.remove(&log.partition_dir(), damage.start.offset)?;
        }
        Ok(log.store_list_unless_full()?)
    }

    /// Removes the new files after a failure, unless the next start needs them for the swap.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn abandon(&self, log: &Log) -> Result<(), DiskError> {
        if log.has_failed() { Ok(()) } else { self.staged.discard() }
    }

    fn copy_intact(&mut self, log: &Log) -> Result<(), RepairError> {
        let (old, until) = (Arc::clone(&self.old), self.next.position + STEP_BYTES);
        let file = log.file_of(&old).map_err(|error| log.walk_error(error))?;
        let reading = (BUFFER_BYTES, ReadMode::Sequential);
        let mut batches = log.verified_batches(&old, file, self.next, reading);
        let (mut pending, mut written) = (Vec::new(), self.next.position);
        while self.next.position < until {
            match batches.next() {
                Ok(Some(batch)) => pending.push(batch),
                Ok(None) => break,
                Err(WalkError::Invalid { position, .. })
                    if old.integrity.first_damage(|it| it.start.position == position).is_some() =>
                {
                    if position < self.next.position {
                        return Err(RepairError::Interrupted);
                    }
                    break;
                }
                Err(error) => return Err(log.walk_error(error).into()),
            }
            self.next = batches.stored.boundary();
            if self.next.position - written >= BUFFER_BYTES as u64 {
                self.write(log, &std::mem::take(&mut pending))?;
                written = self.next.position;
            }
        }
        self.write(log, &pending)
    }

    fn write(&self, log: &Log, batches: &[RecordBatch]) -> Result<(), RepairError> {
        let mut pending = Vec::with_capacity(batches.len());
        for batch in batches {
            let header = batch.header;
            pending.push(PendingBatch { header, payload: &batch.bytes()[HEADER_LEN..] });
            // An entry without its marker would make readers skip the producer's later batches.
            if header.is_control()
                && header.records_count > 0
                && let Ok(at) =
                    self.aborted.binary_search_by_key(&header.base_offset, |it| it.last_offset)
            {
                self.staged.segment.add_aborted(self.aborted[at]);
            }
        }
        if !pending.is_empty() {
            self.staged.segment.append(&pending, &log.config(), -1).map_err(|it| it.error)?;
        }
        Ok(())
    }

    fn knows_abort(&self, batch: &BatchHeader) -> bool {
        let later = self.aborted.partition_point(|it| it.last_offset < batch.base_offset);
        let own = self.aborted[later..].iter().find(|it| it.producer_id == batch.producer_id);
        own.is_some_and(|it| it.first_offset <= batch.last_offset())
    }
}

impl IntactCopy {
    fn transactions(&self) -> Transactions {
        let aborted = self.aborted.iter().map(|&(producer_id, first_offset)| AbortedTxn {
            producer_id,
            first_offset,
            last_offset: i64::MAX,
            last_stable_offset: first_offset,
        });
        Transactions::new(aborted.collect())
    }
}

/// A batch without records that covers up to `offsets` offsets.
fn empty_batch(offsets: i64) -> EncodedBatch {
    let header = BatchHeader {
        last_offset_delta: i32::try_from(offsets - 1).unwrap_or(i32::MAX - 1),
        base_timestamp: -1,
        max_timestamp: -1,
        ..BatchBuilder::new(BatchOptions::default()).build().header()
    };
    EncodedBatch::seal(header, Bytes::new())
}
