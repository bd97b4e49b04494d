//! A transactional producer that writes to several partitions, with Java's retries.

mod late;
mod offsets;
mod profile;

pub use late::DelayedRequests;
pub use profile::TxnProfile;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::{ApiKey, ErrorCode, Request};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::keyed::append_keyed;
use super::producer::produce_request;
use super::{NoResponse, Router};
use crate::history::{History, KeyedWrite, Partition, TxnOutcome, Value, Written};

const INIT_VERSION: i16 = 5;
const ADD_VERSION: i16 = 3;
/// Approximates `retry.backoff.ms`.
const BACKOFF: Duration = Duration::from_millis(100);
/// `request.timeout.ms`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a request is retried. The transaction may time out meanwhile.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);

/// Commits and aborts transactions of unique values.
#[derive(Debug)]
pub struct TxnProducer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// `transactional.id`.
    pub transactional_id: String,
    /// Producer number, which makes its values unique.
    pub number: u32,
    /// The partitions to write to.
    pub partitions: Vec<Partition>,
    /// Whether the epoch is bumped with each transaction (KIP-890).
    pub has_epoch_per_transaction: bool,
    /// The shape of the transactions.
    pub profile: TxnProfile,
    /// Whether an EndTxn or TxnOffsetCommit of the current epoch got no response, so that it may
    /// still arrive.
    pub has_stray_request: bool,
    /// Delayed requests, if that fault is enabled.
    pub late: Option<DelayedRequests>,
    /// Whether to crash in the first transaction and restart with another transactional id.
    pub dies: bool,
    /// Mean pause between two transactions, in milliseconds.
    pub pause_ms: u64,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

/// Producer id, epoch and next sequence number per partition.
#[derive(Debug)]
struct Session {
    id: i64,
    epoch: i16,
    /// The number of the current transaction in the history.
    transaction: usize,
    sequences: BTreeMap<i32, i32>,
}

#[derive(Debug)]
struct Batch {
    values: Vec<Value>,
    sequence: i32,
}

/// The batches of a transaction, by partition.
type WritePlan = Vec<(Partition, Vec<Batch>)>;

impl TxnProducer {
    /// Runs until it is stopped and has committed a transaction after that.
    pub async fn run(mut self) {
        let (mut session, mut next_value) = (None, 0);
        let mut id_and_epoch: Option<(i64, i16)> = None;
        loop {
            let is_last = *self.stop.borrow();
            if session.is_none() {
                session = self.init(&mut id_and_epoch).await;
            }
            let Some(mut current) = session.take() else {
                tokio::time::sleep(BACKOFF).await;
                continue;
            };
            let plan = self.plan(&mut current, &mut next_value);
            let transaction = self.begin(&plan);
            current.transaction = transaction;
            let is_written = self.write(&current, plan).await
                && (!self.profile.commits_offsets
                    || self.commit_offset(&current, offset_of(transaction)).await);
            if is_written && std::mem::take(&mut self.dies) {
                self.transactional_id.push_str(", the second");
                continue;
            }
            if is_written && !is_last && self.profile.open_max_ms > 0 {
                tokio::time::sleep(self.router.random().millis(0..self.profile.open_max_ms)).await;
            }
            let commits =
                is_written && self.router.random().chance(self.profile.commit_probability);
            if !commits && self.profile.bumps_epoch && self.router.random().chance(0.5) {
                continue;
            }
            session = self.end(current, commits).await;
            if let (Some(id_and_epoch), Some(next)) = (&mut id_and_epoch, &session) {
                *id_and_epoch = (next.id, next.epoch);
            }
            if is_last && commits && session.is_some() {
                while self.profile.commits_offsets && !self.check_offset().await {
                    tokio::time::sleep(BACKOFF).await;
                }
                return;
            }
            if self.profile.commits_offsets && self.router.random().chance(0.3) {
                self.check_offset().await;
            }
            // After a failed write, it is unknown which sequences are used.
            if !is_written || !self.may_reuse_session() {
                session = None;
            }
            let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
            tokio::time::sleep(pause).await;
        }
    }

    /// Before KIP-890, a request of the last transaction that arrives late takes effect in the next
    /// one, in Apache Kafka too. Only a new epoch prevents that.
    fn may_reuse_session(&self) -> bool {
        self.has_epoch_per_transaction || (self.profile.keeps_epoch && !self.has_stray_request)
    }

    /// Records a new transaction in the history, and returns its number.
    fn begin(&self, plan: &WritePlan) -> usize {
        let values = |batches: &[Batch]| -> Vec<Value> {
            batches.iter().flat_map(|batch| batch.values.iter().copied()).collect()
        };
        if !self.profile.has_keys {
            let all = plan.iter().flat_map(|(_, batches)| values(batches));
            return self.history.transaction_begins(all.collect());
        }
        // Compaction removes parts of a transaction, so only the last value of each key is checked.
        let transaction = self.history.transaction_begins(Vec::new());
        let write = KeyedWrite::Transactional(transaction);
        for (partition, batches) in plan {
            self.history.wrote_keys(partition, &values(batches), write);
        }
        transaction
    }

