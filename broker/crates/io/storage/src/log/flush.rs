//! Making a log durable, and closing it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};

use super::{AT_REST, IDLE, Log, LogError};
use crate::disk::Severity;

impl Log {
    /// Makes everything below `upto` durable and moves the recovery point there. Appends and
    /// reads go on meanwhile.
    ///
    /// # Errors
    /// After a failed sync the log is offline: what is on the medium is unknown, and a second
    /// sync would succeed without having written anything. Without space for an index nothing was
    /// synced yet, and the flush can be tried again.
    pub fn flush(&self, upto: i64) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().unpoisoned();
        if self.has_failed() {
            return Err(LogError::Offline);
        }
        if upto.min(self.end_offset()) <= self.recovery_point() {
            return Ok(());
        }
        let (cuts, view) = self.seen();
        let from = self.recovery_point();
        let upto = upto.min(view.end);
        if upto <= from {
            return Ok(());
        }
        let first = view.floor(from);
        let synced = (first..view.segments.len())
            .filter(|index| view.segments[*index].base() < upto && !is_seeded(Bug::SkipSync))
            .try_for_each(|index| match view.segments[index].sync() {
                // Retention was faster.
                Err(_) if view.segments[index].is_deleted() => Ok(()),
                synced => synced,
            })
            .and_then(|()| self.sync_newest_snapshot())
            .and_then(|()| self.sync_epochs())
            .and_then(|()| self.partition_dir().sync());
        if let Err(error) = synced {
            if self.is_deleted() {
                return Err(LogError::Offline);
            }
            if !matches!(error.severity(), Severity::Full | Severity::Passing) {
                self.fail();
            }
            return Err(error.into());
        }
        // A cut that ran meanwhile has set the recovery point, and wins: what was appended since is
        // not what was synced.
        let _writer = self.writer.lock().unpoisoned();
        if self.cuts() == cuts {
            self.recovery_point.store(upto, Ordering::Release);
        }
        Ok(())
    }

    /// Makes everything durable.
    ///
    /// # Errors
    /// As [`Log::flush`].
    pub fn flush_all(&self) -> Result<(), LogError> {
        self.flush(self.end_offset())
    }

    /// Writes out what is only in memory: index entries, leader epochs, producers. A sync of the
    /// whole volume makes the log durable then, with all others, and leaves a flush nearly nothing
    /// to do. The next start has little to read, whatever ends this process.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn write_out(&self) -> Result<(), LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        self.take_snapshot(&mut writer)?;
        let view = self.view.lock().unpoisoned().clone();
        for segment in &view.segments[view.floor(self.recovery_point())..] {
            segment.write_indexes()?;
        }
        self.write_epochs()?;
        Ok(())
    }

    /// The same, with the last entry that the indexes of a closed log have.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn seal(&self) -> Result<(), LogError> {
        self.write_out()?;
        let active = Arc::clone(self.view.lock().unpoisoned().active());
        if active.size() > 0 {
            active.seal()?;
        }
        Ok(())
    }

    /// Whether a crash of the machine would cost records, or what the producers' state is read
    /// from.
    #[must_use]
    pub fn is_unsynced(&self) -> bool {
        let writer = self.writer.lock().unpoisoned();
        self.recovery_point() < self.end_offset() || self.unsynced_snapshot(&writer).is_some()
    }

    /// Flushes, completes the indexes and writes a producer snapshot, so that the next start has
    /// nothing to check. The log must not be appended to afterwards.
    ///
    /// # Errors
    /// As [`Log::flush`]; the log directory must then not be marked as cleanly shut down.
    pub fn close(&self) -> Result<(), LogError> {
        // Its cleaner was asked to stop.
        let _cleaning = self.cleaning.lock().unpoisoned();
        self.seal()?;
        self.flush_all()?;
        // Also if there were no records to flush: the next start believes what it finds.
        let flushing = self.flushing.lock().unpoisoned();
        let active = Arc::clone(self.view.lock().unpoisoned().active());
        active.sync()?;
        self.sync_newest_snapshot()?;
        self.sync_epochs()?;
        drop(flushing);
        self.release()?;
        Ok(())
    }

    /// Closes the files of an idle log and frees what they need in memory; they are opened again
    /// when needed.
    ///
    /// # Errors
    /// If index entries cannot be written out.
    pub fn release(&self) -> Result<(), LogError> {
        let _writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        for segment in view.segments.iter() {
            segment.release()?;
        }
        Ok(())
    }

    /// [`Log::release`] if nothing was appended or read since the last call; otherwise the same for
    /// those of its older segments that were not. Returns whether the log is idle and has records
    /// that are not durable: once they are, it costs nothing more.
    ///
    /// # Errors
    /// As [`Log::release`].
    pub fn release_if_idle(&self) -> Result<bool, LogError> {
        match self.in_use.load(Ordering::Relaxed) {
            AT_REST => Ok(false),
            IDLE => {
                self.release()?;
                let is_unsynced = self.recovery_point() < self.end_offset() && !self.has_failed();
                if !is_unsynced {
                    // Unless it was used just now.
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

    /// Says that the log was looked at by something else than a read or an append.
    pub fn looked_at(&self) {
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
