//! The description of a run of batches that is stored outside its log.

mod codec;

use std::ops::Range;

pub use self::codec::SliceIndexError;
use crate::config::LogConfig;
use crate::epoch::EpochEntry;
use crate::index::AbortedTxn;
use crate::producer::ProducerEntry;

/// Everything needed to search a slice of a log, and to continue the log after it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SliceIndex {
    /// First offset. The first batch may start earlier or, after compaction, later.
    pub base_offset: i64,
    /// Exclusive end offset.
    pub end_offset: i64,
    /// Bytes of all batches; 0 if compaction removed them all.
    pub size: u64,
    /// The sparse offset and time index. The chunks cover all bytes, in order.
    pub chunks: Vec<SliceChunk>,
    /// The transactions whose abort marker is in the slice, in the order of the markers.
    pub aborted: Vec<AbortedTxn>,
    /// The leader epochs from the log start offset to `end_offset`.
    pub epochs: Vec<EpochEntry>,
    /// The producer state at `end_offset`.
    pub producers: Vec<ProducerEntry>,
}

/// Consecutive whole batches of a slice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SliceChunk {
    /// Base offset of the first batch.
    pub offset: i64,
    /// Byte position of the first batch in the slice.
    pub position: u64,
    /// Largest timestamp of the batches, in milliseconds; -1 if there is none.
    pub max_timestamp: i64,
}

impl SliceIndex {
    /// A slice without records or state that ends at `offset`.
    #[must_use]
    pub fn empty_at(offset: i64) -> Self {
        Self { base_offset: offset, end_offset: offset, ..Self::default() }
    }

    /// Largest timestamp, in milliseconds; -1 if there is none.
    #[must_use]
    pub fn max_timestamp(&self) -> i64 {
        self.chunks.iter().map(|chunk| chunk.max_timestamp).max().unwrap_or(-1)
    }

    /// The epochs of the slice's own offsets. None starts below `base_offset`.
    #[must_use]
    pub fn own_epochs(&self) -> Vec<EpochEntry> {
        let above = self.epochs.partition_point(|entry| entry.start_offset <= self.base_offset);
        let clamp = |entry: &EpochEntry| EpochEntry {
            epoch: entry.epoch,
            start_offset: entry.start_offset.max(self.base_offset),
        };
        self.epochs[above.saturating_sub(1)..].iter().map(clamp).collect()
    }

    /// Number of the chunk at which a scan for `offset` starts.
    #[must_use]
    pub fn chunk_of(&self, offset: i64) -> usize {
        self.chunks.partition_point(|chunk| chunk.offset <= offset).saturating_sub(1)
    }

    /// The byte range of a chunk; empty if there is no such chunk.
    #[must_use]
    pub fn chunk_bytes(&self, number: usize) -> Range<u64> {
        let position = |at: usize| self.chunks.get(at).map_or(self.size, |chunk| chunk.position);
        position(number)..position(number.saturating_add(1))
    }

    /// The offset of the first chunk that retention keeps, if `later_bytes` follow the slice.
    #[must_use]
    pub fn retained_start(&self, config: &LogConfig, later_bytes: u64, now_ms: i64) -> i64 {
        let kept = self.chunks.iter().enumerate().find(|(number, chunk)| {
            let left = self.size.saturating_sub(self.chunk_bytes(*number).end) + later_bytes;
            config.retains(chunk.max_timestamp, left, now_ms)
        });
        match kept {
            Some((1.., chunk)) => chunk.offset,
            None if !self.chunks.is_empty() => self.end_offset,
            _ => self.base_offset,
        }
    }

    /// First offsets of the transactions that are open at `end_offset`.
    pub fn open_transactions(&self) -> impl Iterator<Item = i64> {
        self.producers.iter().filter_map(|producer| producer.txn_first_offset)
    }
}
