//! Finds the abort markers of transactions that continue beyond a remote segment.

use std::sync::Arc;

use barnabas_partitions::{Reader, Replica};
use barnabas_storage::AbortedTxn;
use barnabas_tiered_storage::ClusterBucket;

use crate::cache::Cached;
use crate::error::LoadError;
use crate::history::History;
use crate::index::SegmentIndex;

/// The transactions that start below `until` and have their marker at or above `segment_end`.
/// `until` must not exceed the last stable offset, so that all those markers exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OpenTransactions {
    pub(crate) segment_end: i64,
    pub(crate) until: i64,
}

impl OpenTransactions {
    /// The aborted ones. Reads later remote indexes until none is open, then the local log's.
    pub(crate) async fn aborted(
        self,
        bucket: &ClusterBucket,
        replica: &Arc<Replica>,
        mut history: Arc<History>,
        reader: &Reader,
    ) -> Result<Vec<AbortedTxn>, LoadError> {
        let Self { segment_end: mut next, until } = self;
        let mut aborted = Vec::new();
        loop {
            if next >= replica.log.local_start_offset() {
                let search = move |it: &Replica| Ok(it.log.aborted_transactions(next, until)?);
                let local = replica.search(reader, search).await?;
                // Local retention may have deleted markers during the search.
                if next >= replica.log.local_start_offset() {
                    aborted.extend(local);
                    return Ok(aborted);
                }
            }
            if history.predates(next) {
                history = Arc::new(History::load(bucket, replica, Some(&history)).await?);
            }
            let segment = history.segment_at(next)?;
            let index = SegmentIndex::new(bucket.index(segment).await?);
            aborted.extend(overlapping(&index.aborted, next, until));
            if !index.has_open_transaction_below(until) {
                return Ok(aborted);
            }
            next = segment.end_offset;
        }
    }
}

impl Cached for Vec<AbortedTxn> {
    fn weight(&self) -> u64 {
        size_of_val(self.as_slice()) as u64
    }
}

/// The transactions that end at or above `from` and start below `until`.
pub(crate) fn overlapping(aborted: &[AbortedTxn], from: i64, until: i64) -> Vec<AbortedTxn> {
    let overlaps = |txn: &&AbortedTxn| txn.last_offset >= from && txn.first_offset < until;
    aborted.iter().filter(overlaps).copied().collect()
}
