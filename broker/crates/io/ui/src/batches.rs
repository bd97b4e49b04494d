//! Passes the records of fetched batches to a visitor, in steps of bounded work. No I/O.

use std::ops::Range;

use barnabas_client::cluster::AbortedFilter;
use barnabas_records::{BatchError, Record, RecordBatch};
use bytes::{Buf, Bytes};
use serde::Serialize;

use crate::decoding::{Decoder, MissingSchema};

pub(crate) const TOO_LARGE: &str = "The batch is too large: use barnabas consume.";
/// A step starts no further batch after this many decompressed bytes.
const STEP_BYTES: usize = 2 << 20;
/// A step ends, even within a batch, after building this many bytes of decoded trees.
const STEP_DECODED_BYTES: usize = 64 << 20;
/// Reading ends after this many skipped ranges.
const SKIPPED_MAX: usize = 100;

/// Why a `read_committed` consumer does not receive a transactional record.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) enum Uncommitted {
    Aborted,
    /// At or after the last stable offset, so the outcome is unknown.
    Pending,
}

/// What the records of a batch have in common.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BatchContext {
    pub partition: i32,
    pub transaction: Option<Uncommitted>,
}

/// Collects the result of a read.
pub(crate) trait Visitor: Default + Send + Sync + 'static {
    /// Whether more records of the partition are needed.
    fn wants(&self, partition: i32) -> bool;

    /// Must have no effect if it fails, because the record is then visited again.
    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema>;
}

/// The unread offsets of a partition.
#[derive(Debug, Default)]
pub(crate) struct Span {
    pub partition: i32,
    pub offsets: Range<i64>,
    /// Fetched batches that have not been visited.
    pub fetched: Bytes,
    /// The aborted transactions in `fetched`, or `None` after a `read_uncommitted` fetch.
    pub aborted: Option<AbortedFilter>,
    /// Counts fetches and batches. The span with the fewest turns is fetched first.
    pub turns: usize,
}

impl Span {
    pub(crate) fn new(partition: i32, offsets: Range<i64>) -> Self {
        Self { partition, offsets, ..Self::default() }
    }
}

/// Offsets that a retry cannot read either.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Skipped {
    partition: i32,
    offsets: Range<i64>,
    pub reason: String,
}

/// The state of a read.
#[derive(Default)]
pub(crate) struct Traversal<V> {
    pub visitor: V,
    pub decoder: Decoder,
    pub spans: Vec<Span>,
    pub skipped: Vec<Skipped>,
    /// The decompressed size of the visited batches.
    pub bytes: usize,
}

impl<V: Visitor> Traversal<V> {
    pub(crate) fn wants(&self, span: &Span) -> bool {
        !span.offsets.is_empty()
            && self.skipped.len() < SKIPPED_MAX
            && self.visitor.wants(span.partition)
    }

    pub(crate) fn has_fetched(&self) -> bool {
        self.spans.iter().any(|span| !span.fetched.is_empty() && self.wants(span))
    }

    /// Advances the span at `index` to the offset `next`, and reports the gap.
    pub(crate) fn skip(&mut self, index: usize, next: i64, reason: &str) {
        let span = &mut self.spans[index];
        let (partition, offsets) = (span.partition, span.offsets.start..next.min(span.offsets.end));
        if !offsets.is_empty() {
            span.offsets.start = offsets.end;
            self.skipped.push(Skipped { partition, offsets, reason: reason.to_owned() });
        }
    }

    /// Visits some of the fetched records.
    pub(crate) fn step(&mut self, batch_bytes_max: usize) -> Result<(), MissingSchema> {
        let bytes_max = self.bytes + STEP_BYTES;
        self.decoder.decoded_bytes = 0;
        for index in 0..self.spans.len() {
            while !self.spans[index].fetched.is_empty() && self.wants(&self.spans[index]) {
                if self.bytes >= bytes_max || self.decoder.decoded_bytes >= STEP_DECODED_BYTES {
                    return Ok(());
                }
                match RecordBatch::parse(&self.spans[index].fetched) {
                    Ok(batch) => self.read_batch(index, &batch, batch_bytes_max)?,
                    Err(BatchError::Truncated) => self.spans[index].fetched = Bytes::new(),
                    Err(error) => self.skip(index, i64::MAX, &reason(error)),
                }
            }
        }
        Ok(())
    }