    /// Sends InitProducerId, which fences the previous producer and aborts its open transaction.
    /// `id_and_epoch` is the producer id and epoch to bump, if any.
    async fn init(&mut self, id_and_epoch: &mut Option<(i64, i16)>) -> Option<Session> {
        let (producer_id, producer_epoch) = id_and_epoch.unwrap_or((-1, -1));
        let request = InitProducerIdRequest {
            transactional_id: Some(self.transactional_id.clone()),
            transaction_timeout_ms: self.profile.timeout_ms,
            producer_id,
            producer_epoch,
            ..InitProducerIdRequest::default()
        };
        let response = self.send(INIT_VERSION, &request).await.ok();
        // An epoch bump without a response may still arrive and be treated as a retry. Start as a
        // new producer to fence it.
        if response.as_ref().is_none_or(|response| !response.error_code.is_retriable()) {
            *id_and_epoch = None;
        }
        let Some(response) = response.filter(|response| response.error_code == ErrorCode::NONE)
        else {
            self.router.invalidate_coordinator(&self.transactional_id);
            return None;
        };
        self.history.producer_id(response.producer_id, response.producer_epoch);
        let keeps_epoch = self.profile.keeps_epoch;
        self.history.transactional_id(&self.transactional_id, response.producer_id, keeps_epoch);
        self.has_stray_request = false;
        *id_and_epoch =
            self.profile.bumps_epoch.then_some((response.producer_id, response.producer_epoch));
        Some(Session::new(response.producer_id, response.producer_epoch))
    }

    /// Generates batches for a random subset of the partitions.
    fn plan(&self, session: &mut Session, next_value: &mut u32) -> WritePlan {
        let random = self.router.random();
        let mut partitions = self.partitions.clone();
        partitions.retain(|_| random.chance(self.profile.partition_probability));
        if partitions.is_empty() {
            partitions.push(self.partitions[random.index(self.partitions.len())].clone());
        }
        let mut batch = |partition: &Partition| {
            let count = u32::try_from(random.within(1..4)).unwrap_or(1);
            let numbers = *next_value..*next_value + count;
            *next_value = numbers.end;
            let values = numbers.map(|number| Value { producer: self.number, number }).collect();
            let next_sequence = session.sequences.entry(partition.number).or_default();
            let sequence = *next_sequence;
            *next_sequence += i32::try_from(count).unwrap_or(0);
            Batch { values, sequence }
        };
        let mut plan = WritePlan::new();
        for partition in partitions {
            let batches = (0..random.within(1..4)).map(|_| batch(&partition)).collect();
            plan.push((partition, batches));
        }
        plan
    }

    /// Writes everything. Returns whether all of it was acknowledged.
    async fn write(&mut self, session: &Session, mut plan: WritePlan) -> bool {
        if !self.has_epoch_per_transaction && !self.add(session, &plan).await {
            return false;
        }
        let delayed = self.delay_batches(session, &mut plan);
        for (partition, batches) in plan {
            if !self.produce(session, &partition, batches).await {
                return false;
            }
            self.deliver_late().await;
        }
        let is_complete = delayed.is_empty();
        self.queue_delayed(delayed);
        is_complete
    }

    /// Sends AddPartitionsToTxn. With KIP-890, the partition leaders do this instead.
    async fn add(&mut self, session: &Session, plan: &WritePlan) -> bool {
        let topic = |partition: &Partition| AddPartitionsToTxnTopic {
            name: partition.topic.to_string(),
            partitions: vec![partition.number],
        };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.clone(),
            v3_and_below_producer_id: session.id,
            v3_and_below_producer_epoch: session.epoch,
            v3_and_below_topics: plan.iter().map(|(partition, _)| topic(partition)).collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let code = |response: &AddPartitionsToTxnResponse| {
            let topics = response.results_by_topic_v3_and_below.iter();
            let results = topics.flat_map(|topic| &topic.results_by_partition);
            let mut codes = results.map(|result| result.partition_error_code);
            codes.find(|code| *code != ErrorCode::NONE).unwrap_or(ErrorCode::NONE)
        };
        let result = self.send_with_retries(ADD_VERSION, &request, code).await;
        result.is_some_and(|result| result.code == ErrorCode::NONE)
    }

    /// Pipelines the batches and retries failures. Returns whether all were acknowledged.
    async fn produce(
        &mut self,
        session: &Session,
        partition: &Partition,
        mut batches: Vec<Batch>,
    ) -> bool {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        while Instant::now() < deadline {
            if let Err(code) = self.round(session, partition, &mut batches).await {
                self.history.rejected("records of a transaction", code);
                return false;
            }
            if batches.is_empty() {
                return true;
            }
            self.router.invalidate_leader(partition);
            tokio::time::sleep(BACKOFF).await;
        }
        false
    }

