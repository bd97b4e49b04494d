//! Transactions: who reads committed records sees all of each, or nothing.

use std::collections::{BTreeMap, BTreeSet};

use super::{History, Kind, Partition, Read, Value};

/// What the client of a transaction knows of its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Nobody asked to commit it, or that was refused for good.
    Aborted,
    /// The client has asked to commit it.
    Uncertain,
    /// That was acknowledged.
    Committed,
}

#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// By their numbers.
    all: Vec<Transaction>,
    numbers: BTreeMap<Value, usize>,
    /// Where partitions end at least.
    ends: BTreeMap<Partition, i64>,
    readers: BTreeMap<Partition, Reader>,
    transactional_ids: BTreeSet<String>,
    /// Ids of the producers that use one epoch for many transactions.
    epoch_keepers: BTreeSet<i64>,
}

/// One that has read a partition from its beginning while transactions were written.
#[derive(Debug, Default)]
struct Reader {
    given: BTreeSet<i64>,
    /// Where it goes on.
    next: i64,
}

#[derive(Debug)]
struct Transaction {
    values: Vec<Value>,
    fate: Fate,
    /// Whether somebody has read it as committed.
    was_read: bool,
}

type Finding = (Kind, String);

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
        let transaction = Transaction { values, fate: Fate::Aborted, was_read: false };
        transactions.all.push(transaction);
        number
    }

    /// The client of a transaction knows more of its end.
    pub fn transaction_turns(&self, number: usize, fate: Fate) {
        self.trace.event(|| format!("transaction {number} is {fate:?}"));
        if let Some(transaction) = self.state().transactions.all.get_mut(number) {
            transaction.fate = fate;
        }
    }

    /// Records of a transaction were acknowledged up to this offset.
    pub fn transaction_written(&self, partition: &Partition, end: i64) {
        let mut state = self.state();
        let known = state.transactions.ends.entry(partition.clone()).or_default();
        *known = end.max(*known);
    }

    /// Where a partition ends at least, by the answers that transactional producers got.
    #[must_use]
    pub fn transactional_end(&self, partition: &Partition) -> i64 {
        self.state().transactions.ends.get(partition).copied().unwrap_or(0)
    }

    /// These were read as committed, and the reader goes on at `next`.
    pub fn read_committed(&self, partition: &Partition, reads: &[Read], next: i64) {
        let mut state = self.state();
        let reader = state.transactions.readers.entry(partition.clone()).or_default();
        reader.given.extend(reads.iter().map(|read| read.offset));
        reader.next = next;
        for read in reads {
            if let Some((kind, text)) = state.transactions.read(read) {
                state.accuse(kind, format!("{partition}: {text}"));
            }
        }
    }

    /// A group has this offset, which a transaction was to commit; -1: it has none.
    pub fn offset_of_transaction(&self, offset: i64) {
        let Ok(number) = usize::try_from(offset) else { return };
        let mut state = self.state();
        let Some(transaction) = state.transactions.all.get_mut(number) else { return };
        transaction.was_read = true;
        if transaction.fate == Fate::Aborted {
            let text = format!("the offset of transaction {offset} is committed");
            state.accuse(Kind::AbortedRead, text);
        }
    }

    /// These are all committed records of a partition, after all transactions have ended.
    pub fn judge_reader(&self, partition: &Partition, reads: &[Read]) {
        let mut state = self.state();
        let mut findings = out_of_order(reads);
        if let Some(reader) = state.transactions.readers.get(partition) {
            findings.extend(reader.judge(reads));
        }
        for (kind, text) in findings {
            state.accuse(kind, format!("{partition}: {text}"));
        }
    }

    /// These are all committed records of all partitions, after all transactions have ended.
    pub fn judge_transactions(&self, reads: &[Read]) {
        let mut state = self.state();
        for (kind, text) in state.transactions.judge(reads) {
            state.accuse(kind, text);
        }
    }
}

impl Transactions {
    pub(super) fn fate(&self, number: usize) -> Fate {
        self.all[number].fate
    }

    /// How many have this fate, as far as their clients know.
    pub(super) fn count(&self, fate: Fate) -> u64 {
        self.all.iter().filter(|transaction| transaction.fate == fate).count() as u64
    }