    /// Leaves the batch in its span if records remain to be visited.
    fn read_batch(
        &mut self,
        index: usize,
        batch: &RecordBatch,
        bytes_max: usize,
    ) -> Result<(), MissingSchema> {
        let next = batch.header.next_offset();
        self.spans[index].turns += 1;
        let transaction = match &mut self.spans[index].aborted {
            Some(aborted) => aborted.hides(&batch.header).then_some(Uncommitted::Aborted),
            None => batch.header.is_transactional().then_some(Uncommitted::Pending),
        };
        let payload = batch.verify().and_then(|()| batch.decompress(bytes_max));
        self.bytes += payload.as_ref().map_or(STEP_BYTES, Bytes::len);
        let mut failure = payload.as_ref().err().copied();
        if let Ok(payload) = &payload
            && !batch.header.is_control()
        {
            let Span { partition, offsets, .. } = &mut self.spans[index];
            for record in batch.records(payload) {
                let Ok(record) = record.inspect_err(|error| failure = Some(*error)) else { break };
                if !offsets.contains(&record.offset) {
                    continue;
                }
                if !self.visitor.wants(*partition)
                    || self.decoder.decoded_bytes >= STEP_DECODED_BYTES
                {
                    return Ok(());
                }
                let context = BatchContext { partition: *partition, transaction };
                self.visitor.visit(context, &record, &mut self.decoder)?;
                offsets.start = record.offset + 1;
            }
        }
        if let Some(error) = failure {
            self.skip(index, next, &reason(error));
        }
        let span = &mut self.spans[index];
        span.offsets.start = span.offsets.start.max(next.min(span.offsets.end));
        span.fetched.advance(batch.header.size());
        Ok(())
    }
}

fn reason(error: BatchError) -> String {
    match error {
        BatchError::TooLarge => TOO_LARGE.to_owned(),
        _ => format!("The batch is invalid: {error}."),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions};

    use super::*;

    impl Visitor for Vec<i64> {
        fn wants(&self, _: i32) -> bool {
            self.len() < 3
        }

        fn visit(
            &mut self,
            _: BatchContext,
            record: &Record<'_>,
            _: &mut Decoder,
        ) -> Result<(), MissingSchema> {
            self.push(record.offset);
            Ok(())
        }
    }

    /// Two records.
    fn batch(base_offset: i64, control: bool) -> Vec<u8> {
        let mut batch =
            BatchBuilder::new(BatchOptions { base_offset, control, ..BatchOptions::default() });
        batch.append(0, None, Some(b"a"));
        batch.append(0, None, Some(b"b"));
        batch.build().to_bytes().to_vec()
    }

    fn read(batches: &[Vec<u8>], offsets: Range<i64>) -> Traversal<Vec<i64>> {
        let spans = vec![Span { fetched: Bytes::from(batches.concat()), ..Span::new(0, offsets) }];
        let mut traversal: Traversal<Vec<i64>> = Traversal { spans, ..Traversal::default() };
        while traversal.has_fetched() {
            traversal.step(1 << 20).unwrap();
        }
        traversal
    }

    #[test]
    fn resumes_within_batch_and_passes_gaps() {
        let log = [batch(0, false), batch(2, true), batch(10, false), batch(20, false)];
        let first = read(&log, 0..21);
        assert_eq!(first.visitor, [0, 1, 10]);
        let second = read(&log, first.spans[0].offsets.clone());
        assert_eq!(second.visitor, [11, 20]);
        assert_eq!(second.spans[0].offsets.start, 21);
    }

    #[test]
    fn reports_corrupt_batch_and_continues() {
        let mut log = [batch(0, false), batch(2, false)];
        *log[0].last_mut().unwrap() ^= 1;
        let traversal = read(&log, 0..4);
        assert_eq!(traversal.visitor, [2, 3]);
        assert_eq!(traversal.skipped[0].offsets, 0..2);
    }
}
