//! Record batches as they were read from a log.

use std::collections::BTreeSet;
use std::ops::Range;

use barnabas_records::{BatchError, Batches};
use barnabas_shares::{Acquired, ReadBatch};
use barnabas_storage::AbortedTxn;
use bytes::Bytes;

/// The bytes read, with the position of each batch.
#[derive(Debug)]
pub(super) struct ReadBatches {
    bytes: Bytes,
    pub(super) batches: Vec<ReadBatch>,
    positions: Vec<Range<usize>>,
}

impl ReadBatches {
    /// Parses the headers of all complete batches.
    pub(super) fn new(bytes: Bytes, aborted: &[AbortedTxn]) -> Result<Self, BatchError> {
        // The transactions of a producer do not overlap: only the one that ends next matters.
        let aborted: BTreeSet<(i64, i64, i64)> = aborted
            .iter()
            .map(|transaction| {
                (transaction.producer_id, transaction.last_offset, transaction.first_offset)
            })
            .collect();
        let is_aborted = |producer_id: i64, offset: i64| {
            let next = aborted.range((producer_id, offset, i64::MIN)..).next();
            next.is_some_and(|(id, _, first)| *id == producer_id && *first <= offset)
        };
        let (mut batches, mut positions, mut at) = (Vec::new(), Vec::new(), 0);
        for batch in Batches::new(bytes.clone()) {
            let header = batch?.header;
            let is_empty = header.is_control() || header.records_count == 0;
            let is_hidden = is_empty
                || (header.is_transactional()
                    && is_aborted(header.producer_id, header.base_offset));
            let (first, last) = (header.base_offset, header.last_offset());
            batches.push(ReadBatch { first, last, is_hidden });
            positions.push(at..at + header.size());
            at += header.size();
        }
        Ok(Self { bytes, batches, positions })
    }

    /// The batches that contain the acquired records.
    pub(super) fn slice_for(&self, acquired: &[Acquired]) -> Bytes {
        let (Some(begin), Some(end)) = (acquired.first(), acquired.last()) else {
            return Bytes::new();
        };
        let from = self.batches.partition_point(|batch| batch.last < begin.first);
        let until = self.batches.partition_point(|batch| batch.first <= end.last);
        match self.positions.get(from..until) {
            Some([first, .., last]) => self.bytes.slice(first.start..last.end),
            Some([only]) => self.bytes.slice(only.clone()),
            _ => Bytes::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};

    use super::*;

    fn batch(offset: i64, producer_id: i64, records: usize) -> Bytes {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer: ProducerFields { id: producer_id, epoch: 0, base_sequence: 0 },
            transactional: producer_id >= 0,
            ..BatchOptions::default()
        });
        for _ in 0..records {
            builder.append(1_000, None, Some(b"v"));
        }
        let mut batch = builder.build();
        batch.set_base_offset(offset);
        batch.to_bytes()
    }

    #[test]
    fn hides_aborted_batches() {
        let batches = [batch(0, 7, 2), batch(2, 8, 1), batch(3, -1, 1), batch(6, 7, 1)];
        let aborted =
            AbortedTxn { producer_id: 7, first_offset: 0, last_offset: 4, last_stable_offset: 5 };
        let parsed = ReadBatches::new(batches.concat().into(), &[aborted]).unwrap();
        let hidden: Vec<bool> = parsed.batches.iter().map(|batch| batch.is_hidden).collect();
        assert_eq!(hidden, [true, false, false, false]);
        let acquired = |first, last| Acquired { first, last, count: 1 };
        assert_eq!(parsed.slice_for(&[acquired(2, 2)]), batches[1]);
        let two = parsed.slice_for(&[acquired(2, 2), acquired(3, 3)]);
        assert_eq!(two, batches[1..3].concat());
        assert!(parsed.slice_for(&[]).is_empty());
    }
}
