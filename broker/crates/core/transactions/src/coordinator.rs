//! The transactional ids of one `__transaction_state` partition.

mod connections;
mod idle;
mod requests;
#[cfg(test)]
mod tests;

pub use idle::KeptId;
pub use requests::{EndParams, IDS_MAX, InitParams};

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use barnabas_wire::api::describe_transactions;
use barnabas_wire::api::list_transactions::{ListTransactionsRequest, TransactionState};
use bytes::Bytes;

use self::connections::NewestConnection;
use crate::config::Config;
use crate::record::{Record, RecordError, decode, tombstone};
use crate::state::State;
use crate::transaction::{Marker, StoredTransaction, Transaction};

/// Maximum number of expirations per call, so that requests are not starved.
const EXPIRATIONS_PER_CALL: usize = 1_000;

/// The state of one `__transaction_state` partition. First every record of the log is
/// [replayed](Coordinator::replay).
#[derive(Debug)]
pub struct Coordinator {
    config: Config,
    transactions: BTreeMap<Arc<str>, StoredTransaction>,
    /// Wall-clock deadlines for aborting open transactions and expiring idle ids.
    deadlines: BTreeSet<(i64, Arc<str>)>,
    /// Ids in PrepareCommit or PrepareAbort, whose markers are still pending.
    decided: BTreeSet<Arc<str>>,
    /// At most one per entry of `transactions`.
    connections: BTreeMap<Arc<str>, NewestConnection>,
    /// Keys of records that this broker cannot read.
    unreadable: BTreeSet<Bytes>,
    record_max_bytes: usize,
    wall_ahead_ms: i64,
    timed_out: u64,
}

impl Default for Coordinator {
    fn default() -> Self {
        Self::new(Config::default())
    }
}

