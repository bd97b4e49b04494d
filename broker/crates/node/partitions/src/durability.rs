//! A replica's side of its directory's rounds: requesting a sync, and waiting for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_replication::FetchPosition;
use barnabas_runtime::{Clock, backpressure};
use barnabas_storage::{AppendInfo, LogError};
use tokio::sync::OwnedSemaphorePermit;

use crate::replica::{SYNC_DUE, SYNC_RELAXED};
use crate::syncs::{RoundStart, UnsyncedBytes};
use crate::{PartitionError, Replica, Settings};

impl Replica {
    /// Schedules the syncs that an append requires. The caller holds `appending`, and has recorded
    /// the append in the replication state.
    pub(super) fn after_append(&self, info: &AppendInfo, settings: &Settings) -> RoundStart {
        let dir = self.dir.load();
        if info.rolled {
            dir.flush_soon(self.key, info.first_offset);
        }
        let bytes = dir.syncs.add_bytes(info.bytes, settings.is_durable);
        self.unsynced_bytes.fetch_add(bytes, Ordering::Relaxed);
        if settings.syncs_at_once() || info.is_transactional || dir.syncs.is_pressing() {
            return self.request_sync();
        }
        self.request_relaxed_sync();
        RoundStart::default()
    }

    /// Requests whatever sync the replica needs now.
    pub fn resume_syncs(&self) -> RoundStart {
        let is_awaited = self.inspect(|core| core.acknowledgeable_end() < core.end_offset());
        if is_awaited || self.log.durable_start() < self.log.start_offset() {
            return self.request_sync();
        }
        // A sync may have covered appends whose bytes only a round releases.
        let has_bytes = self.unsynced_bytes.load(Ordering::Relaxed) > 0;
        if has_bytes || self.log.durable_end() < self.log.end_offset() {
            if self.dir.load().syncs.is_pressing() {
                return self.request_sync();
            }
            self.request_relaxed_sync();
        }
        RoundStart::default()
    }

    /// Syncs the records in place, and commits those that waited for it. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, which the caller must report.
    pub fn sync(&self, clock: &dyn Clock) -> Result<(), LogError> {
        self.log.sync_records()?;
        self.synced(clock.monotonic_ms());
        Ok(())
    }

    /// Takes the bytes that were appended since the last call.
    pub(super) fn take_unsynced_bytes(&self) -> UnsyncedBytes {
        let syncs = Arc::clone(&self.dir.load().syncs);
        UnsyncedBytes { syncs, bytes: self.unsynced_bytes.swap(0, Ordering::Relaxed) }
    }

    /// Lets appends queue the replica again. Call before reading what it needs.
    pub(super) fn leave_sync_queue(&self) {
        self.flags.fetch_and(!(SYNC_DUE | SYNC_RELAXED), Ordering::AcqRel);
    }

    fn request_relaxed_sync(&self) {
        if self.flags.fetch_or(SYNC_RELAXED, Ordering::AcqRel) & SYNC_RELAXED == 0 {
            self.dir.load().syncs.push_relaxed(self.key);
        }
    }

    /// Whether an append would probably wait for the disk.
    #[must_use]
    pub fn has_slow_disk(&self) -> bool {
        self.dir.load().writes.is_slow() || self.is_backlogged()
    }

    /// Waits until a producer may append, and pauses its connection meanwhile. Drop the result
    /// before the next await.
    pub async fn disk_turn(&self) -> Option<OwnedSemaphorePermit> {
        if self.is_backlogged() {
            // The append reports a failure.
            let _ = Box::pin(backpressure::apply(self.wait_until(|| !self.is_backlogged()))).await;
        }
        self.dir().writes.turn().await
    }

    fn is_backlogged(&self) -> bool {
        self.dir.load().syncs.is_backlogged(self.settings().is_durable)
    }

    /// Waits until the records below `offset` are durable, or have been truncated.
    ///
    /// # Errors
    ///
    /// Fails if the log directory fails, or the replica is removed.
    pub async fn wait_for_sync(&self, offset: i64) -> Result<(), PartitionError> {
        self.wait_until(|| self.log.durable_end() >= offset.min(self.log.end_offset())).await
    }

    /// Whether this follower may send a fetch, which acknowledges its position. A topic that opted
    /// out waits only while the directory has too many unsynced bytes.
    #[must_use]
    pub fn is_durable_at(&self, position: &FetchPosition) -> bool {
        let has_records = self
            .inspect(|core| core.acknowledgeable_end() >= position.offset.min(core.end_offset()));
        let is_held = self.dir.load().syncs.is_backlogged(false)
            && self.log.durable_end() < position.offset.min(self.log.end_offset());
        ((has_records && !is_held) || is_seeded(Bug::FetchBeforeSync))
            && self.has_durable_start(position.log_start_offset)
    }

    /// Waits until [`Replica::is_durable_at`] holds.
    ///
    /// # Errors
    ///
    /// See [`Replica::wait_for_sync`].
    pub async fn wait_for_position(&self, position: &FetchPosition) -> Result<(), PartitionError> {
        self.wait_until(|| self.is_durable_at(position)).await
    }

    pub(super) fn has_durable_start(&self, offset: i64) -> bool {
        let durable = self.log.durable_start();
        durable >= offset || durable >= self.log.start_offset()
    }

    /// Checks `is_done` after each sync in the replica's directory. The sync must be requested.
    pub(super) async fn wait_until(
        &self,
        is_done: impl Fn() -> bool,
    ) -> Result<(), PartitionError> {
        loop {
            let dir = self.dir();
            let progress = dir.syncs.progress.notified();
            if is_done() {
                return Ok(());
            }
            if self.is_retired() {
                return Err(PartitionError::NotLeader);
            }
            if dir.syncs.is_stopping() || self.log.has_failed() {
                return Err(PartitionError::Offline);
            }
            progress.await;
        }
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.take_unsynced_bytes();
    }
}
