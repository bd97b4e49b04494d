//! A transactional producer that writes to several partitions, with Java's retries.

mod habits;
mod late;
mod offsets;

pub use habits::Habits;
pub use late::Late;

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
use super::{Lost, Router};
use crate::history::{Fate, History, KeyedWrite, Partition, Value, Written};

const INIT_VERSION: i16 = 5;
const ADD_VERSION: i16 = 3;
/// `retry.backoff.ms`, about.
const BACKOFF: Duration = Duration::from_millis(100);
/// `request.timeout.ms`.
const REQUEST: Duration = Duration::from_secs(10);
/// How long it repeats a request. Transactions may time out meanwhile.
const PATIENCE: Duration = Duration::from_secs(20);

/// Commits and aborts transactions of values that are never repeated.
#[derive(Debug)]
pub struct Transactor {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what it did.
    pub history: Arc<History>,
    /// `transactional.id`.
    pub transactional_id: String,
    /// Its number; makes its values unique.
    pub number: u32,
    /// Where it writes.
    pub partitions: Vec<Partition>,
    /// Whether it is a client of today, which gets an epoch with each transaction (KIP-890).
    pub has_epoch_per_transaction: bool,
    /// What its transactions look like.
    pub habits: Habits,
    /// Whether an EndTxn or TxnOffsetCommit of the current epoch got no response, so that it may
    /// still arrive.
    pub has_stray_request: bool,
    /// What the network holds up, if it does.
    pub late: Option<Late>,
    /// Whether it dies in its first transaction. Another one comes, with another transactional id.
    pub dies: bool,
    /// Mean pause between two transactions, ms.
    pub pause_ms: u64,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
}

/// Producer id and epoch, and what follows in sequence, by partition.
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

/// What a transaction writes, by partition.
type Plan = Vec<(Partition, Vec<Batch>)>;

