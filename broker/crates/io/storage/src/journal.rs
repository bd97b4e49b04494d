//! The journal of a log directory, which makes small appends to many logs durable with one write.
//!
//! An entry copies bytes that were appended to a segment, and states the log's [`Bounds`]. It names
//! the log's [`Marker`](crate::Marker), which changes before a truncation, so an entry is either
//! true or stale, whatever its age. See `docs/internals/durability.md`.

mod block;
mod files;
mod replay;
#[cfg(test)]
mod tests;

use std::io::IoSlice;

use barnabas_bugs::invariant;

pub use self::block::Bounds;
pub(crate) use self::block::Extent;
use self::block::{BlockWriter, Header};
pub use self::files::{JournalFile, JournalFiles};
pub use self::replay::Replayed;
use crate::directory::TopicPartition;
use crate::disk::{DiskError, read_full};
use crate::segment::Segment;

/// A block takes no further entries beyond this size, which bounds the journal's memory.
const BLOCK_BYTES_MAX: u64 = 4 << 20;

/// What a log has to add to the journal. See [`Log::sync_plan`](crate::Log::sync_plan).
#[derive(Debug)]
pub struct JournalEntry {
    pub(crate) bounds: Bounds,
    pub(crate) extent: Extent,
    /// Has the records of `extent`.
    pub(crate) segment: std::sync::Arc<Segment>,
}

/// Writes blocks of entries to one file at a time.
#[derive(Debug)]
pub struct Journal {
    /// The header of the next block.
    next: Header,
    file: Option<JournalFile>,
    /// Where the next block goes. No block that was synced is rewritten while it is needed.
    position: u64,
    block: BlockWriter,
}

/// Whether the journal has room for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Room {
    /// The entry fits in the current block.
    Now,
    /// Ask again after the current block was written.
    NextBlock,
    /// The entry needs another file.
    NextFile,
}

impl Journal {
    /// A journal without room, until [`Journal::switch`] gives it a file.
    #[must_use]
    pub fn new(files: &JournalFiles) -> Self {
        let next = Header { generation: files.generation, sequence: 1, needed_from: 1 };
        Self { next, file: None, position: 0, block: BlockWriter::default() }
    }

    /// Continues at the start of `file`, whose blocks must no longer be needed. Returns the
    /// previous file, and the argument for [`JournalFiles::store_bounds`] that frees it.
    pub fn switch(&mut self, file: JournalFile) -> Option<(JournalFile, u64)> {
        invariant!(self.block.is_empty(), "the journal changes its file within a block");
        self.position = 0;
        self.file.replace(file).map(|previous| (previous, self.next.sequence))
    }

    /// The bytes that were written to the current file.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.position
    }

    /// The size of the current file, or 0 without one.
    #[must_use]
    pub fn file_bytes(&self) -> u64 {
        self.file.as_ref().map_or(0, |file| file.size)
    }

    /// Whether [`Journal::add`] may be called for this entry.
    #[must_use]
    pub fn room_for(&self, partition: &TopicPartition, entry: &JournalEntry) -> Room {
        let left = self.file_bytes() - self.position;
        if self.block.size_with(partition, entry.extent) <= left.min(BLOCK_BYTES_MAX) {
            Room::Now
        } else if self.block.is_empty() {
            Room::NextFile
        } else {
            Room::NextBlock
        }
    }

    /// Copies an entry and its records into the current block.
    ///
    /// # Errors
    ///
    /// Fails if the records cannot be read, as after a truncation. Nothing is added.
    pub fn add(
        &mut self,
        partition: &TopicPartition,
        entry: &JournalEntry,
    ) -> Result<(), DiskError> {
        self.block.push(partition, entry.bounds, entry.extent, |records| {
            if records.is_empty() {
                return Ok(());
            }
            let file = entry.segment.file()?;
            if read_full(file.as_ref(), records, entry.extent.position.into())? < records.len() {
                return Err(DiskError::new(
                    "read",
                    file.path(),
                    std::io::ErrorKind::NotFound.into(),
                ));
            }
            Ok(())
        })
    }

    /// Writes the current block, which is durable after [`Journal::sync`].
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The entries are dropped.
    pub fn write(&mut self) -> Result<(), DiskError> {
        let block = self.block.finish(self.next);
        let end = self.position + block.len() as u64;
        let Some(file) = self.file.as_ref().filter(|file| end <= file.size) else {
            invariant!(false, "a block exceeds the journal's file");
            return Err(DiskError::new(
                "write",
                "journal".as_ref(),
                std::io::ErrorKind::StorageFull.into(),
            ));
        };
        file.file.write_at(&[IoSlice::new(block)], self.position)?;
        (self.position, self.next.sequence) = (end, self.next.sequence + 1);
        Ok(())
    }

    /// Makes the written blocks durable.
    ///
    /// # Errors
    ///
    /// After a failure, the journal must not be used again.
    pub fn sync(&self) -> Result<(), DiskError> {
        self.file.as_ref().map_or(Ok(()), |file| file.file.sync())
    }

    /// Records that [`JournalFiles::store_bounds`] succeeded.
    pub fn set_needed_from(&mut self, sequence: u64) {
        self.next.needed_from = sequence;
    }
}
