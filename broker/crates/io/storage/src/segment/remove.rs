//! Segment truncation and deletion.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::{MaxTimestamp, RecentBatches, Segment, Suffix, WalkError, file_name};
use crate::disk::{DiskError, FileLease, OpenMode};
use crate::index::IndexError;

impl Segment {
    /// Removes every batch that ends at or above `offset`. Returns the bytes removed.
    pub(crate) fn truncate_to(&self, offset: i64) -> Result<u64, WalkError> {
        let Some(first) = self.find(offset)? else { return Ok(0) };
        let mut state = self.state.lock().unpoisoned();
        state.load_indexes(&self.partition_dir, self);
        // A corrupt index must not keep the others from being truncated.
        for result in [
            state.txns.truncate_to(&self.partition_dir, first.base_offset),
            state.offsets.truncate_to(&self.partition_dir, first.base_offset),
            state.times.truncate_to(&self.partition_dir, first.base_offset),
        ] {
            if let Err(IndexError::Disk(error)) = result {
                return Err(error.into());
            }
        }
        let old = self.size();
        if self.is_absent.load(Ordering::Acquire) {
            self.slot.close();
            self.partition_dir.disk().open(&self.path(), OpenMode::Create)?;
        }
        let FileLease { file, handle } = self.opened()?;
        let truncated = file.truncate(first.position);
        state.unsynced.record(&self.partition_dir, handle);
        truncated?;
        self.size.store(first.position, Ordering::Release);
        self.integrity.truncate(first.position);
        state.since_entry = 0;
        state.recent = RecentBatches::default();
        if first.position == 0 {
            state.first_timestamp = None;
        }
        match self.read_largest(&mut state) {
            Ok(largest) => state.largest = MaxTimestamp::Known(largest),
            Err(IndexError::Disk(error)) => return Err(error.into()),
            Err(IndexError::Corrupt { .. }) => state.largest = MaxTimestamp::Unread,
        }
        Ok(old - first.position)
    }

    /// Marks the files for deletion by renaming them; returns their new paths.
    pub(crate) fn retire(&self) -> Result<Vec<PathBuf>, DiskError> {
        self.deleted.store(true, Ordering::Release);
        self.close();
        let mut retired = Vec::new();
        for suffix in [Suffix::Log, Suffix::OffsetIndex, Suffix::TimeIndex, Suffix::TxnIndex] {
            let name = file_name(self.base, suffix);
            let renamed = self.partition_dir.path(&format!("{name}.deleted"));
            match self.partition_dir.disk().rename(&self.partition_dir.path(&name), &renamed) {
                Ok(()) => retired.push(renamed),
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(retired)
    }

    /// Drops handles without writing anything out.
    pub(crate) fn close(&self) {
        self.slot.close();
        let mut state = self.state.lock().unpoisoned();
        state.offsets.entries.close();
        state.times.entries.close();
        state.txns.entries.close();
    }
}
