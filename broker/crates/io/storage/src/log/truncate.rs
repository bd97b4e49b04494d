//! Log truncation and log start offset changes.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, Unpoisoned, invariant, is_seeded};

use super::producers::{list_snapshots, remove_snapshot};
use super::replay::replay;
use super::view::View;
use super::{Listing, Log, LogError, Writer, crossing};
use crate::disk::{DiskError, ReadMode};
use crate::producer::Producers;
use crate::segment::{Segment, WalkError};
use crate::slice::SliceIndex;

impl Log {
    /// The first damage that a truncation to `offset` would split, or meet when it replays the
    /// producer state. Call first: a damaged header could also misplace the cut.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn damage_below_cut(&self, offset: i64) -> Result<Option<Range<i64>>, DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        if offset >= view.end || offset < view.segments[0].base() {
            return Ok(None);
        }
        self.verify_at(offset)?;
        let snapshots = list_snapshots(&self.partition_dir())?.into_iter();
        let from = snapshots.filter(|at| *at <= offset).max().unwrap_or(view.start).min(offset);
        for segment in &view.segments[view.floor(from)..=view.floor(offset)] {
            let checked = segment.check_headers(from..offset);
            if let Err(WalkError::Disk(error)) = self.explain(segment, ReadMode::Exact, checked)
                && !segment.is_deleted()
            {
                return Err(error);
            }
        }
        Ok(self.damaged_offsets().into_iter().find(|it| it.end > from && it.start < offset))
    }

    /// Removes every batch with records at or above `offset`, and all epochs that start there or
    /// later. Lowers the recovery point, which the caller must checkpoint before the next append.
    /// Returns whether any records were removed.
    ///
    /// If `offset` is in the remote part, the producer state there is unknown, so the log restarts
    /// empty at its start offset.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn truncate_to(&self, offset: i64, now_ms: i64) -> Result<bool, LogError> {
        let mut listing = self.listing();
        let mut writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        if offset >= view.end {
            // Drop an empty epoch that starts here, which the next leader does not have.
            self.change_epochs(|epochs| epochs.truncate_tail(offset))?;
            return Ok(false);
        }
        self.record_truncation();
        let first = view.segments[0].base();
        if offset < first || (offset == first && !view.has_remote()) {
            self.restart_at(&mut listing, &mut writer, offset.min(view.start), now_ms)?;
            return Ok(true);
        }
        if self.local_from() == crossing::UNKNOWN {
            self.remove_crossing()?;
        }
        self.rewrite_remote_file(&view)?;
        let keep = view.floor(offset) + 1;
        let retained = Arc::new(view.segments[..keep].to_vec());
        let last = Arc::clone(&retained[keep - 1]);
        let end = last.base().max(last.end_below(offset).map_err(|e| self.walk_error(e))?);
        if !invariant!(end <= offset, "{}: a truncation to {offset} ends at {end}", self.partition)
        {
            return Err(LogError::OutOfRange { offset, start: view.start, end: view.end });
        }
        self.sync_kept(&retained)?;
        self.unlist_truncated(&mut listing, last.base(), end, end)?;
        *self.view.lock().unpoisoned() =
            View { segments: retained, start: view.start.min(end), end };
        self.recovery_point.fetch_min(end, Ordering::AcqRel);
        self.high_watermark.fetch_min(end, Ordering::AcqRel);
        self.truncate_files(&mut writer, &view.segments[keep..], &last, end, now_ms)
            .and_then(|()| self.rebuild_producers(end, now_ms))
            // The log is partly truncated, or its producer state refers to removed batches.
            .inspect_err(|_| self.fail())?;
        Ok(true)
    }

    /// Durably removes everything above `end`, so that old bytes cannot reappear behind new ones
    /// after a crash. Removes the last segment first, so that a crash leaves no gap.
    fn truncate_files(
        &self,
        writer: &mut Writer,
        removed: &[Arc<Segment>],
        last: &Segment,
        end: i64,
        now_ms: i64,
    ) -> Result<(), LogError> {
        for segment in removed.iter().rev() {
            self.retire(writer, segment, now_ms)?;
        }
        self.drop_snapshots_above(writer, end)?;
        self.partition_dir().sync()?;
        last.truncate_to(end).map_err(|error| self.walk_error(error))?;
        last.sync()?;
        self.change_epochs(|epochs| epochs.truncate_tail(end))?;
        self.forget_uploaded();
        Ok(())
    }

    pub(super) fn walk_error(&self, error: WalkError) -> LogError {
        LogError::from_walk(self.dir(), error)
    }

    /// Removes everything; the next record gets `offset`. Durable on return.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn truncate_fully_and_start_at(&self, offset: i64, now_ms: i64) -> Result<(), LogError> {
        let mut listing = self.listing();
        Ok(self.restart_at(&mut listing, &mut self.writer.lock().unpoisoned(), offset, now_ms)?)
    }

    /// Like [`Log::truncate_fully_and_start_at`] for an offset above the log end, but atomic. The
    /// caller excludes appends.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn skip_to(&self, offset: i64, now_ms: i64) -> Result<(), LogError> {
        self.install(offset, &SliceIndex::empty_at(offset), now_ms)?;
        let mut writer = self.writer.lock().unpoisoned();
        self.remove_remote_file()?;
        self.drop_snapshots_above(&mut writer, -1)?;
        Ok(self.partition_dir().sync()?)
    }

    /// Whether the log has had no batch since it was created or restarted at an offset. Retention
    /// leaves a producer snapshot as evidence. May block only if the log is empty.
    #[must_use]
    pub fn is_blank(&self) -> bool {
        let view = self.view.lock().unpoisoned().clone();
        let is_empty = view.start == view.end && view.segments[0].base() == view.end;
        view.end == 0 || (is_empty && self.writer.lock().unpoisoned().snapshot.is_none())
    }

    /// Moves the start up to `offset` (DeleteRecords, or the leader's start); returns whether it
    /// moved. Segments below it are removed by the next retention run. The caller checks `offset`
    /// against the high watermark, and makes the start durable.
    ///
    /// # Errors
    ///
    /// Fails with `OutOfRange` above the log's end.
    pub fn increment_start_offset(&self, offset: i64) -> Result<bool, LogError> {
        let _writer = self.writer.lock().unpoisoned();
        {
            let mut view = self.view.lock().unpoisoned();
            if offset <= view.start && !is_seeded(Bug::LowerLogStart) {
                return Ok(false);
            }
            if offset > view.end {
                return Err(LogError::OutOfRange { offset, start: view.start, end: view.end });
            }
            view.start = offset;
        }
        self.high_watermark.fetch_max(offset, Ordering::AcqRel);
        self.forget_epochs_below(offset);
        self.producers.lock().unpoisoned().truncate_head(offset);
        Ok(true)
    }

    pub(super) fn restart_at(
        &self,
        listing: &mut Listing,
        writer: &mut Writer,
        offset: i64,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        self.unlist_truncated(listing, 0, offset, offset)?;
        self.start_at_locked(writer, offset, now_ms)
    }

    /// The segments must have left the list.
    pub(super) fn start_at_locked(
        &self,
        writer: &mut Writer,
        offset: i64,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        self.record_truncation();
        let started = self.start_at_unchecked(writer, offset, now_ms);
        if started.is_err() {
            // Some of the old files are gone.
            self.fail();
        }
        started
    }

    fn start_at_unchecked(
        &self,
        writer: &mut Writer,
        offset: i64,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let old = self.view.lock().unpoisoned().clone();
        for segment in old.segments.iter().rev() {
            self.retire(writer, segment, now_ms)?;
        }
        if self.has_remote_file.load(Ordering::Acquire) {
            // A segment that outlived the file would become the log start.
            self.partition_dir().sync()?;
            self.remove_remote_file()?;
        }
        for snapshot in list_snapshots(&self.partition_dir())? {
            remove_snapshot(&self.partition_dir(), snapshot)?;
        }
        self.partition_dir().sync()?;
        writer.snapshot = None;
        writer.snapshots_taken += 1;
        writer.snapshot_written = 0;
        let segment = Segment::create(self.partition_dir(), offset, now_ms)?;
        // The file's name is the only record of the offset, which no flush would sync.
        self.partition_dir().sync()?;
        *self.view.lock().unpoisoned() =
            View { segments: Arc::new(vec![Arc::new(segment)]), start: offset, end: offset };
        *self.producers.lock().unpoisoned() = Producers::starting_at(offset);
        self.recovery_point.store(offset, Ordering::Release);
        self.high_watermark.store(offset, Ordering::Release);
        self.change_epochs(crate::epoch::EpochCache::clear)?;
        self.forget_uploaded();
        Ok(())
    }

    fn rebuild_producers(&self, end: i64, now_ms: i64) -> Result<(), LogError> {
        let view = self.view.lock().unpoisoned().clone();
        let mut producers = self.restore_newest(view.start, now_ms)?;
        for segment in &view.segments[view.floor(producers.end())..] {
            if segment.size() == 0 || producers.end() >= end {
                continue;
            }
            // The aborted transactions are indexed already.
            replay(&mut producers, segment, self.local_from(), |_| Ok(()))
                .map_err(|error| self.walk_error(error))?;
        }
        producers.set_end(end);
        producers.on_high_watermark(self.high_watermark());
        *self.producers.lock().unpoisoned() = producers;
        Ok(())
    }

    fn restore_newest(&self, start: i64, now_ms: i64) -> Result<Producers, LogError> {
        let expiration_ms = self.config().producer_id_expiration_ms;
        for offset in list_snapshots(&self.partition_dir())?.into_iter().rev() {
            if let Some(entries) = super::producers::load_snapshot(&self.partition_dir(), offset)? {
                return Ok(Producers::restore(entries, offset, now_ms, expiration_ms));
            }
            remove_snapshot(&self.partition_dir(), offset)?;
        }
        Ok(Producers::starting_at(start))
    }
}
