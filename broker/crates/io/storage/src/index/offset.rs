//! `.index`: offset → position in the segment (`OffsetIndex`).

use super::entries::IndexError;
use super::sorted::{Entry, SortedIndex};
use crate::disk::PartitionDir;

/// Bytes of an entry: relative offset, position.
const ENTRY_SIZE: usize = 8;

/// The last offset of a batch and where that batch starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    pub(crate) offset: i64,
    pub(crate) position: u32,
}

pub(crate) type OffsetIndex = SortedIndex<OffsetEntry, ENTRY_SIZE>;

impl OffsetIndex {
    pub(crate) fn is_full(&self, bytes_max: u32) -> bool {
        self.entries.len() >= u64::from(bytes_max) / ENTRY_SIZE as u64
    }

    /// Where to start a scan for `offset`: at or before the batch that holds it.
    pub(crate) fn at_or_below(
        &mut self,
        partition_dir: &PartitionDir,
        offset: i64,
    ) -> Result<Option<OffsetEntry>, IndexError> {
        self.floor(partition_dir, |entry| entry.offset <= offset)
    }

    /// The position of the last indexed batch that starts below `position`.
    pub(crate) fn position_below(
        &mut self,
        partition_dir: &PartitionDir,
        position: u64,
    ) -> Result<Option<u64>, IndexError> {
        let below = self.floor(partition_dir, |entry| u64::from(entry.position) < position)?;
        Ok(below.map(|entry| entry.position.into()).filter(|below| *below < position))
    }

    /// An offset above those of all batches that start below `position`, if one is indexed.
    pub(crate) fn offset_above(
        &mut self,
        partition_dir: &PartitionDir,
        position: u64,
    ) -> Result<Option<i64>, IndexError> {
        let below = self.numbered_floor(partition_dir, |it| u64::from(it.position) < position)?;
        let page = self.entries.page(partition_dir, below.map_or(0, |(number, _)| number + 1))?;
        let next = page.first().map(|entry| OffsetEntry::decode(self.entries.base(), entry));
        Ok(next.filter(|next| u64::from(next.position) >= position).map(|next| next.offset))
    }
}

impl Entry<ENTRY_SIZE> for OffsetEntry {
    fn decode(base: i64, bytes: &[u8; ENTRY_SIZE]) -> Self {
        let [a, b, c, d, e, f, g, h] = *bytes;
        Self {
            offset: base.saturating_add(i64::from(i32::from_be_bytes([a, b, c, d]))),
            position: u32::from_be_bytes([e, f, g, h]),
        }
    }

    fn encode(self, base: i64) -> Option<[u8; ENTRY_SIZE]> {
        let relative = i32::try_from(self.offset - base).ok()?;
        let mut bytes = [0; ENTRY_SIZE];
        bytes[..4].copy_from_slice(&relative.to_be_bytes());
        bytes[4..].copy_from_slice(&self.position.to_be_bytes());
        Some(bytes)
    }

    fn offset(self) -> i64 {
        self.offset
    }

    fn follows(self, last: Self) -> bool {
        self.offset > last.offset && self.position > last.position
    }
}
