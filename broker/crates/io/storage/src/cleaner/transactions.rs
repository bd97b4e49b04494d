//! Tracks transactions during a cleaner scan (`CleanedTransactionMetadata`) to identify aborted
//! batches and the markers of empty transactions.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_records::{BatchHeader, ControlType};

use crate::index::AbortedTxn;

#[derive(Clone, Debug)]
pub(crate) struct Transactions {
    /// Aborted transactions not reached yet, in reverse order.
    aborted: Vec<AbortedTxn>,
    /// Ongoing aborted transactions by producer, and whether any of their batches was seen.
    aborting: BTreeMap<i64, (AbortedTxn, bool)>,
    /// Producers with batches of other transactions.
    committing: BTreeSet<i64>,
}

/// The transaction that a control batch ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndedTxn {
    /// A transaction with batches, and its index entry if aborted.
    Records(Option<AbortedTxn>),
    /// A transaction without batches.
    Nothing,
}

impl Transactions {
    /// `aborted` lists the aborted transactions that overlap the scanned range.
    pub(crate) fn new(mut aborted: Vec<AbortedTxn>) -> Self {
        aborted.sort_unstable_by_key(|txn| std::cmp::Reverse(txn.first_offset));
        Self { aborted, aborting: BTreeMap::new(), committing: BTreeSet::new() }
    }

    /// Whether a data batch is part of an aborted transaction.
    pub(crate) fn is_aborted(&mut self, header: &BatchHeader) -> bool {
        self.advance(header.last_offset());
        if !header.is_transactional() {
            return false;
        }
        if let Some((_, seen)) = self.aborting.get_mut(&header.producer_id) {
            *seen = true;
            return true;
        }
        self.committing.insert(header.producer_id);
        false
    }

    /// Processes a control batch. `kind` is `None` if it has no recognized record.
    pub(crate) fn end(&mut self, header: &BatchHeader, kind: Option<ControlType>) -> EndedTxn {
        self.advance(header.last_offset());
        let producer = header.producer_id;
        match kind {
            Some(ControlType::Abort) => match self.aborting.remove(&producer) {
                Some((txn, true)) => EndedTxn::Records(Some(txn)),
                _ => EndedTxn::Nothing,
            },
            Some(ControlType::Commit) if !self.committing.remove(&producer) => EndedTxn::Nothing,
            // An emptied marker. Unknown control types fall through and are retained.
            None if header.records_count == 0 => EndedTxn::Nothing,
            _ => EndedTxn::Records(None),
        }
    }

    fn advance(&mut self, offset: i64) {
        while let Some(txn) = self.aborted.pop_if(|txn| txn.first_offset <= offset) {
            self.aborting.entry(txn.producer_id).or_insert((txn, false));
        }
    }
}
