//! Lookups by timestamp. They download single index entries and bypass the disk cache.

use std::cmp::Reverse;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use barnabas_partitions::{Replica, TimeQuery};
use barnabas_records::scan::scan;
use barnabas_records::{BatchError, Batches};
use barnabas_storage::TimestampOffset;
use barnabas_tiering::RemoteSegment;
use bytes::Bytes;

use crate::cache::loaded;
use crate::chunk;
use crate::downloads::Ticket;
use crate::error::LoadError;
use crate::index::Span;
use crate::sources::Lookup;

/// A lookup and its best match so far.
struct Search {
    query: TimeQuery,
    offsets: Range<i64>,
    best: Option<TimestampOffset>,
}

impl Search {
    /// The order of matches, best first. A run of records ranks no better than its first offset
    /// with its largest timestamp.
    fn rank(&self, offset: i64, timestamp: i64) -> (Reverse<i64>, i64) {
        (Reverse(if self.query == TimeQuery::Max { timestamp } else { 0 }), offset)
    }

    /// Whether records with these offsets and this largest timestamp may have a better match.
    fn may_improve(&self, offsets: &Range<i64>, timestamp: i64) -> bool {
        let least = if let TimeQuery::AtLeast(least) = self.query { least } else { 0 };
        let rank = self.rank(offsets.start, timestamp);
        timestamp >= least
            && offsets.start.max(self.offsets.start) < offsets.end.min(self.offsets.end)
            && self.best.is_none_or(|best| rank < self.rank(best.offset, best.timestamp))
    }

    fn scan(mut self, bytes: Bytes) -> Result<Self, BatchError> {
        for batch in Batches::new(bytes) {
            let batch = batch?;
            let (header, leader_epoch) = (&batch.header, batch.header.partition_leader_epoch);
            let offsets = header.base_offset..header.next_offset();
            if header.records_count == 0 || !self.may_improve(&offsets, header.max_timestamp) {
                continue;
            }
            scan(header, &batch.payload(), |record| {
                let offset = header.base_offset.saturating_add(i64::from(record.offset_delta));
                let timestamp = header.record_timestamp(record.timestamp_delta);
                if self.may_improve(&(offset..offset.saturating_add(1)), timestamp) {
                    self.best = Some(TimestampOffset { timestamp, offset, leader_epoch });
                }
                ControlFlow::Continue(())
            })?;
        }
        Ok(self)
    }
}

impl Lookup<'_> {
    /// See `RemoteLog::search`.
    pub(crate) async fn search(
        self,
        offsets: Range<i64>,
        query: TimeQuery,
    ) -> Result<Option<TimestampOffset>, Arc<str>> {
        let failed = |error: LoadError| Arc::<str>::from(error.to_string());
        let history = loaded(|| self.history(offsets.end - 1)).await?;
        // Retention may have advanced during the download.
        let mut next = offsets.start.max(self.replica.log.start_offset());
        let mut search = Search { query, offsets: next..offsets.end, best: None };
        let mut segments = Vec::new();
        while next < offsets.end {
            let segment = history.segment_at(next).map_err(failed)?;
            next = segment.end_offset;
            segments.push(segment);
        }
        segments.sort_by_key(|it| search.rank(it.base_offset, it.max_timestamp_ms));
        for segment in segments {
            let covered = segment.base_offset..segment.end_offset;
            if !search.may_improve(&covered, segment.max_timestamp_ms) {
                continue;
            }
            let index = loaded(|| self.index(segment)).await?;
            let mut spans: Vec<&Span> = index.entries.iter().collect();
            spans.sort_by_key(|it| search.rank(it.offsets.start, it.max_timestamp));
            for span in spans {
                if search.may_improve(&span.offsets, span.max_timestamp) {
                    let ticket = loaded(|| self.sources.downloads.enqueue(self.reader)).await?;
                    search = self.scan(segment, span, &ticket, search).await.map_err(failed)?;
                }
            }
        }
        Ok(search.best)
    }

    async fn scan(
        self,
        segment: &RemoteSegment,
        span: &Span,
        ticket: &Ticket,
        search: Search,
    ) -> Result<Search, LoadError> {
        let permits = ticket.admit(span.size()).await?;
        let bytes = self.sources.bucket.read_range(segment, span.bytes.clone()).await?;
        let (key, span) = (segment.log_key(), span.clone());
        let job = move |_: &Replica| {
            let _permits = permits;
            Ok(chunk::verify(&key, &span, &bytes).and_then(|_| {
                let scanned = search.scan(bytes);
                scanned.map_err(|error| LoadError::Corrupt { key, reason: error.to_string() })
            }))
        };
        let found = self.replica.search(self.reader, job).await?;
        found.inspect_err(|_| self.sources.bucket.add_corrupt(segment))
    }
}
