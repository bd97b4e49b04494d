//! Finds the extent of damage after a check has failed, and remembers it until its repair.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;
use barnabas_records::{BatchError, RecordBatch};

use super::offset_marker::DAMAGED_AT;
use super::{Log, View};
use crate::disk::{DiskError, DiskFile, ReadMode};
use crate::segment::{Boundary, Damage, Segment, Span, StoredBatches, WalkError};

const MISSING_FILE: BatchError = BatchError::MalformedRecord("the segment's file is missing");
/// A diagnosis reads two intervals of the offset index.
const DIAGNOSIS_BYTES: usize = 16 << 10;

/// Learns of damage, whichever reader finds it.
pub trait DamageListener: Debug + Send + Sync {
    /// Called once for each damaged range. Must not block.
    fn on_damage(&self, log: &Log);
}

/// A segment that needs a repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedSegment {
    /// Its base offset.
    pub base_offset: i64,
    /// The bytes that a repair writes.
    pub size: u64,
    /// The damaged offsets from the log start on, ascending. Invalid bytes may cover none.
    pub offsets: Vec<Range<i64>>,
}

/// The batches of a segment. Damage that they run into is recorded.
pub(super) struct VerifiedBatches<'a> {
    log: &'a Log,
    segment: &'a Arc<Segment>,
    pub(super) stored: StoredBatches,
}

impl VerifiedBatches<'_> {
    pub(super) fn next(&mut self) -> Result<Option<RecordBatch>, WalkError> {
        let Self { log, segment, stored } = self;
        let start = stored.boundary();
        let next = match stored.next() {
            Err(WalkError::Invalid { .. }) if !segment.is_deleted() => {
                log.diagnose_in(segment, stored.file(), start.position)?;
                stored.confirm_epoch()?;
                stored.next()
            }
            next => next,
        }?;
        // Only its predecessor shows whether the first batch has too low an offset.
        let lacks_predecessor = start.position > 0 && start.offset == segment.base();
        if next.is_some() && lacks_predecessor && stored.is_at_gap()? {
            log.diagnose_in(segment, stored.file(), start.position)?;
        }
        Ok(next)
    }
}

impl Log {
    /// Sets the listener. Later calls have no effect.
    pub fn watch_damage(&self, listener: Arc<dyn DamageListener>) {
        let _ = self.stored.listener.set(listener);
    }

    /// The segments that are known to be damaged, ascending. Does not block.
    #[must_use]
    pub fn damaged_segments(&self) -> Vec<DamagedSegment> {
        if self.findings() == 0 {
            return Vec::new();
        }
        let view = self.view.lock().unpoisoned().clone();
        let describe = |segment: &Arc<Segment>| {
            let mut damage = segment.integrity.damage();
            damage.retain(|it| self.is_relevant(&view, it));
            let offsets = damage.iter().map(|it| it.start.offset.max(view.start)..it.end.offset);
            let offsets = offsets.filter(|offsets| !offsets.is_empty()).collect();
            let (base_offset, size) = (segment.base(), segment.size());
            (!damage.is_empty()).then_some(DamagedSegment { base_offset, size, offsets })
        };
        view.segments.iter().filter_map(describe).collect()
    }

    /// The offsets of all [`Log::damaged_segments`].
    #[must_use]
    pub fn damaged_offsets(&self) -> Vec<Range<i64>> {
        self.damaged_segments().into_iter().flat_map(|segment| segment.offsets).collect()
    }

