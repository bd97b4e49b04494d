//! Making a log durable, and closing it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};

use super::{AT_REST, IDLE, Log, LogError};

/// A log up to this size is replayed with one read, which is cheaper than reading a snapshot.
const REPLAYED_BYTES_MAX: u64 = 4096;

impl Log {
    /// Syncs everything below `upto` and advances the recovery point. Does not block appends or
    /// reads.
    ///
    /// # Errors
    ///
    /// A failed sync takes the log offline, because a retry could succeed without writing anything.
    /// If an index write runs out of space, nothing was synced and the flush can be retried.
    pub fn flush(&self, upto: i64) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().unpoisoned();
        if self.has_failed() {
            return Err(LogError::Offline);
        }
        if upto.min(self.end_offset()) <= self.recovery_point() {
            return Ok(());
        }
        let (truncations, view) = self.versioned_view();
        let from = self.recovery_point();
        let upto = upto.min(view.end);
        if upto <= from {
            return Ok(());
        }
        let first = view.floor(from);
        let synced = (first..view.segments.len())
            .filter(|index| view.segments[*index].base() < upto && !is_seeded(Bug::SkipSync))
            .try_for_each(|index| match view.segments[index].sync() {
                // Retention deleted the segment concurrently.
                Err(_) if view.segments[index].is_deleted() => Ok(()),
                synced => synced,
            })
            .and_then(|()| self.sync_newest_snapshot())
            .and_then(|()| self.sync_epochs())
            .and_then(|()| self.partition_dir().sync());
        synced.map_err(|error| self.sync_failed(error))?;
        // After a concurrent truncation, these offsets may hold new, unsynced records.
        let _writer = self.writer.lock().unpoisoned();
        if self.truncations() == truncations {
            self.recovery_point.store(upto, Ordering::Release);
        }
        Ok(())
    }

    /// Makes everything durable.
    ///
    /// # Errors
    ///
    /// See [`Log::flush`].
    pub fn flush_all(&self) -> Result<(), LogError> {
        self.flush(self.end_offset())
    }

    /// Writes the indexes with the final time index entry, the leader epochs and the producer
    /// state, without syncing. After a volume-wide sync, flushing and closing then need no I/O.
    /// Appends may follow.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn finish_writes(&self) -> Result<(), LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        let is_small = view.segments.len() == 1 && view.active().size() <= REPLAYED_BYTES_MAX;
        // Apache Kafka takes a cleanly closed log without snapshots to have no producers.
        if !is_small || writer.snapshot.is_some() || self.producer_count() > 0 {
            self.take_snapshot(&mut writer)?;
        }
        for segment in &view.segments[view.floor(self.recovery_point())..] {
            segment.write_indexes()?;
        }
        self.write_epochs()?;
        if view.active().size() > 0 {
            view.active().finish_writes()?;
        }
        Ok(())
    }

    /// Whether [`Log::close`] would have to sync a file after [`Log::finish_writes`].
    #[must_use]
    pub fn is_unsynced(&self) -> bool {
        let writer = self.writer.lock().unpoisoned();
        let active = Arc::clone(self.view.lock().unpoisoned().active());
        self.recovery_point() < self.end_offset()
            || self.unsynced_snapshot(&writer).is_some()
            || active.is_unsynced()
            || self.partition_dir().is_unsynced()
            || !self.are_epochs_synced(&self.epochs.lock().unpoisoned())
    }

    /// Flushes, completes the indexes and writes a producer snapshot, so that the next start has
    /// nothing to check. The log must not be appended to afterwards.
    ///
    /// # Errors
    ///
    /// See [`Log::flush`]; the log directory must then not be marked as cleanly shut down.
    pub fn close(&self) -> Result<(), LogError> {
        // Wait for the cleaner, which the caller has stopped.
        let _cleaning = self.stored.cleaning.lock().unpoisoned();
        self.finish_writes()?;
        self.flush_all()?;
        // Sync even without new records, because the next start skips recovery.
        let flushing = self.flushing.lock().unpoisoned();
        let active = Arc::clone(self.view.lock().unpoisoned().active());
        active.sync()?;
        self.sync_newest_snapshot()?;
        self.sync_epochs()?;
        if self.partition_dir().is_unsynced() {
            self.partition_dir().sync()?;
        }
        drop(flushing);
        self.store_list()?;
        self.mark_aborted()?;
        self.mark_short_segments()?;
        self.release()?;
        Ok(())
    }

    /// Closes the files of an idle log and frees what they need in memory; they are opened again
    /// when needed.
    ///
    /// # Errors
    ///
    /// Fails if index entries cannot be written out.
    pub fn release(&self) -> Result<(), LogError> {
        let _writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        for segment in view.segments.iter() {
            segment.release()?;
        }
        Ok(())
    }

    /// Calls [`Log::release`] if the log was unused since the last call, otherwise releases its
    /// idle closed segments. Returns whether the log is idle and still needs a sync.
    ///
    /// # Errors
    ///
    /// See [`Log::release`].
    pub fn release_if_idle(&self) -> Result<bool, LogError> {
        match self.in_use.load(Ordering::Relaxed) {
            AT_REST => Ok(false),
            IDLE => {
                self.release()?;
                let is_unsynced = self.recovery_point() < self.end_offset() && !self.has_failed();
                if !is_unsynced {
                    // Fails harmlessly if the log was just used.
                    let (from, to) = (IDLE, AT_REST);
                    let relaxed = Ordering::Relaxed;
                    let _ = self.in_use.compare_exchange(from, to, relaxed, relaxed);
                }
                Ok(is_unsynced)
            }
            _ => {
                self.in_use.store(IDLE, Ordering::Relaxed);
                self.release_older()?;
                Ok(false)
            }
        }
    }

    /// Records an access other than a read or append, so that the log's files are released again.
    pub fn mark_accessed(&self) {
        self.in_use.fetch_max(IDLE, Ordering::Relaxed);
    }

    fn release_older(&self) -> Result<(), LogError> {
        let view = self.view.lock().unpoisoned().clone();
        let older = view.segments.len().saturating_sub(1);
        for segment in view.segments.iter().take(older) {
            if segment.is_idle() {
                segment.release()?;
            }
        }
        Ok(())
    }
}
