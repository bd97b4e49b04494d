//! One transactional id (`TransactionMetadata`).

mod end;
mod init;
mod stored;

pub(crate) use stored::StoredTransaction;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::api::describe_transactions::{TopicData, TransactionState};

use crate::error::TransactionError;
use crate::producer::{Producer, TransactionVersion};
use crate::record::{Record, RecordError, TransactionPartitions, TransactionValue, encode};
use crate::state::State;

/// The timeout of two-phase commit transactions (KIP-939), which an external coordinator decides.
const NO_TIMEOUT_MS: i32 = i32::MAX;
/// Sentinels for a missing producer id, epoch and timestamp.
const NO_ID: i64 = -1;
const NO_EPOCH: i16 = -1;
const NO_TIME: i64 = -1;
/// The epoch at which a producer id is rotated. The final epoch is reserved for fencing.
const EPOCH_EXHAUSTED: i16 = i16::MAX - 1;

/// A partition identified by topic name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The name of the topic that the partition belongs to.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
}

/// A commit or abort marker and the partitions that still need it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marker {
    /// The transactional id.
    pub transactional_id: String,
    /// The producer whose transaction the marker ends.
    pub producer_id: i64,
    /// The marker's epoch, which fences a producer that missed the end of the transaction.
    pub producer_epoch: i16,
    /// True for a commit, false for an abort.
    pub is_committed: bool,
    /// The time of the decision. Distinguishes the transactions of a producer that keeps its epoch.
    pub decided_ms: i64,
    /// The producer's transaction version.
    pub transaction_version: i16,
    /// The partitions that still need the marker. The transaction is complete when there are none.
    pub partitions: Vec<TopicPartition>,
}

/// The state of a transactional id.
#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    /// The persisted fields.
    value: TransactionValue,
    /// The record version, derived from the cluster's `transaction.version` so that all brokers can
    /// read it.
    version: i16,
    state: State,
    /// The client's epoch before its last InitProducerId or EndTxn. Not persisted.
    last_epoch: i16,
    /// The partitions of a decided transaction without the marker.
    unmarked: BTreeSet<TopicPartition>,
}

impl Transaction {
    pub(crate) fn from_record(version: i16, value: TransactionValue) -> Result<Self, RecordError> {
        let state = State::from_id(value.status).ok_or(RecordError::Unknown)?;
        let unmarked = BTreeSet::new();
        let mut transaction = Self { value, version, state, last_epoch: NO_EPOCH, unmarked };
        if state.is_decided() && !is_seeded(Bug::ForgetDecisions) {
            transaction.unmarked = transaction.partitions().collect();
        }
        Ok(transaction)
    }

    pub(crate) fn to_record(&self, transactional_id: &str) -> Result<Record, RecordError> {
        encode(transactional_id, self.version, &self.value)
    }

    /// Whether both have the same persisted fields.
    pub(crate) fn has_same_record(&self, other: &Self) -> bool {
        self.value == other.value
    }

    pub(crate) fn state(&self) -> State {
        self.state
    }

    pub(crate) fn producer_id(&self) -> i64 {
        self.value.producer_id
    }

    pub(crate) fn started_ms(&self) -> i64 {
        self.value.started_ms
    }

    /// Whether this is an open two-phase commit transaction, which never times out.
    pub(crate) fn is_open_two_phase(&self) -> bool {
        self.state == State::Ongoing && self.value.timeout_ms == NO_TIMEOUT_MS
    }

    /// The wall-clock time at which the open transaction times out or the idle id expires, if any.
    pub(crate) fn deadline_ms(&self, id_expiration_ms: i64) -> Option<i64> {
        let value = &self.value;
        match self.state {
            State::Ongoing if self.is_open_two_phase() => None,
            State::Ongoing if is_seeded(Bug::KeepOpenTransactions) => None,
            State::Ongoing => Some(value.started_ms.saturating_add(value.timeout_ms.into())),
            State::PrepareCommit | State::PrepareAbort => None,
            State::Empty | State::CompleteCommit | State::CompleteAbort => {
                Some(value.last_update_ms.saturating_add(id_expiration_ms))
            }
        }
    }

