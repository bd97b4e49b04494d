//! Transaction atomicity: a `read_committed` consumer sees all of a transaction or none of it.

use std::collections::{BTreeMap, BTreeSet};

use super::{History, Partition, Read, Value, ViolationKind};

/// The outcome of a transaction, as seen by its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TxnOutcome {
    /// The commit was never requested or was permanently rejected.
    Aborted,
    /// The commit was requested but not acknowledged.
    Uncertain,
    /// The commit was acknowledged.
    Committed,
}

#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// Indexed by transaction number.
    all: Vec<Transaction>,
    numbers: BTreeMap<Value, usize>,
    /// Lower bounds of the log end offsets.
    ends: BTreeMap<Partition, i64>,
    readers: BTreeMap<Partition, Reader>,
    transactional_ids: BTreeSet<String>,
    /// Ids of the producers that use one epoch for many transactions.
    epoch_keepers: BTreeSet<i64>,
}

/// A consumer that read a partition from the start while transactions were running.
#[derive(Debug, Default)]
struct Reader {
    received: BTreeSet<i64>,
    /// Next fetch offset.
    next: i64,
}

#[derive(Debug)]
struct Transaction {
    values: Vec<Value>,
    outcome: TxnOutcome,
    /// Whether any consumer read the transaction as committed.
    was_read: bool,
}

type Finding = (ViolationKind, String);

impl History {
    /// A transactional id was given this producer id.
    pub fn transactional_id(&self, transactional_id: &str, producer_id: i64, keeps_epoch: bool) {
        let transactions = &mut self.state().transactions;
        transactions.transactional_ids.insert(transactional_id.to_owned());
        transactions.epoch_keepers.extend(keeps_epoch.then_some(producer_id));
    }

    /// Every transactional id that was in use.
    #[must_use]
    pub fn transactional_ids(&self) -> BTreeSet<String> {
        self.state().transactions.transactional_ids.clone()
    }

    /// Whether the producer uses one epoch for many transactions.
    #[must_use]
    pub fn keeps_epoch(&self, producer_id: i64) -> bool {
        self.state().transactions.epoch_keepers.contains(&producer_id)
    }

    /// A transaction with these values begins. Returns its number.
    pub fn transaction_begins(&self, values: Vec<Value>) -> usize {
        let mut state = self.state();
        let transactions = &mut state.transactions;
        let number = transactions.all.len();
        transactions.numbers.extend(values.iter().map(|value| (*value, number)));
        let transaction = Transaction { values, outcome: TxnOutcome::Aborted, was_read: false };
        transactions.all.push(transaction);
        number
    }

    /// Updates the known outcome of a transaction.
    pub fn set_transaction_outcome(&self, number: usize, outcome: TxnOutcome) {
        self.trace.event(|| format!("transaction {number} is {outcome:?}"));
        if let Some(transaction) = self.state().transactions.all.get_mut(number) {
            transaction.outcome = outcome;
        }
    }

    /// Records of a transaction were acknowledged up to this offset.
    pub fn transaction_written(&self, partition: &Partition, end: i64) {
        let mut state = self.state();
        let max_end = state.transactions.ends.entry(partition.clone()).or_default();
        *max_end = end.max(*max_end);
    }

    /// Lower bound of the log end offset, from transactional Produce responses.
    #[must_use]
    pub fn transactional_end(&self, partition: &Partition) -> i64 {
        self.state().transactions.ends.get(partition).copied().unwrap_or(0)
    }

    /// Records a `read_committed` fetch. `next` is the next fetch offset.
    pub fn read_committed(&self, partition: &Partition, reads: &[Read], next: i64) {
        let mut state = self.state();
        let reader = state.transactions.readers.entry(partition.clone()).or_default();
        reader.received.extend(reads.iter().map(|read| read.offset));
        reader.next = next;
        for read in reads {
            if let Some((kind, text)) = state.transactions.read(read) {
                state.report(kind, format!("{partition}: {text}"));
            }
        }
    }

    /// Records a fetched offset that a transaction committed; -1 means no offset.
    pub fn offset_of_transaction(&self, offset: i64) {
        let Ok(number) = usize::try_from(offset) else { return };
        let mut state = self.state();
        let Some(transaction) = state.transactions.all.get_mut(number) else { return };
        transaction.was_read = true;
        if transaction.outcome == TxnOutcome::Aborted {
            let text = format!("the offset of transaction {offset} is committed");
            state.report(ViolationKind::AbortedRead, text);
        }
    }

    /// Checks a partition's final committed records for order and for skipped reads.
    pub fn check_reader(&self, partition: &Partition, reads: &[Read]) {
        let mut state = self.state();
        let mut findings = out_of_order(reads);
        if let Some(reader) = state.transactions.readers.get(partition) {
            findings.extend(reader.check(reads));
        }
        for (kind, text) in findings {
            state.report(kind, format!("{partition}: {text}"));
        }
    }

