//! The transactional ids of one `__transaction_state` partition.

mod requests;
#[cfg(test)]
mod tests;

pub use requests::{End, Init};

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_wire::api::describe_transactions;
use barnabas_wire::api::list_transactions::{ListTransactionsRequest, TransactionState};
use bytes::Bytes;

use crate::config::Config;
use crate::record::{Record, RecordError, decode, tombstone};
use crate::state::State;
use crate::transaction::{Kept, Marker, Transaction};

/// Transactions and transactional ids that expire with one call: others get their turn in between.
const EXPIRED_AT_ONCE: usize = 1_000;

/// The state of one `__transaction_state` partition. First every record of the log is
/// [replayed](Coordinator::replay).
#[derive(Debug)]
pub struct Coordinator {
    config: Config,
    transactions: BTreeMap<Arc<str>, Kept>,
    /// When open transactions are aborted and unused ids forgotten, by time on the wall's clock.
    deadlines: BTreeSet<(i64, Arc<str>)>,
    /// Whose transactions are decided and lack markers.
    decided: BTreeSet<Arc<str>>,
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
            unreadable: BTreeSet::new(),
            record_max_bytes: usize::MAX,
            wall_ahead_ms: 0,
            timed_out: 0,
        }
    }

    /// Takes over one record of the log.
    ///
    /// # Errors
    /// If the record cannot be read. What was known of its transactional id stays.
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

    /// When [`Self::expire`] has something to do.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        let (deadline_ms, _) = self.deadlines.first()?;
        Some(deadline_ms.saturating_sub(self.wall_ahead_ms))
    }

    /// Aborts the open transactions whose time is over, and forgets the transactional ids that
    /// nobody has used for long.
    pub fn expire(&mut self, now_ms: i64, records: &mut Vec<Record>) {
        for _ in 0..EXPIRED_AT_ONCE {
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
                // What was read from the log fits into it again.
                records.extend(tombstone(&transactional_id));
                self.set(transactional_id, None);
            }
        }
    }

    /// How many transactional ids are in each state, by Kafka's name of it.
    #[must_use]
    pub fn states(&self) -> BTreeMap<&'static str, usize> {
        let mut states: BTreeMap<_, usize> = BTreeMap::new();
        for kept in self.transactions.values() {
            *states.entry(kept.state().name()).or_default() += 1;
        }
        states
    }

    /// How many transactions were aborted since the coordinator began because they were open for
    /// too long.
    #[must_use]
    pub fn timed_out(&self) -> u64 {
        self.timed_out
    }

    /// Whether there are decided transactions.
    #[must_use]
    pub fn has_decided(&self) -> bool {
        !self.decided.is_empty()
    }

    /// The markers that decided transactions lack. They may be written only when the decision is
    /// committed.
    #[must_use]
    pub fn decided(&self) -> Vec<Marker> {
        let marker = |id: &Arc<str>| self.transaction(id)?.marker(id);
        self.decided.iter().filter_map(marker).collect()
    }

    /// The ids of open transactions with two phases (KIP-939), which no timeout ends.
    pub fn endless(&self) -> impl Iterator<Item = &str> {
        let endless = self.transactions.iter().filter(|(_, kept)| kept.transaction().is_endless());
        endless.map(|(id, _)| &**id)
    }

    /// The partitions of a marker have it. Returns whether the transaction is complete.
    pub fn marked(&mut self, marker: &Marker, now_ms: i64, records: &mut Vec<Record>) -> bool {
        self.change(&marker.transactional_id, now_ms, records, |transaction, wall_ms| {
            transaction.marked(marker, wall_ms)
        });
        !self.decided.contains(marker.transactional_id.as_str())
    }

    /// ListTransactions, apart from its pattern.
    #[must_use]
    pub fn list(&self, request: &ListTransactionsRequest, now_ms: i64) -> Vec<TransactionState> {
        // A request may name millions, and each transaction is compared with them.
        let states: BTreeSet<&str> = request.state_filters.iter().map(String::as_str).collect();
        let producers: BTreeSet<i64> = request.producer_id_filters.iter().copied().collect();
        let wall_ms = now_ms.saturating_add(self.wall_ahead_ms);
        let is_asked_for = |transaction: &Transaction| {
            let state = transaction.state().name();
            let age_ms = wall_ms.saturating_sub(transaction.started_ms());
            (states.is_empty() || states.contains(state))
                && (producers.is_empty() || producers.contains(&transaction.producer_id()))
                && (request.duration_filter < 0 || age_ms > request.duration_filter)
        };
        let all = self.transactions.iter().map(|(id, kept)| (id, kept.transaction()));
        all.filter(|(_, transaction)| is_asked_for(transaction))
            .map(|(transactional_id, transaction)| TransactionState {
                transactional_id: transactional_id.to_string(),
                producer_id: transaction.producer_id(),
                transaction_state: transaction.state().name().to_owned(),
            })
            .collect()
    }

    /// DescribeTransactions; none if nobody uses the id.
    #[must_use]
    pub fn describe(
        &self,
        transactional_id: &str,
    ) -> Option<describe_transactions::TransactionState> {
        let transaction = self.transaction(transactional_id)?;
        Some(transaction.describe(transactional_id))
    }

    /// Whether there are records that this broker cannot read: then a producer that is not
    /// [listed](Self::list) may have a transaction all the same.
    #[must_use]
    pub fn is_partial(&self) -> bool {
        !self.unreadable.is_empty()
    }

    /// The log takes records of up to `bytes`: a transaction has no more partitions than fit.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.record_max_bytes = bytes;
    }

    /// The clock on the wall is ahead of the time that calls are given, by so much.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.wall_ahead_ms = ahead_ms;
    }

    fn transaction(&self, transactional_id: &str) -> Option<Cow<'_, Transaction>> {
        self.transactions.get(transactional_id).map(Kept::transaction)
    }

    /// Changes a transaction, and records it if `change` says so.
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
            // What was read from the log fits into it again.
            records.extend(transaction.to_record(transactional_id));
        }
        self.set(transactional_id.into(), Some(transaction));
    }

    fn set(&mut self, transactional_id: Arc<str>, transaction: Option<Transaction>) {
        let expiration_ms = self.config.id_expiration_ms;
        let known = self.transactions.remove(&transactional_id);
        let known = known.as_ref().map(Kept::transaction);
        if let Some(deadline_ms) = known.and_then(|known| known.deadline_ms(expiration_ms)) {
            self.deadlines.remove(&(deadline_ms, transactional_id.clone()));
        }
        self.decided.remove(&transactional_id);
        let Some(transaction) = transaction else { return };
        if let Some(deadline_ms) = transaction.deadline_ms(expiration_ms) {
            self.deadlines.insert((deadline_ms, transactional_id.clone()));
        }
        if transaction.state().is_decided() {
            self.decided.insert(transactional_id.clone());
        }
        self.transactions.insert(transactional_id, Kept::new(transaction));
    }
}
