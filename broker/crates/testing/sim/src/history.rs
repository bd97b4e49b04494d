//! The answers that clients got, and whether they can be true.
//!
//! Checked while they are written down where one event alone shows the contradiction, and at the
//! end when everything was read once more.

mod access;
mod catalog;
mod commits;
mod departures;
mod holders;
mod keys;
mod log;
mod promise;
mod shares;
mod spans;
#[cfg(test)]
mod tests;
mod transactions;
mod value;
mod violation;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;

use crate::trace::Trace;
pub use access::Access;
use catalog::Catalog;
pub use catalog::Fact;
use commits::Commits;
use holders::Holders;
pub use keys::KeyedWrite;
use keys::Keys;
use log::PartitionHistory;
pub use promise::{Guarantee, Promise};
use shares::Shares;
pub use shares::{Acknowledged, DELIVERIES_MAX, Delivery, Intent, LOCK_MS, Span, Verdict};
use spans::Spans;
pub use spans::{ProducerState, Written};
pub use transactions::Fate;
use transactions::Transactions;
pub use value::{Partition, Read, Value};
pub use violation::{Kind, Violation};

/// Violations that are kept of one simulation: the first ones are the most useful.
const VIOLATIONS_MAX: usize = 20;

/// A batch in which a bit has flipped on a disk: its partition and base offset.
pub type Rotten = (Partition, i64);

/// The history of one simulation.
#[derive(Debug)]
pub struct History {
    trace: Trace,
    promise: Promise,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    partitions: BTreeMap<Partition, PartitionHistory>,
    commits: Commits,
    producer_ids: BTreeMap<(i64, i16), u64>,
    /// By group, generation and partition.
    owners: BTreeMap<(String, i32, Partition), String>,
    holders: Holders,
    catalog: Catalog,
    keys: Keys,
    spans: Spans,
    shares: Shares,
    transactions: Transactions,
    violations: Vec<Violation>,
    counts: Counts,
}

/// How much happened.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub struct Counts {
    /// Values sent.
    pub sent: u64,
    /// Values acknowledged.
    pub acked: u64,
    /// Values that were given up.
    pub given_up: u64,
    /// Records read.
    pub read: u64,
    /// Offsets committed.
    pub committed: u64,
    /// Transactions whose commit was acknowledged.
    pub committed_transactions: u64,
    /// Transactions that nobody asked to commit, or whose commit was refused for good.
    pub aborted_transactions: u64,
    /// Batches with a wrong checksum that were fetched.
    pub damaged: u64,
    /// Times that a user asked a broker that knew its rights.
    pub accesses: u64,
}

impl History {
    /// An empty history of a cluster that keeps a promise.
    #[must_use]
    pub fn new(trace: Trace, promise: Promise) -> Self {
        Self { trace, promise, state: Mutex::default() }
    }

    /// What the cluster promises.
    #[must_use]
    pub fn promise(&self) -> Promise {
        self.promise
    }

