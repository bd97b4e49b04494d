//! InitProducerId for a transactional id (KIP-98, KIP-360).

use std::collections::BTreeSet;

use barnabas_bugs::{Bug, is_seeded};

use super::{EPOCH_EXHAUSTED, NO_EPOCH, NO_ID, NO_TIME, Transaction};
use crate::error::TransactionError;
use crate::producer::{NextProducer, Producer};
use crate::record::TransactionValue;
use crate::state::State;

impl Transaction {
    /// Creates the state of a new transactional id.
    pub(crate) fn new(producer_id: i64) -> Self {
        let value = TransactionValue {
            producer_id,
            producer_epoch: NO_EPOCH,
            started_ms: NO_TIME,
            ..TransactionValue::default()
        };
        let (state, unmarked) = (State::Empty, BTreeSet::new());
        Self { value, version: 0, state, last_epoch: NO_EPOCH, unmarked }
    }

    /// Bumps the epoch, fencing all earlier epochs. `expected` is the client's current producer id
    /// and epoch, present when it is recovering from an error.
    ///
    /// An open transaction is aborted and ConcurrentTransactions is returned. The client retries
    /// and gets its epoch once the abort is complete.
    pub(crate) fn init(
        &mut self,
        expected: Option<Producer>,
        fresh_id: Option<i64>,
        timeout_ms: i32,
        wall_ms: i64,
    ) -> Result<NextProducer, TransactionError> {
        if expected.is_some_and(|expected| !self.is_valid_producer_id(expected)) {
            return Err(TransactionError::ProducerFenced);
        }
        match self.state {
            State::PrepareCommit | State::PrepareAbort => {
                return Err(TransactionError::ConcurrentTransactions);
            }
            // A stale producer must not abort its successor's transaction.
            State::Ongoing if expected.is_some_and(|expected| expected != self.producer()) => {
                return Err(TransactionError::ProducerFenced);
            }
            State::Ongoing => {
                self.abort(wall_ms);
                return Err(TransactionError::ConcurrentTransactions);
            }
            State::Empty | State::CompleteCommit | State::CompleteAbort => {}
        }
        let epoch = self.value.producer_epoch;
        let (needs_epoch, last_epoch) = match expected {
            None => (true, NO_EPOCH),
            Some(_) if epoch == NO_EPOCH => (true, NO_EPOCH),
            Some(expected) if expected.epoch == epoch => (true, epoch),
            // A retry after a lost response.
            Some(expected) if expected.epoch == self.last_epoch => {
                (epoch == i16::MAX, expected.epoch)
            }
            Some(_) => return Err(TransactionError::ProducerFenced),
        };
        if needs_epoch && epoch >= EPOCH_EXHAUSTED {
            let Some(fresh_id) = fresh_id else { return Ok(NextProducer::NeedsId) };
            self.replace_id(fresh_id);
        } else if needs_epoch && (epoch == NO_EPOCH || !is_seeded(Bug::ReuseEpochs)) {
            self.value.producer_epoch = epoch + 1;
        }
        self.last_epoch = last_epoch;
        self.value.timeout_ms = timeout_ms;
        self.value.partitions = None;
        self.value.started_ms = NO_TIME;
        self.transition_to(State::Empty, wall_ms);
        Ok(NextProducer::Producer(self.producer()))
    }

    /// Sets the record version for subsequent writes.
    pub(crate) fn set_version(&mut self, version: i16) {
        self.version = version;
    }

    /// Whether the client's producer id is valid for this transactional id. Does not check for a
    /// stale epoch.
    fn is_valid_producer_id(&self, expected: Producer) -> bool {
        let value = &self.value;
        let was_replaced = value.previous_producer_id != NO_ID
            && expected.id == value.previous_producer_id
            && expected.epoch >= EPOCH_EXHAUSTED;
        value.producer_epoch == NO_EPOCH || expected.id == value.producer_id || was_replaced
    }
}
