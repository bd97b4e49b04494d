//! Syncing of files that may have been closed since they were written.

use std::sync::Arc;

use super::{DiskError, DiskFile, FileLease, PartitionDir, Volume};

/// Tracks a file's writes since its last sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unsynced {
    /// Time of the last write, by [`Volume::now`]; 0 for none.
    at: u64,
    /// The handle used for all writes; `None` if there were several.
    handle: Option<u32>,
}

impl Unsynced {
    /// Records a write. Call after the write.
    pub(crate) fn record(&mut self, partition_dir: &PartitionDir, handle: u32) {
        let is_same_handle = !self.needs_sync(partition_dir) || self.handle == Some(handle);
        *self = Self { at: partition_dir.volume().now(), handle: is_same_handle.then_some(handle) };
    }

    pub(crate) fn needs_sync(self, partition_dir: &PartitionDir) -> bool {
        !partition_dir.volume().covers(self.at)
    }

    /// The sync needed to make the writes durable.
    pub(crate) fn due(self, partition_dir: &PartitionDir, opened: FileLease) -> DueSync {
        if !self.needs_sync(partition_dir) {
            return DueSync::None;
        }
        // Without volume-wide sync, files are synced before they are closed.
        if self.handle == Some(opened.handle) || !partition_dir.volume().syncs() {
            return DueSync::File(opened.file);
        }
        DueSync::Volume {
            volume: Arc::clone(partition_dir.volume()),
            at: self.at,
            file: opened.file,
        }
    }
}

/// A sync that is due.
#[derive(Debug)]
pub(crate) enum DueSync {
    None,
    File(Arc<dyn DiskFile>),
    /// The file was closed after the write, so only a volume-wide sync can report a lost write.
    Volume {
        volume: Arc<Volume>,
        at: u64,
        file: Arc<dyn DiskFile>,
    },
}

impl DueSync {
    pub(crate) fn run(self) -> Result<(), DiskError> {
        match self {
            Self::None => Ok(()),
            Self::File(file) => file.sync(),
            Self::Volume { volume, at, file } => volume.sync_until(at, file.path()),
        }
    }
}
