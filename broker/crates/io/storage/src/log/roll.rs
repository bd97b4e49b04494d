//! Closing the active segment and starting the next.

use std::sync::Arc;

use barnabas_bugs::{Bug, Unpoisoned, invariant, is_seeded};

use super::offset_marker::CONTIGUOUS_FROM;
use super::{Log, LogError, Writer};
use crate::disk::DiskError;
use crate::segment::Segment;

impl Log {
    /// Closes the active segment unless it is empty; returns whether it did. The closed segment
    /// is not synced: a flush does that.
    ///
    /// # Errors
    ///
    /// Fails on a disk error; the log is as before.
    pub fn roll(&self, now_ms: i64) -> Result<bool, LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        if self.has_failed() {
            return Err(LogError::Offline);
        }
        let view = self.view.lock().unpoisoned().clone();
        if view.active().size() == 0 {
            return Ok(false);
        }
        self.roll_locked(&mut writer, view.end, now_ms)?;
        Ok(true)
    }

    pub(super) fn roll_locked(
        &self,
        writer: &mut Writer,
        base: i64,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let old = Arc::clone(self.view.lock().unpoisoned().active());
        // Two segments with one base would share a file, and deleting either would remove it.
        let is_new = base > old.base() || is_seeded(Bug::AppendAcrossGaps);
        if !invariant!(is_new, "{}: rolled onto offset {base}", self.partition) {
            let exists = std::io::ErrorKind::AlreadyExists.into();
            return Err(DiskError::new("roll", &self.dir(), exists));
        }
        // Needs no sync, because directory changes become durable in order.
        CONTIGUOUS_FROM.lower(&self.partition_dir(), &mut writer.contiguous_from, old.base())?;
        old.finish_writes()?;
        self.take_snapshot(writer)?;
        let next = Segment::create(self.partition_dir(), base, now_ms)?;
        self.view.lock().unpoisoned().push(Arc::new(next));
        Ok(())
    }
}
