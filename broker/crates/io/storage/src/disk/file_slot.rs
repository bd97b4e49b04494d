//! Lazily opened files of a partition directory.

use std::sync::{Arc, OnceLock};

use barnabas_disk::CachedFile;

use super::{DiskError, FileLease, OpenMode, PartitionDir};

/// A file of a [`PartitionDir`], opened on demand.
#[derive(Debug, Default)]
pub(crate) struct FileSlot {
    cached: OnceLock<Arc<CachedFile>>,
}

impl FileSlot {
    pub(crate) fn open(
        &self,
        partition_dir: &PartitionDir,
        name: impl FnOnce() -> String,
        mode: OpenMode,
    ) -> Result<FileLease, DiskError> {
        self.cached.get_or_init(Arc::default).open(
            partition_dir.files(),
            partition_dir.volume(),
            || partition_dir.path(&name()),
            |path| partition_dir.disk().open(path, mode),
        )
    }

    /// Drops the handle; readers that hold a clone keep the file open until they are done.
    pub(crate) fn close(&self) {
        if let Some(cached) = self.cached.get() {
            cached.close();
        }
    }
}

impl Drop for FileSlot {
    fn drop(&mut self) {
        self.close();
    }
}

#[cfg(test)]
mod tests;
