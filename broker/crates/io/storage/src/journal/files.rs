//! The journal's files in a log directory. Apache Kafka rejects unknown directories there, but
//! ignores files.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::block::{BlockWriter, Bounds, Extent, Header};
use crate::directory::TopicPartition;
use crate::disk::{DIRECT_ALIGNMENT, Disk, DiskError, DiskFile, OpenMode, write_atomically};

const PREFIX: &str = ".barnabas-journal-";
const BOUNDS: &str = "bounds";
/// An empty file, which records that a replay found the journal incomplete.
pub(super) const INCOMPLETE: &str = "incomplete";
/// The sequence number of the block in the bounds file.
pub(super) const BOUNDS_SEQUENCE: u64 = 0;
const ZEROS_BYTES: usize = 256 << 10;

/// The files of one process's journal. All methods block on the disk.
#[derive(Clone, Debug)]
pub struct JournalFiles {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    pub(super) generation: u64,
}

/// A file for blocks. It is written in advance, so that a sync changes no file system metadata.
#[derive(Debug)]
pub struct JournalFile {
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) size: u64,
}

impl JournalFiles {
    /// A journal without files. `generation` must be random.
    #[must_use]
    pub fn new(disk: Arc<dyn Disk>, dir: &Path, generation: u64) -> Self {
        Self { disk, dir: dir.to_path_buf(), generation }
    }

    /// Durably creates the file with this number.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn create(&self, number: usize, size: u64) -> Result<JournalFile, DiskError> {
        let file = self.disk.open(&self.path(&number.to_string()), OpenMode::Direct)?;
        let mut file = JournalFile { file, size: 0 };
        file.grow(size)?;
        self.disk.sync_dir(&self.dir)?;
        Ok(file)
    }

    /// Durably replaces the blocks below `needed_from` with the bounds that only they had. Their
    /// records must have been synced.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The blocks are then still needed.
    pub fn store_bounds<'a>(
        &self,
        needed_from: u64,
        logs: impl Iterator<Item = (&'a TopicPartition, Bounds)>,
    ) -> Result<(), DiskError> {
        let mut block = BlockWriter::default();
        for (partition, bounds) in logs {
            block.push(partition, bounds, Extent::default(), |_| Ok(()))?;
        }
        let header = Header { generation: self.generation, sequence: BOUNDS_SEQUENCE, needed_from };
        write_atomically(self.disk.as_ref(), &self.path(BOUNDS), block.finish(header), true)
    }

    /// Removes the files, without a sync. Every log must be synced and have stored its list.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn remove(&self) -> Result<(), DiskError> {
        let mut entries = self.disk.scan(&self.dir, |_| false)?;
        entries.retain(|entry| generation_of(&entry.name) == Some(self.generation));
        entries.iter().try_for_each(|entry| self.disk.remove_file(&self.dir.join(&entry.name)))
    }

    pub(super) fn path(&self, part: &str) -> PathBuf {
        self.dir.join(format!("{PREFIX}{:016x}-{part}", self.generation))
    }
}

impl JournalFile {
    /// The file's size in bytes.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Durably extends the file with zeros, unless it has `size` bytes already.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The file then keeps its size.
    pub fn grow(&mut self, size: u64) -> Result<(), DiskError> {
        let size = size.next_multiple_of(DIRECT_ALIGNMENT as u64);
        if size <= self.size {
            return Ok(());
        }
        let mut buffer = BlockWriter::default();
        let zeros = buffer.block(ZEROS_BYTES);
        let written = (self.size..size).step_by(ZEROS_BYTES).try_for_each(|position| {
            let len = (size - position).min(ZEROS_BYTES as u64) as usize;
            self.file.write_at(&[IoSlice::new(&zeros[..len])], position)
        });
        written.or_else(|error| self.file.truncate(self.size).and(Err(error)))?;
        self.file.sync()?;
        self.size = size;
        Ok(())
    }
}

/// The generation that a file belongs to, if it is a journal's.
pub(super) fn generation_of(name: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_prefix(PREFIX)?.split_once('-')?.0, 16).ok()
}
