//! Logs whose oldest records exist only in the bucket (KIP-405).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};

use super::producers::{list_snapshots, remove_snapshot};
use super::{Log, LogError, NOT_UPLOADED, View, Writer, remote_file};
use crate::disk::DiskError;
use crate::epoch::EpochCache;
use crate::producer::Producers;
use crate::segment::Segment;
use crate::slice::SliceIndex;

impl Log {
    /// First offset that may be read from local segments. Does not block.
    #[must_use]
    pub fn local_start_offset(&self) -> i64 {
        self.view.lock().unpoisoned().local_start()
    }

    /// Whether the log starts below its local segments. Does not block.
    #[must_use]
    pub fn has_remote(&self) -> bool {
        self.view.lock().unpoisoned().has_remote()
    }

    /// The offset below which local retention may delete, if it is known. Does not block.
    #[must_use]
    pub fn uploaded_offset(&self) -> Option<i64> {
        let uploaded = self.uploaded.load(Ordering::Acquire);
        (uploaded != NOT_UPLOADED).then_some(uploaded)
    }

    /// Records that the bucket has everything from the log start to `end_offset`, where its last
    /// record has the leader epoch `last_epoch` (-1 for none). Returns whether that matches this
    /// log's epochs; if not, nothing counts as uploaded. Does not block.
    pub fn set_uploaded(&self, end_offset: i64, last_epoch: i32) -> bool {
        // A truncation resets the offset after it has changed the epochs under this lock.
        let epochs = self.epochs.lock().unpoisoned();
        let matches =
            epochs.cache.epoch_of(end_offset.saturating_sub(1)).unwrap_or(-1) == last_epoch;
        let uploaded = if matches { end_offset.min(self.end_offset()) } else { NOT_UPLOADED };
        self.uploaded.store(uploaded, Ordering::Release);
        matches
    }

    /// Suspends local retention until the next [`Log::set_uploaded`]. Does not block.
    pub fn forget_uploaded(&self) {
        self.uploaded.store(NOT_UPLOADED, Ordering::Release);
    }

    /// Whether the last retention run kept a segment only because it is not known to be uploaded.
    /// Does not block.
    #[must_use]
    pub fn awaits_upload(&self) -> bool {
        self.awaits_upload.load(Ordering::Acquire)
    }

    /// Replaces the log with one that starts at `log_start`, has no local records, and continues
    /// after the slice `last` with its epochs and producer state. Durable on return, and atomic if
    /// the log ends below the slice's end. Otherwise see [`Log::truncate_to`] for checkpoints.
    ///
    /// # Errors
    ///
    /// Fails with `OutOfRange` if `log_start` is above the slice's end. A disk error fails the log.
    pub fn install(&self, log_start: i64, last: &SliceIndex, now_ms: i64) -> Result<(), LogError> {
        let end = last.end_offset;
        if !(0..=end).contains(&log_start) {
            return Err(LogError::OutOfRange { offset: log_start, start: 0, end });
        }
        let mut listing = self.listing();
        let mut writer = self.writer.lock().unpoisoned();
        if self.has_failed() {
            return Err(LogError::Offline);
        }
        self.unlist_truncated(&mut listing, 0, log_start, log_start)?;
        self.remove_crossing()?;
        if self.end_offset() >= end {
            self.start_at_locked(&mut writer, log_start, now_ms)?;
        }
        let mut epochs = EpochCache::from_entries(&last.epochs);
        epochs.truncate_head(log_start);
        epochs.truncate_tail(end);
        let mut state = SliceIndex {
            base_offset: log_start,
            end_offset: end,
            epochs: epochs.entries().to_vec(),
            producers: last.producers.clone(),
            ..SliceIndex::default()
        };
        if is_seeded(Bug::BootstrapWithoutProducers) {
            state.producers.clear();
        }
        self.record_truncation();
        self.mark_accessed();
        self.replace_with(&mut writer, state, now_ms).inspect_err(|_| self.fail())?;
        Ok(self.mark_if_local()?)
    }

    fn replace_with(
        &self,
        writer: &mut Writer,
        state: SliceIndex,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let (partition_dir, start, end) =
            (self.partition_dir(), state.base_offset, state.end_offset);
        // Once the file is stored, recovery completes the remaining steps.
        self.has_remote_file.store(true, Ordering::Release);
        remote_file::store(&partition_dir, &state)?;
        let old = self.view.lock().unpoisoned().clone();
        for segment in old.segments.iter() {
            self.retire(writer, segment, now_ms)?;
        }
        for snapshot in list_snapshots(&partition_dir)? {
            remove_snapshot(&partition_dir, snapshot)?;
        }
        remote_file::ensure_snapshot(&partition_dir, &state)?;
        writer.snapshot = Some(end);
        writer.snapshots_taken += 1;
        writer.snapshot_written = 0;
        let segment = Segment::create(Arc::clone(&partition_dir), end, now_ms)?;
        partition_dir.sync()?;
        *self.producers.lock().unpoisoned() = Producers::restore_all(state.producers, end);
        *self.view.lock().unpoisoned() =
            View { segments: Arc::new(vec![Arc::new(segment)]), start, end };
        self.recovery_point.store(end, Ordering::Release);
        self.high_watermark.store(end, Ordering::Release);
        self.change_epochs(|epochs| {
            *epochs = EpochCache::from_entries(&state.epochs);
            true
        })?;
        self.forget_uploaded();
        Ok(())
    }

    /// Makes the remote file describe `view`. Local retention may have stored a higher local start
    /// offset without deleting the segments yet. The caller holds the writer lock.
    pub(super) fn rewrite_remote_file(&self, view: &View) -> Result<(), LogError> {
        if !view.has_remote() {
            return Ok(self.remove_remote_file()?);
        }
        let state = self.state_below(view, view.local_start()).map_err(|e| self.walk_error(e))?;
        Ok(remote_file::store(&self.partition_dir(), &state)?)
    }

    /// Lets recovery start the log at its first segment again. The caller holds the writer lock.
    pub(super) fn remove_remote_file(&self) -> Result<(), DiskError> {
        if self.has_remote_file.load(Ordering::Acquire) {
            remote_file::remove(&self.partition_dir())?;
            self.has_remote_file.store(false, Ordering::Release);
        }
        Ok(())
    }
}