    fn read(&mut self, read: &Read) -> Option<Finding> {
        let Read { offset, value, .. } = *read;
        let number = value.and_then(|value| self.numbers.get(&value));
        let transaction = number.and_then(|number| self.all.get_mut(*number));
        let Some(transaction) = transaction else {
            return Some((Kind::Foreign, format!("offset {offset} has {value:?}")));
        };
        transaction.was_read = true;
        let is_aborted = transaction.fate == Fate::Aborted;
        is_aborted.then(|| (Kind::AbortedRead, format!("{value:?} at {offset}")))
    }

    fn judge(&self, reads: &[Read]) -> Vec<Finding> {
        let (mut found, mut findings) = (BTreeSet::new(), Vec::new());
        for value in reads.iter().filter_map(|read| read.value) {
            if !found.insert(value) {
                findings.push((Kind::Duplicate, format!("{value} was committed twice")));
            }
        }
        for (number, transaction) in self.all.iter().enumerate() {
            findings.extend(transaction.judge(number, &found));
        }
        if !self.all.iter().any(|transaction| transaction.fate == Fate::Committed) {
            findings.push((Kind::Unavailable, "no transaction was ever committed".to_owned()));
        }
        findings
    }
}

impl Reader {
    /// What is below the last stable offset is decided: it does not come later.
    fn judge(&self, reads: &[Read]) -> Option<Finding> {
        let is_left_out = |read: &&Read| read.offset < self.next;
        let mut left_out = reads.iter().filter(is_left_out);
        let Read { offset, value, .. } =
            left_out.find(|read| !self.given.contains(&read.offset))?;
        let text = format!("{value:?} at {offset} was committed, and left out by a reader");
        Some((Kind::SkippedRead, text))
    }
}

/// A partition has the committed records of a producer in the order in which they were sent.
fn out_of_order(reads: &[Read]) -> Vec<Finding> {
    let (mut last, mut findings) = (BTreeMap::new(), Vec::new());
    for value in reads.iter().filter_map(|read| read.value) {
        let before = last.insert(value.producer, value);
        if let Some(before) = before.filter(|before| *before > value) {
            findings.push((Kind::Reordered, format!("{value} came after {before}")));
        }
    }
    findings
}

