//! Appends by a leader that copies its partition from the source of a cluster link.

#[cfg(test)]
mod tests;

use std::sync::MutexGuard;

use barnabas_metadata::link::TopicAccess;
use barnabas_records::message::Frame;
use barnabas_records::{BatchHeader, HEADER_LEN};
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_storage::{AppendError, AppendInfo};
use bytes::Bytes;

use crate::following::skip_appended;
use crate::{LinkSettings, PartitionError, Replica, Waiters};

/// Copying pauses at this many bytes above the high watermark, so that followers stay in sync.
const UNREPLICATED_BYTES_MAX: u64 = 8 << 20;

/// A leader's view of its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyState {
    /// The local leader epoch.
    pub leader_epoch: i32,
    /// Who may write the topic.
    pub access: TopicAccess,
    /// Copied batches must have lower leader epochs.
    pub epoch_floor: i32,
    /// The log start offset.
    pub log_start: i64,
    /// The log end offset.
    pub log_end: i64,
    /// The latest leader epoch in the log.
    pub last_epoch: Option<i32>,
    /// The offset that a clean election cannot lose. An empty log has 0 until the ISR has fetched.
    pub committed: i64,
    /// Whether a transaction lacks its marker.
    pub has_open_transaction: bool,
    /// Whether the log has had no batch since it was created or skipped ahead.
    pub is_blank: bool,
    /// Whether the topic is `Claiming` and every replica is known to end at offset 0.
    pub is_unused: bool,
    /// Whether the leader is ready for more batches, and enough followers keep up.
    pub has_room: bool,
}

/// Why fetched batches were not copied.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    /// The epoch floor must be raised above this epoch first.
    #[error("the source's leader epoch {0} is not below the local epochs")]
    EpochTooHigh(i32),
    /// Fetching the batch again would not help.
    #[error("{0}")]
    Unsupported(String),
    /// A later attempt may succeed.
    #[error(transparent)]
    Partition(#[from] PartitionError),
}

impl Replica {
    /// `None` unless this broker leads a partition of a linked topic.
    #[must_use]
    pub fn copy_state(&self) -> Option<CopyState> {
        let LinkSettings { access, epoch_floor, .. } = self.link()?;
        let is_blank = self.log.is_blank();
        let core = self.core();
        if !core.is_leader() || self.is_offline() {
            return None;
        }
        let (leader_epoch, log_start) = (core.leader_epoch().0, self.log.start_offset());
        let is_ready = leader_epoch >= epoch_floor && self.check_history(&core).is_ok();
        let unreplicated = core.ends().bytes.unreplicated();
        // The byte counters still include truncated records.
        let keeps_up =
            unreplicated < UNREPLICATED_BYTES_MAX || core.high_watermark() == core.end_offset();
        Some(CopyState {
            leader_epoch,
            access,
            epoch_floor,
            log_start,
            log_end: core.end_offset(),
            // A failed append can leave an epoch without records.
            last_epoch: self.log.epoch_of(core.end_offset() - 1),
            committed: core.committed_offset(log_start),
            has_open_transaction: self.log.first_open_offset().is_some(),
            is_blank,
            is_unused: is_ready && access == TopicAccess::Claiming && core.is_unused(),
            // New batches would hide that an in-sync follower has another leader's tail.
            has_room: is_ready && keeps_up && !core.awaits_isr() && core.check_min_isr().is_ok(),
        })
    }

