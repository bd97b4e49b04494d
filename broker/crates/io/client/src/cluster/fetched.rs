//! Decodes the batches of one partition in a Fetch response.

use barnabas_records::{BatchError, Batches, Codec, Record, RecordBatch};
use barnabas_wire::Records;
use barnabas_wire::api::fetch::PartitionData;
use bytes::Bytes;

use super::aborted::AbortedFilter;

/// Verifies and decompresses fetched batches, one at a time.
#[derive(Debug)]
pub struct FetchedBatches {
    batches: Batches,
    aborted: AbortedFilter,
    max_batch_bytes: usize,
}

impl FetchedBatches {
    /// `max_batch_bytes` limits the size of a decompressed batch.
    #[must_use]
    pub fn new(data: PartitionData, max_batch_bytes: usize) -> Self {
        let aborted = AbortedFilter::new(data.aborted_transactions.unwrap_or_default());
        let records = data.records.as_ref().and_then(Records::bytes).cloned();
        Self { batches: Batches::new(records.unwrap_or_default()), aborted, max_batch_bytes }
    }

    fn decode(&mut self, batch: RecordBatch) -> Result<FetchedBatch, BatchError> {
        let codec = batch.header.codec()?;
        let mut payload = None;
        if !self.aborted.hides(&batch.header) {
            batch.verify()?;
            payload = Some(batch.decompress(self.max_batch_bytes)?);
        }
        Ok(FetchedBatch { codec, batch, payload })
    }
}

impl Iterator for FetchedBatches {
    type Item = Result<FetchedBatch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.batches.next()?.and_then(|batch| self.decode(batch)))
    }
}

/// A decompressed batch. It may start before the fetch offset.
#[derive(Debug)]
pub struct FetchedBatch {
    /// The compression of the batch in the log.
    pub codec: Codec,
    batch: RecordBatch,
    payload: Option<Bytes>,
}

impl FetchedBatch {
    /// The records. Control batches and aborted batches yield none.
    pub fn records(&self) -> impl Iterator<Item = Result<Record<'_>, BatchError>> + Send {
        self.payload.as_ref().map(|payload| self.batch.records(payload)).into_iter().flatten()
    }

    /// The offset after this batch.
    #[must_use]
    pub fn next_offset(&self) -> i64 {
        self.batch.header.next_offset()
    }
}
