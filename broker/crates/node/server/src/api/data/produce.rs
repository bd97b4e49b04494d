//! Produce: appends record batches.

mod deferred;
mod rates;
mod schemas;
mod stored_bytes;
mod validation;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use barnabas_partitions::{PartitionError, PartitionKey, Produced, Replica, VerificationGuard};
use barnabas_records::{BatchHeader, Validated, ValidationError};
use barnabas_registry::validation::RequestBudget;
use barnabas_replication::{AckOutcome, WaitingProduce};
use barnabas_runtime::{backpressure, write_together};
use barnabas_wire::api::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceData,
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use bytes::Bytes;
use tokio::sync::OwnedSemaphorePermit;

use self::deferred::{Deferred, Position, Transaction};
use self::schemas::{RegistryState, SchemaCheck};
use self::validation::{BatchValidation, INLINE_COST_MAX, Verdict};
use super::new_leader::{self, has_followers};
use super::wait_limit::wait_limit_ms;
use crate::access::{Operation, Resource};
use crate::api::early_batches::RequestedTopic;
use crate::api::{Reply, RequestContext};
use crate::node::Node;

/// The only client that may write to internal topics, as in Apache Kafka (`AdminUtils`).
const ADMIN_CLIENT: &str = "__admin_client";
/// From this version on, topics are named by id.
const TOPIC_IDS_SINCE: i16 = 13;
/// From this version on, batches may be compressed with zstd (KIP-110).
const ZSTD_SINCE: i16 = 7;
/// From this version on, rejections name the current leader (KIP-951).
const LEADERS_SINCE: i16 = 10;
/// The invalid records that a response lists. A tiny compressed batch can have a thousand.
const RECORD_ERRORS_MAX: usize = 10_000;
/// All clients retry this error, without refreshing metadata.
const RETRY: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: ProduceRequest,
) -> Reply<ProduceResponse> {
    let (acks, timeout_ms) = (request.acks, request.timeout_ms);
    if let Some(client) = ctx.recallable_client().filter(|_| acks == 0) {
        // The client would not resend the records that a close leaves unread.
        client.exempt();
    }
    let (transaction, mut rejected) = match Transaction::from_request(ctx, &request) {
        Ok(transaction) => (transaction, None),
        Err(error) => (None, Some(error)),
    };
    if !(-1..=1).contains(&acks) {
        rejected = rejected.or(Some(ErrorCode::INVALID_REQUIRED_ACKS));
    }
    let mut appends = Appends::new(node, ctx, acks, transaction);
    // Append before the first await, so that pipelined batches keep their order. Only the first
    // batch of a transaction, expensive batches, and those with unknown schema ids or a slow disk
    // wait; later ones queue behind.
    let mut response = appends.topics(request.topic_data, rejected);
    appends.notify_waiters();
    if !appends.deferred.is_empty() {
        ctx.mark_waiting();
        appends.budget = RequestBudget::default();
        Box::pin(deferred::append(&mut appends, &mut response)).await;
        appends.notify_waiters();
    }
    if !appends.delay.is_zero() {
        ctx.mark_waiting();
        Box::pin(backpressure::apply(tokio::time::sleep(appends.delay))).await;
    }
    let pending = std::mem::take(&mut appends.pending);
    // With acks=all, the high watermark waits for the sync.
    let unsynced = if acks == 1 { wait_for_syncs(ctx, &pending).await } else { Vec::new() };
    if pending.iter().any(|pending| !pending.produced.acknowledged) && acks == -1 {
        ctx.mark_waiting();
        wait_for_replicas(node, pending, timeout_ms, &mut response).await;
    }
    if !unsynced.is_empty() {
        let lost = ErrorCode::KAFKA_STORAGE_ERROR;
        response.override_errors(|key| unsynced.contains(key).then_some(lost));
    }
    // The stall may have begun while the request waited for the disk.
    if is_resigning(node, acks) {
        let (image, deposed) = (node.cluster.image.load(), ErrorCode::NOT_LEADER_OR_FOLLOWER);
        response.override_errors(|key| has_followers(&image, key).then_some(deposed));
    }
    let has_failed = response.has_failed();
    if acks == 0 {
        // As in Apache Kafka, closing the connection makes the client refresh its metadata.
        return Reply::silent(has_failed);
    }
    let mut node_endpoints = Vec::new();
    if has_failed && ctx.version >= LEADERS_SINCE {
        node_endpoints = response.fill_current_leaders(node, ctx);
    }
    let responses = response.topics.into_iter().map(|(_, topic)| topic).collect();
    let response = ProduceResponse { responses, node_endpoints, ..Default::default() };
    Reply { hang_up: appends.hangs_up, ..Reply::new(response, Vec::new()) }
}

