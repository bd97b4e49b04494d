//! Fetches by offset, with readahead.

use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_partitions::RemoteMiss;
use barnabas_storage::{ReadRequest, ReadResult};

use crate::aborted::{OpenTransactions, overlapping};
use crate::chunk::Selection;
use crate::history::History;
use crate::index::CHUNK_BYTES;
use crate::sources::Lookup;

/// Chunks that are read ahead after a seek, and once a reader has reached one of those.
const READAHEAD_FIRST: usize = 2;
const READAHEAD_MAX: usize = 8;
/// After a seek, a read of at most this fraction of a chunk starts no readahead.
const PEEK_SHARE: u64 = 8;

impl Lookup<'_> {
    /// See `RemoteLog::read`. The result is within one chunk.
    pub(crate) fn read(self, request: &ReadRequest) -> Result<Option<ReadResult>, RemoteMiss> {
        let mut offset = request.offset;
        // Repeats only to skip a gap that compaction left.
        while offset < request.upper {
            let history = self.history(offset)?;
            let segment = history.segment_at(offset)?;
            let index = self.index(segment)?;
            let Some(span) = index.chunks_from(offset).first() else {
                offset = segment.end_offset;
                continue;
            };
            // Both downloads start before either miss is returned.
            let chunk = self.sources.chunks.get(segment, span, self.reader);
            let until = segment.end_offset.min(request.upper);
            let open = OpenTransactions { segment_end: segment.end_offset, until };
            let later_aborts = if request.aborted && index.has_open_transaction_below(until) {
                self.later_aborts(&history, open)?
            } else {
                Arc::default()
            };
            let chunk = chunk?;
            let aborted = request.aborted.then(Vec::new);
            let mut found = ReadResult { range: None, aborted, is_final: true };
            let (range, next) = match chunk.select(request) {
                Selection::Batches(range, next) => (range, next),
                Selection::TooLarge => return Ok(Some(found)),
                Selection::Nothing => {
                    offset = span.offsets.end;
                    continue;
                }
            };
            if let Some(aborted) = &mut found.aborted
                && !is_seeded(Bug::HideRemoteAborts)
            {
                aborted.extend(overlapping(&index.aborted, offset, next));
                aborted.extend(overlapping(&later_aborts, offset, next));
            }
            if chunk.is_prefetched {
                self.read_ahead(&history, span.offsets.end, request.upper, READAHEAD_MAX);
            } else if range.len() as u64 > span.size() / PEEK_SHARE || next == span.offsets.end {
                self.read_ahead(&history, span.offsets.end, request.upper, READAHEAD_FIRST);
            }
            return Ok(Some(ReadResult { range: Some(range), ..found }));
        }
        Ok(None)
    }

    /// Requests up to `count` chunks from `offset` on, or else the indexes of their segments.
    fn read_ahead(self, history: &History, mut offset: i64, upper: i64, mut count: usize) {
        while count > 0 && offset < upper && self.sources.downloads.has_free_turn(self.reader) {
            let Ok(segment) = history.segment_at(offset) else { return };
            let index = self.index(segment);
            match index.as_ref().ok().and_then(|index| index.chunks_from(offset).first()) {
                Some(span) if self.sources.chunks.prefetch(segment, span, self.reader) => {
                    (offset, count) = (span.offsets.end, count - 1);
                }
                Some(_) => return,
                None => {
                    let skipped = segment.log_bytes.div_ceil(CHUNK_BYTES).max(1) as usize;
                    (offset, count) = (segment.end_offset, count.saturating_sub(skipped));
                }
            }
        }
    }
}
