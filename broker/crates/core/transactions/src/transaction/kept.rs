//! How a transactional id is kept in memory. Millions may be between two transactions: Flink takes
//! a new id for each checkpoint.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Transaction;
use crate::record::TransactionValue;
use crate::state::State;

/// A [`Transaction`], in little memory if it has no partitions.
#[derive(Debug)]
pub(crate) enum Kept {
    Idle(Idle),
    Whole(Box<Transaction>),
}

/// What a transaction has between its end and the next one.
#[derive(Debug)]
pub(crate) struct Idle {
    producer_id: i64,
    previous_producer_id: i64,
    last_update_ms: i64,
    started_ms: i64,
    timeout_ms: i32,
    producer_epoch: i16,
    last_epoch: i16,
    client_transaction_version: i16,
    version: i16,
    state: State,
}

impl Kept {
    pub(crate) fn new(transaction: Transaction) -> Self {
        let value = &transaction.value;
        let idle = Idle {
            producer_id: value.producer_id,
            previous_producer_id: value.previous_producer_id,
            last_update_ms: value.last_update_ms,
            started_ms: value.started_ms,
            timeout_ms: value.timeout_ms,
            producer_epoch: value.producer_epoch,
            last_epoch: transaction.last_epoch,
            client_transaction_version: value.client_transaction_version,
            version: transaction.version,
            state: transaction.state,
        };
        let is_all =
            transaction.unmarked.is_empty() && idle.transaction().is_recorded_as(&transaction);
        if is_all { Self::Idle(idle) } else { Self::Whole(Box::new(transaction)) }
    }

    pub(crate) fn state(&self) -> State {
        match self {
            Self::Idle(idle) => idle.state,
            Self::Whole(transaction) => transaction.state,
        }
    }

    pub(crate) fn transaction(&self) -> Cow<'_, Transaction> {
        match self {
            Self::Idle(idle) => Cow::Owned(idle.transaction()),
            Self::Whole(transaction) => Cow::Borrowed(transaction),
        }
    }
}

impl Idle {
    fn transaction(&self) -> Transaction {
        let value = TransactionValue {
            producer_id: self.producer_id,
            previous_producer_id: self.previous_producer_id,
            producer_epoch: self.producer_epoch,
            timeout_ms: self.timeout_ms,
            status: self.state.id(),
            // Only an unused id has no list in the log.
            partitions: (self.state != State::Empty).then(Vec::new),
            last_update_ms: self.last_update_ms,
            started_ms: self.started_ms,
            client_transaction_version: self.client_transaction_version,
            ..TransactionValue::default()
        };
        Transaction {
            value,
            version: self.version,
            state: self.state,
            last_epoch: self.last_epoch,
            unmarked: BTreeSet::new(),
        }
    }
}