/// Whether the broker has asked to be fenced, and would acknowledge without its followers. Their
/// next leader would discard the records.
fn is_resigning(node: &Node, acks: i16) -> bool {
    acks == 1 && node.monitoring.health.is_stalled()
}

/// Per-topic results so far. Keeps topic ids, since a topic may be deleted during the wait.
struct PendingResponse {
    topics: Vec<(Uuid, TopicProduceResponse)>,
}

impl PendingResponse {
    fn has_failed(&self) -> bool {
        let mut partitions = self.topics.iter().flat_map(|(_, topic)| &topic.partition_responses);
        partitions.any(|partition| partition.error_code != ErrorCode::NONE)
    }

    fn partitions(
        &mut self,
    ) -> impl Iterator<Item = (PartitionKey, &mut PartitionProduceResponse)> {
        self.topics.iter_mut().flat_map(|(id, topic)| {
            let key = |partition| PartitionKey { topic: *id, partition };
            topic.partition_responses.iter_mut().map(move |found| (key(found.index), found))
        })
    }

    /// Sets the response of a deferred partition.
    fn replace(&mut self, at: Position, response: PartitionProduceResponse) {
        let topic = self.topics.get_mut(at.topic);
        let found = topic.and_then(|(_, topic)| topic.partition_responses.get_mut(at.partition));
        if let Some(found) = found {
            *found = response;
        }
    }

    /// Overrides the error code of each partition for which `code` returns `Some`.
    fn override_errors(&mut self, code: impl Fn(&PartitionKey) -> Option<ErrorCode>) {
        for (key, partition) in self.partitions() {
            if let Some(code) = code(&key) {
                partition.error_code = code;
            }
        }
    }

    /// Fills in `current_leader` for partitions led elsewhere and returns those leaders' endpoints
    /// (KIP-951).
    fn fill_current_leaders(&mut self, node: &Node, ctx: &RequestContext) -> Vec<NodeEndpoint> {
        let mut leaders = Vec::new();
        for (key, partition) in self.partitions() {
            let leader =
                new_leader::leader_hint(&node.cluster, &node.replicas, &key, partition.error_code);
            if let Some((leader_id, leader_epoch)) = leader {
                partition.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
                leaders.push(leader_id);
            }
        }
        new_leader::endpoints(&node.cluster, ctx, leaders.into_iter(), |broker, host, port| {
            let (host, rack) = (host.to_owned(), broker.rack.clone());
            NodeEndpoint { node_id: broker.id, host, port, rack }
        })
    }
}

/// An append that may still need replication or a flush.
struct PendingAppend {
    replica: Arc<Replica>,
    produced: Produced,
}

/// The response to a batch, or what the batch must wait for.
enum Attempt {
    Done(PartitionProduceResponse),
    /// Validation is too expensive for this thread.
    NeedsPool,
    /// The batch has a schema id that this broker may not have loaded yet.
    NeedsRegistry,
}

struct Appends<'a> {
    node: &'a Arc<Node>,
    ctx: &'a RequestContext,
    acks_all: bool,
    is_resigning: bool,
    /// The transaction that the records belong to, if any.
    transaction: Option<Transaction>,
    pending: Vec<PendingAppend>,
    /// The number of `pending` appends whose waiters were woken.
    notified: usize,
    deferred: Vec<Deferred>,
    /// The partitions of `deferred`. A request may list a partition more than once.
    deferred_keys: BTreeSet<PartitionKey>,
    /// The validation work on this thread since the request last yielded.
    inline_cost: u64,
    /// Set once the request has tried to catch up with the Schema Registry.
    registry: Option<RegistryState>,
    /// Renewed before deferred batches are checked again, so that one always gets a verdict.
    budget: RequestBudget,
    /// How long throttled tombstones pause the connection.
    delay: Duration,
    /// Whether the connection closes after the response.
    hangs_up: bool,
    /// The invalid records that the response lists so far.
    record_errors: usize,
}

