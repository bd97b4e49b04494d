//! Deleting old segments.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::producers::remove_snapshot;
use super::view::View;
use super::{Listing, Log, LogConfig, LogError, ReadError, Writer};
use crate::disk::{DiskError, ReadMode, Severity};
use crate::segment::{Segment, Walk};

/// Numbers of deleted segments, by reason.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeletedSegments {
    /// Segments below the log's start.
    pub below_start: usize,
    /// Segments over `retention.bytes`.
    pub over_size: usize,
    /// Segments older than `retention.ms`.
    pub over_time: usize,
    /// Uploaded segments over the local retention.
    pub uploaded: usize,
}

impl DeletedSegments {
    /// All segments that were deleted.
    #[must_use]
    pub fn deleted(&self) -> usize {
        self.below_start + self.over_size + self.over_time + self.uploaded
    }
}

enum RetentionDecision {
    Delete,
    /// Delete only together with a later segment. A segment emptied by compaction must not block
    /// retention, but deleting it alone would needlessly move the log start past consumer offsets.
    DeleteWithNext,
    Keep,
}

impl Log {
    /// Deletes segments below the log start offset and, with `cleanup.policy=delete`, segments that
    /// exceed the retention size or time. Only segments below the high watermark are deleted. Files
    /// are renamed now and removed by [`Log::remove_deleted`] after `file.delete.delay.ms`.
    ///
    /// A log that is copied to the bucket, or has records only there, applies just its local
    /// retention and never advances its start.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn apply_retention(&self, now_ms: i64) -> Result<DeletedSegments, LogError> {
        self.run_retention(true, now_ms)
    }

    /// Like [`Log::apply_retention`], but local retention does not roll the active segment. With
    /// old timestamps, each upload would otherwise close another tiny segment to upload.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn delete_uploaded(&self, now_ms: i64) -> Result<DeletedSegments, LogError> {
        self.run_retention(false, now_ms)
    }

    fn run_retention(&self, may_roll: bool, now_ms: i64) -> Result<DeletedSegments, LogError> {
        let config = self.config();
        let mut cleaning = None;
        if config.local_retention.is_some() || self.has_remote_file.load(Ordering::Acquire) {
            // Another run or a move is in progress.
            let Ok(guard) = self.stored.cleaning.try_lock() else {
                return Ok(DeletedSegments::default());
            };
            cleaning = Some(guard);
        }
        let mut listing = self.listing();
        if cleaning.is_some() && !self.has_remote() {
            let _writer = self.writer.lock().unpoisoned();
            self.remove_remote_file()?;
        }
        let below_start = self.delete_while(&mut listing, now_ms, |view, index| {
            let is_below = view.end_of(index) <= view.start && index + 1 < view.segments.len();
            Ok(if is_below { RetentionDecision::Delete } else { RetentionDecision::Keep })
        })?;
        let mut result = DeletedSegments { below_start, ..DeletedSegments::default() };
        if let Some(limits) = config.local_retention.filter(|_| !config.compact) {
            drop(listing);
            result.uploaded = self.apply_local_retention(limits, may_roll, now_ms)?;
            return Ok(result);
        }
        self.awaits_upload.store(false, Ordering::Release);
        if config.delete && !self.has_remote() {
            result.over_time = self.delete_over_time(&mut listing, &config, now_ms)?;
            result.over_size = self.delete_over_size(&mut listing, &config, now_ms)?;
        }
        Ok(result)
    }

    /// The first offset at or after `from` that retention would keep if it applied to batches
    /// instead of segments. It passes neither the high watermark nor an open transaction. Ignores
    /// the records in the bucket, and whether the local ones are uploaded.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the log is corrupt.
    pub fn retained_from(&self, from: i64, now_ms: i64) -> Result<i64, ReadError> {
        let config = self.config();
        let stable = self.high_watermark().min(self.first_unstable_offset().unwrap_or(i64::MAX));
        self.with_view(|view| {
            let mut start = from.max(view.start);
            let segments = &view.segments[view.floor(start)..];
            let sizes: Vec<u64> = segments.iter().map(|segment| segment.size()).collect();
            let mut left: u64 = sizes.iter().sum();
            // The timestamp is cached, so that an idle log's files stay closed.
            if start >= view.end
                || config.retains(segments[0].first_timestamp()?.unwrap_or(-1), left, now_ms)
            {
                return Ok(start);
            }
            self.mark_accessed();
            for (segment, size) in segments.iter().zip(sizes) {
                if let Some(first) = segment.find_with(ReadMode::Exact, start)? {
                    let file = segment.file()?;
                    let mut walk = Walk::new(file.as_ref(), first.position, size)
                        .for_reader(&segment.integrity);
                    while let Some(batch) = self.explain(segment, ReadMode::Exact, walk.next())? {
                        if batch.header.last_offset() >= stable
                            || config.retains(
                                batch.header.max_timestamp,
                                left - batch.end(),
                                now_ms,
                            )
                        {
                            return Ok(start);
                        }
                        start = batch.header.last_offset() + 1;
                    }
                }
                left -= size;
            }
            Ok(start)
        })
    }

    /// Removes deleted segment files whose delay has expired. Returns the number still pending.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The next call retries the remaining files.
    pub fn remove_deleted(&self, now_ms: i64) -> Result<usize, DiskError> {
        // Remove files outside the lock, since large files are slow to delete.
        let mut due: Vec<_> = self
            .writer
            .lock()
            .unpoisoned()
            .retired
            .extract_if(.., |(due, _)| *due <= now_ms)
            .collect();
        let mut removed = Ok(());
        while let (Ok(()), Some((_, path))) = (&removed, due.last()) {
            match self.partition_dir().disk().remove_file(path) {
                Err(error) if !error.is_not_found() => removed = Err(error),
                _ => drop(due.pop()),
            }
        }
        let mut writer = self.writer.lock().unpoisoned();
        writer.retired.extend(due);
        removed.map(|()| writer.retired.len())
    }

    /// Schedules a segment's files for removal.
    pub(super) fn retire(
        &self,
        writer: &mut Writer,
        segment: &Segment,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let due = now_ms.saturating_add(self.config().file_delete_delay_ms);
        let retired = segment.retire()?;
        writer.retired.extend(retired.into_iter().map(|path| (due, path)));
        Ok(())
    }

    fn delete_over_time(
        &self,
        listing: &mut Listing,
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<usize, LogError> {
        if config.retention_ms < 0 {
            return Ok(0);
        }
        self.delete_while(listing, now_ms, |view, index| {
            let segment = &view.segments[index];
            if segment.size() == 0 {
                return Ok(RetentionDecision::DeleteWithNext);
            }
            let is_old = now_ms.saturating_sub(segment.newest_ms()?) > config.retention_ms;
            Ok(if is_old { RetentionDecision::Delete } else { RetentionDecision::Keep })
        })
    }

    fn delete_over_size(
        &self,
        listing: &mut Listing,
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<usize, LogError> {
        let Ok(limit) = u64::try_from(config.retention_bytes) else { return Ok(0) };
        let mut excess = self.size().saturating_sub(limit);
        self.delete_while(listing, now_ms, |view, index| {
            let size = view.segments[index].size();
            if size == 0 {
                return Ok(RetentionDecision::DeleteWithNext);
            }
            let Some(left) = excess.checked_sub(size) else { return Ok(RetentionDecision::Keep) };
            excess = left;
            Ok(RetentionDecision::Delete)
        })
    }

    /// Deletes the oldest segments until `decide` returns `Keep`.
    fn delete_while(
        &self,
        listing: &mut Listing,
        now_ms: i64,
        mut decide: impl FnMut(&View, usize) -> Result<RetentionDecision, DiskError>,
    ) -> Result<usize, LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        let high_watermark = self.high_watermark();
        let mut count = 0;
        for index in 0..view.segments.len() {
            if view.end_of(index) > high_watermark {
                break;
            }
            match decide(&view, index)? {
                RetentionDecision::Delete => count = index + 1,
                RetentionDecision::DeleteWithNext => {}
                RetentionDecision::Keep => break,
            }
        }
        if count == 0 {
            return Ok(0);
        }
        if count == view.segments.len() {
            self.roll_locked(&mut writer, view.end, now_ms)?;
        }
        drop(writer);
        self.delete_first(listing, count, view.end_of(count - 1), now_ms)?;
        Ok(count)
    }

    /// Deletes `count` segments and advances the log start offset to at least `start`.
    pub(super) fn delete_first(
        &self,
        listing: &mut Listing,
        count: usize,
        start: i64,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let first_kept = self.view.lock().unpoisoned().segments[count].base();
        self.unlist_deleted(listing, first_kept, start)?;
        let writer = &mut *self.writer.lock().unpoisoned();
        let snapshot = if writer.snapshot.is_none_or(|taken| taken < first_kept) {
            self.take_snapshot(writer)
        } else {
            Ok(())
        };
        match snapshot.and_then(|()| self.sync_snapshot(writer)) {
            // Proceed, since deletion frees space. A crash before the next snapshot loses the state
            // of producers with no remaining records.
            Err(error) if error.severity() == Severity::Full => {
                tracing::warn!(%error, "deleting segments without a snapshot of the producers");
            }
            done => done?,
        }
        let deleted: Vec<Arc<Segment>> = {
            let mut view = self.view.lock().unpoisoned();
            let deleted = Arc::make_mut(&mut view.segments).drain(..count).collect();
            view.start = view.start.max(start);
            deleted
        };
        let start = self.start_offset();
        for segment in &deleted {
            self.retire(writer, segment, now_ms)?;
            remove_snapshot(&self.partition_dir(), segment.base())?;
        }
        self.truncate_epochs_below(start)?;
        self.producers.lock().unpoisoned().truncate_head(start);
        Ok(())
    }
}
