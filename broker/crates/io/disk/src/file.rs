//! Positioned I/O on an open file.

use std::fmt::Debug;
use std::fs::File;
use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use crate::DiskError;

/// How a read treats data that is not in the page cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadMode {
    /// Waits for the disk, and lets the kernel read ahead.
    Sequential,
    /// Waits for the disk, and reads only the requested pages.
    Exact,
    /// Fails with [`DiskError::is_cache_miss`] instead of waiting. The kernel may start to read the
    /// requested pages. The position must be below the end of the file.
    Cached,
}

/// An open file. Positions and lengths are bytes.
pub trait DiskFile: Debug + Send + Sync {
    /// Path at which the file was opened; it may have been renamed since.
    fn path(&self) -> &Path;

    /// Reads up to `buffer.len()` bytes; 0 means the end of the file.
    fn read_at(&self, buffer: &mut [u8], position: u64) -> Result<usize, DiskError>;

    /// Like [`DiskFile::read_at`], which is [`ReadMode::Sequential`]. The default suits a file that
    /// is always cached.
    fn read_with(&self, _: ReadMode, buffer: &mut [u8], position: u64) -> Result<usize, DiskError> {
        self.read_at(buffer, position)
    }

    /// Writes all slices one after the other, starting at `position`.
    fn write_at(&self, slices: &[IoSlice<'_>], position: u64) -> Result<(), DiskError>;

    /// Current length.
    fn size(&self) -> Result<u64, DiskError>;

    /// Truncates the file or extends it with zeros.
    fn truncate(&self, size: u64) -> Result<(), DiskError>;

    /// Makes the content and length durable. After a failure the content on disk is unknown and
    /// must not be synced again (the kernel marks the pages clean).
    fn sync(&self) -> Result<(), DiskError>;

    /// Evicts the clean pages from `position` on. After a failed sync, even of another process,
    /// they may hold bytes that never reached the disk.
    fn drop_cache(&self, position: u64) -> Result<(), DiskError>;

    /// Reserves space beyond the end without changing the length, where the file system can.
    fn allocate(&self, position: u64, len: u64) -> Result<(), DiskError>;

    /// The operating system's file, for `sendfile`; `None` on a simulated disk.
    fn os_file(&self) -> Option<&Arc<File>>;
}