    /// Appends the source's batches unchanged, without the topic's validation and size limits.
    /// Ignores batches below the log end and a partial last batch.
    ///
    /// # Errors
    ///
    /// Fails unless this broker leads a `Mirroring` topic in `leader_epoch` and the log reaches
    /// `fetch_offset`. The batches before a rejected one may have been appended.
    pub fn append_copied(
        &self,
        records: &Bytes,
        fetch_offset: i64,
        leader_epoch: i32,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<(), CopyError> {
        let (appending, link) = self.lock_copy(leader_epoch, TopicAccess::Mirroring)?;
        if let Some(offset) = self.cutover_offset(link) {
            let message = format!("the copy has local records from offset {offset}");
            return Err(CopyError::Unsupported(message));
        }
        let end = self.log.end_offset();
        if fetch_offset > end {
            return Err(PartitionError::Outdated.into());
        }
        let records = skip_appended(records, fetch_offset, end);
        let (length, rejected) = copyable_prefix(&records, link.epoch_floor);
        if BatchHeader::parse(&records[..length]).is_err() {
            return rejected;
        }
        let records = records.slice(..length);
        let stored = if let Some(base_offset) = self.straddled_base(&records) {
            self.store_straddling(&records, base_offset, leader_epoch, clock)
        } else {
            self.store(&records, leader_epoch, clock)
        };
        match &stored {
            Ok(Some(info)) => {
                self.appended(&mut self.core_mut(), info, clock.monotonic_ms())?;
                self.after_append(info, &self.settings());
            }
            Ok(None) => {}
            Err(_) => {
                self.log.drop_empty_epoch();
                self.stored_in_part(length as u64, clock);
            }
        }
        drop(appending);
        waiters.mark_lagging(self);
        match stored {
            Ok(_) => rejected,
            Err(PartitionError::Append(
                error @ (AppendError::OffsetOutOfOrder { .. } | AppendError::Producer(_)),
            )) => Err(CopyError::Unsupported(error.to_string())),
            Err(error) => Err(error.into()),
        }
    }

    /// Advances the log start towards `offset`, as far as the high watermark. If `offset` is above
    /// the log end, discards the log and restarts it there. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails unless this broker leads a `Mirroring` topic in `leader_epoch`, or on a disk error.
    pub fn advance_copy_start(
        &self,
        offset: i64,
        leader_epoch: i32,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<(), PartitionError> {
        let (_appending, link) = self.lock_copy(leader_epoch, TopicAccess::Mirroring)?;
        if self.cutover_offset(link).is_some() {
            return Err(PartitionError::Outdated);
        }
        let moved = if offset <= self.log.end_offset() {
            let offset = offset.min(self.high_watermark());
            self.move_start(|log| log.increment_start_offset(offset))
                .map(drop)
                .map_err(PartitionError::from)
        } else {
            self.admit_skip()?;
            // The lock keeps follower fetches from passing the old high watermark to the new log.
            let mut core = self.lock_and_notify();
            let skipped = self.log.skip_to(offset, clock.wall_ms()).map_err(PartitionError::from);
            core.log_start_moved(self.log.start_offset());
            core.synced(self.log.recovery_point(), clock.monotonic_ms());
            drop(core);
            self.request_sync();
            self.interrupt_produces();
            waiters.mark_lagging(self);
            skipped
        };
        moved.inspect_err(|error| self.handle_error(error))
    }

    /// Takes the append lock if this broker leads in `leader_epoch` and the topic has `access`.
    pub(super) fn lock_copy(
        &self,
        leader_epoch: i32,
        access: TopicAccess,
    ) -> Result<(MutexGuard<'_, ()>, LinkSettings), PartitionError> {
        let appending = self.appending.lock().unpoisoned();
        self.check_leader(leader_epoch)?;
        // A raised floor is applied just before its leader epoch. Followers would not accept
        // batches above the old epoch.
        let link = self.link().filter(|it| it.access == access && it.epoch_floor <= leader_epoch);
        Ok((appending, link.ok_or(PartitionError::Outdated)?))
    }

    /// The base offset of `records`, if the log is empty and starts above it.
    fn straddled_base(&self, records: &[u8]) -> Option<i64> {
        let base_offset = BatchHeader::parse(records).ok()?.base_offset;
        let end = self.log.end_offset();
        ((0..end).contains(&base_offset) && self.log.start_offset() == end).then_some(base_offset)
    }

    /// Stores records in an empty log that starts inside their first batch, and keeps that start.
    fn store_straddling(
        &self,
        records: &Bytes,
        base_offset: i64,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<Option<AppendInfo>, PartitionError> {
        let start = self.log.start_offset();
        self.before_truncation(base_offset)?;
        // The log restarts at `base_offset`, so it briefly ends below the high watermark.
        let mut core = self.lock_and_notify();
        let stored = self.store(records, leader_epoch, clock);
        let start = start.min(self.log.end_offset());
        core.truncated(start);
        drop(core);
        let moved = self.log.increment_start_offset(start).map(drop);
        self.after_truncation(moved.map_err(PartitionError::from))?;
        stored
    }
}

/// The bytes of the leading complete batches that may be copied, and the error of the next one.
fn copyable_prefix(records: &[u8], epoch_floor: i32) -> (usize, Result<(), CopyError>) {
    let mut length = 0;
    while records.len() - length >= Frame::BYTES {
        let error = match Frame::parse(&records[length..]) {
            Err(error) => CopyError::Unsupported(error.to_string()),
            Ok(frame) if frame.is_message() => CopyError::Unsupported(format!(
                "offset {} has record format {}, but links need format 2",
                frame.offset, frame.magic
            )),
            Ok(frame) if frame.size < HEADER_LEN => {
                CopyError::Unsupported(format!("the batch at offset {} is too short", frame.offset))
            }
            Ok(frame) if frame.size > records.len() - length => break,
            Ok(frame) if frame.leader_epoch >= epoch_floor => {
                CopyError::EpochTooHigh(frame.leader_epoch)
            }
            Ok(frame) => {
                length += frame.size;
                continue;
            }
        };
        return (length, Err(error));
    }
    (length, Ok(()))
}