impl<'a> Appends<'a> {
    fn new(
        node: &'a Arc<Node>,
        ctx: &'a RequestContext,
        acks: i16,
        transaction: Option<Transaction>,
    ) -> Self {
        Self {
            node,
            ctx,
            acks_all: acks == -1,
            is_resigning: is_resigning(node, acks),
            transaction,
            pending: Vec::new(),
            notified: 0,
            deferred: Vec::new(),
            deferred_keys: BTreeSet::new(),
            inline_cost: 0,
            registry: None,
            budget: RequestBudget::default(),
            delay: Duration::ZERO,
            hangs_up: false,
            record_errors: 0,
        }
    }

    /// Wakes the requests waiting on the appends since the previous call.
    fn notify_waiters(&mut self) {
        let first = std::mem::replace(&mut self.notified, self.pending.len());
        for PendingAppend { replica, produced } in self.pending.iter_mut().skip(first) {
            replica.notify_produced(produced, &self.node.replicas.partitions.waiters);
        }
    }

    fn topics(
        &mut self,
        topics: Vec<TopicProduceData>,
        rejected: Option<ErrorCode>,
    ) -> PendingResponse {
        self.ctx.early_batches().expire(self.ctx.received_ms);
        let partitions: usize = topics.iter().map(|topic| topic.partition_data.len()).sum();
        let append = || {
            let topics = topics.into_iter().enumerate();
            let topics = topics.map(|(index, topic)| self.topic(index, topic, rejected)).collect();
            PendingResponse { topics }
        };
        if partitions > 1 { write_together(append) } else { append() }
    }

