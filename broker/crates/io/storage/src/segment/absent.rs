//! A segment whose file is missing keeps its place in the log until it is repaired.

use std::fs::File;
use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Segment;
use crate::disk::{DiskError, DiskFile};

impl Segment {
    /// Whether the file is missing from a directory that exists.
    pub(crate) fn is_missing(&self) -> Result<bool, DiskError> {
        let disk = self.partition_dir.disk();
        Ok(disk.metadata(&self.path())?.is_none()
            && disk.metadata(&self.partition_dir.dir())?.is_some())
    }

    /// Makes the missing file read as an empty one, which every reader takes for damage.
    pub(crate) fn set_absent(&self) {
        self.is_absent.store(true, Ordering::Release);
    }

    pub(super) fn or_absent(&self, error: DiskError) -> Result<Arc<dyn DiskFile>, DiskError> {
        let is_absent = self.is_absent.load(Ordering::Acquire) && !self.is_deleted();
        if is_absent && error.is_not_found() {
            Ok(Arc::new(Absent(error.path)))
        } else {
            Err(error)
        }
    }
}

#[derive(Debug)]
struct Absent(PathBuf);

impl Absent {
    fn fail(&self, operation: &'static str) -> Result<(), DiskError> {
        Err(DiskError::new(operation, &self.0, ErrorKind::NotFound.into()))
    }
}

impl DiskFile for Absent {
    fn path(&self) -> &Path {
        &self.0
    }

    fn read_at(&self, _: &mut [u8], _: u64) -> Result<usize, DiskError> {
        Ok(0)
    }

    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> Result<(), DiskError> {
        self.fail("write")
    }

    fn size(&self) -> Result<u64, DiskError> {
        Ok(0)
    }

    fn truncate(&self, _: u64) -> Result<(), DiskError> {
        self.fail("truncate")
    }

    fn sync(&self) -> Result<(), DiskError> {
        Ok(())
    }

    fn drop_cache(&self, _: u64) -> Result<(), DiskError> {
        Ok(())
    }

    fn allocate(&self, _: u64, _: u64) -> Result<(), DiskError> {
        self.fail("allocate")
    }

    fn os_file(&self) -> Option<&Arc<File>> {
        None
    }
}
