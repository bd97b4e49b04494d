//! Log statistics for DescribeLogDirs and metrics; renaming and deleting the directory.

use std::path::Path;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::{Log, ReadError};
use crate::disk::{DiskError, ReadMode};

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

/// The extent of a local segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentInfo {
    /// First offset, which may be below the log start offset.
    pub base_offset: i64,
    /// Exclusive end offset.
    pub end_offset: i64,
    /// Bytes, without indexes.
    pub size: u64,
    /// Creation time in milliseconds; after a restart, the time of the last write before it.
    pub created_ms: i64,
    /// Whether the segment takes appends.
    pub is_active: bool,
}

impl Log {
    /// The local segments, oldest first. Reads no files.
    #[must_use]
    pub fn segments(&self) -> Vec<SegmentInfo> {
        let view = self.view.lock().unpoisoned().clone();
        let segments = view.segments.iter().enumerate().map(|(number, segment)| SegmentInfo {
            base_offset: segment.base(),
            end_offset: view.end_of(number),
            size: segment.size(),
            created_ms: segment.created_ms(),
            is_active: number + 1 == view.segments.len(),
        });
        segments.collect()
    }

    /// The time by which retention ages the local segment that holds `offset`: its largest
    /// timestamp, or else its last write.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn segment_newest_ms(&self, offset: i64) -> Result<i64, ReadError> {
        self.mark_accessed();
        self.with_view(|view| Ok(view.segments[view.floor(offset)].newest_ms()?))
    }

    /// Bytes of the local batches with records at or above `offset`.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the log is corrupt.
    pub fn size_from(&self, offset: i64) -> Result<u64, ReadError> {
        self.size_between(offset, i64::MAX)
    }

    /// Bytes of the local batches whose last offset is in `from..until`.
    ///
    /// # Errors
    ///
    /// See [`Log::size_from`].
    pub fn size_between(&self, from: i64, until: i64) -> Result<u64, ReadError> {
        self.with_view(|view| {
            let mut bytes = 0;
            for (number, segment) in view.segments.iter().enumerate().skip(view.floor(from)) {
                let size = segment.size();
                let position = |offset: i64| -> Result<u64, ReadError> {
                    if offset <= segment.base() {
                        return Ok(0);
                    }
                    if offset >= view.end_of(number) {
                        return Ok(size);
                    }
                    self.mark_accessed();
                    Ok(segment.find_with(ReadMode::Exact, offset)?.map_or(size, |it| it.position))
                };
                bytes += position(until)?.saturating_sub(position(from)?);
            }
            Ok(bytes)
        })
    }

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
    /// base, or may be above the start in `remote.metadata`. Does not block.
    #[must_use]
    pub fn start_needs_checkpoint(&self) -> bool {
        let view = self.view.lock().unpoisoned();
        view.start > view.segments[0].base() || self.has_remote_file.load(Ordering::Acquire)
    }

    /// Moves the directory, for a deletion or a stray partition; open ranges stay readable.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn rename_dir(&self, to: &Path) -> Result<(), DiskError> {
        // A list that is being written must not land in a new directory of the old name.
        let _listing = self.listing();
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
        let _cleaning = self.stored.cleaning.lock().unpoisoned();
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
