//! A stretch of a segment that a fetch answers with.

use std::fs::File;
use std::sync::Arc;

use bytes::Bytes;

use crate::disk::{DiskError, DiskFile, read_full};

/// Bytes of a segment's file. They do not change, and the file stays open, while this exists,
/// even if the segment is deleted meanwhile.
///
/// As with Apache Kafka, the last batch may be cut off by the reader's byte limit; readers ignore
/// an incomplete batch at the end.
#[derive(Clone, Debug)]
pub struct FileRange {
    source: Source,
    position: u64,
    len: usize,
}

#[derive(Clone, Debug)]
enum Source {
    File(Arc<dyn DiskFile>),
    Memory(Bytes),
}

impl FileRange {
    pub(crate) fn new(file: Arc<dyn DiskFile>, position: u64, len: usize) -> Self {
        Self { source: Source::File(file), position, len }
    }

    /// The file, for `sendfile`; `None` on a simulated disk, and once the bytes are in memory.
    #[must_use]
    pub fn os_file(&self) -> Option<&Arc<File>> {
        match &self.source {
            Source::File(file) => file.os_file(),
            Source::Memory(_) => None,
        }
    }

    /// First byte in the file.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Number of bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there is nothing to send.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Reads the bytes into memory: blocks on the disk.
    ///
    /// # Errors
    /// If the disk fails or the file is shorter than it was.
    pub fn read(&self) -> Result<Bytes, DiskError> {
        let file = match &self.source {
            Source::File(file) => file,
            Source::Memory(bytes) => return Ok(bytes.clone()),
        };
        let mut buffer = vec![0; self.len];
        if read_full(file.as_ref(), &mut buffer, self.position)? < self.len {
            let source = std::io::ErrorKind::UnexpectedEof.into();
            return Err(DiskError::new("read", file.path(), source));
        }
        Ok(buffer.into())
    }

    /// Reads the bytes now and lets the file go, which need not stay open any longer.
    ///
    /// # Errors
    /// As [`FileRange::read`].
    pub fn load(&mut self) -> Result<(), DiskError> {
        self.source = Source::Memory(self.read()?);
        Ok(())
    }
}
