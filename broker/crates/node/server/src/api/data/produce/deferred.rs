//! Batches that cannot be appended at once, in the order of their producer.
//!
//! A partition must be added to a transaction before its first records are appended (KIP-98,
//! KIP-890). Other batches wait for the Schema Registry, CPU time or a slow disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::TxnOperation;
use barnabas_partitions::{PartitionError, Replica, VerificationGuard};
use barnabas_records::{BatchHeader, ProducerFields};
use barnabas_runtime::backpressure;
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::{PartitionProduceResponse, ProduceRequest};
use bytes::Bytes;

use super::{Appends, PendingResponse, failed, rejected};
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::append_queue::QueueKey;
use crate::node::{Coordinators, Node};

/// The transaction that a request's records belong to.
#[derive(Debug)]
pub(super) struct Transaction {
    id: String,
    producer: Producer,
    operation: TxnOperation,
}

/// The indexes of a batch in the request and the response.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    pub(super) topic: usize,
    pub(super) partition: usize,
}

/// A batch that waits.
#[derive(Debug)]
pub(super) struct Deferred {
    pub(super) position: Position,
    pub(super) replica: Arc<Replica>,
    pub(super) records: Bytes,
    /// Whether an attempt has found the batch too expensive to validate inline.
    pub(super) needs_pool: bool,
}

impl Transaction {
    /// Returns the request's transaction, if it has transactional batches. Requires `Write` on the
    /// transactional id (CVE-2018-17196).
    pub(super) fn from_request(
        ctx: &RequestContext,
        request: &ProduceRequest,
    ) -> Result<Option<Self>, ErrorCode> {
        let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let records = partitions.filter_map(|partition| partition.records.as_ref());
        let mut producers = records.filter_map(transactional);
        let Some(first) = producers.next() else { return Ok(None) };
        let id = request.transactional_id.as_deref();
        let id = id.filter(|id| ctx.allows(Operation::Write, Resource::TransactionalId(id)));
        let id = id.ok_or(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)?.to_owned();
        if producers.any(|other| (other.id, other.epoch) != (first.id, first.epoch)) {
            return Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
        }
        let producer = Producer { id: first.id, epoch: first.epoch };
        Ok(Some(Self { id, producer, operation: TxnOperation::for_produce(ctx.version) }))
    }
}

/// The producer of records that are part of a transaction.
fn transactional(records: &Bytes) -> Option<ProducerFields> {
    // Malformed batches are rejected later, by validation.
    let batch = BatchHeader::parse(records).ok()?;
    batch.is_transactional().then(|| ProducerFields::from(&batch))
}

/// Whether the disk is slow, earlier batches of the request or the producer are queued, or the
/// batch's transaction has no records in the partition yet.
pub(super) fn must_defer(appends: &Appends<'_>, replica: &Replica, records: &Bytes) -> bool {
    if replica.has_slow_disk() || appends.deferred_keys.contains(&replica.key) {
        return true;
    }
    let queues = &appends.node.coordinators.append_queues;
    let header = BatchHeader::parse(records).ok();
    queues.is_occupied(&queue_key(appends.ctx, replica, header.as_ref()))
        || header.is_some_and(|it| {
            it.is_transactional() && !replica.has_transaction(ProducerFields::from(&it))
        })
}

/// Producers without an id are told apart by their port. A collision only adds a wait.
fn queue_key(ctx: &RequestContext, replica: &Replica, header: Option<&BatchHeader>) -> QueueKey {
    let id = header.map(|it| it.producer_id).filter(|id| *id >= 0);
    (replica.key, id.unwrap_or(-1 - i64::from(ctx.connection.peer.port())))
}

