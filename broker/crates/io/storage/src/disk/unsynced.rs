//! How a file that may have been closed since it was written becomes durable.

use std::sync::Arc;

use super::{DiskError, DiskFile, Opened, PartitionDir, Volume};

/// What was written to a file since it was last synced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unsynced {
    /// When the last of it was, by [`Volume::now`]; 0 is never.
    at: u64,
    /// Through which handle all of it was written, if it was one.
    handle: Option<u32>,
}

impl Unsynced {
    /// To be called after the write.
    pub(crate) fn note(&mut self, partition_dir: &PartitionDir, handle: u32) {
        let is_one = !self.is_any(partition_dir) || self.handle == Some(handle);
        *self = Self { at: partition_dir.volume().now(), handle: is_one.then_some(handle) };
    }

    pub(crate) fn is_any(self, partition_dir: &PartitionDir) -> bool {
        !partition_dir.volume().covers(self.at)
    }

    /// How to make it durable, with the file open now.
    pub(crate) fn due(self, partition_dir: &PartitionDir, opened: Opened) -> DueSync {
        if !self.is_any(partition_dir) {
            return DueSync::None;
        }
        // A file system that cannot be synced as a whole had it synced before it was closed.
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
    /// The file was closed since it was written. Only a sync of all files shows whether that
    /// reached the disk.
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
