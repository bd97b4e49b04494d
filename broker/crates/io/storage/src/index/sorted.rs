//! The sorted index shared by the offset and time indexes.

use std::marker::PhantomData;

use super::entries::{Entries, IndexError};
use crate::disk::PartitionDir;
use crate::file_names::Suffix;

/// An entry of `N` bytes. It holds an offset relative to the base offset of its segment.
pub(crate) trait Entry<const N: usize>: Copy {
    fn decode(base: i64, bytes: &[u8; N]) -> Self;

    /// Returns `None` if the entry is not representable.
    fn encode(self, base: i64) -> Option<[u8; N]>;

    /// The last offset of the batch that it refers to.
    fn offset(self) -> i64;

    /// Whether this entry may follow `last`.
    fn follows(self, last: Self) -> bool;
}

#[derive(Debug)]
pub(crate) struct SortedIndex<E, const N: usize> {
    pub(crate) entries: Entries<N>,
    entry: PhantomData<E>,
}

impl<E: Entry<N>, const N: usize> SortedIndex<E, N> {
    pub(crate) fn new(base: i64, suffix: Suffix) -> Self {
        Self { entries: Entries::new(base, suffix), entry: PhantomData }
    }

    /// Loads and sanity-checks the index.
    pub(crate) fn load(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        self.entries.load(partition_dir)?;
        let Some(last) = self.last() else { return Ok(()) };
        let first = self
            .entries
            .page(partition_dir, 0)?
            .first()
            .map(|entry| E::decode(self.entries.base(), entry));
        let ordered = self.entries.len() == 1 || first.is_some_and(|first| last.follows(first));
        // A preallocated tail of zeros also fails here.
        if last.offset() < self.entries.base() || !ordered {
            return Err(self.entries.corrupt());
        }
        Ok(())
    }

    /// Loads the index if necessary. After a failure it stays unloaded, so that a caller that can
    /// rebuild it repeats the check.
    pub(crate) fn try_load(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        if self.entries.is_loaded() {
            return Ok(());
        }
        self.load(partition_dir).inspect_err(|_| self.entries.unload())
    }

    /// Bytes of all entries.
    pub(crate) fn size(&self) -> u64 {
        self.entries.len() * N as u64
    }

    pub(crate) fn last(&self) -> Option<E> {
        self.entries.last().map(|entry| E::decode(self.entries.base(), entry))
    }

    /// Appends an entry. Ignores out-of-order entries.
    pub(crate) fn push(
        &mut self,
        partition_dir: &PartitionDir,
        entry: E,
    ) -> Result<(), IndexError> {
        if self.last().is_none() {
            self.entries.load(partition_dir)?;
        }
        if self.last().is_some_and(|last| !entry.follows(last)) {
            return Ok(());
        }
        entry
            .encode(self.entries.base())
            .map_or(Ok(()), |bytes| self.entries.push(partition_dir, bytes))
    }

    /// The last entry that satisfies `fits`, which must hold for a prefix of the index.
    pub(super) fn floor(
        &mut self,
        partition_dir: &PartitionDir,
        fits: impl Fn(E) -> bool,
    ) -> Result<Option<E>, IndexError> {
        Ok(self.numbered_floor(partition_dir, fits)?.map(|(_, entry)| entry))
    }

    /// Drops entries of batches that end at or above `offset`.
    pub(crate) fn truncate_to(
        &mut self,
        partition_dir: &PartitionDir,
        offset: i64,
    ) -> Result<(), IndexError> {
        let found = self.numbered_floor(partition_dir, |entry| entry.offset() < offset)?;
        self.entries.truncate(partition_dir, found.map_or(0, |(number, _)| number + 1))
    }

    /// Truncates at the first entry that is out of order or at or above `offset`. Used in recovery.
    pub(crate) fn keep_below(
        &mut self,
        partition_dir: &PartitionDir,
        offset: i64,
    ) -> Result<(), IndexError> {
        let base = self.entries.base();
        let mut last: Option<E> = None;
        self.entries.keep_while(partition_dir, |entry| {
            let entry = E::decode(base, entry);
            let grows = last.is_none_or(|last| entry.follows(last));
            last = Some(entry);
            grows && (base..offset).contains(&entry.offset())
        })
    }

    pub(super) fn numbered_floor(
        &mut self,
        partition_dir: &PartitionDir,
        fits: impl Fn(E) -> bool,
    ) -> Result<Option<(u64, E)>, IndexError> {
        if !self.entries.is_loaded() {
            self.load(partition_dir)?;
        }
        let base = self.entries.base();
        let found = self.entries.floor(partition_dir, |entry| fits(E::decode(base, entry)))?;
        Ok(found.map(|(number, entry)| (number, E::decode(base, &entry))))
    }
}
