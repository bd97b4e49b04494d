//! The requests of transactional producers (`TransactionCoordinator`).

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use bytes::Bytes;

use super::Coordinator;
use crate::error::TransactionError;
use crate::producer::{Producer, Successor, TransactionVersion};
use crate::record::Record;
use crate::transaction::{TopicPartition, Transaction};

/// Transactional ids that one coordinator keeps; a new one is refused with
/// COORDINATOR_NOT_AVAILABLE. A job of Flink with 100 subtasks and a checkpoint every 10 s leaves 6
/// million in the week until they expire: 121,000 in each of 50 partitions.
const IDS_MAX: usize = 200_000;
/// "None" of producer ids.
const NO_ID: i64 = -1;

/// An InitProducerId for a transactional id.
#[derive(Clone, Copy, Debug)]
pub struct Init<'a> {
    /// As the client sent it.
    pub request: &'a InitProducerIdRequest,
    /// A producer id that nobody had before. The request may need one, see [`Successor::NeedsId`].
    pub fresh_id: Option<i64>,
    /// The version of the records that all brokers of the cluster can read.
    pub record_version: i16,
}

/// An EndTxn.
#[derive(Clone, Copy, Debug)]
pub struct End<'a> {
    /// Whose transaction.
    pub transactional_id: &'a str,
    /// Who ends it.
    pub producer: Producer,
    /// Whether it is to be committed, or else aborted.
    pub is_committed: bool,
    /// The client's.
    pub version: TransactionVersion,
    /// A producer id that nobody had before. The request may need one, see [`Successor::NeedsId`].
    pub fresh_id: Option<i64>,
}

impl Coordinator {
    /// InitProducerId for a transactional id.
    ///
    /// # Errors
    /// ConcurrentTransactions also when the request has begun to abort an open transaction.
    pub fn init_producer_id(
        &mut self,
        init: Init<'_>,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<Successor, TransactionError> {
        let request = init.request;
        let transactional_id = request.transactional_id.as_deref().unwrap_or_default();
        if transactional_id.is_empty() {
            return Err(TransactionError::InvalidRequest);
        }
        let timeout_ms = request.transaction_timeout_ms;
        if !(1..=self.config.max_timeout_ms).contains(&timeout_ms) {
            return Err(TransactionError::InvalidTimeout);
        }
        let mut transaction = match self.transaction(transactional_id) {
            Some(known) => known.into_owned(),
            None if self.transactions.len() >= IDS_MAX => {
                return Err(TransactionError::CoordinatorNotAvailable);
            }
            None => match init.fresh_id {
                Some(fresh_id) => Transaction::created(fresh_id),
                None => return Ok(Successor::NeedsId),
            },
        };
        transaction.set_version(init.record_version);
        let known = Producer { id: request.producer_id, epoch: request.producer_epoch };
        let known = (known.id != NO_ID).then_some(known);
        let wall_ms = now_ms.saturating_add(self.wall_ahead_ms);
        let answer = transaction.init(known, init.fresh_id, timeout_ms, wall_ms);
        self.keep(transactional_id, transaction, records)?;
        answer
    }

    /// AddPartitionsToTxn: the transaction is going to write to the partitions.
    ///
    /// # Errors
    /// See [`TransactionError`]; nothing is changed.
    pub fn add_partitions(
        &mut self,
        transactional_id: &str,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), TransactionError> {
        self.ask(transactional_id, now_ms, records, |transaction, wall_ms| {
            transaction.add_partitions(producer, partitions, version, wall_ms)
        })
    }

    /// AddPartitionsToTxn that only verifies: those of the partitions that are not in the
    /// producer's open transaction.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn missing_partitions(
        &self,
        transactional_id: &str,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Result<BTreeSet<TopicPartition>, TransactionError> {
        if transactional_id.is_empty() {
            return Err(TransactionError::InvalidRequest);
        }
        let transaction = self.transaction(transactional_id);
        let transaction = transaction.ok_or(TransactionError::InvalidProducerIdMapping)?;
        transaction.missing(producer, partitions)
    }

    /// EndTxn. The markers follow, see [`Self::decided`].
    ///
    /// # Errors
    /// See [`TransactionError`]; nothing is changed.
    pub fn end_transaction(
        &mut self,
        end: End<'_>,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<Successor, TransactionError> {
        let End { producer, is_committed, fresh_id, .. } = end;
        self.ask(end.transactional_id, now_ms, records, |transaction, wall_ms| match end.version {
            TransactionVersion::V1 => transaction.end_v1(producer, is_committed, wall_ms),
            TransactionVersion::V2 => transaction.end_v2(producer, is_committed, fresh_id, wall_ms),
        })
    }

    /// Asks a transactional id for something, and records what that has changed.
    fn ask<T>(
        &mut self,
        transactional_id: &str,
        now_ms: i64,
        records: &mut Vec<Record>,
        ask: impl FnOnce(&mut Transaction, i64) -> Result<T, TransactionError>,
    ) -> Result<T, TransactionError> {
        if transactional_id.is_empty() {
            return Err(TransactionError::InvalidRequest);
        }
        let known = self.transaction(transactional_id);
        let known = known.ok_or(TransactionError::InvalidProducerIdMapping)?;
        let mut transaction = known.into_owned();
        let answer = ask(&mut transaction, now_ms.saturating_add(self.wall_ahead_ms))?;
        self.keep(transactional_id, transaction, records)?;
        Ok(answer)
    }

    /// Records a transaction, if it has changed. One that is too large stays as it was.
    fn keep(
        &mut self,
        transactional_id: &str,
        transaction: Transaction,
        records: &mut Vec<Record>,
    ) -> Result<(), TransactionError> {
        let known = self.transaction(transactional_id);
        if known.is_some_and(|known| known.is_recorded_as(&transaction)) {
            return Ok(());
        }
        let record = transaction.to_record(transactional_id);
        let record = record.map_err(|_| TransactionError::TooManyPartitions)?;
        let bytes = record.key.len() + record.value.as_ref().map_or(0, Bytes::len);
        if bytes > self.record_max_bytes {
            return Err(TransactionError::TooManyPartitions);
        }
        records.push(record);
        self.set(transactional_id.into(), Some(transaction));
        Ok(())
    }
}