impl Coordinator {
    /// A coordinator without transactional ids.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            transactions: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            decided: BTreeSet::new(),
            connections: BTreeMap::new(),
            unreadable: BTreeSet::new(),
            record_max_bytes: usize::MAX,
            wall_ahead_ms: 0,
            timed_out: 0,
        }
    }

    /// Applies one log record.
    ///
    /// # Errors
    ///
    /// Fails if the record cannot be decoded. The transactional id keeps its previous state.
    pub fn replay(&mut self, key: &Bytes, value: Option<Bytes>) -> Result<(), RecordError> {
        let read = decode(key.clone(), value).and_then(|decoded| {
            let value = decoded.value;
            let transaction =
                value.map(|(version, value)| Transaction::from_record(version, value));
            Ok((decoded.transactional_id, transaction.transpose()?))
        });
        match read {
            Ok((transactional_id, transaction)) => {
                self.unreadable.remove(key);
                self.set(transactional_id.into(), transaction);
                Ok(())
            }
            Err(error) => {
                self.unreadable.insert(key.clone());
                Err(error)
            }
        }
    }

    /// The time at which [`Self::expire`] must next be called.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        let (deadline_ms, _) = self.deadlines.first()?;
        Some(deadline_ms.saturating_sub(self.wall_ahead_ms))
    }

    /// Aborts timed-out transactions and removes expired transactional ids.
    pub fn expire(&mut self, now_ms: i64, records: &mut Vec<Record>) {
        for _ in 0..EXPIRATIONS_PER_CALL {
            if self.next_deadline().is_none_or(|deadline_ms| deadline_ms > now_ms) {
                return;
            }
            let Some((_, transactional_id)) = self.deadlines.pop_first() else { return };
            let transaction = self.transaction(&transactional_id);
            if transaction.is_some_and(|transaction| transaction.state() == State::Ongoing) {
                self.timed_out += 1;
                self.change(&transactional_id, now_ms, records, |transaction, wall_ms| {
                    transaction.abort(wall_ms);
                    true
                });
            } else {
                self.remove(transactional_id, records);
            }
        }
    }

    /// Whether the transactional id exists.
    #[must_use]
    pub fn contains(&self, transactional_id: &str) -> bool {
        self.transactions.contains_key(transactional_id)
    }

    /// The number of transactional ids.
    #[must_use]
    pub fn id_count(&self) -> usize {
        self.transactions.len()
    }

    /// The number of transactional ids that start with `prefix`.
    #[must_use]
    pub fn count_prefixed(&self, prefix: &str) -> usize {
        self.prefixed(prefix).count()
    }

    /// Counts transactional ids by Kafka's state name.
    #[must_use]
    pub fn states(&self) -> BTreeMap<&'static str, usize> {
        let mut states: BTreeMap<_, usize> = BTreeMap::new();
        for stored in self.transactions.values() {
            *states.entry(stored.state().name()).or_default() += 1;
        }
        states
    }

    /// The number of transactions that this coordinator has aborted on timeout.
    #[must_use]
    pub fn timed_out(&self) -> u64 {
        self.timed_out
    }

    /// Whether any transaction is in PrepareCommit or PrepareAbort.
    #[must_use]
    pub fn has_decided(&self) -> bool {
        !self.decided.is_empty()
    }

    /// The pending markers of decided transactions. Write them only after the decision is committed
    /// to the log.
    #[must_use]
    pub fn decided(&self) -> Vec<Marker> {
        let marker = |id: &Arc<str>| self.transaction(id)?.marker(id);
        self.decided.iter().filter_map(marker).collect()
    }

    /// The ids of open two-phase commit transactions (KIP-939), which never time out.
    pub fn two_phase_ids(&self) -> impl Iterator<Item = &str> {
        let two_phase =
            self.transactions.iter().filter(|(_, stored)| stored.transaction().is_open_two_phase());
        two_phase.map(|(id, _)| &**id)
    }

    /// Records that `marker` was written to its partitions. Returns whether the transaction is
    /// complete.
    pub fn marker_written(
        &mut self,
        marker: &Marker,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> bool {
        self.change(&marker.transactional_id, now_ms, records, |transaction, wall_ms| {
            transaction.marker_written(marker, wall_ms)
        });
        !self.decided.contains(marker.transactional_id.as_str())
    }

    /// Handles ListTransactions, except for the id pattern filter.
    #[must_use]
    pub fn list(&self, request: &ListTransactionsRequest, now_ms: i64) -> Vec<TransactionState> {
        // Use sets: a filter may have millions of entries and is checked for every transaction.
        let states: BTreeSet<&str> = request.state_filters.iter().map(String::as_str).collect();
        let producers: BTreeSet<i64> = request.producer_id_filters.iter().copied().collect();
        let wall_ms = now_ms.saturating_add(self.wall_ahead_ms);
        let matches_filters = |transaction: &Transaction| {
            let state = transaction.state().name();
            let age_ms = wall_ms.saturating_sub(transaction.started_ms());
            (states.is_empty() || states.contains(state))
                && (producers.is_empty() || producers.contains(&transaction.producer_id()))
                && (request.duration_filter < 0 || age_ms > request.duration_filter)
        };
        let all = self.transactions.iter().map(|(id, stored)| (id, stored.transaction()));
        all.filter(|(_, transaction)| matches_filters(transaction))
            .map(|(transactional_id, transaction)| TransactionState {
                transactional_id: transactional_id.to_string(),
                producer_id: transaction.producer_id(),
                transaction_state: transaction.state().name().to_owned(),
            })
            .collect()
    }

    /// Handles DescribeTransactions. Returns `None` for an unknown id.
    #[must_use]
    pub fn describe(
        &self,
        transactional_id: &str,
    ) -> Option<describe_transactions::TransactionState> {
        let transaction = self.transaction(transactional_id)?;
        Some(transaction.describe(transactional_id))
    }

    /// Whether some records could not be decoded. If so, a producer that is not
    /// [listed](Self::list) may still have a transaction.
    #[must_use]
    pub fn is_partial(&self) -> bool {
        !self.unreadable.is_empty()
    }

    /// Sets the maximum record size, which bounds the partitions per transaction.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.record_max_bytes = bytes;
    }

    /// Sets the offset of the wall clock from the monotonic `now_ms`.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.wall_ahead_ms = ahead_ms;
    }

    fn transaction(&self, transactional_id: &str) -> Option<Cow<'_, Transaction>> {
        self.transactions.get(transactional_id).map(StoredTransaction::transaction)
    }

    fn prefixed(&self, prefix: &str) -> impl Iterator<Item = (&Arc<str>, &StoredTransaction)> {
        let from = self.transactions.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.take_while(move |(id, _)| id.starts_with(prefix))
    }

    fn remove(&mut self, transactional_id: Arc<str>, records: &mut Vec<Record>) {
        // Cannot fail: the id has been encoded before.
        records.extend(tombstone(&transactional_id));
        self.set(transactional_id, None);
    }

    /// Updates a transaction, and emits its record if `change` returns true.
    fn change(
        &mut self,
        transactional_id: &str,
        now_ms: i64,
        records: &mut Vec<Record>,
        change: impl FnOnce(&mut Transaction, i64) -> bool,
    ) {
        let wall_ms = now_ms.saturating_add(self.wall_ahead_ms);
        let Some(transaction) = self.transaction(transactional_id) else { return };
        let mut transaction = transaction.into_owned();
        if change(&mut transaction, wall_ms) {
            // Cannot fail: this transaction has been encoded before.
            records.extend(transaction.to_record(transactional_id));
        }
        self.set(transactional_id.into(), Some(transaction));
    }

    fn set(&mut self, transactional_id: Arc<str>, transaction: Option<Transaction>) {
        let expiration_ms = self.config.id_expiration_ms;
        let previous = self.transactions.remove(&transactional_id);
        let previous = previous.as_ref().map(StoredTransaction::transaction);
        if let Some(deadline_ms) = previous.and_then(|previous| previous.deadline_ms(expiration_ms))
        {
            self.deadlines.remove(&(deadline_ms, transactional_id.clone()));
        }
        self.decided.remove(&transactional_id);
        let Some(transaction) = transaction else {
            self.connections.remove(&transactional_id);
            return;
        };
        if let Some(deadline_ms) = transaction.deadline_ms(expiration_ms) {
            self.deadlines.insert((deadline_ms, transactional_id.clone()));
        }
        if transaction.state().is_decided() {
            self.decided.insert(transactional_id.clone());
        }
        self.transactions.insert(transactional_id, StoredTransaction::new(transaction));
    }
}
