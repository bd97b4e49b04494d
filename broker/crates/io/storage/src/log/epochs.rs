//! Leader epochs of a log.

use barnabas_bugs::Unpoisoned;
use barnabas_records::BatchHeader;

use super::{Epochs, Log, UP_TO_DATE};
use crate::disk::{DiskError, Severity, create_file, stage, write_atomically};
use crate::epoch::{EPOCH_FILE, EpochCache, EpochEnd, EpochEntry, render};

impl Epochs {
    fn assign(&mut self, epoch: i32, start_offset: i64) {
        // An older epoch may replace entries below its start.
        let is_newest = self.cache.latest().is_none_or(|latest| latest.epoch < epoch);
        if self.cache.assign(epoch, start_offset) {
            self.outdate(if is_newest { start_offset } else { 0 });
        }
    }

    fn outdate(&mut self, offset: i64) {
        self.outdated_from = self.outdated_from.min(offset);
    }

    /// Whether the file is wrong about a record below `end`. Epochs without records need no write,
    /// because opening a log drops them, as in Apache Kafka.
    fn needs_write(&self, end: i64) -> bool {
        self.outdated_from < end
    }
}

impl Log {
    /// Records the start offset of an epoch, before a new leader's first append. Does not block.
    ///
    /// The file is written by the next flush, so that taking over many partitions needs no I/O.
    /// Until then the batches record the epoch, and an epoch without batches ends where it starts.
    pub fn assign_epoch(&self, epoch: i32, start_offset: i64) {
        self.epochs.lock().unpoisoned().assign(epoch, start_offset);
    }

    /// Drops an epoch that starts at the log end. The caller excludes appends. Does not block.
    pub fn drop_empty_epoch(&self) {
        let end = self.end_offset();
        let mut epochs = self.epochs.lock().unpoisoned();
        if epochs.cache.truncate_tail(end) {
            epochs.outdate(end);
        }
    }

    /// The lowest epoch that is at least `epoch`. Does not block.
    #[must_use]
    pub fn first_epoch_from(&self, epoch: i32) -> Option<EpochEntry> {
        let epochs = self.epochs.lock().unpoisoned();
        let entries = epochs.cache.entries();
        entries.get(entries.partition_point(|entry| entry.epoch < epoch)).copied()
    }

    /// The latest epoch. Does not block.
    #[must_use]
    pub fn latest_epoch(&self) -> Option<EpochEntry> {
        self.epochs.lock().unpoisoned().cache.latest()
    }

    /// All epochs. Does not block.
    #[must_use]
    pub fn epochs(&self) -> Vec<EpochEntry> {
        self.epochs.lock().unpoisoned().cache.entries().to_vec()
    }

    /// Where an epoch ends in this log (OffsetForLeaderEpoch). Does not block.
    #[must_use]
    pub fn end_offset_for_epoch(&self, epoch: i32) -> EpochEnd {
        let end = self.end_offset();
        self.epochs.lock().unpoisoned().cache.end_for(epoch, end)
    }

    /// The epoch under which the record at this offset was appended. Does not block.
    #[must_use]
    pub fn epoch_of(&self, offset: i64) -> Option<i32> {
        self.epochs.lock().unpoisoned().cache.epoch_of(offset)
    }

    /// Drops the epochs below the log start offset, unless Apache Kafka may need them.
    pub(super) fn truncate_epochs_below(&self, start: i64) -> Result<(), DiskError> {
        let are_kept = self.config().keeps_old_epochs();
        self.change_epochs(|epochs| !are_kept && epochs.truncate_head(start))
    }

    /// Like [`Log::truncate_epochs_below`], but leaves the file to the next flush. Opening a log
    /// drops these epochs, too.
    pub(super) fn forget_epochs_below(&self, start: i64) {
        let mut epochs = self.epochs.lock().unpoisoned();
        if !self.config().keeps_old_epochs() && epochs.cache.truncate_head(start) {
            epochs.outdate(0);
        }
    }

    /// Records the epochs of appended batches. As with [`Log::assign_epoch`], the next flush writes
    /// the file.
    pub(super) fn record_epochs<'a>(&self, headers: impl Iterator<Item = &'a BatchHeader>) {
        let mut epochs = self.epochs.lock().unpoisoned();
        for header in headers {
            let epoch = header.partition_leader_epoch;
            if epochs.cache.latest().is_some_and(|latest| (0..latest.epoch).contains(&epoch)) {
                // A broker that lost records in a crash briefly leads in its old epoch, records
                // that epoch at its log end, and then fetches older epochs.
                epochs.cache.truncate_tail(header.base_offset);
                epochs.outdate(header.base_offset);
            }
            if epochs.cache.latest().is_none_or(|latest| epoch > latest.epoch) {
                epochs.assign(epoch, header.base_offset);
            }
        }
    }

    /// Changes the cache and writes it if it changed.
    pub(super) fn change_epochs(
        &self,
        change: impl FnOnce(&mut EpochCache) -> bool,
    ) -> Result<(), DiskError> {
        let mut epochs = self.epochs.lock().unpoisoned();
        if change(&mut epochs.cache) { self.store_epochs(&mut epochs) } else { Ok(()) }
    }

    pub(super) fn are_epochs_synced(&self, epochs: &Epochs) -> bool {
        !epochs.needs_write(self.end_offset())
            && self.partition_dir().volume().covers(epochs.written)
    }

    /// Makes changed epochs durable without blocking appends and reads. Must not be called
    /// concurrently.
    pub(super) fn sync_epochs(&self) -> Result<(), DiskError> {
        let partition_dir = self.partition_dir();
        loop {
            let epochs = self.epochs.lock().unpoisoned();
            if self.are_epochs_synced(&epochs) {
                return Ok(());
            }
            let content = render(&epochs.cache);
            drop(epochs);
            let path = partition_dir.path(EPOCH_FILE);
            let staged = stage(partition_dir.disk(), &path, content.as_bytes())?;
            let mut epochs = self.epochs.lock().unpoisoned();
            if render(&epochs.cache) == content {
                epochs.has_file = true;
                partition_dir.disk().rename(&staged, &path)?;
                (epochs.outdated_from, epochs.written) = (UP_TO_DATE, 0);
                drop(epochs);
                return partition_dir.sync();
            }
        }
    }

    /// Writes the file without syncing and ignores a full volume: a flush syncs it, and recovery
    /// rebuilds missing epochs from the log.
    fn store_epochs(&self, epochs: &mut Epochs) -> Result<(), DiskError> {
        epochs.outdate(0);
        let content = render(&epochs.cache);
        let partition_dir = self.partition_dir();
        let (disk, path) = (partition_dir.disk(), partition_dir.path(EPOCH_FILE));
        let written = if std::mem::replace(&mut epochs.has_file, true) {
            write_atomically(disk, &path, content.as_bytes(), false)
        } else {
            create_file(disk, &path, content.as_bytes())
        };
        match written {
            Err(error) if error.severity() == Severity::Full => Ok(()),
            Err(error) => Err(error),
            Ok(()) => {
                (epochs.outdated_from, epochs.written) = (UP_TO_DATE, partition_dir.volume().now());
                Ok(())
            }
        }
    }

    /// Writes the epoch file if it is outdated.
    pub(super) fn write_epochs(&self) -> Result<(), DiskError> {
        let mut epochs = self.epochs.lock().unpoisoned();
        if epochs.needs_write(self.end_offset()) { self.store_epochs(&mut epochs) } else { Ok(()) }
    }
}
