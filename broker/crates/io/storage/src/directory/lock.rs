//! `.lock`: one process per log directory.

use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{Disk, DiskError, Lock};

/// The directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LockError {
    /// A disk operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Another broker holds the lock.
    #[error("another process uses the log directory {}", dir.display())]
    InUse {
        /// The log directory that another process has locked.
        dir: PathBuf,
    },
}

/// Locks a log directory until the guard is dropped or the process exits.
///
/// # Errors
///
/// Fails with `InUse` if another Barnabas or Apache Kafka broker holds the lock.
pub fn lock_directory(disk: &dyn Disk, dir: &Path) -> Result<Lock, LockError> {
    disk.lock(&dir.join(".lock")).map_err(|error| {
        if error.source.kind() == io::ErrorKind::WouldBlock {
            LockError::InUse { dir: dir.to_path_buf() }
        } else {
            error.into()
        }
    })
}
