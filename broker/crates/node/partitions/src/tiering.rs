//! What tiered storage and restores do to a replica. Changes of the log block on the disk.

use std::sync::atomic::Ordering;

use barnabas_metadata::image::is_internal;
use barnabas_metadata::reserved::is_restored;
use barnabas_replication::Partition;
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_storage::{LogError, SliceIndex};

use crate::{PartitionError, Replica};

impl Replica {
    /// Whether the partition is tiered or restored, so that only the bucket may have some records.
    #[must_use]
    pub fn may_have_remote(&self) -> bool {
        self.uses_bucket(&self.core())
    }

    /// Whether the log [may have remote records](Self::may_have_remote), has no others, and has not
    /// been compared with the manifest. It may replace a log on a lost volume.
    #[must_use]
    pub fn is_unconfirmed(&self) -> bool {
        self.may_lack_history(&self.core())
    }

    /// Whether this replica leads and rejects clients until it is confirmed.
    #[must_use]
    pub fn is_held(&self) -> bool {
        let core = self.core();
        core.is_leader() && self.check_history(&core).is_err()
    }

    /// Records that the manifest, read in `leader_epoch`, has no records beyond this log.
    pub fn confirm(&self, leader_epoch: i32) {
        let core = self.core();
        if core.leader_epoch().0 == leader_epoch {
            self.is_confirmed.store(true, Ordering::Relaxed);
        }
    }

    /// Keeps clients from a leader that [is unconfirmed](Self::is_unconfirmed): an append would
    /// reuse remote offsets, and consumers would reset theirs. The first leader has no history.
    pub(super) fn check_history(&self, core: &Partition) -> Result<(), PartitionError> {
        if core.leader_epoch().0 > 0 && self.may_lack_history(core) {
            return Err(PartitionError::AwaitsManifest);
        }
        Ok(())
    }

    fn uses_bucket(&self, core: &Partition) -> bool {
        let settings = self.settings.load();
        // A restore downloads compacted and internal topics.
        let depends_on_backup = is_restored(core.leader_epoch().0, core.partition_epoch().0)
            && !settings.log.compact
            && !is_internal(self.topic());
        (settings.log.is_tiered && settings.tiering.is_available)
            || (depends_on_backup && settings.tiering.has_bucket)
    }

    fn may_lack_history(&self, core: &Partition) -> bool {
        self.uses_bucket(core)
            && !self.is_confirmed.load(Ordering::Relaxed)
            && core.end_offset() <= self.log.start_offset()
    }

    /// Advances the log start offset to `offset`, or to the high watermark if that is lower.
    /// Returns the log start offset.
    ///
    /// # Errors
    ///
    /// Fails unless this broker leads in `leader_epoch`, or on a disk error.
    pub fn advance_log_start(&self, leader_epoch: i32, offset: i64) -> Result<i64, PartitionError> {
        let _appending = self.appending.lock().unpoisoned();
        self.check_leader(leader_epoch)?;
        let offset = offset.min(self.high_watermark());
        self.move_start(|log| log.increment_start_offset(offset))
            .map_err(PartitionError::from)
            .inspect_err(|error| self.handle_error(error))?;
        Ok(self.log.start_offset())
    }

    /// Applies retention after an upload; see [`barnabas_storage::Log::delete_uploaded`].
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn delete_uploaded(&self, now_ms: i64) -> Result<(), LogError> {
        self.move_start(|log| log.delete_uploaded(now_ms))?;
        self.log.remove_deleted(now_ms)?;
        Ok(())
    }

    /// Continues the log after the remote slice `last`; see [`barnabas_storage::Log::install`].
    /// Returns `false` and changes nothing if the log already reaches the slice's end, or if this
    /// replica leads and has records, which may be acknowledged.
    ///
    /// # Errors
    ///
    /// Fails if the directory is offline or full, or on a disk error.
    pub fn install(
        &self,
        log_start: i64,
        last: &SliceIndex,
        clock: &dyn Clock,
    ) -> Result<bool, PartitionError> {
        let _appending = self.appending.lock().unpoisoned();
        let (leading, end) = (self.leading_epoch(), self.log.end_offset());
        let has_records = self.log.local_start_offset() < end;
        if end >= last.end_offset || (leading.is_some() && has_records) {
            return Ok(false);
        }
        let installed = self.install_locked(log_start, last, clock);
        self.update_epoch_cache(leading);
        installed.map(|()| true)
    }

    /// The caller holds `appending` and has checked that the log ends below the slice's end.
    pub(super) fn install_locked(
        &self,
        log_start: i64,
        last: &SliceIndex,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        self.check_online()?;
        // Running out of space halfway would fail the log.
        self.dir().admit(2 * size_of_val(last.producers.as_slice()) as u64, self.purpose())?;
        let before = self.log.end_offset();
        let installed = self.log.install(log_start, last, clock.wall_ms());
        // Update even on failure, since the log may have changed.
        let mut core = self.lock_and_notify();
        core.log_start_moved(self.log.local_start_offset());
        core.synced(self.log.recovery_point(), clock.monotonic_ms());
        drop(core);
        self.after_truncation(installed.map_err(PartitionError::from))?;
        tracing::info!(
            topic = self.topic(),
            partition = self.key.partition,
            before,
            log_start,
            offset = last.end_offset,
            "continuing the log after the records in the bucket"
        );
        Ok(())
    }
}