    /// Checks atomicity against the final committed records of all partitions.
    pub fn check_transactions(&self, reads: &[Read]) {
        let mut state = self.state();
        for (kind, text) in state.transactions.check(reads) {
            state.report(kind, text);
        }
    }
}

impl Transactions {
    pub(super) fn ends(&self) -> &BTreeMap<Partition, i64> {
        &self.ends
    }

    pub(super) fn outcome(&self, number: usize) -> TxnOutcome {
        self.all[number].outcome
    }

    /// Number of transactions with this outcome.
    pub(super) fn count(&self, outcome: TxnOutcome) -> u64 {
        self.all.iter().filter(|transaction| transaction.outcome == outcome).count() as u64
    }

    fn read(&mut self, read: &Read) -> Option<Finding> {
        let Read { offset, value, .. } = *read;
        let number = value.and_then(|value| self.numbers.get(&value));
        let transaction = number.and_then(|number| self.all.get_mut(*number));
        let Some(transaction) = transaction else {
            return Some((ViolationKind::Foreign, format!("offset {offset} has {value:?}")));
        };
        transaction.was_read = true;
        let is_aborted = transaction.outcome == TxnOutcome::Aborted;
        is_aborted.then(|| (ViolationKind::AbortedRead, format!("{value:?} at {offset}")))
    }

    fn check(&self, reads: &[Read]) -> Vec<Finding> {
        let (mut found, mut findings) = (BTreeSet::new(), Vec::new());
        for value in reads.iter().filter_map(|read| read.value) {
            if !found.insert(value) {
                findings.push((ViolationKind::Duplicate, format!("{value} was committed twice")));
            }
        }
        for (number, transaction) in self.all.iter().enumerate() {
            findings.extend(transaction.check(number, &found));
        }
        if !self.all.iter().any(|transaction| transaction.outcome == TxnOutcome::Committed) {
            findings
                .push((ViolationKind::Unavailable, "no transaction was ever committed".to_owned()));
        }
        findings
    }
}

impl Reader {
    /// No committed record may appear later below an offset that the consumer has passed.
    fn check(&self, reads: &[Read]) -> Option<Finding> {
        let is_left_out = |read: &&Read| read.offset < self.next;
        let mut left_out = reads.iter().filter(is_left_out);
        let Read { offset, value, .. } =
            left_out.find(|read| !self.received.contains(&read.offset))?;
        let text = format!("{value:?} at {offset} was committed, but a consumer skipped it");
        Some((ViolationKind::SkippedRead, text))
    }
}

/// Checks that each producer's committed records are in send order.
fn out_of_order(reads: &[Read]) -> Vec<Finding> {
    let (mut last, mut findings) = (BTreeMap::new(), Vec::new());
    for value in reads.iter().filter_map(|read| read.value) {
        let before = last.insert(value.producer, value);
        if let Some(before) = before.filter(|before| *before > value) {
            findings.push((ViolationKind::Reordered, format!("{value} came after {before}")));
        }
    }
    findings
}