    /// The wall-clock time of the last change, unless a transaction is unfinished.
    pub(crate) fn idle_since_ms(&self) -> Option<i64> {
        matches!(self.state, State::Empty | State::CompleteCommit | State::CompleteAbort)
            .then_some(self.value.last_update_ms)
    }

    /// Starts aborting the open transaction and fences its producer.
    ///
    /// The epoch is bumped only once. The next producer gets the following epoch (KAFKA-19367).
    pub(crate) fn abort(&mut self, wall_ms: i64) {
        let epoch = self.value.producer_epoch;
        self.value.producer_epoch = epoch.saturating_add(1);
        self.last_epoch = NO_EPOCH;
        if self.version > 0 {
            // For any client version, the markers have a higher epoch than the records, so a late
            // marker cannot end the next transaction. A client that requested the abort for
            // recovery may therefore continue with this epoch.
            self.set_client_version(TransactionVersion::V2);
            self.last_epoch = epoch;
        }
        self.decide(false, wall_ms);
    }

    /// Adds partitions to the transaction, starting it if necessary.
    pub(crate) fn add_partitions(
        &mut self,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        wall_ms: i64,
    ) -> Result<(), TransactionError> {
        self.check_open_for(producer)?;
        let mut all: BTreeSet<TopicPartition> = self.partitions().collect();
        let before = all.len();
        all.extend(partitions.iter().cloned());
        if self.state == State::Ongoing && all.len() == before {
            return Ok(());
        }
        let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
        for TopicPartition { topic, partition } in all {
            topics.entry(topic).or_default().push(partition);
        }
        let topics = topics.into_iter();
        let topics = topics.map(|(topic, partitions)| TransactionPartitions { topic, partitions });
        self.value.partitions = Some(topics.collect());
        if self.state != State::Ongoing {
            self.value.started_ms = wall_ms;
        }
        // The client uses the current producer id, so the previous id is no longer valid.
        self.value.previous_producer_id = self.value.producer_id;
        self.set_client_version(version);
        self.transition_to(State::Ongoing, wall_ms);
        Ok(())
    }

