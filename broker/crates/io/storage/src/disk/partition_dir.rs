//! Where a partition's files live.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;

use super::{
    Capacity, Disk, DiskError, DiskFile, Entry, Lock, Metadata, OpenFiles, OpenMode, Volume,
};

/// The file in a partition's directory that names its topic id.
pub(crate) const PARTITION_METADATA_FILE: &str = "partition.metadata";

/// A directory that may be renamed while its files are in use.
#[derive(Debug)]
pub(crate) struct PartitionDir {
    disk: Arc<NamingDisk>,
    dir: Arc<Mutex<PathBuf>>,
    names: Arc<Names>,
    files: Arc<OpenFiles>,
    /// Ends the names of all files that are reached through this.
    ending: &'static str,
}

/// When names last changed that may not be durable yet, by [`Volume::now`]; 0 is never.
#[derive(Debug)]
struct Names {
    /// Of the directory's files.
    inside: AtomicU64,
    /// The directory's own name, and the content of its `partition.metadata`.
    own: AtomicU64,
    /// Held while they are synced: whoever finds nothing to do must not be early.
    syncing: Mutex<()>,
    volume: Arc<Volume>,
}

impl PartitionDir {
    pub(crate) fn new(disk: Arc<dyn Disk>, dir: PathBuf) -> Self {
        let volume = disk.volume(&dir);
        let (inside, own) = (AtomicU64::new(volume.now()), AtomicU64::new(volume.now()));
        let names = Arc::new(Names { inside, own, syncing: Mutex::default(), volume });
        Self {
            files: disk.open_files(),
            disk: Arc::new(NamingDisk { disk, names: Arc::clone(&names) }),
            dir: Arc::new(Mutex::new(dir)),
            names,
            ending: "",
        }
    }

    /// The same directory, for files that are to take the place of those in use.
    pub(crate) fn staged(&self, ending: &'static str) -> Self {
        Self {
            disk: Arc::clone(&self.disk),
            dir: Arc::clone(&self.dir),
            names: Arc::clone(&self.names),
            files: Arc::clone(&self.files),
            ending,
        }
    }

    pub(crate) fn disk(&self) -> &dyn Disk {
        self.disk.as_ref()
    }

    pub(crate) fn volume(&self) -> &Arc<Volume> {
        &self.names.volume
    }

    pub(crate) fn files(&self) -> &Arc<OpenFiles> {
        &self.files
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.dir.lock().unpoisoned().clone()
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        let mut path = self.dir.lock().unpoisoned().join(name).into_os_string();
        path.push(self.ending);
        path.into()
    }

    pub(crate) fn rename(&self, to: &Path) -> Result<(), DiskError> {
        let mut dir = self.dir.lock().unpoisoned();
        self.disk.disk.rename(&dir, to)?;
        *dir = to.to_path_buf();
        self.names.own.store(self.volume().now(), Ordering::Release);
        Ok(())
    }

    /// Makes the names durable that have changed since the last time: those in the directory, and
    /// its own in its parent. A file system may write all that it has in its journal for each.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        let _syncing = self.names.syncing.lock().unpoisoned();
        self.names.synced(&self.names.inside, || self.disk.sync_dir(&self.dir()))?;
        self.names.synced(&self.names.own, || {
            let dir = self.dir();
            match self.disk.open(&dir.join(PARTITION_METADATA_FILE), OpenMode::Write) {
                Ok(file) => file.sync()?,
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error),
            }
            dir.parent().map_or(Ok(()), |parent| self.disk.sync_dir(parent))
        })
    }
}

impl Names {
    /// Syncs what has changed. What changes meanwhile has to be synced again.
    fn synced(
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

/// Notes when the names of files change.
#[derive(Debug)]
struct NamingDisk {
    disk: Arc<dyn Disk>,
    names: Arc<Names>,
}

impl NamingDisk {
    /// Notes what was done, also what failed and may have been done in part. Noted before, a sync
    /// that goes on meanwhile could miss it.
    fn noted<T>(&self, result: Result<T, DiskError>) -> Result<T, DiskError> {
        self.names.inside.store(self.names.volume.now(), Ordering::Release);
        result
    }
}

impl Disk for NamingDisk {
    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.noted(self.disk.create_dir(path))
    }
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.disk.list(dir)
    }
    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        self.disk.metadata(path)
    }
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = self.disk.open(path, mode);
        if matches!(mode, OpenMode::Create | OpenMode::Truncate) { self.noted(file) } else { file }
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.noted(self.disk.rename(from, to))
    }
    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.noted(self.disk.remove_file(path))
    }
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.noted(self.disk.remove_dir(path))
    }
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.sync_dir(path)
    }
    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        self.noted(self.disk.lock(path))
    }
    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        self.disk.capacity(path)
    }
}