    /// Everything that is wrong so far.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        self.state().violations.clone()
    }

    /// How much happened so far.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let state = self.state();
        Counts {
            committed_transactions: state.transactions.count(Fate::Committed),
            aborted_transactions: state.transactions.count(Fate::Aborted),
            ..state.counts
        }
    }

    /// Something is wrong.
    pub fn violation(&self, kind: Kind, text: String) {
        let mut state = self.state();
        self.trace.event(|| format!("violation {kind:?}: {text}"));
        state.accuse(kind, text);
    }

    /// Something that ought to work again does not.
    pub fn unavailable(&self, what: &str) {
        self.violation(Kind::Unavailable, format!("{what}: no answer after everything was healed"));
    }

    /// A request was refused, for a time.
    pub fn refused(&self, what: &str, code: ErrorCode) {
        self.trace.event(|| format!("refused {what}: {code:?}"));
    }

    /// A producer id was given out.
    pub fn producer_id(&self, id: i64, epoch: i16) {
        let mut state = self.state();
        self.trace.event(|| format!("producer id {id} epoch {epoch}"));
        let given = state.producer_ids.entry((id, epoch)).or_default();
        *given += 1;
        if *given > 1 {
            state.accuse(Kind::ProducerId, format!("producer id {id} was given out twice"));
        }
    }

    /// A value is about to be sent for the first time.
    pub fn sent(&self, partition: &Partition, value: Value, guarantee: Guarantee) {
        let mut state = self.state();
        state.counts.sent += 1;
        state.of(partition).sent(value, guarantee);
    }

    /// A batch was acknowledged, with the offset of the first value if that was said.
    pub fn acked(&self, partition: &Partition, values: &[Value], offset: Option<i64>) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} acked {values:?} at {offset:?}"));
        state.counts.acked += values.len() as u64;
        let promise = self.promise;
        state.check(partition, |log| log.acked(values, offset, promise));
    }

    /// Whether the partition has acknowledged a record. If it never does, that is a violation.
    #[must_use]
    pub fn has_acked(&self, partition: &Partition) -> bool {
        self.state().partitions.get(partition).is_some_and(PartitionHistory::has_acked)
    }

    /// A batch was given up; `uncertain`: it may be there all the same.
    pub fn gave_up(&self, partition: &Partition, values: &[Value], uncertain: bool) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} gave up {values:?}, uncertain: {uncertain}"));
        state.counts.given_up += values.len() as u64;
        state.of(partition).gave_up(values, uncertain);
    }

    /// A broker refused the next batch in sequence of a producer whose others were acknowledged.
    pub fn sequence_lost(&self, partition: &Partition, code: ErrorCode, guarantee: Guarantee) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} lost a sequence: {code:?}"));
        if self.promise.keeps(guarantee) {
            let text = format!("{partition}: {code:?} for the next batch in sequence");
            state.accuse(Kind::SequenceLost, text);
        }
    }

    /// A fetch from an offset yielded these.
    pub fn read(&self, partition: &Partition, from: i64, reads: &[Read]) {
        if reads.is_empty() {
            return;
        }
        let mut state = self.state();
        self.trace.event(|| format!("{partition} read {} from {from}", reads.len()));
        state.counts.read += reads.len() as u64;
        let promise = self.promise;
        state.check(partition, |log| log.read(from, reads, promise));
    }

    /// Records below an offset are about to be deleted.
    pub fn deleting(&self, partition: &Partition, before: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} is to start at {before}"));
        state.of(partition).deleting(before);
    }

    /// That was done: the log starts at `start`.
    pub fn deleted(&self, partition: &Partition, before: i64, start: i64) {
        self.trace.event(|| format!("{partition} starts at {start}"));
        if start < before {
            let text = format!("{partition} starts at {start}, not at {before}");
            self.state().accuse(Kind::NotDeleted, text);
        }
    }

    /// The first offset below which nobody asked to delete records.
    #[must_use]
    pub fn start(&self, partition: &Partition) -> i64 {
        self.state().of(partition).start()
    }

    /// A consumer that had read everything below the offset got `OFFSET_OUT_OF_RANGE` for it.
    pub fn out_of_range(&self, partition: &Partition, offset: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} has no offset {offset}"));
        if self.promise.durable && offset >= state.of(partition).start() {
            state.accuse(Kind::Vanished, format!("{partition}: {offset} is out of range"));
        }
    }

    /// Where the log of a partition ends at least, if nothing is lost. A leader that was just
    /// elected reports an earlier end for a while.
    #[must_use]
    pub fn end(&self, partition: &Partition) -> i64 {
        let mut state = self.state();
        if self.promise.durable { state.of(partition).end() } else { 0 }
    }

    /// A batch that was fetched, with this base offset and end, has another checksum than it says.
    pub fn damaged(&self, partition: &Partition, base: i64, end: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} has a damaged batch at {base}"));
        state.counts.damaged += 1;
        state.of(partition).damaged(base, end);
    }

    /// These are all batches in which bits have flipped: others may not be damaged.
    pub fn judge_damage(&self, rotten: &BTreeSet<Rotten>) {
        let mut state = self.state();
        let mut findings = Vec::new();
        for (partition, log) in &state.partitions {
            let noticed =
                log.damages().filter(|base| !rotten.contains(&(partition.clone(), *base)));
            findings.extend(noticed.map(|base| format!("{partition} at {base} never rotted")));
        }
        for text in findings {
            state.accuse(Kind::Damaged, text);
        }
    }

    /// Everything of a partition was read after all faults ended.
    pub fn read_finally(&self, partition: &Partition, reads: &[Read]) {
        let mut state = self.state();
        let promise = self.promise;
        state.check(partition, |log| log.finish(reads, promise));
    }

    /// An offset is about to be committed.
    pub fn committing(&self, group: &str, partition: &Partition, offset: i64) {
        self.state().commits.committing(group, partition, offset);
    }

    /// A commit was acknowledged.
    pub fn committed(&self, group: &str, partition: &Partition, offset: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{group} committed {offset}"));
        state.counts.committed += 1;
        state.commits.committed(group, partition, offset);
    }

    /// A committed offset was asked for; -1: there is none.
    pub fn fetched_commit(&self, group: &str, partition: &Partition, offset: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{group} has {offset}"));
        let found = state.commits.fetched(group, partition, offset, self.promise);
        if let Some((kind, text)) = found {
            state.accuse(kind, text);
        }
    }

    /// A member of a group was given a partition in a generation.
    pub fn owned(&self, group: &str, generation: i32, partition: &Partition, member: &str) {
        if !self.promise.durable {
            // A coordinator that forgot the group counts its generations anew.
            return;
        }
        let mut state = self.state();
        let key = (group.to_owned(), generation, partition.clone());
        let owner = state.owners.entry(key).or_insert_with(|| member.to_owned()).clone();
        if owner != member {
            let what = format!("{group}: {partition} in generation {generation}");
            state.accuse(Kind::TwoOwners, format!("{what} belongs to {owner} and {member}"));
        }
    }

    /// A broker that knows the rights of a user treated it like this.
    pub fn accessed(&self, user: &str, broker: SocketAddr, right: Access, found: Access) {
        let mut state = self.state();
        self.trace.event(|| format!("{user} is {found:?} at {broker}"));
        state.counts.accesses += 1;
        let kind = match found.cmp(&right) {
            Ordering::Equal => return,
            Ordering::Greater => Kind::AccessKept,
            Ordering::Less => Kind::AccessLost,
        };
        state.accuse(kind, format!("{user} is {found:?} at {broker}, and should be {right:?}"));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unpoisoned()
    }
}

impl State {
    fn of(&mut self, partition: &Partition) -> &mut PartitionHistory {
        self.partitions.entry(partition.clone()).or_default()
    }

    fn check(
        &mut self,
        partition: &Partition,
        check: impl FnOnce(&mut PartitionHistory) -> Vec<(Kind, String)>,
    ) {
        for (kind, text) in check(self.of(partition)) {
            self.accuse(kind, format!("{partition}: {text}"));
        }
    }

    fn accuse(&mut self, kind: Kind, text: String) {
        if self.violations.len() < VIOLATIONS_MAX {
            self.violations.push(Violation { kind, text });
        }
    }
}
