//! A partition's directory.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use barnabas_disk::DiskMutex;

use super::{
    Capacity, Disk, DiskError, DiskFile, Entry, Lock, Metadata, OpenFiles, OpenMode, ReadMode,
    Volume,
};

/// The file in a partition's directory that names its topic id.
pub(crate) const PARTITION_METADATA_FILE: &str = "partition.metadata";

/// A directory that may be renamed while its files are in use.
#[derive(Debug)]
pub(crate) struct PartitionDir {
    disk: Arc<TrackingDisk>,
    /// Suffix appended to every file name.
    suffix: &'static str,
    read_mode: ReadMode,
}

/// Times of the last unsynced directory entry changes, by [`Volume::now`]; 0 for none.
#[derive(Debug)]
struct EntryChanges {
    /// Last change to entries inside the directory.
    entries_changed_at: AtomicU64,
    /// Last change to the directory's own name or its `partition.metadata`.
    identity_changed_at: AtomicU64,
    /// Nothing has changed since a clean shutdown.
    is_clean: AtomicBool,
    /// Held during a sync, so that a concurrent caller does not return before it completes.
    syncing: Mutex<()>,
    volume: Arc<Volume>,
}

impl PartitionDir {
    pub(crate) fn new(disk: Arc<dyn Disk>, dir: PathBuf) -> Self {
        let volume = disk.volume(&dir);
        let (entries_changed_at, identity_changed_at) =
            (AtomicU64::new(volume.now()), AtomicU64::new(volume.now()));
        let changes = EntryChanges {
            entries_changed_at,
            identity_changed_at,
            is_clean: AtomicBool::new(false),
            syncing: Mutex::default(),
            volume,
        };
        let (files, dir) = (disk.open_files(), DiskMutex::new(dir));
        Self {
            disk: Arc::new(TrackingDisk { disk, dir, files, changes }),
            suffix: "",
            read_mode: ReadMode::Sequential,
        }
    }

    /// A view of the same directory for staged replacement files.
    pub(crate) fn staged(&self, suffix: &'static str) -> Self {
        Self { disk: Arc::clone(&self.disk), suffix, read_mode: self.read_mode }
    }

    /// A view of the same directory whose files are opened and read in `read_mode`.
    pub(crate) fn with_read_mode(&self, read_mode: ReadMode) -> Self {
        Self { read_mode, ..self.staged(self.suffix) }
    }

    pub(crate) fn read_mode(&self) -> ReadMode {
        self.read_mode
    }

    /// Fails with a cache miss if this view must not wait, but a lookup of the file would.
    pub(crate) fn check_cached(&self, name: &str) -> Result<(), DiskError> {
        if self.read_mode == ReadMode::Cached && !self.disk.is_path_cached(&self.path(name)) {
            return Err(DiskError::cache_miss());
        }
        Ok(())
    }

    pub(crate) fn disk(&self) -> &dyn Disk {
        self.disk.as_ref()
    }

    pub(crate) fn volume(&self) -> &Arc<Volume> {
        &self.disk.changes.volume
    }

    pub(crate) fn files(&self) -> &Arc<OpenFiles> {
        &self.disk.files
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.disk.dir.lock().unpoisoned().clone()
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        let dir = self.disk.dir.lock().unpoisoned();
        let len = dir.as_os_str().len() + 1 + name.len() + self.suffix.len();
        let mut path = PathBuf::with_capacity(len);
        path.extend([dir.as_path(), Path::new(name)]);
        let mut path = path.into_os_string();
        path.push(self.suffix);
        path.into()
    }

    pub(crate) fn rename(&self, to: &Path) -> Result<(), DiskError> {
        let mut dir = self.disk.dir.lock().unpoisoned();
        self.disk.disk.rename(&dir, to)?;
        *dir = to.to_path_buf();
        self.disk.changes.is_clean.store(false, Ordering::Release);
        self.disk.changes.identity_changed_at.store(self.volume().now(), Ordering::Release);
        Ok(())
    }

    /// Declares that the directory is as a clean shutdown left it. The first
    /// [`PartitionDir::sync`] still syncs it, because earlier releases did not always do so.
    pub(crate) fn assume_clean(&self) {
        self.disk.changes.is_clean.store(true, Ordering::Release);
    }

    /// Whether a clean shutdown has to sync the directory.
    pub(crate) fn is_unsynced(&self) -> bool {
        let changes = &self.disk.changes;
        let is_due = |at: &AtomicU64| !changes.volume.covers(at.load(Ordering::Acquire));
        !changes.is_clean.load(Ordering::Acquire)
            && (is_due(&changes.entries_changed_at) || is_due(&changes.identity_changed_at))
    }

    /// Syncs the directory and its parent, each only if changed, because a directory sync may flush
    /// the file system's whole journal.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        let changes = &self.disk.changes;
        let _syncing = changes.syncing.lock().unpoisoned();
        changes.sync_if_changed(&changes.entries_changed_at, || self.disk.sync_dir(&self.dir()))?;
        changes.sync_if_changed(&changes.identity_changed_at, || {
            self.sync_topic_id()?;
            self.dir().parent().map_or(Ok(()), |parent| self.disk.sync_dir(parent))
        })
    }

    /// Syncs `partition.metadata`, if it exists.
    pub(crate) fn sync_topic_id(&self) -> Result<(), DiskError> {
        match self.disk.open(&self.dir().join(PARTITION_METADATA_FILE), OpenMode::Write) {
            Err(error) if error.is_not_found() => Ok(()),
            file => file?.sync(),
        }
    }
}

impl EntryChanges {
    /// Runs `sync` if there are unsynced changes. Concurrent changes need another sync.
    fn sync_if_changed(
        &self,
        changed: &AtomicU64,
        sync: impl FnOnce() -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        let at = changed.swap(0, Ordering::AcqRel);
        if self.volume.covers(at) {
            return Ok(());
        }
        sync().inspect_err(|_| {
            changed.fetch_max(at, Ordering::AcqRel);
        })
    }
}

/// The disk of one directory, shared by its views. Records the time of directory entry changes.
#[derive(Debug)]
struct TrackingDisk {
    disk: Arc<dyn Disk>,
    dir: DiskMutex<PathBuf>,
    files: Arc<OpenFiles>,
    changes: EntryChanges,
}

impl TrackingDisk {
    /// Records a change, even a failed and possibly partial one. Must follow the operation, or a
    /// concurrent sync could miss it.
    fn track<T>(&self, result: Result<T, DiskError>) -> Result<T, DiskError> {
        self.changes.is_clean.store(false, Ordering::Release);
        self.changes.entries_changed_at.store(self.changes.volume.now(), Ordering::Release);
        result
    }
}

impl Disk for TrackingDisk {
    fn is_path_cached(&self, path: &Path) -> bool {
        self.disk.is_path_cached(path)
    }
    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.track(self.disk.create_dir(path))
    }
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.disk.list(dir)
    }
    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        self.disk.metadata(path)
    }
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = self.disk.open(path, mode);
        if matches!(mode, OpenMode::Create | OpenMode::Truncate) { self.track(file) } else { file }
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.track(self.disk.rename(from, to))
    }
    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.track(self.disk.remove_file(path))
    }
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.track(self.disk.remove_dir(path))
    }
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.sync_dir(path)
    }
    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        self.track(self.disk.lock(path))
    }
    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        self.disk.capacity(path)
    }
}
