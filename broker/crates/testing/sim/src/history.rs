//! The history of client operations, and its consistency checks.
//!
//! A violation that is evident from one event is reported when the event is recorded. The others
//! are found after the final read.

mod access;
mod backups;
mod catalog;
mod commits;
mod departures;
mod holders;
mod keys;
mod lineages;
mod log;
mod promise;
mod schemas;
mod shares;
mod spans;
#[cfg(test)]
mod tests;
mod transactions;
mod value;
mod violation;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;

use crate::trace::Trace;
pub use access::Access;
use backups::Backups;
pub use backups::RecoveryPoint;
use catalog::Catalog;
pub use catalog::MetadataFact;
use commits::Commits;
use holders::Holders;
pub use keys::KeyedWrite;
use keys::Keys;
use lineages::Lineages;
use log::PartitionHistory;
pub use promise::{ClusterGuarantees, Guarantee};
pub use schemas::Registration;
use shares::Shares;
pub use shares::{AckIntent, AckOutcome, Acknowledged, DELIVERIES_MAX, Delivery, LOCK_MS, Span};
use spans::Spans;
pub use spans::{ProducerState, Written};
use transactions::Transactions;
pub use transactions::TxnOutcome;
pub use value::{Partition, Read, Value};
pub use violation::{Violation, ViolationKind};

/// Maximum violations kept per simulation. The earliest are the most useful.
const VIOLATIONS_MAX: usize = 20;

/// The history of one simulation.
#[derive(Debug)]
pub struct History {
    trace: Trace,
    guarantees: ClusterGuarantees,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    partitions: BTreeMap<Partition, PartitionHistory>,
    lineages: BTreeMap<Partition, Lineages>,
    commits: Commits,
    producer_ids: BTreeMap<(i64, i16), u64>,
    /// By group, generation and partition.
    owners: BTreeMap<(String, i32, Partition), String>,
    holders: Holders,
    catalog: Catalog,
    keys: Keys,
    backups: Backups,
    spans: Spans,
    shares: Shares,
    /// By schema id.
    schemas: BTreeMap<i64, Registration>,
    transactions: Transactions,
    violations: Vec<Violation>,
    counts: Counts,
}

/// Operation counts.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub struct Counts {
    /// Values sent.
    pub sent: u64,
    /// Values acknowledged.
    pub acked: u64,
    /// Values abandoned by their producer.
    pub given_up: u64,
    /// Records read.
    pub read: u64,
    /// Offsets committed.
    pub committed: u64,
    /// Transactions whose commit was acknowledged.
    pub committed_transactions: u64,
    /// Transactions whose commit was never requested or was permanently rejected.
    pub aborted_transactions: u64,
    /// Access checks against brokers with current ACLs.
    pub accesses: u64,
    /// Schemas whose registration was acknowledged.
    pub schemas: u64,
    /// Segments that were added to a manifest or a backup.
    pub remote_segments: u64,
    /// Complete backups.
    pub backups: u64,
    /// Partial backups.
    pub partial_backups: u64,
    /// Restores of a cluster or a topic.
    pub restores: u64,
}

impl History {
    /// Creates an empty history for a cluster with the given guarantees.
    #[must_use]
    pub fn new(trace: Trace, guarantees: ClusterGuarantees) -> Self {
        Self { trace, guarantees, state: Mutex::default() }
    }

    /// The cluster's guarantees.
    #[must_use]
    pub fn guarantees(&self) -> ClusterGuarantees {
        self.guarantees
    }

