//! `.timeindex`: timestamp → offset (`TimeIndex`).

use super::entries::IndexError;
use super::sorted::{Entry, SortedIndex};
use crate::disk::PartitionDir;

/// Bytes of an entry: timestamp, relative offset.
const ENTRY_SIZE: usize = 12;

/// The largest timestamp so far and the last offset of the batch that holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeEntry {
    pub(crate) timestamp: i64,
    pub(crate) offset: i64,
}

pub(crate) type TimeIndex = SortedIndex<TimeEntry, ENTRY_SIZE>;

impl TimeIndex {
    /// One slot is kept for the entry that a roll adds.
    pub(crate) fn is_full(&self, bytes_max: u32) -> bool {
        self.entries.len() + 1 >= u64::from(bytes_max) / ENTRY_SIZE as u64
    }

    /// The last entry with a timestamp below `timestamp`: every record up to and including its
    /// offset is older than `timestamp`.
    pub(crate) fn below(
        &mut self,
        partition_dir: &PartitionDir,
        timestamp: i64,
    ) -> Result<Option<TimeEntry>, IndexError> {
        self.floor(partition_dir, |entry| entry.timestamp < timestamp)
    }
}

impl Entry<ENTRY_SIZE> for TimeEntry {
    fn decode(base: i64, bytes: &[u8; ENTRY_SIZE]) -> Self {
        let [t0, t1, t2, t3, t4, t5, t6, t7, o0, o1, o2, o3] = *bytes;
        Self {
            timestamp: i64::from_be_bytes([t0, t1, t2, t3, t4, t5, t6, t7]),
            offset: base.saturating_add(i64::from(i32::from_be_bytes([o0, o1, o2, o3]))),
        }
    }

    fn encode(self, base: i64) -> Option<[u8; ENTRY_SIZE]> {
        let relative = i32::try_from(self.offset - base).ok().filter(|_| self.timestamp >= 0)?;
        let mut bytes = [0; ENTRY_SIZE];
        bytes[..8].copy_from_slice(&self.timestamp.to_be_bytes());
        bytes[8..].copy_from_slice(&relative.to_be_bytes());
        Some(bytes)
    }

    fn offset(self) -> i64 {
        self.offset
    }

    fn follows(self, last: Self) -> bool {
        self.timestamp > last.timestamp && self.offset >= last.offset
    }
}