impl Transaction {
    fn judge(&self, number: usize, found: &BTreeSet<Value>) -> Option<Finding> {
        let (there, missing): (Vec<Value>, Vec<Value>) =
            self.values.iter().copied().partition(|value| found.contains(value));
        let is_seen = self.was_read || !there.is_empty();
        let kind = match self.fate {
            Fate::Aborted if is_seen => Kind::AbortedRead,
            Fate::Uncertain | Fate::Committed if is_seen && !missing.is_empty() => {
                Kind::TornTransaction
            }
            Fate::Committed if !missing.is_empty() => Kind::AckedLost,
            _ => return None,
        };
        Some((kind, format!("transaction {number}: {there:?} are there, {missing:?} are not")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Promise;
    use crate::trace::Trace;

    /// Values that were read as committed, one after the other.
    fn reads(values: &[u32]) -> Vec<Read> {
        let read = |(number, offset): (&u32, i64)| {
            let value = Some(Value { producer: 1, number: *number });
            Read { offset, epoch: 1, value }
        };
        values.iter().zip(0..).map(read).collect()
    }

    /// What is wrong with a history: the values 0 and 1 were committed, and the values 2 and 3 are
    /// those of another transaction.
    fn judged(fate: Fate, during: &[u32], finally: &[u32]) -> Vec<Kind> {
        let history = History::new(Trace::new(false), Promise { durable: true });
        for (values, fate) in [([0, 1], Fate::Committed), ([2, 3], fate)] {
            let values = values.map(|number| Value { producer: 1, number });
            let number = history.transaction_begins(values.into());
            history.transaction_turns(number, fate);
        }
        history.read_committed(&Partition::new("t", 0), &reads(during), 0);
        history.judge_transactions(&reads(finally));
        history.violations().into_iter().map(|violation| violation.kind).collect()
    }

    /// What is wrong if a partition has the values 0 and 1 at last, and a reader was given some of
    /// them before it went on.
    fn judged_reader(given: &[u32], next: i64) -> Vec<Kind> {
        let (history, partition) =
            (History::new(Trace::new(false), Promise { durable: true }), Partition::new("t", 0));
        let values = [0, 1].map(|number| Value { producer: 1, number });
        let number = history.transaction_begins(values.into());
        history.transaction_turns(number, Fate::Committed);
        history.read_committed(&partition, &reads(given), next);
        history.judge_reader(&partition, &reads(&[0, 1]));
        history.violations().into_iter().map(|violation| violation.kind).collect()
    }

    #[test]
    fn a_reader_is_given_everything_that_is_committed_and_nothing_late() {
        assert_eq!(judged_reader(&[0, 1], 2), []);
        assert_eq!(judged_reader(&[0], 1), [], "it has not come so far");
        assert_eq!(judged_reader(&[0], 2), [Kind::SkippedRead]);
    }

    #[test]
    fn a_partition_has_the_values_of_a_producer_in_order() {
        assert_eq!(out_of_order(&reads(&[0, 1, 4])), []);
        let kinds = out_of_order(&reads(&[0, 4, 1])).into_iter().map(|(kind, _)| kind);
        assert_eq!(kinds.collect::<Vec<_>>(), [Kind::Reordered]);
    }

    #[test]
    fn an_offset_is_committed_with_the_records_of_its_transaction() {
        let judged = |fate: Fate, offset: i64, finally: &[u32]| -> Vec<Kind> {
            let history = History::new(Trace::new(false), Promise { durable: true });
            for (value, fate) in [(0, Fate::Committed), (1, fate)] {
                let value = Value { producer: 1, number: value };
                let number = history.transaction_begins(vec![value]);
                history.transaction_turns(number, fate);
            }
            history.offset_of_transaction(offset);
            history.judge_transactions(&reads(finally));
            history.violations().into_iter().map(|violation| violation.kind).collect()
        };
        assert_eq!(judged(Fate::Uncertain, -1, &[0]), [], "there is none");
        assert_eq!(judged(Fate::Uncertain, 0, &[0]), []);
        assert_eq!(judged(Fate::Uncertain, 1, &[0, 1]), []);
        assert_eq!(judged(Fate::Uncertain, 1, &[0]), [Kind::TornTransaction]);
        assert_eq!(judged(Fate::Aborted, 1, &[0]), [Kind::AbortedRead; 2]);
    }

    #[test]
    fn transactions_are_counted_by_their_last_fate() {
        let history = History::new(Trace::new(false), Promise { durable: true });
        let begin = || history.transaction_begins(Vec::new());
        let [committed, refused, uncertain, _left_open] = [(); 4].map(|()| begin());
        for number in [committed, refused, uncertain] {
            history.transaction_turns(number, Fate::Uncertain);
        }
        history.transaction_turns(committed, Fate::Committed);
        history.transaction_turns(refused, Fate::Aborted);
        let counts = history.counts();
        assert_eq!((counts.committed_transactions, counts.aborted_transactions), (1, 2));
    }

    #[test]
    fn a_transaction_is_there_as_a_whole_or_not_at_all() {
        use Fate::{Aborted, Committed, Uncertain};
        assert_eq!(judged(Aborted, &[0], &[0, 1]), []);
        assert_eq!(judged(Committed, &[0, 2], &[0, 2, 1, 3]), []);
        assert_eq!(judged(Uncertain, &[], &[0, 1]), []);
        assert_eq!(judged(Uncertain, &[2], &[0, 1, 2, 3]), []);
        assert_eq!(judged(Uncertain, &[], &[0, 1, 3]), [Kind::TornTransaction]);
        assert_eq!(judged(Uncertain, &[2], &[0, 1]), [Kind::TornTransaction], "it was there");
        assert_eq!(judged(Committed, &[], &[0, 1]), [Kind::AckedLost]);
        assert_eq!(judged(Aborted, &[], &[0, 1, 2]), [Kind::AbortedRead]);
        assert_eq!(judged(Aborted, &[3], &[0, 1]), [Kind::AbortedRead; 2]);
        assert_eq!(judged(Aborted, &[], &[0, 1, 0]), [Kind::Duplicate]);
        assert_eq!(judged(Aborted, &[9], &[0, 1]), [Kind::Foreign]);
    }
}
