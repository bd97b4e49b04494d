//! The copy of a log on disk: its creation, and its exchange with the log.

use std::path::PathBuf;
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::{Copied, CopyError, DiskError, Log, LogError, Marker, OpenOptions};

use super::CHUNK_BYTES;
use super::replacing::{self, Replacing};
use crate::moves::Move;
use crate::{LogDir, Partitions};

impl Move {
    pub(crate) fn open(
        &self,
        existing_copy: Option<PathBuf>,
        now_ms: i64,
    ) -> Result<(), CopyError> {
        self.target.remove_shutdown_marker().map_err(LogError::from)?;
        let partition = self.replica.log.partition();
        // A start could take an unfinished future replica beside the log for a complete one.
        let name =
            if self.is_in_place { TopicPartition::deleted_directory } else { future_directory };
        let fresh = || self.target.path.join(name(partition, machine::random()));
        let start = self.replica.log.start_offset();
        let options = |dir: PathBuf| OpenOptions {
            topic_id: Some(self.replica.key.topic),
            config: (*self.replica.settings().log).clone(),
            marker: Some(Marker::from_random(machine::random())),
            log_start_offset: start,
            clean_shutdown: false,
            ..OpenOptions::new(dir, partition.clone(), now_ms)
        };
        let mut copy = Log::open(&self.target.disk, options(existing_copy.unwrap_or_else(fresh)))?;
        if copy.topic_id() != Some(self.replica.key.topic) {
            // The copy belongs to an earlier topic with this name.
            copy.delete().map_err(LogError::from)?;
            copy = Log::open(&self.target.disk, options(fresh()))?;
        }
        // Cannot fail, because this runs once.
        let _ = self.copy.set(copy);
        Ok(())
    }

    pub(crate) fn copy(&self, now_ms: i64) -> Result<Copied, CopyError> {
        let Some(copy) = self.copy.get() else { return Err(LogError::Offline.into()) };
        copy.copy_from(&self.replica.log, CHUNK_BYTES, now_ms)
    }

    /// Replaces the log with the copy. Returns `false` if the copy falls behind.
    pub(crate) fn replace(&self, partitions: &Partitions, now_ms: i64) -> Result<bool, CopyError> {
        let Some(copy) = self.copy.get() else { return Err(LogError::Offline.into()) };
        let log = &self.replica.log;
        let mut replacing = Replacing::default();
        let mut action = Replacing::FIRST;
        let mut guard = None;
        loop {
            let event = match action {
                replacing::Action::Sync => {
                    copy.flush_all()?;
                    replacing::Event::Synced
                }
                replacing::Action::Copy => {
                    let caught_up = copy.copy_from(log, CHUNK_BYTES, now_ms)?.caught_up;
                    replacing::Event::Copied { caught_up }
                }
                replacing::Action::HoldAppends => {
                    let cleaning = log.pause_cleaning();
                    guard = Some((self.replica.appending.lock().unpoisoned(), cleaning));
                    replacing::Event::AppendsHeld
                }
                replacing::Action::Replace => break,
                replacing::Action::Abort => return Ok(false),
            };
            action =
                replacing.step(event, self.is_interrupted(partitions) || self.replica.is_retired());
        }
        let source = self.replica.dir();
        copy.store_list()?;
        let installed =
            if self.is_in_place { self.install_in_place(copy) } else { self.install(copy) };
        installed.map_err(LogError::from)?;
        let unsynced = self.replica.take_unsynced_bytes();
        // Before the exchange, so that the old directory never journals the new log.
        self.replica.set_dir(Arc::clone(&self.target));
        log.exchange(copy);
        self.replica.leave_sync_queue();
        log.set_high_watermark(self.replica.core().high_watermark());
        // A power loss must not bring the old log back once the new one has further records.
        let retired = if self.is_in_place { Ok(()) } else { self.retire_old(copy, &source) };
        drop(guard);
        // Complete the requests that were waiting for a sync of the old log.
        self.replica.synced(partitions.clock().monotonic_ms());
        drop((unsynced, self.replica.resume_syncs()));
        source.syncs.progress.notify_waiters();
        if let Err(error) = retired.and_then(|()| copy.delete()) {
            tracing::error!(%error, "failed to remove a replaced log");
            source.handle_disk_error(&error);
        }
        Ok(true)
    }

    /// Durably renames the old log, which `copy` refers to after the exchange, for its deletion.
    fn retire_old(&self, copy: &Log, source: &LogDir) -> Result<(), DiskError> {
        let partition = self.replica.log.partition();
        source.checkpoints.remove(partition);
        copy.rename_dir(&source.path.join(partition.deleted_directory(machine::random())))?;
        source.disk.sync_dir(&source.path)
    }

    /// Durably renames the copy to the partition's directory name. A crash here leaves two logs,
    /// and the metadata decides which is used.
    fn install(&self, copy: &Log) -> Result<(), DiskError> {
        let partition = self.replica.log.partition();
        self.target.checkpoints.add_moved(
            partition,
            copy.recovery_point(),
            copy.start_needs_checkpoint().then(|| copy.start_offset()),
            self.replica.high_watermark(),
        )?;
        copy.rename_dir(&self.target.path_of(partition))?;
        self.target.disk.sync_dir(&self.target.path)
    }

    /// Renames the copy, the log and the copy again, so that a start after a crash finds the log or
    /// a complete future replica. The directory fails unless its names are known to be durable.
    fn install_in_place(&self, copy: &Log) -> Result<(), DiskError> {
        let (dir, log) = (&self.target, &self.replica.log);
        let partition = log.partition();
        if !is_seeded(Bug::RepairWithoutCleaning) {
            // The source may have had values that only this log's cleaner had removed.
            dir.checkpoints.lower(OffsetCheckpoint::Cleaner, partition, 0)?;
        }
        copy.rename_dir(&dir.path.join(future_directory(partition, machine::random())))?;
        dir.disk.sync_dir(&dir.path)?;
        log.rename_dir(&dir.path.join(partition.deleted_directory(machine::random())))?;
        let renamed = copy.rename_dir(&dir.path_of(partition));
        let synced = renamed.and_then(|()| dir.disk.sync_dir(&dir.path));
        synced.inspect_err(|error| dir.take_offline(error))
    }

    pub(crate) fn remove_copy(&self) -> Result<(), CopyError> {
        Ok(self.copy.get().map_or(Ok(()), Log::delete).map_err(LogError::from)?)
    }

    /// Reports a failure to the affected log directory.
    pub(crate) fn report(&self, error: &CopyError) {
        let (dir, error) = match error {
            CopyError::Source(error) => (self.replica.dir(), error.disk()),
            CopyError::Target(error) => (Arc::clone(&self.target), error.disk()),
            CopyError::Truncate(error) => (Arc::clone(&self.target), error.disk()),
            _ => return,
        };
        error.inspect(|error| dir.handle_disk_error(error));
    }
}

/// `<topic>-<partition>.<32 hex>-future`, never shortened.
pub(super) fn future_directory(partition: &TopicPartition, unique: u128) -> String {
    format!("{}.{unique:032x}-future", partition.directory())
}
