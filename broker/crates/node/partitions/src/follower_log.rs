//! Follower log operations: append and truncate. The caller holds `appending`, checks the role and
//! updates the replication state.

use std::sync::atomic::Ordering;

use barnabas_runtime::Clock;
use barnabas_storage::directory::OffsetCheckpoint;
use barnabas_storage::{AppendInfo, SliceIndex};
use bytes::Bytes;

use crate::{PartitionError, Replica, WritePurpose};

/// Space for the small files that a log writes when it skips ahead.
const SKIP_BYTES: u64 = 4096;

impl Replica {
    /// Appends the leader's batches unchanged, stopping before any with an epoch above
    /// `leader_epoch`. Returns `None` if there is no complete batch.
    ///
    /// # Errors
    ///
    /// Fails on a corrupt or out-of-order batch, a full or offline directory, or a disk error. The
    /// batches before a large gap may have been appended.
    pub fn store(
        &self,
        records: &Bytes,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<Option<AppendInfo>, PartitionError> {
        let (dir, bytes) = (self.dir.load(), records.len() as u64);
        // Inspect the batches only when the volume is full.
        dir.admit(bytes, self.purpose()).or_else(|_| {
            let has_open_transaction = self.log.first_unstable_offset().is_some();
            dir.admit(bytes, WritePurpose::of_replicated(records, has_open_transaction))
        })?;
        self.run_append(&dir, || {
            self.log.append_as_follower(records, leader_epoch, clock.wall_ms())
        })
        .map_err(PartitionError::from)
        .inspect_err(|error| self.handle_error(error))
    }

    /// Records the batches that a failed [`Replica::store`] has appended before a large gap.
    pub(super) fn stored_in_part(&self, bytes: u64, clock: &dyn Clock) {
        let (end, mut core) = (self.log.end_offset(), self.lock_and_notify());
        if end > core.end_offset() {
            core.require_sync_below(end);
            core.appended(end, bytes, clock.monotonic_ms());
            self.request_sync();
        }
    }

    /// Truncates the log to `offset`. Returns the new end offset, which may be lower.
    ///
    /// # Errors
    ///
    /// Fails if the directory is offline or on a disk error. Retry before appending.
    pub fn truncate(&self, offset: i64, clock: &dyn Clock) -> Result<i64, PartitionError> {
        self.check_online()?;
        let result = self.before_truncation(offset).and_then(|()| {
            self.log.truncate_to(offset, clock.wall_ms()).map_err(PartitionError::from)
        });
        self.after_truncation(result.map(|_| ()))?;
        Ok(self.log.end_offset())
    }

    /// Lowers the stored recovery point first: after a crash, a log that ends below it counts as
    /// having lost records.
    pub(super) fn before_truncation(&self, offset: i64) -> Result<(), PartitionError> {
        if offset >= self.log.recovery_point() {
            return Ok(());
        }
        let dir = self.dir();
        match dir.checkpoints.lower(OffsetCheckpoint::RecoveryPoint, self.log.partition(), offset) {
            // The truncation frees space, and the checkpoint is written again after it.
            Err(error) if error.is_full() => Ok(()),
            lowered => lowered.map_err(PartitionError::from),
        }
    }

    /// Truncates the whole log and restarts it at `offset`, the leader's log start.
    ///
    /// # Errors
    ///
    /// See [`Replica::truncate`].
    pub fn truncate_fully(&self, offset: i64, clock: &dyn Clock) -> Result<(), PartitionError> {
        self.check_online()?;
        let result = if offset > self.log.end_offset() && self.settings().is_read_only() {
            // The leader counts the next fetch as a durable acknowledgement of the new start. The
            // leader may have had records, so the log must not become blank.
            self.admit_skip()?;
            self.log.install(offset, &SliceIndex::empty_at(offset), clock.wall_ms())
        } else {
            self.log.truncate_fully_and_start_at(offset, clock.wall_ms())
        };
        self.after_truncation(result.map_err(PartitionError::from))
    }

    /// Running out of space halfway through a skip would fail the log. Skipping frees space, so it
    /// may use the reserve.
    pub(super) fn admit_skip(&self) -> Result<(), PartitionError> {
        self.dir().admit(SKIP_BYTES, WritePurpose::Marker)
    }

    /// Lowers the checkpoints to the log's end. Otherwise crash recovery would trust unsynced
    /// records appended later, or drop them.
    pub(super) fn after_truncation(
        &self,
        result: Result<(), PartitionError>,
    ) -> Result<(), PartitionError> {
        self.is_confirmed.store(false, Ordering::Relaxed);
        self.set_has_seal(false);
        self.request_sync();
        let lowered = result.and_then(|()| {
            let (dir, log) = (self.dir(), &self.log);
            for (kind, offset) in [
                (OffsetCheckpoint::RecoveryPoint, log.recovery_point()),
                (OffsetCheckpoint::LogStart, log.start_offset()),
                (OffsetCheckpoint::Cleaner, log.end_offset()),
            ] {
                dir.checkpoints.lower(kind, log.partition(), offset)?;
            }
            Ok(())
        });
        lowered.inspect_err(|error| self.handle_error(error))
    }
}
