//! EndTxn: the client commits or aborts (KIP-98, KIP-890).

use barnabas_bugs::{Bug, is_seeded};

use super::{EPOCH_EXHAUSTED, Transaction};
use crate::error::TransactionError;
use crate::producer::{NextProducer, Producer, TransactionVersion};
use crate::state::State;

impl Transaction {
    /// Ends the transaction of a client whose epoch changes only with InitProducerId.
    pub(crate) fn end_v1(
        &mut self,
        producer: Producer,
        is_committed: bool,
        wall_ms: i64,
    ) -> Result<NextProducer, TransactionError> {
        if producer.id != self.value.producer_id {
            return Err(TransactionError::InvalidProducerIdMapping);
        }
        if producer.epoch != self.value.producer_epoch && !is_seeded(Bug::EndLaterTransaction) {
            return Err(TransactionError::ProducerFenced);
        }
        match (self.state, is_committed) {
            (State::Ongoing, _) => {
                self.set_client_version(TransactionVersion::V1);
                self.decide(is_committed, wall_ms);
            }
            // A retry after a lost response.
            (State::CompleteCommit, true) | (State::CompleteAbort, false) => {}
            (State::PrepareCommit | State::PrepareAbort, _) => {
                return Err(TransactionError::ConcurrentTransactions);
            }
            _ => return Err(TransactionError::InvalidTxnState),
        }
        Ok(NextProducer::Producer(producer))
    }

    /// Ends the transaction of a client whose epoch is bumped by every EndTxn.
    pub(crate) fn end_v2(
        &mut self,
        producer: Producer,
        is_committed: bool,
        fresh_id: Option<i64>,
        wall_ms: i64,
    ) -> Result<NextProducer, TransactionError> {
        if self.state.is_decided() {
            // Check this first: the client may already use the producer id of the next transaction.
            return Err(TransactionError::ConcurrentTransactions);
        }
        let is_retry = self.has_ended_for(producer);
        if producer.id != self.value.producer_id && !is_retry {
            return Err(TransactionError::InvalidProducerIdMapping);
        }
        let is_complete = matches!(self.state, State::CompleteCommit | State::CompleteAbort);
        let is_fenced = producer != self.producer() && !(is_complete && is_retry);
        if is_fenced && !is_seeded(Bug::EndLaterTransaction) {
            return Err(TransactionError::ProducerFenced);
        }
        match (self.state, is_committed) {
            (State::Ongoing, _) => {}
            (State::CompleteCommit, true) | (State::CompleteAbort, false) if is_retry => {
                return Ok(self.successor(fresh_id, wall_ms));
            }
            // The coordinator aborted the transaction on timeout. Kafka Streams recovers from this
            // error but not from InvalidTxnState (KAFKA-20785).
            (State::CompleteAbort, true) if is_retry => {
                return Err(TransactionError::ProducerFenced);
            }
            // A precautionary abort without an open transaction.
            (_, false) if !is_retry => {}
            _ => return Err(TransactionError::InvalidTxnState),
        }
        let next = if producer.epoch >= EPOCH_EXHAUSTED {
            let Some(fresh_id) = fresh_id else { return Ok(NextProducer::NeedsId) };
            self.value.next_producer_id = fresh_id;
            Producer { id: fresh_id, epoch: 0 }
        } else {
            Producer { id: producer.id, epoch: producer.epoch + 1 }
        };
        if self.state != State::Ongoing {
            self.value.started_ms = wall_ms;
        }
        self.last_epoch = producer.epoch;
        self.value.producer_epoch = producer.epoch.saturating_add(1);
        self.set_client_version(TransactionVersion::V2);
        self.decide(is_committed, wall_ms);
        Ok(NextProducer::Producer(next))
    }

    /// The producer id and epoch for a client that lost the response, or whose transaction was
    /// aborted in the meantime.
    fn successor(&mut self, fresh_id: Option<i64>, wall_ms: i64) -> NextProducer {
        // The final epoch is reserved for fencing: a client with that epoch could never be fenced
        // (KAFKA-20090).
        if self.value.producer_epoch > EPOCH_EXHAUSTED {
            let Some(fresh_id) = fresh_id else { return NextProducer::NeedsId };
            self.replace_id(fresh_id);
            self.transition_to(self.state, wall_ms);
        }
        NextProducer::Producer(self.producer())
    }

    /// Whether the transaction of this producer has ended already.
    fn has_ended_for(&self, producer: Producer) -> bool {
        let value = &self.value;
        let is_next = producer.id == value.producer_id
            && producer.epoch.checked_add(1) == Some(value.producer_epoch);
        let is_replaced = producer.id == value.previous_producer_id
            && producer.epoch >= EPOCH_EXHAUSTED
            && value.producer_epoch == 0;
        self.has_epoch_per_transaction() && (is_next || is_replaced)
    }
}
