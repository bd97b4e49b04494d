//! The part of a remote segment's index that reads need.

use std::ops::Range;

use barnabas_storage::{AbortedTxn, SliceIndex};

use crate::cache::Cached;

/// The size up to which index entries are joined into one download.
pub(crate) const CHUNK_BYTES: u64 = 4 << 20;

/// A run of whole batches in a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) offsets: Range<i64>,
    pub(crate) bytes: Range<u64>,
    pub(crate) max_timestamp: i64,
}

impl Span {
    pub(crate) fn size(&self) -> u64 {
        self.bytes.end - self.bytes.start
    }
}

#[derive(Debug)]
pub(crate) struct SegmentIndex {
    /// The units of timestamp searches.
    pub(crate) entries: Vec<Span>,
    /// The units of fetches.
    chunks: Vec<Span>,
    /// The transactions whose abort marker is in the segment.
    pub(crate) aborted: Vec<AbortedTxn>,
    /// The first offset of the oldest transaction that is open at the segment's end.
    first_open: Option<i64>,
}

impl SegmentIndex {
    pub(crate) fn new(index: SliceIndex) -> Self {
        let spans = index.chunks.iter().enumerate().map(|(number, entry)| {
            let end = index.chunks.get(number + 1).map_or(index.end_offset, |next| next.offset);
            let bytes = index.chunk_bytes(number);
            Span { offsets: entry.offset..end, bytes, max_timestamp: entry.max_timestamp }
        });
        let entries: Vec<_> = spans.collect();
        let first_open = index.open_transactions().min();
        Self { chunks: join(&entries), entries, aborted: index.aborted, first_open }
    }

    /// The chunks that end above `offset`.
    pub(crate) fn chunks_from(&self, offset: i64) -> &[Span] {
        &self.chunks[self.chunks.partition_point(|chunk| chunk.offsets.end <= offset)..]
    }

    /// Whether a transaction that starts below `offset` has its marker after the segment.
    pub(crate) fn has_open_transaction_below(&self, offset: i64) -> bool {
        self.first_open.is_some_and(|first| first < offset)
    }
}

impl Cached for SegmentIndex {
    fn weight(&self) -> u64 {
        let spans = (self.entries.len() + self.chunks.len()) * size_of::<Span>();
        (spans + size_of_val(self.aborted.as_slice())) as u64
    }
}

fn join(entries: &[Span]) -> Vec<Span> {
    let mut chunks: Vec<Span> = Vec::new();
    for entry in entries {
        match chunks.last_mut().filter(|last| last.size() + entry.size() <= CHUNK_BYTES) {
            Some(last) => {
                (last.offsets.end, last.bytes.end) = (entry.offsets.end, entry.bytes.end);
                last.max_timestamp = last.max_timestamp.max(entry.max_timestamp);
            }
            None => chunks.push(entry.clone()),
        }
    }
    chunks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joins_entries_up_to_chunk_size() {
        let span = |(from, to): (u8, u8)| Span {
            offsets: from.into()..to.into(),
            bytes: u64::from(from) << 20..u64::from(to) << 20,
            max_timestamp: to.into(),
        };
        let entries = [(0, 1), (1, 4), (4, 5), (5, 20), (20, 21)].map(span);
        assert_eq!(join(&entries), [(0, 4), (4, 5), (5, 20), (20, 21)].map(span));
    }
}
