//! Compact in-memory storage of transactional ids. Millions may be idle, because Flink uses a new
//! id for each checkpoint.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Transaction;
use crate::record::TransactionValue;
use crate::state::State;

/// A [`Transaction`], stored compactly if it has no partitions.
#[derive(Debug)]
pub(crate) enum StoredTransaction {
    Idle(Idle),
    Full(Box<Transaction>),
}

/// The state of a transactional id between transactions.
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

impl StoredTransaction {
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
        let is_lossless =
            transaction.unmarked.is_empty() && idle.transaction().has_same_record(&transaction);
        if is_lossless { Self::Idle(idle) } else { Self::Full(Box::new(transaction)) }
    }

    pub(crate) fn state(&self) -> State {
        match self {
            Self::Idle(idle) => idle.state,
            Self::Full(transaction) => transaction.state,
        }
    }

    pub(crate) fn transaction(&self) -> Cow<'_, Transaction> {
        match self {
            Self::Idle(idle) => Cow::Owned(idle.transaction()),
            Self::Full(transaction) => Cow::Borrowed(transaction),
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
            // The partition list is null only for an unused id.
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
