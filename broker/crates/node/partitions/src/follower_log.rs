//! The log's side of following: to store, to cut, to start anew. The caller holds `appending`, has
//! checked that the replica follows, and updates the replication state.

use barnabas_runtime::Clock;
use barnabas_storage::AppendInfo;
use barnabas_storage::directory::OffsetCheckpoint;
use bytes::Bytes;

use crate::{Fault, Purpose, Replica};

impl Replica {
    /// Stores batches as the leader sent them, up to the first of a later epoch than
    /// `leader_epoch`; `None` if there is no whole one.
    ///
    /// # Errors
    /// Why nothing was stored: `Append` with a batch that is damaged or out of order, `NoSpace`,
    /// `Offline`, or a failure of the disk.
    pub fn store(
        &self,
        records: &Bytes,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<Option<AppendInfo>, Fault> {
        let (dir, bytes) = (self.dir(), records.len() as u64);
        // The batches are looked at only when the volume is full.
        dir.admit(bytes, self.purpose()).or_else(|_| {
            let has_open_transaction = self.log.first_unstable_offset().is_some();
            dir.admit(bytes, Purpose::of_replicated(records, has_open_transaction))
        })?;
        let stored = self
            .log
            .append_as_follower(records, leader_epoch, clock.wall_ms())
            .map_err(Fault::from)
            .inspect_err(|fault| self.judge(fault))?;
        if let Some(info) = &stored {
            self.after_append(info);
        }
        Ok(stored)
    }

    /// Removes everything at and above an offset; returns the end of the log, which may be lower.
    ///
    /// # Errors
    /// `Offline` or a failure of the disk: nothing may be stored before it was tried again.
    pub fn cut(&self, offset: i64, clock: &dyn Clock) -> Result<i64, Fault> {
        self.check_online()?;
        let cut = self
            .before_cut(offset)
            .and_then(|()| self.log.truncate_to(offset, clock.wall_ms()).map_err(Fault::from));
        self.after_cut(cut.map(|_| ()))?;
        Ok(self.log.end_offset())
    }

    /// Lowers the stored recovery point first: after a crash, a log that ends below it counts as
    /// having lost records.
    fn before_cut(&self, offset: i64) -> Result<(), Fault> {
        if offset >= self.log.recovery_point() {
            return Ok(());
        }
        let dir = self.dir();
        match dir.checkpoints.lower(OffsetCheckpoint::RecoveryPoint, self.log.partition(), offset) {
            // The truncation frees space, and the checkpoint is written again after it.
            Err(error) if error.is_full() => Ok(()),
            lowered => lowered.map_err(Fault::from),
        }
    }

    /// Removes everything; the log goes on at an offset, the leader's start.
    ///
    /// # Errors
    /// As [`Replica::cut`].
    pub fn start_anew(&self, offset: i64, clock: &dyn Clock) -> Result<(), Fault> {
        self.check_online()?;
        let cut = self.log.truncate_fully_and_start_at(offset, clock.wall_ms());
        self.after_cut(cut.map_err(Fault::from))
    }

    /// No offset on the disk may be above the log's end: after new records were appended and a
    /// crash, recovery would trust them although they were never synced, or drop them.
    fn after_cut(&self, cut: Result<(), Fault>) -> Result<(), Fault> {
        let lowered = cut.and_then(|()| {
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
        lowered.inspect_err(|fault| self.judge(fault))
    }
}
