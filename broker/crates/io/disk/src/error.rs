//! Disk errors and their severity.

use std::io;
use std::path::{Path, PathBuf};

/// An operation on a path failed.
#[derive(Debug, thiserror::Error)]
#[error("failed to {operation} {}: {source}", path.display())]
pub struct DiskError {
    /// The failed operation, as a verb.
    pub operation: &'static str,
    /// The affected file or directory.
    pub path: PathBuf,
    /// The operating system error.
    pub source: io::Error,
}

/// The `operation` of all syncs.
const SYNC: &str = "sync";
/// The `operation` of all cache misses.
pub(super) const READ_CACHED: &str = "read cached data of";

/// `ENFILE` and `EMFILE`: too many open files, in the system or in the process.
const FD_LIMIT_ERRORS: [i32; 2] = [23, 24];

/// `EIO`, and what Linux returns for a medium error or a wrong checksum: `ENODATA`, `EBADMSG` and
/// `EILSEQ`.
pub(super) const MEDIUM_ERRORS: [i32; 4] = [5, 61, 74, 84];

/// The implication of a failed operation for its volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// The state of the stored data is unknown.
    Broken,
    /// The volume is full. Reads and deletions still work.
    Full,
    /// The file was deleted concurrently, or the volume is gone.
    Missing,
    /// A temporary shortage of another resource, such as memory or file descriptors.
    Transient,
}

/// Whether the process or the system has run out of file descriptors.
pub(super) fn is_fd_exhaustion(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|code| FD_LIMIT_ERRORS.contains(&code))
}

impl DiskError {
    /// Wraps the error of `operation` on `path`.
    pub fn new(operation: &'static str, path: &Path, source: io::Error) -> Self {
        Self { operation, path: path.to_path_buf(), source }
    }

    /// The error of an operation that would have to wait for the disk, but must not.
    #[must_use]
    pub fn cache_miss() -> Self {
        Self::new(READ_CACHED, Path::new(""), io::ErrorKind::WouldBlock.into())
    }

    /// Whether the operation should be repeated on a thread that may wait for the disk.
    #[must_use]
    pub fn is_cache_miss(&self) -> bool {
        self.operation == READ_CACHED
    }

    /// The file or directory does not exist.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        self.source.kind() == io::ErrorKind::NotFound
    }

    /// Whether the device could not return the requested sectors.
    #[must_use]
    pub fn is_unreadable(&self) -> bool {
        let code = self.source.raw_os_error();
        self.operation == "read" && code.is_some_and(|code| MEDIUM_ERRORS.contains(&code))
    }

    /// Whether the file exceeds the reader's size limit.
    pub fn is_too_large(&self) -> bool {
        self.source.kind() == io::ErrorKind::FileTooLarge
    }

    /// Whether a sync failed, after which the stored content is unknown.
    #[must_use]
    pub fn is_sync(&self) -> bool {
        self.operation == SYNC
    }

    /// Classifies the error.
    #[must_use]
    pub fn severity(&self) -> Severity {
        // A failed sync is never retried, because the kernel marks the unwritten pages clean.
        if self.is_sync() {
            return Severity::Broken;
        }
        if self.is_full() {
            return Severity::Full;
        }
        let is_fd_limit = is_fd_exhaustion(&self.source);
        match self.source.kind() {
            io::ErrorKind::OutOfMemory | io::ErrorKind::Interrupted => Severity::Transient,
            _ if is_fd_limit => Severity::Transient,
            io::ErrorKind::NotFound => Severity::Missing,
            _ => Severity::Broken,
        }
    }

    /// The volume (or the quota on it) is full; the operation may succeed later.
    #[must_use]
    pub fn is_full(&self) -> bool {
        matches!(self.source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
    }
}