    /// Whether there are any [`Log::damaged_segments`].
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        !self.damaged_segments().is_empty()
    }

    /// Forgets the damage that the disk no longer has, as after a transient read error.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn recheck_damage(&self) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        for segment in view.segments.iter() {
            for damage in segment.integrity.damage() {
                let file = match segment.uncached_file() {
                    Err(error) if error.is_not_found() => break,
                    file => file?,
                };
                let span = self.span(segment, file, damage.start);
                let span = Span { end: damage.end, damage: None, ..span };
                let mut batches = StoredBatches::new(span, DIAGNOSIS_BYTES, ReadMode::Exact);
                if first_fault(&mut batches, u64::MAX)?.is_none() {
                    segment.file()?.drop_cache(damage.start.position)?;
                    segment.integrity.forget(0..segment.size(), segment.size());
                    segment.integrity.remove_damage(&damage);
                }
            }
        }
        Ok(())
    }

    /// Records the damage that recovery has noticed, and what the markers among `names` recall.
    pub(super) fn find_known_damage<'a>(
        &self,
        suspects: &[(Arc<Segment>, u64)],
        names: impl Iterator<Item = &'a str>,
    ) -> Result<(), DiskError> {
        for (segment, position) in suspects.iter().filter(|(segment, _)| !segment.is_deleted()) {
            let mut findings = None;
            // A diagnosis ends with the first damage that it finds.
            while findings.replace(self.findings()) != Some(self.findings()) {
                if let Err(WalkError::Disk(error)) = self.diagnose(segment, *position) {
                    return Err(error);
                }
            }
        }
        for offset in names.filter_map(|name| DAMAGED_AT.parse(name)) {
            self.verify_at(offset.max(self.local_start_offset()))?;
            if !self.is_damaged() {
                DAMAGED_AT.remove(&self.partition_dir(), offset)?;
            }
        }
        Ok(())
    }

    /// Grows whenever damage is recorded.
    pub(super) fn findings(&self) -> u64 {
        self.stored.findings.load(Ordering::Acquire)
    }

    /// Only the cleaner reads below the log start offset.
    fn is_relevant(&self, view: &View, damage: &Damage) -> bool {
        damage.end.offset > view.start || self.config.load().compact
    }

    /// The batches of `file` from `start` on. Reading fails where known damage begins.
    pub(super) fn verified_batches<'a>(
        &'a self,
        segment: &'a Arc<Segment>,
        file: Arc<dyn DiskFile>,
        start: Boundary,
        (buffer_bytes, mode): (usize, ReadMode),
    ) -> VerifiedBatches<'a> {
        let stored = StoredBatches::new(self.span(segment, file, start), buffer_bytes, mode);
        VerifiedBatches { log: self, segment, stored }
    }

    /// Like [`Segment::file`], and records a missing file as damage.
    pub(super) fn file_of(&self, segment: &Arc<Segment>) -> Result<Arc<dyn DiskFile>, WalkError> {
        self.explain(segment, ReadMode::Exact, segment.file().map_err(WalkError::from))
    }

    /// Records the damage behind a failed access to `segment`, unless `mode` must not wait.
    pub(super) fn explain<T>(
        &self,
        segment: &Arc<Segment>,
        mode: ReadMode,
        result: Result<T, WalkError>,
    ) -> Result<T, WalkError> {
        match &result {
            Err(_) if mode == ReadMode::Cached || segment.is_deleted() => {}
            Err(WalkError::Invalid { position, .. }) => self.diagnose(segment, *position)?,
            Err(WalkError::Disk(error)) if error.is_not_found() => {
                self.diagnose_missing(segment)?;
            }
            _ => {}
        }
        result
    }

    /// Checks the batch at `position` together with those before it. Records damage, and fails if
    /// there is any.
    pub(super) fn diagnose(&self, segment: &Arc<Segment>, position: u64) -> Result<(), WalkError> {
        let checked = self.diagnose_in(segment, &self.file_of(segment)?, position)?;
        segment.integrity.set_verified(checked);
        Ok(())
    }

    fn diagnose_missing(&self, segment: &Arc<Segment>) -> Result<(), WalkError> {
        let (truncations, end) = (self.versioned_view().0, self.end_of(segment));
        // Files and the directory are renamed under this lock.
        let writer = self.writer.lock().unpoisoned();
        if segment.is_deleted() || self.is_deleted() || !segment.is_missing()? {
            return Ok(());
        }
        drop(writer);
        segment.set_absent();
        let damage = Damage { start: segment.start(), end, reason: MISSING_FILE };
        Err(self.record(segment, damage, truncations))
    }

    /// Returns the positions that it has found intact.
    fn diagnose_in(
        &self,
        segment: &Arc<Segment>,
        file: &Arc<dyn DiskFile>,
        position: u64,
    ) -> Result<Range<u64>, WalkError> {
        let covers = |it: &Damage| (it.start.position..it.end.position).contains(&position);
        if let Some(known) = segment.integrity.first_damage(covers) {
            return Err(known.error());
        }
        let (truncations, _) = self.versioned_view();
        let mut indexed = segment.boundary_before(position)?;
        loop {
            // The first batch only tells where the second must start.
            let start = segment.boundary_before(indexed.position)?;
            let span = self.span(segment, Arc::clone(file), start);
            let mut batches = StoredBatches::new(span, DIAGNOSIS_BYTES, ReadMode::Exact);
            let Some(reason) = first_fault(&mut batches, position)? else {
                return Ok(indexed.position..batches.boundary().position);
            };
            if batches.boundary() != start || start == indexed {
                return Err(self.record(segment, batches.measure_damage(reason)?, truncations));
            }
            indexed = start;
        }
    }

    /// Returns the error for the reader. A concurrent truncation or deletion can look like damage.
    fn record(&self, segment: &Segment, damage: Damage, truncations: u64) -> WalkError {
        let writer = self.writer.lock().unpoisoned();
        let is_current = self.truncations() == truncations && !segment.is_deleted();
        let is_empty = damage.start.position >= damage.end.position;
        if is_current && !is_empty && !self.is_deleted() && segment.integrity.add_damage(damage) {
            self.stored.findings.fetch_add(1, Ordering::AcqRel);
            // Without the marker, a reader or the scrub finds the damage again after a restart.
            let _ = DAMAGED_AT.create(&self.partition_dir(), damage.start.offset);
            drop(writer);
            let Damage { start, end, reason } = damage;
            tracing::error!(
                partition = %self.partition,
                segment = segment.base(),
                position = start.position,
                offsets = ?(start.offset..end.offset),
                %reason,
                "records are damaged"
            );
            self.stored.listener.get().inspect(|listener| listener.on_damage(self));
        }
        damage.error()
    }

    fn span(&self, segment: &Arc<Segment>, file: Arc<dyn DiskFile>, start: Boundary) -> Span {
        let damage = segment.integrity.first_damage(|it| it.end.position > start.position);
        let end = damage.map_or_else(|| self.end_of(segment), |damage| damage.start);
        let epochs = self.epochs.lock().unpoisoned().cache.clone();
        Span {
            segment: Arc::clone(segment),
            file,
            start,
            end,
            damage: damage.map(|it| it.reason),
            epochs,
        }
    }

    fn end_of(&self, segment: &Arc<Segment>) -> Boundary {
        let is_active = Arc::ptr_eq(self.view.lock().unpoisoned().active(), segment);
        // An append raises the size before the end offset.
        let _writer = is_active.then(|| self.writer.lock().unpoisoned());
        let view = self.view.lock().unpoisoned();
        let index = view.floor(segment.base());
        let is_in_use = Arc::ptr_eq(&view.segments[index], segment);
        let offset = if is_in_use { view.end_of(index) } else { i64::MAX };
        Boundary { position: segment.size(), offset }
    }
}

/// Reads up to the batch at `position`, and returns why one is invalid.
fn first_fault(
    batches: &mut StoredBatches,
    position: u64,
) -> Result<Option<BatchError>, DiskError> {
    while batches.boundary().position <= position {
        match batches.next() {
            Ok(Some(_)) => {}
            Ok(None) => break,
            Err(WalkError::Invalid { reason, .. }) => return Ok(Some(reason)),
            Err(WalkError::Disk(error)) => return Err(error),
        }
    }
    Ok(None)
}