    /// Sends the batches and removes the acknowledged ones. Fails on a non-retriable error.
    async fn round(
        &mut self,
        session: &Session,
        partition: &Partition,
        batches: &mut Vec<Batch>,
    ) -> Result<(), ErrorCode> {
        let Ok(connection) = self.router.leader(partition).await else { return Ok(()) };
        let version = self.produce_version();
        let mut responses = Vec::new();
        for batch in batches.iter() {
            let request = self.request(session, partition, batch);
            let sent = timeout(REQUEST_TIMEOUT, connection.send(version, &request)).await;
            let Ok(Ok(response)) = sent else { break };
            responses.push(response);
        }
        let mut acked = Vec::new();
        for (index, response) in responses.into_iter().enumerate() {
            let Ok(response) = response.receive(REQUEST_TIMEOUT).await else { break };
            let topic = response.responses.first();
            let response = topic.and_then(|topic| topic.partition_responses.first());
            let Some(response) = response else { break };
            let is_next = acked.len() == index;
            match response.error_code {
                ErrorCode::NONE => {
                    let end = response.base_offset + batches[index].values.len() as i64;
                    self.history.transaction_written(partition, end);
                    let Session { id, epoch, transaction, .. } = *session;
                    let written = Written { transaction, epoch, offset: response.base_offset };
                    self.history.span_extends(partition, id, written);
                    acked.push(index);
                }
                ErrorCode::DUPLICATE_SEQUENCE_NUMBER => acked.push(index),
                // Earlier batches are missing, and are sent again, too.
                ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER if !is_next => {}
                code if code.is_retriable() => {}
                code => return Err(code),
            }
        }
        for index in acked.into_iter().rev() {
            batches.remove(index);
        }
        Ok(())
    }

    fn request(&self, session: &Session, partition: &Partition, batch: &Batch) -> ProduceRequest {
        let Session { id, epoch, .. } = *session;
        let producer = ProducerFields { id, epoch, base_sequence: batch.sequence };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        for value in &batch.values {
            if self.profile.has_keys {
                append_keyed(&mut builder, *value);
            } else {
                builder.append(value.timestamp_ms(), None, Some(value.to_string().as_bytes()));
            }
        }
        let transactional_id = Some(self.transactional_id.clone());
        ProduceRequest { transactional_id, ..produce_request(partition, -1, builder) }
    }

    /// Commits or aborts. Returns the session for the next transaction, or `None` if InitProducerId
    /// is required.
    async fn end(&mut self, session: Session, commits: bool) -> Option<Session> {
        let transaction = session.transaction;
        if !self.has_epoch_per_transaction {
            self.history.spans_end(session.id);
        }
        let (group, offset) = (self.group(), offset_of(transaction));
        if commits {
            self.history.set_transaction_outcome(transaction, TxnOutcome::Uncertain);
            if self.profile.commits_offsets {
                self.history.committing(&group, &self.partitions[0], offset);
            }
        }
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: session.id,
            producer_epoch: session.epoch,
            committed: commits,
        };
        self.duplicate_end_txn(&request);
        let version = self.end_version();
        let FinalResponse { response, code } =
            self.send_with_retries(version, &request, |response| response.error_code).await?;
        match code {
            ErrorCode::NONE if commits => {
                self.history.set_transaction_outcome(transaction, TxnOutcome::Committed);
                if self.profile.commits_offsets {
                    self.history.committed(&group, &self.partitions[0], offset);
                }
            }
            ErrorCode::NONE => {}
            code => {
                if code == ErrorCode::INVALID_TXN_STATE {
                    // The transaction timed out and was aborted.
                    self.history.set_transaction_outcome(transaction, TxnOutcome::Aborted);
                }
                return None;
            }
        }
        if self.has_epoch_per_transaction {
            return Some(Session::new(response.producer_id, response.producer_epoch));
        }
        Some(session)
    }

    fn produce_version(&self) -> i16 {
        if self.has_epoch_per_transaction { 12 } else { 11 }
    }

    fn end_version(&self) -> i16 {
        if self.has_epoch_per_transaction { 5 } else { 4 }
    }

    /// Retries a coordinator request until the result is not retriable. Returns `None` on timeout.
    async fn send_with_retries<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code: impl Fn(&R::Response) -> ErrorCode,
    ) -> Option<FinalResponse<R::Response>> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        while Instant::now() < deadline {
            if let Ok(response) = self.send(version, request).await {
                let code = code(&response);
                if !code.is_retriable() {
                    return Some(FinalResponse { response, code });
                }
            }
            self.router.invalidate_coordinator(&self.transactional_id);
            tokio::time::sleep(BACKOFF).await;
        }
        None
    }

    async fn send<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, NoResponse> {
        let coordinator = self.router.txn_coordinator(&self.transactional_id).await?;
        let response = coordinator.call(version, request, REQUEST_TIMEOUT).await;
        self.has_stray_request |= response.is_err() && R::KEY == ApiKey::EndTxn;
        response
    }
}

/// A successful or non-retriable coordinator response.
#[derive(Debug)]
struct FinalResponse<T> {
    response: T,
    code: ErrorCode,
}

/// The offset that a transaction commits: later ones have higher offsets.
fn offset_of(transaction: usize) -> i64 {
    i64::try_from(transaction).unwrap_or(i64::MAX)
}

impl Session {
    fn new(id: i64, epoch: i16) -> Self {
        Self { id, epoch, transaction: 0, sequences: BTreeMap::new() }
    }
}
