//! Log statistics for DescribeLogDirs and metrics; renaming and deleting the directory.

use std::path::Path;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::Log;
use crate::disk::DiskError;

/// A snapshot of a log's size and offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogStats {
    /// Bytes of all segments, without indexes.
    pub size: u64,
    /// Number of segments.
    pub segments: usize,
    /// Start of the log.
    pub start_offset: i64,
    /// End of the log.
    pub end_offset: i64,
}

impl Log {
    /// Size and extent. Does not block.
    #[must_use]
    pub fn stats(&self) -> LogStats {
        let view = self.view.lock().unpoisoned().clone();
        LogStats {
            size: view.segments.iter().map(|segment| segment.size()).sum(),
            segments: view.segments.len(),
            start_offset: view.start,
            end_offset: view.end,
        }
    }

    /// Bytes of all segments, without indexes. Does not block.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.stats().size
    }

    /// Whether the start must be in the log-start checkpoint: it is above the first segment's
    /// base. Does not block.
    #[must_use]
    pub fn start_needs_checkpoint(&self) -> bool {
        let view = self.view.lock().unpoisoned();
        view.start > view.segments[0].base()
    }

    /// Moves the directory, for a deletion or a stray partition; open ranges stay readable.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn rename_dir(&self, to: &Path) -> Result<(), DiskError> {
        let mut writer = self.writer.lock().unpoisoned();
        self.partition_dir().rename(to)?;
        for (_, retired) in &mut writer.retired {
            if let Some(name) = retired.file_name().map(std::ffi::OsStr::to_os_string) {
                *retired = to.join(name);
            }
        }
        Ok(())
    }

    /// Marks the log as deleted and renames its directory. Later errors on this log do not indicate
    /// a disk failure.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn mark_deleted(&self, to: &Path) -> Result<(), DiskError> {
        self.deleted.store(true, Ordering::Release);
        self.rename_dir(to)
    }

    /// Whether the log is deleted or pending deletion.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        self.deleted.load(Ordering::Acquire)
    }

    /// Removes the directory and its contents. The log then rejects appends.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn delete(&self) -> Result<(), DiskError> {
        self.deleted.store(true, Ordering::Release);
        let _cleaning = self.cleaning.lock().unpoisoned();
        let mut writer = self.writer.lock().unpoisoned();
        self.fail();
        writer.retired.clear();
        let view = self.view.lock().unpoisoned().clone();
        for segment in view.segments.iter() {
            segment.close();
        }
        self.partition_dir().disk().remove_dir(&self.partition_dir().dir())
    }
}