    fn topic(
        &mut self,
        topic_index: usize,
        topic: TopicProduceData,
        rejected: Option<ErrorCode>,
    ) -> (Uuid, TopicProduceResponse) {
        let TopicProduceData { name, topic_id, partition_data } = topic;
        let image = self.node.cluster.image.load();
        let found = rejected.map_or_else(|| self.find(&image, &name, topic_id), Err);
        let (requested, ctx) = ((name.as_str(), topic_id), self.ctx);
        let partition_responses = partition_data
            .into_iter()
            .enumerate()
            .map(|(partition, data)| match found {
                Ok(id) => {
                    let position = Position { topic: topic_index, partition };
                    self.partition(&image, id, requested, data, position)
                }
                Err(
                    code @ (ErrorCode::UNKNOWN_TOPIC_ID | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ) => {
                    ctx.early_batches().rejected(requested, &data, ctx.received_ms);
                    failed(data.index, code)
                }
                Err(code) => failed(data.index, code),
            })
            .collect();
        // A rejected topic needs no id: its response does not change later.
        let id = found.unwrap_or(Uuid::ZERO);
        (id, TopicProduceResponse { name, topic_id, partition_responses })
    }

    fn find(&self, image: &Image, name: &str, topic_id: Uuid) -> Result<Uuid, ErrorCode> {
        let by_id = self.ctx.version >= TOPIC_IDS_SINCE;
        let found = if by_id {
            image.topics.by_id(topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)
        } else {
            image.topics.by_name(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        };
        if let (true, Err(unknown)) = (by_id, &found) {
            // An unknown id has no topic name to authorize.
            return Err(*unknown);
        }
        let name = found.as_ref().map_or(name, |topic| &topic.name);
        if !self.ctx.allows(Operation::Write, Resource::Topic(name)) {
            return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        }
        if is_internal(name) && self.ctx.client_id.as_deref() != Some(ADMIN_CLIENT) {
            return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
        }
        let may_import = || self.ctx.allows(Operation::Alter, Resource::Cluster);
        self.node.check_schemas_producer(name, may_import)?;
        found.map(|topic| topic.id)
    }

    fn partition(
        &mut self,
        image: &Image,
        topic: Uuid,
        requested: RequestedTopic<'_>,
        data: PartitionProduceData,
        position: Position,
    ) -> PartitionProduceResponse {
        let index = data.index;
        let key = PartitionKey { topic, partition: index };
        if self.is_resigning && has_followers(image, &key) {
            return failed(index, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let exists = image.topics.by_id(topic).is_some_and(|t| t.partition(index).is_some());
        let Some(replica) = self.node.replicas.partitions.get(&key) else {
            let code = if exists {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            } else {
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            };
            self.ctx.early_batches().rejected(requested, &data, self.ctx.received_ms);
            return failed(index, code);
        };
        let is_known = |producer_id| replica.checks_sequence(producer_id);
        if self.ctx.early_batches().holds_back(requested, &data, is_known) {
            let leads = replica.leading_epoch().is_some();
            return failed(index, if leads { RETRY } else { ErrorCode::NOT_LEADER_OR_FOLLOWER });
        }
        let records = data.records.unwrap_or_default();
        let mut needs_pool = false;
        if self.inline_cost < INLINE_COST_MAX && !deferred::must_defer(self, &replica, &records) {
            match self.try_append(&replica, &records, None) {
                Attempt::Done(response) => return response,
                Attempt::NeedsPool => needs_pool = true,
                Attempt::NeedsRegistry => {}
            }
        }
        self.deferred_keys.insert(key);
        self.deferred.push(Deferred { position, replica, records, needs_pool });
        // A placeholder until [`PendingResponse::replace`].
        failed(index, ErrorCode::UNKNOWN_SERVER_ERROR)
    }

    /// Appends a deferred batch. Catches up with the Schema Registry at most once per request.
    async fn append(
        &mut self,
        batch: &Deferred,
        guard: Option<VerificationGuard>,
    ) -> PartitionProduceResponse {
        let Deferred { replica, records, .. } = batch;
        let mut needs_pool = batch.needs_pool;
        loop {
            if self.inline_cost >= INLINE_COST_MAX {
                self.inline_cost = 0;
                backpressure::apply(tokio::task::yield_now()).await;
            }
            if !needs_pool {
                let _turn = self.disk_turn(replica).await;
                match self.try_append(replica, records, guard) {
                    Attempt::Done(response) => return response,
                    Attempt::NeedsPool => needs_pool = true,
                    Attempt::NeedsRegistry => {}
                }
            }
            self.notify_waiters();
            if needs_pool
                && let Attempt::Done(response) =
                    self.append_expensive(replica, records, guard).await
            {
                return response;
            }
            self.registry = Some(schemas::catch_up(self.ctx).await);
            self.budget = RequestBudget::default();
        }
    }

    async fn disk_turn(&mut self, replica: &Replica) -> Option<OwnedSemaphorePermit> {
        if replica.has_slow_disk() {
            self.notify_waiters();
        }
        replica.disk_turn().await
    }

    /// Validates and appends on this thread.
    fn try_append(
        &mut self,
        replica: &Arc<Replica>,
        records: &Bytes,
        guard: Option<VerificationGuard>,
    ) -> Attempt {
        let batch = self.validation(replica, records);
        // Only `append_expensive` counts skipped batches and checks those of the registry's topic.
        if (self.budget.is_exhausted() && batch.schemas.is_some())
            || self.node.is_schemas_topic(batch.topic)
        {
            return Attempt::NeedsPool;
        }
        let Some(verdict) = batch.run_inline(&mut self.inline_cost) else {
            return Attempt::NeedsPool;
        };
        self.conclude(replica, &batch, verdict, guard)
    }

    /// Validates in the CPU pool, and appends.
    async fn append_expensive(
        &mut self,
        replica: &Arc<Replica>,
        records: &Bytes,
        guard: Option<VerificationGuard>,
    ) -> Attempt {
        let mut batch = self.validation(replica, records);
        match batch.registry_objection().await {
            Ok(None) => {}
            Ok(error_message) => {
                let response = failed(replica.key.partition, ErrorCode::INVALID_RECORD);
                return Attempt::Done(PartitionProduceResponse { error_message, ..response });
            }
            Err(error) => {
                return Attempt::Done(not_appended(&batch, replica, RETRY, &error.to_string()));
            }
        }
        if self.budget.is_exhausted() {
            if let Some(response) = SchemaCheck::new(&batch).and_then(|it| it.skip(replica)) {
                return Attempt::Done(response);
            }
            batch.schemas = None;
        }
        let verdict = match batch.run_in_pool().await {
            Ok(verdict) => verdict,
            Err(error) => {
                return Attempt::Done(not_appended(&batch, replica, RETRY, &error.to_string()));
            }
        };
        let _turn = self.disk_turn(replica).await;
        self.conclude(replica, &batch, verdict, guard)
    }

    fn validation<'b>(&self, replica: &'b Replica, records: &'b Bytes) -> BatchValidation<'b>
    where
        'a: 'b,
    {
        let (rules, schemas) = replica.produce_rules(self.ctx.version >= ZSTD_SINCE);
        let (ctx, topic, budget) = (self.ctx, replica.topic(), self.budget);
        BatchValidation { ctx, topic, records, rules, schemas, budget }
    }

    /// Appends or rejects a batch.
    fn conclude(
        &mut self,
        replica: &Arc<Replica>,
        batch: &BatchValidation<'_>,
        verdict: Verdict,
        guard: Option<VerificationGuard>,
    ) -> Attempt {
        let Verdict { validated, findings, budget, .. } = verdict;
        self.budget = budget;
        if validated.is_ok()
            && let Some(response) = rates::rejection(batch, replica)
        {
            // Without sequence numbers, a pipelined successor could overtake the retry.
            if BatchHeader::parse(batch.records).is_ok_and(|it| !it.has_producer()) {
                self.ctx.reject_successors();
                self.hangs_up = true;
            }
            return Attempt::Done(response);
        }
        let Some(check) = SchemaCheck::new(batch) else {
            return Attempt::Done(self.append_validated(replica, batch.records, validated, guard));
        };
        if check.schemas.is_enforced && !findings.errors.is_empty() {
            let registry = match self.registry {
                _ if !findings.has_unknown_id() => RegistryState::Current,
                Some(registry) => registry,
                None => return Attempt::NeedsRegistry,
            };
            return Attempt::Done(self.limit_errors(check.reject(replica, findings, registry)));
        }
        let response = self.append_validated(replica, batch.records, validated, guard);
        if response.error_code == ErrorCode::NONE {
            check.report(findings);
        }
        Attempt::Done(response)
    }

    fn append_validated(
        &mut self,
        replica: &Arc<Replica>,
        records: &Bytes,
        validated: Result<Validated, ValidationError>,
        guard: Option<VerificationGuard>,
    ) -> PartitionProduceResponse {
        if let Ok(batch) = &validated
            && let Some(rejection) = stored_bytes::check(self, replica, batch)
        {
            return rejection;
        }
        let (key, clock) = (replica.key, self.node.clock.as_ref());
        match replica.produce_validated(records, validated, guard, self.acks_all, clock) {
            Ok(produced) => {
                let response = PartitionProduceResponse {
                    index: key.partition,
                    base_offset: if is_seeded(Bug::AnswerOffsetZero) {
                        0
                    } else {
                        produced.info.first_offset
                    },
                    log_append_time_ms: produced.log_append_time_ms,
                    log_start_offset: produced.info.log_start_offset,
                    ..PartitionProduceResponse::default()
                };
                self.pending.push(PendingAppend { replica: Arc::clone(replica), produced });
                response
            }
            Err(error)
                if error.code() == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
                    && new_leader::may_have_moved(self.node, &key) =>
            {
                failed(key.partition, ErrorCode::NOT_LEADER_OR_FOLLOWER)
            }
            Err(error) => {
                if error.is_internal() {
                    tracing::error!(partition = %key, %error, "failed to append records");
                }
                self.limit_errors(rejected(key.partition, &error))
            }
        }
    }

    /// Drops the record errors beyond [`RECORD_ERRORS_MAX`]. The batch keeps its own error.
    fn limit_errors(&mut self, mut response: PartitionProduceResponse) -> PartitionProduceResponse {
        response.record_errors.truncate(RECORD_ERRORS_MAX - self.record_errors);
        response.record_errors.shrink_to_fit();
        self.record_errors += response.record_errors.len();
        response
    }
}

/// Waits for the syncs that `flush.messages=1` requires. Returns the partitions whose sync failed.
async fn wait_for_syncs(ctx: &RequestContext, pending: &[PendingAppend]) -> Vec<PartitionKey> {
    let mut unsynced = Vec::new();
    for PendingAppend { replica, produced } in pending {
        if replica.settings().syncs_every_append() && !is_seeded(Bug::SkipSyncBeforeAck) {
            ctx.mark_waiting();
            if replica.wait_for_sync(produced.required_offset).await.is_err() {
                unsynced.push(replica.key);
            }
        }
    }
    unsynced
}

async fn wait_for_replicas(
    node: &Arc<Node>,
    pending: Vec<PendingAppend>,
    timeout_ms: i32,
    response: &mut PendingResponse,
) {
    let waiting: Vec<_> = pending.into_iter().filter(|p| !p.produced.acknowledged).collect();
    let wait = waiting
        .iter()
        .map(|pending| WaitingProduce {
            partition: pending.replica.key,
            leader_epoch: pending.produced.leader_epoch,
            required_offset: pending.produced.required_offset,
        })
        .collect();
    let replicas: Vec<_> = waiting.into_iter().map(|pending| pending.replica).collect();
    let limit_ms = replicas.iter().map(|leader| wait_limit_ms(timeout_ms, leader)).max();
    let deadline_ms = node.clock.monotonic_ms() + i64::from(limit_ms.unwrap_or(0));
    let since = Instant::now();
    let outcomes = node.replicas.partitions.waiters.produce(wait, deadline_ms, &replicas).await;
    node.monitoring.metrics.requests.produce_waits.observe_since(since);
    let failures = outcomes.into_iter().filter(|(_, outcome)| *outcome != AckOutcome::Acknowledged);
    let failures: HashMap<PartitionKey, AckOutcome> = failures.collect();
    response.override_errors(|key| failures.get(key).copied().map(outcome_code));
}

fn outcome_code(outcome: AckOutcome) -> ErrorCode {
    match outcome {
        _ if is_seeded(Bug::AcknowledgeFailures) => ErrorCode::NONE,
        AckOutcome::Acknowledged => ErrorCode::NONE,
        AckOutcome::NotEnoughReplicas => ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        AckOutcome::LeadershipLost => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        AckOutcome::TimedOut => ErrorCode::REQUEST_TIMED_OUT,
    }
}

fn rejected(index: i32, error: &PartitionError) -> PartitionProduceResponse {
    let record_errors = match error {
        PartitionError::Validation(ValidationError::Records(errors)) => errors
            .iter()
            .map(|(batch_index, error)| BatchIndexAndErrorMessage {
                batch_index: *batch_index,
                batch_index_error_message: Some(error.to_string()),
            })
            .collect(),
        _ => Vec::new(),
    };
    PartitionProduceResponse {
        record_errors,
        error_message: Some(error.to_string()),
        ..failed(index, error.code())
    }
}

/// Rejects a batch that did not reach the log. With [`RETRY`], later batches cannot overtake it.
fn not_appended(
    batch: &BatchValidation<'_>,
    replica: &Replica,
    code: ErrorCode,
    message: &str,
) -> PartitionProduceResponse {
    if let Ok(header) = BatchHeader::parse(batch.records) {
        replica.produce_rejected(&header, code == RETRY, batch.ctx.node().clock.as_ref());
    }
    let error_message = Some(message.to_owned());
    PartitionProduceResponse { error_message, ..failed(replica.key.partition, code) }
}

fn failed(index: i32, error_code: ErrorCode) -> PartitionProduceResponse {
    PartitionProduceResponse {
        index,
        error_code,
        base_offset: -1,
        log_start_offset: -1,
        ..PartitionProduceResponse::default()
    }
}
