//! A file system abstraction: [`RealDisk`] for brokers, [`SimDisk`] for tests and the simulator.
//!
//! All log I/O goes through [`Disk`] and [`DiskFile`], so that a test can crash a workload at any
//! step, drop unsynced writes and inject ENOSPC or EIO.

mod error;
mod file;
#[cfg(target_os = "linux")]
mod mounts;
mod mutex;
mod open_files;
mod page_cache;
mod real;
mod sim;
mod volume;

use std::any::Any;
use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

pub use self::error::{DiskError, Severity};
pub use self::file::{DiskFile, ReadMode};
pub use self::mutex::{ContentionHook, DiskMutex, set_contention_hook};
pub use self::open_files::{CachedFile, FileLease, OpenFiles};
pub use self::page_cache::thread_read_bytes;
pub use self::real::RealDisk;
pub use self::sim::{CrashKind, Fault, FaultKind, SimDisk};
pub use self::volume::Volume;

/// The unit of [`OpenMode::Direct`], in bytes.
pub const DIRECT_ALIGNMENT: usize = 4096;

/// Directories and files of one machine.
pub trait Disk: Debug + Send + Sync {
    /// Creates a directory and its parents. Succeeds if it already exists.
    fn create_dir(&self, path: &Path) -> Result<(), DiskError>;

    /// Lists a directory, sorted by name.
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError>;

    /// Like [`Disk::list`], but may skip the `stat` of entries whose name fails `needs_stat`. Their
    /// size and modification time may be 0.
    fn scan(&self, dir: &Path, needs_stat: fn(&str) -> bool) -> Result<Vec<Entry>, DiskError> {
        let mut entries = self.list(dir)?;
        for entry in entries.iter_mut().filter(|entry| !needs_stat(&entry.name)) {
            entry.metadata = Metadata { size: 0, modified_ms: 0, ..entry.metadata };
        }
        Ok(entries)
    }

    /// Returns the metadata of a path, or `None` if it does not exist.
    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError>;

    /// Whether the path can be resolved, or found to be absent, without waiting for the disk.
    fn is_path_cached(&self, _path: &Path) -> bool {
        true
    }

    /// Opens a file for positioned reads and writes.
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError>;

    /// Renames a file or directory, replacing a file at the target atomically. Durable only after
    /// [`Disk::sync_dir`] of the parent.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError>;

    /// Removes a file. Fails if it is absent.
    fn remove_file(&self, path: &Path) -> Result<(), DiskError>;

    /// Removes a directory recursively. Succeeds if it does not exist.
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError>;

    /// Makes the entries of a directory durable.
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError>;

    /// Takes an exclusive lock on the file, which lasts until the returned value is dropped.
    /// Fails with `WouldBlock` if another process holds it.
    fn lock(&self, path: &Path) -> Result<Lock, DiskError>;

    /// Size of the volume that holds the path.
    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError>;

    /// Returns the shared [`Volume`] that holds the path. The default does not support volume-wide
    /// syncs.
    fn volume(&self, _path: &Path) -> Arc<Volume> {
        Arc::default()
    }

    /// Returns the cache of open log files.
    fn open_files(&self) -> Arc<OpenFiles> {
        OpenFiles::global()
    }
}

/// How to open a file. All modes allow reads, and all except the first two allow writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Existing file, reads only.
    Read,
    /// Like `Read`, and bypasses the page cache where the file system allows it.
    Uncached,
    /// Existing file.
    Write,
    /// Existing file, or a new empty one.
    Create,
    /// Creates the file, or truncates an existing one.
    Truncate,
    /// Like `Create`, for writes that bypass the page cache where the file system allows it. Their
    /// memory, position and length must be multiples of [`DIRECT_ALIGNMENT`].
    Direct,
}

/// A directory entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Name without the directory. Names that are not UTF-8 are left out of listings.
    pub name: String,
    /// The entry's type, size and modification time.
    pub metadata: Metadata,
}

/// The result of `stat`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// Directory rather than file.
    pub is_dir: bool,
    /// Length in bytes; 0 for a directory.
    pub size: u64,
    /// Time of the last write, milliseconds since the epoch.
    pub modified_ms: i64,
}

/// The size and free space of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Capacity {
    /// Total size in bytes.
    pub total: u64,
    /// Bytes that this process may still write.
    pub usable: u64,
}

/// An exclusive lock; dropping it releases it.
#[derive(Debug)]
pub struct Lock {
    _guard: Box<dyn LockGuard>,
}

impl Lock {
    pub(crate) fn new(guard: impl LockGuard + 'static) -> Self {
        Self { _guard: Box::new(guard) }
    }
}

pub(crate) trait LockGuard: Any + Debug + Send + Sync {}