/// Verifies and appends the deferred batches.
pub(super) async fn append(appends: &mut Appends<'_>, pending: &mut PendingResponse) {
    let deferred = std::mem::take(&mut appends.deferred);
    // Enqueue before the first await, which lets the client's next request start.
    let key = |it: &Deferred| {
        queue_key(appends.ctx, &it.replica, BatchHeader::parse(&it.records).ok().as_ref())
    };
    let keys = deferred.iter().map(key).collect();
    let mut ticket = appends.node.coordinators.append_queues.enqueue(keys);
    if deferred.iter().any(|deferred| deferred.replica.dir().writes.stall().is_some()) {
        backpressure::apply(ticket.ready()).await;
    } else {
        ticket.ready().await;
    }
    let Some(transaction) = appends.transaction.take() else {
        for batch in deferred {
            pending.replace(batch.position, appends.append(&batch, None).await);
        }
        return;
    };
    let guards = guards(&appends.node.coordinators, &transaction, &deferred);
    let unverified = unverified(appends.node, &transaction, &deferred, &guards).await;
    for (batch, guard) in deferred.into_iter().zip(guards) {
        let index = batch.replica.key.partition;
        let response = match (guard, unverified.get(&partition(&batch.replica))) {
            (Err(error), _) => rejected(index, &error),
            (Ok(_), Some(error)) => not_verified(index, *error, transaction.operation),
            (Ok(guard), None) => appends.append(&batch, guard).await,
        };
        pending.replace(batch.position, response);
    }
}

/// Starts verification in each partition that has no records of the transaction.
fn guards(
    coordinators: &Coordinators,
    transaction: &Transaction,
    deferred: &[Deferred],
) -> Vec<Result<Option<VerificationGuard>, PartitionError>> {
    let has_epoch_per_transaction = transaction.operation == TxnOperation::Add;
    let verifies = coordinators.transactions.verifies(transaction.operation);
    let guard = |deferred: &Deferred| {
        let Some(batch) = transactional(&deferred.records) else { return Ok(None) };
        if verifies {
            return deferred.replica.verify(batch, has_epoch_per_transaction);
        }
        Ok(Some(VerificationGuard::OFF))
    };
    deferred.iter().map(guard).collect()
}

/// Verifies the partitions with the coordinator and returns those that failed.
async fn unverified(
    node: &Node,
    transaction: &Transaction,
    deferred: &[Deferred],
    guards: &[Result<Option<VerificationGuard>, PartitionError>],
) -> BTreeMap<TopicPartition, ErrorCode> {
    let requested = deferred.iter().zip(guards).filter(|(_, guard)| needs_verification(guard));
    let requested: Vec<TopicPartition> =
        requested.map(|(deferred, _)| partition(&deferred.replica)).collect();
    if requested.is_empty() {
        return BTreeMap::new();
    }
    let image = node.cluster.image.load_full();
    let Transaction { id, producer, operation } = transaction;
    node.join_transaction(&image, id, *producer, &requested, *operation).await
}

fn needs_verification(guard: &Result<Option<VerificationGuard>, PartitionError>) -> bool {
    matches!(guard, Ok(Some(guard)) if *guard != VerificationGuard::OFF)
}

fn partition(replica: &Replica) -> TopicPartition {
    TopicPartition { topic: replica.topic().to_owned(), partition: replica.key.partition }
}

/// The response to a client whose transaction could not be verified (`ReplicaManager`).
fn not_verified(index: i32, error: ErrorCode, operation: TxnOperation) -> PartitionProduceResponse {
    // Old clients do not retry on coordinator errors. They retry on NOT_ENOUGH_REPLICAS, without
    // refreshing metadata.
    let is_coordinator_error = [
        ErrorCode::NETWORK_EXCEPTION,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_COORDINATOR,
    ]
    .contains(&error);
    let is_early = error == ErrorCode::CONCURRENT_TRANSACTIONS && operation != TxnOperation::Add;
    let code =
        if is_coordinator_error || is_early { ErrorCode::NOT_ENOUGH_REPLICAS } else { error };
    let message =
        format!("Failed to verify the partition with the transaction coordinator: {error}.");
    PartitionProduceResponse { error_message: Some(message), ..failed(index, code) }
}
