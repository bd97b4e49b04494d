//! Transactions along a walk over a log (`CleanedTransactionMetadata`): which batches belong to
//! aborted ones, and which markers end one of which no records are left.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_records::{BatchHeader, ControlType};

use crate::index::AbortedTxn;

#[derive(Clone, Debug)]
pub(crate) struct Transactions {
    /// Those to come, the next one last.
    aborted: Vec<AbortedTxn>,
    /// By producer, with whether any of their batches was seen.
    aborting: BTreeMap<i64, (AbortedTxn, bool)>,
    /// Producers with batches of other transactions.
    committing: BTreeSet<i64>,
}

/// What a control batch ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// A transaction with batches. If it was aborted, readers have to learn of that.
    Records(Option<AbortedTxn>),
    /// A transaction without any.
    Nothing,
}

impl Transactions {
    /// `aborted` has the transactions that have batches or markers in the part to be walked over.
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

    /// What a control batch ends; `kind` is that of its record, if it still has one.
    pub(crate) fn end(&mut self, header: &BatchHeader, kind: Option<ControlType>) -> Ended {
        self.advance(header.last_offset());
        let producer = header.producer_id;
        match kind {
            Some(ControlType::Abort) => match self.aborting.remove(&producer) {
                Some((txn, true)) => Ended::Records(Some(txn)),
                _ => Ended::Nothing,
            },
            Some(ControlType::Commit) if !self.committing.remove(&producer) => Ended::Nothing,
            // The marker was emptied, or is of a kind that came later.
            None if header.records_count == 0 => Ended::Nothing,
            _ => Ended::Records(None),
        }
    }

    fn advance(&mut self, offset: i64) {
        while let Some(txn) = self.aborted.pop_if(|txn| txn.first_offset <= offset) {
            self.aborting.entry(txn.producer_id).or_insert((txn, false));
        }
    }
}