    /// Returns the `partitions` that are not in the producer's open transaction (KIP-890).
    pub(crate) fn missing_partitions(
        &self,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Result<BTreeSet<TopicPartition>, TransactionError> {
        self.check_open_for(producer)?;
        let added: BTreeSet<TopicPartition> = self.partitions().collect();
        Ok(partitions.iter().filter(|partition| !added.contains(*partition)).cloned().collect())
    }

    /// DescribeTransactions.
    pub(crate) fn describe(&self, transactional_id: &str) -> TransactionState {
        let topics = self.value.partitions.iter().flatten().map(|partitions| TopicData {
            topic: partitions.topic.clone(),
            partitions: partitions.partitions.clone(),
        });
        TransactionState {
            transactional_id: transactional_id.to_owned(),
            transaction_state: self.state.name().to_owned(),
            transaction_timeout_ms: self.value.timeout_ms,
            transaction_start_time_ms: self.value.started_ms,
            producer_id: self.value.producer_id,
            producer_epoch: self.value.producer_epoch,
            topics: topics.collect(),
            ..TransactionState::default()
        }
    }

    /// The marker of a decided transaction.
    pub(crate) fn marker(&self, transactional_id: &str) -> Option<Marker> {
        self.state.is_decided().then(|| Marker {
            transactional_id: transactional_id.to_owned(),
            producer_id: self.value.producer_id,
            producer_epoch: self.value.producer_epoch,
            is_committed: self.state == State::PrepareCommit,
            decided_ms: self.value.last_update_ms,
            transaction_version: self.value.client_transaction_version,
            partitions: self.unmarked.iter().cloned().collect(),
        })
    }

    /// Records that `marker` was written to its partitions. Returns whether that completed the
    /// transaction.
    pub(crate) fn marker_written(&mut self, marker: &Marker, wall_ms: i64) -> bool {
        let is_same_decision = self.value.last_update_ms == marker.decided_ms
            && (self.state == State::PrepareCommit) == marker.is_committed;
        let is_same = self.state.is_decided()
            && (is_same_decision || is_seeded(Bug::CreditLateMarkers))
            && self.value.producer_id == marker.producer_id
            && self.value.producer_epoch == marker.producer_epoch;
        if !is_same {
            return false;
        }
        for partition in &marker.partitions {
            self.unmarked.remove(partition);
        }
        let is_complete = self.unmarked.is_empty() || is_seeded(Bug::CompleteWithoutMarkers);
        if is_complete {
            self.complete(wall_ms);
        }
        is_complete
    }

    fn complete(&mut self, wall_ms: i64) {
        let value = &mut self.value;
        // The next producer id is set only if the epoch is exhausted.
        let has_next_id = value.next_producer_id != NO_ID
            && value.client_transaction_version >= TransactionVersion::V2.level();
        let next_epoch = match value.next_producer_epoch {
            NO_EPOCH if has_next_id => 0,
            NO_EPOCH => value.producer_epoch,
            next_epoch => next_epoch,
        };
        value.previous_producer_id = value.producer_id;
        if has_next_id {
            value.producer_id = value.next_producer_id;
        }
        value.producer_epoch = next_epoch;
        (value.next_producer_id, value.next_producer_epoch) = (NO_ID, NO_EPOCH);
        value.partitions = Some(Vec::new());
        let is_committed = self.state == State::PrepareCommit;
        let state = if is_committed { State::CompleteCommit } else { State::CompleteAbort };
        self.transition_to(state, wall_ms);
    }

    fn decide(&mut self, is_committed: bool, wall_ms: i64) {
        self.unmarked = self.partitions().collect();
        // The partition list may be null only for an unused id.
        self.value.partitions.get_or_insert_default();
        self.value.previous_producer_id = self.value.producer_id;
        let state = if is_committed { State::PrepareCommit } else { State::PrepareAbort };
        self.transition_to(state, wall_ms);
    }

    fn transition_to(&mut self, state: State, wall_ms: i64) {
        self.state = state;
        self.value.status = state.id();
        self.value.last_update_ms = wall_ms;
    }

    /// Checks that the producer may extend or start a transaction.
    fn check_open_for(&self, producer: Producer) -> Result<(), TransactionError> {
        if self.state.is_decided() {
            // The client may have another producer id for the next transaction already.
            return Err(TransactionError::ConcurrentTransactions);
        }
        if producer.id != self.value.producer_id {
            return Err(TransactionError::InvalidProducerIdMapping);
        }
        if producer.epoch != self.value.producer_epoch && !is_seeded(Bug::JoinWithOldEpoch) {
            return Err(TransactionError::ProducerFenced);
        }
        Ok(())
    }

    /// Rotates the producer id after its epochs are exhausted.
    fn replace_id(&mut self, fresh_id: i64) {
        self.value.previous_producer_id = self.value.producer_id;
        self.value.producer_id = fresh_id;
        self.value.producer_epoch = 0;
    }

    pub(crate) fn producer(&self) -> Producer {
        Producer { id: self.value.producer_id, epoch: self.value.producer_epoch }
    }

    fn has_epoch_per_transaction(&self) -> bool {
        self.value.client_transaction_version >= TransactionVersion::V2.level()
    }

    fn set_client_version(&mut self, version: TransactionVersion) {
        self.value.client_transaction_version = version.level();
        if version == TransactionVersion::V2 {
            // Version 0 of the value has no field for the client's transaction version.
            self.version = self.version.max(1);
        }
    }

    fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        let topics = self.value.partitions.iter().flatten();
        topics.flat_map(|TransactionPartitions { topic, partitions }| {
            let to_partition = move |partition: &i32| {
                let (topic, partition) = (topic.clone(), *partition);
                TopicPartition { topic, partition }
            };
            partitions.iter().map(to_partition)
        })
    }
}
