//! Filters control batches and aborted transactions for `read_committed`.

use std::collections::{BTreeSet, VecDeque};

use barnabas_records::BatchHeader;
use barnabas_wire::api::fetch::AbortedTransaction;

/// The aborted transactions among the batches of one partition in a response.
#[derive(Debug, Default)]
pub struct AbortedFilter {
    /// Sorted by first offset.
    upcoming: VecDeque<AbortedTransaction>,
    /// Producers with an aborted transaction whose marker has not been reached yet.
    open: BTreeSet<i64>,
}

impl AbortedFilter {
    /// Creates the filter for one response.
    pub fn new(mut transactions: Vec<AbortedTransaction>) -> Self {
        transactions.sort_by_key(|transaction| transaction.first_offset);
        Self { upcoming: transactions.into(), open: BTreeSet::new() }
    }

    /// Whether the next batch is hidden: a marker, or part of an aborted transaction.
    pub fn hides(&mut self, batch: &BatchHeader) -> bool {
        while let Some(next) = self.upcoming.front()
            && next.first_offset <= batch.last_offset()
        {
            self.open.insert(next.producer_id);
            self.upcoming.pop_front();
        }
        if batch.is_control() {
            self.open.remove(&batch.producer_id);
            return true;
        }
        batch.is_transactional() && self.open.contains(&batch.producer_id)
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};

    use super::*;

    fn batch(base_offset: i64, producer: i64, control: bool) -> BatchHeader {
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset,
            producer: ProducerFields { id: producer, epoch: 0, base_sequence: 0 },
            transactional: true,
            control,
            ..BatchOptions::default()
        });
        builder.append(0, None, None);
        builder.build().header()
    }

    #[test]
    fn hides_aborted_transaction_until_marker() {
        let transaction = AbortedTransaction { producer_id: 7, first_offset: 2 };
        let mut aborted = AbortedFilter::new(vec![transaction]);
        let hidden = [
            batch(0, 7, false),
            batch(1, 7, true),
            batch(2, 7, false),
            batch(3, 8, false),
            batch(4, 7, true),
            batch(5, 7, false),
        ]
        .map(|batch| aborted.hides(&batch));
        assert_eq!(hidden, [false, true, true, false, true, false]);
    }
}