impl Transaction {
    fn check(&self, number: usize, found: &BTreeSet<Value>) -> Option<Finding> {
        let (present, missing): (Vec<Value>, Vec<Value>) =
            self.values.iter().copied().partition(|value| found.contains(value));
        let is_seen = self.was_read || !present.is_empty();
        let kind = match self.outcome {
            TxnOutcome::Aborted if is_seen => ViolationKind::AbortedRead,
            TxnOutcome::Uncertain | TxnOutcome::Committed if is_seen && !missing.is_empty() => {
                ViolationKind::TornTransaction
            }
            TxnOutcome::Committed if !missing.is_empty() => ViolationKind::AckedLost,
            _ => return None,
        };
        Some((
            kind,
            format!("transaction {number}: {present:?} are present, {missing:?} are missing"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    /// Values that were read as committed, one after the other.
    fn reads(values: &[u32]) -> Vec<Read> {
        let read = |(number, offset): (&u32, i64)| {
            let value = Some(Value { producer: 1, number: *number });
            Read { offset, epoch: 1, value }
        };
        values.iter().zip(0..).map(read).collect()
    }

    /// Checks a history in which values 0 and 1 are committed, and 2 and 3 form a second
    /// transaction.
    fn checked(outcome: TxnOutcome, during: &[u32], finally: &[u32]) -> Vec<ViolationKind> {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        for (values, outcome) in [([0, 1], TxnOutcome::Committed), ([2, 3], outcome)] {
            let values = values.map(|number| Value { producer: 1, number });
            let number = history.transaction_begins(values.into());
            history.set_transaction_outcome(number, outcome);
        }
        history.read_committed(&Partition::new("t", 0), &reads(during), 0);
        history.check_transactions(&reads(finally));
        history.violations().into_iter().map(|violation| violation.kind).collect()
    }

    /// Checks a consumer that read `received` and advanced to `next`, when values 0 and 1 are
    /// committed.
    fn checked_reader(received: &[u32], next: i64) -> Vec<ViolationKind> {
        let (history, partition) = (
            History::new(Trace::new(false), ClusterGuarantees { durable: true }),
            Partition::new("t", 0),
        );
        let values = [0, 1].map(|number| Value { producer: 1, number });
        let number = history.transaction_begins(values.into());
        history.set_transaction_outcome(number, TxnOutcome::Committed);
        history.read_committed(&partition, &reads(received), next);
        history.check_reader(&partition, &reads(&[0, 1]));
        history.violations().into_iter().map(|violation| violation.kind).collect()
    }

    #[test]
    fn consumer_must_not_skip_committed_records() {
        assert_eq!(checked_reader(&[0, 1], 2), []);
        assert_eq!(checked_reader(&[0], 1), [], "not read yet");
        assert_eq!(checked_reader(&[0], 2), [ViolationKind::SkippedRead]);
    }

    #[test]
    fn detects_reordered_committed_records() {
        assert_eq!(out_of_order(&reads(&[0, 1, 4])), []);
        let kinds = out_of_order(&reads(&[0, 4, 1])).into_iter().map(|(kind, _)| kind);
        assert_eq!(kinds.collect::<Vec<_>>(), [ViolationKind::Reordered]);
    }

    #[test]
    fn requires_atomic_offset_and_record_commit() {
        let checked = |outcome: TxnOutcome, offset: i64, finally: &[u32]| -> Vec<ViolationKind> {
            let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
            for (value, outcome) in [(0, TxnOutcome::Committed), (1, outcome)] {
                let value = Value { producer: 1, number: value };
                let number = history.transaction_begins(vec![value]);
                history.set_transaction_outcome(number, outcome);
            }
            history.offset_of_transaction(offset);
            history.check_transactions(&reads(finally));
            history.violations().into_iter().map(|violation| violation.kind).collect()
        };
        assert_eq!(checked(TxnOutcome::Uncertain, -1, &[0]), [], "no offset");
        assert_eq!(checked(TxnOutcome::Uncertain, 0, &[0]), []);
        assert_eq!(checked(TxnOutcome::Uncertain, 1, &[0, 1]), []);
        assert_eq!(checked(TxnOutcome::Uncertain, 1, &[0]), [ViolationKind::TornTransaction]);
        assert_eq!(checked(TxnOutcome::Aborted, 1, &[0]), [ViolationKind::AbortedRead; 2]);
    }

    #[test]
    fn transactions_are_counted_by_final_outcome() {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        let begin = || history.transaction_begins(Vec::new());
        let [committed, rejected, uncertain, _left_open] = [(); 4].map(|()| begin());
        for number in [committed, rejected, uncertain] {
            history.set_transaction_outcome(number, TxnOutcome::Uncertain);
        }
        history.set_transaction_outcome(committed, TxnOutcome::Committed);
        history.set_transaction_outcome(rejected, TxnOutcome::Aborted);
        let counts = history.counts();
        assert_eq!((counts.committed_transactions, counts.aborted_transactions), (1, 2));
    }

    #[test]
    fn transactions_are_atomic() {
        use TxnOutcome::{Aborted, Committed, Uncertain};
        assert_eq!(checked(Aborted, &[0], &[0, 1]), []);
        assert_eq!(checked(Committed, &[0, 2], &[0, 2, 1, 3]), []);
        assert_eq!(checked(Uncertain, &[], &[0, 1]), []);
        assert_eq!(checked(Uncertain, &[2], &[0, 1, 2, 3]), []);
        assert_eq!(checked(Uncertain, &[], &[0, 1, 3]), [ViolationKind::TornTransaction]);
        assert_eq!(
            checked(Uncertain, &[2], &[0, 1]),
            [ViolationKind::TornTransaction],
            "read earlier"
        );
        assert_eq!(checked(Committed, &[], &[0, 1]), [ViolationKind::AckedLost]);
        assert_eq!(checked(Aborted, &[], &[0, 1, 2]), [ViolationKind::AbortedRead]);
        assert_eq!(checked(Aborted, &[3], &[0, 1]), [ViolationKind::AbortedRead; 2]);
        assert_eq!(checked(Aborted, &[], &[0, 1, 0]), [ViolationKind::Duplicate]);
        assert_eq!(checked(Aborted, &[9], &[0, 1]), [ViolationKind::Foreign]);
    }
}