impl Transactor {
    /// Runs until it is stopped and has committed a transaction after that.
    pub async fn run(mut self) {
        let (mut session, mut next_value) = (None, 0);
        let mut known: Option<(i64, i16)> = None;
        loop {
            let is_last = *self.stop.borrow();
            if session.is_none() {
                session = self.init(&mut known).await;
            }
            let Some(mut current) = session.take() else {
                tokio::time::sleep(BACKOFF).await;
                continue;
            };
            let plan = self.plan(&mut current, &mut next_value);
            let transaction = self.begin(&plan);
            current.transaction = transaction;
            let is_written = self.write(&current, plan).await
                && (!self.habits.commits_offsets
                    || self.offer(&current, offset_of(transaction)).await);
            if is_written && std::mem::take(&mut self.dies) {
                self.transactional_id.push_str(", the second");
                continue;
            }
            if is_written && !is_last && self.habits.open_max_ms > 0 {
                tokio::time::sleep(self.router.random().millis(0..self.habits.open_max_ms)).await;
            }
            let commits = is_written && self.router.random().chance(self.habits.commit_probability);
            if !commits && self.habits.bumps_epoch && self.router.random().chance(0.5) {
                continue;
            }
            session = self.end(current, commits).await;
            if let (Some(known), Some(next)) = (&mut known, &session) {
                *known = (next.id, next.epoch);
            }
            if is_last && commits && session.is_some() {
                while self.habits.commits_offsets && !self.check_offset().await {
                    tokio::time::sleep(BACKOFF).await;
                }
                return;
            }
            if self.habits.commits_offsets && self.router.random().chance(0.3) {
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
        self.has_epoch_per_transaction || (self.habits.keeps_epoch && !self.has_stray_request)
    }

    /// Records a new transaction in the history, and returns its number.
    fn begin(&self, plan: &Plan) -> usize {
        let values = |batches: &[Batch]| -> Vec<Value> {
            batches.iter().flat_map(|batch| batch.values.iter().copied()).collect()
        };
        if !self.habits.has_keys {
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

    /// Fences whoever had the transactional id before, and aborts what that one left open.
    /// `known` is the id and epoch to bump, if any.
    async fn init(&mut self, known: &mut Option<(i64, i16)>) -> Option<Session> {
        let (producer_id, producer_epoch) = known.unwrap_or((-1, -1));
        let request = InitProducerIdRequest {
            transactional_id: Some(self.transactional_id.clone()),
            transaction_timeout_ms: self.habits.timeout_ms,
            producer_id,
            producer_epoch,
            ..InitProducerIdRequest::default()
        };
        let response = self.ask(INIT_VERSION, &request).await.ok();
        // A bump without a response may still arrive, and would pass for a retry. A new producer
        // fences it.
        if response.as_ref().is_none_or(|answer| !answer.error_code.is_retriable()) {
            *known = None;
        }
        let Some(response) = response.filter(|answer| answer.error_code == ErrorCode::NONE) else {
            self.router.forget_coordinator(&self.transactional_id);
            return None;
        };
        self.history.producer_id(response.producer_id, response.producer_epoch);
        let keeps_epoch = self.habits.keeps_epoch;
        self.history.transactional_id(&self.transactional_id, response.producer_id, keeps_epoch);
        self.has_stray_request = false;
        *known = self.habits.bumps_epoch.then_some((response.producer_id, response.producer_epoch));
        Some(Session::new(response.producer_id, response.producer_epoch))
    }

    /// Some values for some of the partitions, in several batches.
    fn plan(&self, session: &mut Session, next_value: &mut u32) -> Plan {
        let random = self.router.random();
        let mut partitions = self.partitions.clone();
        partitions.retain(|_| random.chance(self.habits.partition_probability));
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
        let mut plan = Plan::new();
        for partition in partitions {
            let batches = (0..random.within(1..4)).map(|_| batch(&partition)).collect();
            plan.push((partition, batches));
        }
        plan
    }

    /// Writes everything. Returns whether all of it was acknowledged.
    async fn write(&mut self, session: &Session, mut plan: Plan) -> bool {
        if !self.has_epoch_per_transaction && !self.add(session, &plan).await {
            return false;
        }
        let held_up = self.hold_up(session, &mut plan);
        for (partition, batches) in plan {
            if !self.produce(session, &partition, batches).await {
                return false;
            }
            self.deliver_late().await;
        }
        let is_whole = held_up.is_empty();
        self.leave_behind(held_up);
        is_whole
    }

    /// Adds the partitions to the transaction at the coordinator. Today's clients leave that to
    /// the leaders of the partitions.
    async fn add(&mut self, session: &Session, plan: &Plan) -> bool {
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
        let answer = self.insist(ADD_VERSION, &request, code).await;
        answer.is_some_and(|answer| answer.code == ErrorCode::NONE)
    }

    /// Sends batches all at once, and again what is not acknowledged. Returns whether all of them
    /// are.
    async fn produce(
        &mut self,
        session: &Session,
        partition: &Partition,
        mut batches: Vec<Batch>,
    ) -> bool {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if let Err(code) = self.round(session, partition, &mut batches).await {
                self.history.refused("records of a transaction", code);
                return false;
            }
            if batches.is_empty() {
                return true;
            }
            self.router.forget_leader(partition);
            tokio::time::sleep(BACKOFF).await;
        }
        false
    }

    /// Sends batches and takes out those that are acknowledged. Fails if it is of no use to send
    /// the others again.
    async fn round(
        &mut self,
        session: &Session,
        partition: &Partition,
        batches: &mut Vec<Batch>,
    ) -> Result<(), ErrorCode> {
        let Ok(connection) = self.router.leader(partition).await else { return Ok(()) };
        let version = self.produce_version();
        let mut answers = Vec::new();
        for batch in batches.iter() {
            let request = self.request(session, partition, batch);
            let sent = timeout(REQUEST, connection.send(version, &request)).await;
            let Ok(Ok(answer)) = sent else { break };
            answers.push(answer);
        }
        let mut acked = Vec::new();
        for (index, answer) in answers.into_iter().enumerate() {
            let Ok(answer) = answer.receive(REQUEST).await else { break };
            let topic = answer.responses.first();
            let answer = topic.and_then(|topic| topic.partition_responses.first());
            let Some(answer) = answer else { break };
            let is_next = acked.len() == index;
            match answer.error_code {
                ErrorCode::NONE => {
                    let end = answer.base_offset + batches[index].values.len() as i64;
                    self.history.transaction_written(partition, end);
                    let Session { id, epoch, transaction, .. } = *session;
                    let written = Written { transaction, epoch, offset: answer.base_offset };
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
            if self.habits.has_keys {
                append_keyed(&mut builder, *value);
            } else {
                builder.append(value.timestamp_ms(), None, Some(value.to_string().as_bytes()));
            }
        }
        let transactional_id = Some(self.transactional_id.clone());
        ProduceRequest { transactional_id, ..produce_request(partition, -1, builder) }
    }

    /// Commits or aborts. Returns who the client is in its next transaction; `None` if it has to
    /// ask for that.
    async fn end(&mut self, session: Session, commits: bool) -> Option<Session> {
        let transaction = session.transaction;
        if !self.has_epoch_per_transaction {
            self.history.spans_end(session.id);
        }
        let (group, offset) = (self.group(), offset_of(transaction));
        if commits {
            self.history.transaction_turns(transaction, Fate::Uncertain);
            if self.habits.commits_offsets {
                self.history.committing(&group, &self.partitions[0], offset);
            }
        }
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: session.id,
            producer_epoch: session.epoch,
            committed: commits,
        };
        self.copy_end(&request);
        let version = self.end_version();
        let Answer { response, code } =
            self.insist(version, &request, |response| response.error_code).await?;
        match code {
            ErrorCode::NONE if commits => {
                self.history.transaction_turns(transaction, Fate::Committed);
                if self.habits.commits_offsets {
                    self.history.committed(&group, &self.partitions[0], offset);
                }
            }
            ErrorCode::NONE => {}
            code => {
                if code == ErrorCode::INVALID_TXN_STATE {
                    // It took too long, and was aborted.
                    self.history.transaction_turns(transaction, Fate::Aborted);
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

    /// Asks the coordinator until it answers for good; `None` if it does not for so long.
    async fn insist<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code: impl Fn(&R::Response) -> ErrorCode,
    ) -> Option<Answer<R::Response>> {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if let Ok(response) = self.ask(version, request).await {
                let code = code(&response);
                if !code.is_retriable() {
                    return Some(Answer { response, code });
                }
            }
            self.router.forget_coordinator(&self.transactional_id);
            tokio::time::sleep(BACKOFF).await;
        }
        None
    }

    async fn ask<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response, Lost> {
        let coordinator = self.router.coordinator_of_transactions(&self.transactional_id).await?;
        let response = coordinator.call(version, request, REQUEST).await;
        self.has_stray_request |= response.is_err() && R::KEY == ApiKey::EndTxn;
        response
    }
}

/// An answer of the coordinator that lasts.
#[derive(Debug)]
struct Answer<T> {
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