    /// The violations found so far.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        self.state().violations.clone()
    }

    /// The operation counts so far.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let state = self.state();
        Counts {
            committed_transactions: state.transactions.count(TxnOutcome::Committed),
            aborted_transactions: state.transactions.count(TxnOutcome::Aborted),
            ..state.counts
        }
    }

    /// Records a violation.
    pub fn violation(&self, kind: ViolationKind, text: String) {
        let mut state = self.state();
        self.trace.event(|| format!("violation {kind:?}: {text}"));
        state.report(kind, text);
    }

    /// Records that `what` is still unavailable after recovery.
    pub fn unavailable(&self, what: &str) {
        self.violation(
            ViolationKind::Unavailable,
            format!("{what}: unavailable after all faults were healed"),
        );
    }

    /// Traces a transient rejection.
    pub fn rejected(&self, what: &str, code: ErrorCode) {
        self.trace.event(|| format!("rejected {what}: {code:?}"));
    }

    /// Records an allocated producer id.
    pub fn producer_id(&self, id: i64, epoch: i16) {
        let mut state = self.state();
        self.trace.event(|| format!("producer id {id} epoch {epoch}"));
        let allocations = state.producer_ids.entry((id, epoch)).or_default();
        *allocations += 1;
        if *allocations > 1 {
            state
                .report(ViolationKind::ProducerId, format!("producer id {id} was allocated twice"));
        }
    }

    /// A value is about to be sent. A retry does not count again.
    pub fn sent(&self, partition: &Partition, value: Value, guarantee: Guarantee) {
        let mut state = self.state();
        let is_new = state.partition_mut(partition).sent(value, guarantee);
        state.counts.sent += u64::from(is_new);
    }

    /// Records an acknowledged batch, with its base offset if the response had one.
    pub fn acked(&self, partition: &Partition, values: &[Value], offset: Option<i64>) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} acked {values:?} at {offset:?}"));
        state.counts.acked += values.len() as u64;
        let guarantees = self.guarantees;
        state.check(partition, |log| log.acked(values, offset, guarantees));
    }

    /// Whether the partition has acknowledged a record. If it never does, that is a violation.
    #[must_use]
    pub fn has_acked(&self, partition: &Partition) -> bool {
        self.state().partitions.get(partition).is_some_and(PartitionHistory::has_acked)
    }

    /// Records an abandoned batch. If `uncertain`, it may still be in the log.
    pub fn abandoned(&self, partition: &Partition, values: &[Value], uncertain: bool) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} abandoned {values:?}, uncertain: {uncertain}"));
        state.counts.given_up += values.len() as u64;
        state.partition_mut(partition).abandoned(values, uncertain);
    }

    /// Records a sequence error for a batch whose predecessors were all acknowledged.
    pub fn sequence_lost(&self, partition: &Partition, code: ErrorCode, guarantee: Guarantee) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} lost a sequence: {code:?}"));
        if self.guarantees.is_durable_for(guarantee) {
            let text = format!("{partition}: {code:?} for the next batch in sequence");
            state.report(ViolationKind::SequenceLost, text);
        }
    }

    /// Records the result of a fetch at offset `from`.
    pub fn read(&self, partition: &Partition, from: i64, reads: &[Read]) {
        if reads.is_empty() {
            return;
        }
        let mut state = self.state();
        self.trace.event(|| format!("{partition} read {} from {from}", reads.len()));
        state.counts.read += reads.len() as u64;
        let guarantees = self.guarantees;
        state.check(partition, |log| log.read(from, reads, guarantees));
    }

    /// The partition's log is empty and starts at `origin`.
    pub fn set_origin(&self, partition: &Partition, origin: i64) {
        self.deleting(partition, origin);
        self.state().partition_mut(partition).origin = origin;
    }

    /// The offset of the first record that clients write: 0, unless the partition is aged.
    #[must_use]
    pub fn origin(&self, partition: &Partition) -> i64 {
        self.state().partitions.get(partition).map_or(0, |log| log.origin)
    }

    /// Records below an offset are about to be deleted.
    pub fn deleting(&self, partition: &Partition, before: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} deleting records before {before}"));
        state.partition_mut(partition).deleting(before);
    }

    /// Disabling tiered storage has deleted the remote records below an offset. A leader that had
    /// local copies keeps its log start, so a later one without them serves a gap.
    pub fn deleted_remote(&self, partition: &Partition, before: i64) {
        self.state().partition_mut(partition).gaps_below = before;
    }

    /// Records an acknowledged deletion and the resulting log start offset.
    pub fn deleted(&self, partition: &Partition, before: i64, start: i64) {
        self.trace.event(|| format!("{partition} starts at {start}"));
        if start < before {
            let text = format!("{partition} starts at {start}, not at {before}");
            self.state().report(ViolationKind::NotDeleted, text);
        }
    }

    /// The highest offset in any DeleteRecords request.
    #[must_use]
    pub fn start(&self, partition: &Partition) -> i64 {
        self.state().partition_mut(partition).start()
    }

    /// A consumer that had read everything below the offset got `OFFSET_OUT_OF_RANGE` for it.
    pub fn out_of_range(&self, partition: &Partition, offset: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} has no offset {offset}"));
        if self.guarantees.durable && offset >= state.partition_mut(partition).start() {
            state.report(ViolationKind::Vanished, format!("{partition}: {offset} is out of range"));
        }
    }

    /// Lower bound of the log end offset, assuming no data loss. A newly elected leader may briefly
    /// report less.
    #[must_use]
    pub fn end(&self, partition: &Partition) -> i64 {
        let mut state = self.state();
        if self.guarantees.durable { state.partition_mut(partition).end() } else { 0 }
    }

    /// Reports a fetched batch with an invalid checksum.
    pub fn corrupt_batch(&self, partition: &Partition, base: i64) {
        let text = format!("a consumer got a corrupt batch of {partition} at {base}");
        self.violation(ViolationKind::Damaged, text);
    }

    /// Checks the final full read of a partition, after all faults have ended.
    pub fn check_final_read(&self, partition: &Partition, reads: &[Read]) {
        let mut state = self.state();
        let guarantees = self.guarantees;
        state.check(partition, |log| log.finish(reads, guarantees));
    }

    /// Checks a full read against the producers from `first_producer` on. They must have started
    /// after the faults, so that their records survive even if the cluster is not durable.
    pub fn check_late_producers(&self, partition: &Partition, first_producer: u32, reads: &[Read]) {
        self.state().check(partition, |log| log.find_lost(first_producer, reads));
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

    /// Each group and partition for which a client has committed or fetched an offset.
    #[must_use]
    pub fn committed_partitions(&self) -> Vec<(String, Partition)> {
        self.state().commits.confirmed().into_keys().collect()
    }

    /// Records an OffsetFetch result; -1 means no offset.
    pub fn fetched_commit(&self, group: &str, partition: &Partition, offset: i64) {
        let mut state = self.state();
        self.trace.event(|| format!("{group} has {offset}"));
        let found = state.commits.fetched(group, partition, offset, self.guarantees);
        if let Some((kind, text)) = found {
            state.report(kind, text);
        }
    }

    /// Records that a member was assigned a partition in a generation.
    pub fn record_assignment(
        &self,
        group: &str,
        generation: i32,
        partition: &Partition,
        member: &str,
    ) {
        if !self.guarantees.durable {
            // Generations restart if the coordinator loses the group.
            return;
        }
        let mut state = self.state();
        let key = (group.to_owned(), generation, partition.clone());
        let owner = state.owners.entry(key).or_insert_with(|| member.to_owned()).clone();
        if owner != member {
            let what = format!("{group}: {partition} in generation {generation}");
            state.report(
                ViolationKind::TwoOwners,
                format!("{what} belongs to {owner} and {member}"),
            );
        }
    }

    /// Compares the access that an up-to-date broker granted with the expected access.
    pub fn check_access(&self, user: &str, broker: SocketAddr, expected: Access, found: Access) {
        let mut state = self.state();
        self.trace.event(|| format!("{user} is {found:?} at {broker}"));
        state.counts.accesses += 1;
        let kind = match found.cmp(&expected) {
            Ordering::Equal => return,
            Ordering::Greater => ViolationKind::AccessKept,
            Ordering::Less => ViolationKind::AccessLost,
        };
        state.report(kind, format!("{user} is {found:?} at {broker}, and should be {expected:?}"));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unpoisoned()
    }
}

impl State {
    fn partition_mut(&mut self, partition: &Partition) -> &mut PartitionHistory {
        self.partitions.entry(partition.clone()).or_default()
    }

    fn check(
        &mut self,
        partition: &Partition,
        check: impl FnOnce(&mut PartitionHistory) -> Vec<(ViolationKind, String)>,
    ) {
        for (kind, text) in check(self.partition_mut(partition)) {
            self.report(kind, format!("{partition}: {text}"));
        }
    }

    fn report(&mut self, kind: ViolationKind, text: String) {
        if self.violations.len() < VIOLATIONS_MAX {
            self.violations.push(Violation { kind, text });
        }
    }
}
