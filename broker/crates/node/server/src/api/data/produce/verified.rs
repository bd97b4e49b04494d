//! Records that are part of a transaction (KIP-98, KIP-890).
//!
//! The coordinator has to know of a partition before that gets the first records. Batches for which
//! it has to be asked wait, and later ones of the same producer wait with them.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::Joining;
use barnabas_partitions::{Fault, Replica, VerificationGuard};
use barnabas_records::{BatchHeader, ProducerFields};
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::{PartitionProduceResponse, ProduceRequest};
use bytes::Bytes;

use super::{Appends, PendingResponse, failed, refused};
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{Coordinators, Node};

/// Whose transaction the records of a request are part of.
#[derive(Debug)]
pub(super) struct Transaction {
    id: String,
    producer: Producer,
    joining: Joining,
}

/// Records that are appended after their transaction was verified.
#[derive(Debug)]
pub(super) struct Deferred {
    /// Where the answer belongs: the places of the topic and of the partition in the request.
    pub(super) place: (usize, usize),
    pub(super) replica: Arc<Replica>,
    pub(super) batch: ProducerFields,
    pub(super) records: Bytes,
}

impl Transaction {
    /// That of a request, if its records are part of one. Who sends them needs the right to the
    /// transactional id (CVE-2018-17196).
    pub(super) fn of(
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
        Ok(Some(Self { id, producer, joining: Joining::of_produce(ctx.version) }))
    }
}

/// The producer of records that are part of a transaction.
fn transactional(records: &Bytes) -> Option<ProducerFields> {
    // What is no batch is refused when it is validated.
    let batch = BatchHeader::parse(records).ok()?;
    batch.is_transactional().then(|| ProducerFields::from(&batch))
}

/// The batch, if it has to wait: its transaction has no records in the partition yet, or earlier
/// batches wait.
pub(super) fn awaited(
    round: &Appends<'_>,
    replica: &Replica,
    records: &Bytes,
) -> Option<ProducerFields> {
    round.transaction.as_ref()?;
    let batch = transactional(records)?;
    let is_next = !round.node.coordinators.turns.is_taken(&(replica.key, batch.id));
    (!is_next || !replica.has_transaction(batch)).then_some(batch)
}

/// Appends the records that had to wait.
pub(super) async fn append(round: &mut Appends<'_>, answer: &mut PendingResponse) {
    let deferred = std::mem::take(&mut round.deferred);
    let Some(transaction) = round.transaction.take() else { return };
    // Before the first wait: the next request of the client is looked at after that.
    let lines = deferred.iter().map(|deferred| (deferred.replica.key, deferred.batch.id));
    let mut turn = round.node.coordinators.turns.line_up(lines.collect());
    turn.comes().await;
    let guards = guards(&round.node.coordinators, &transaction, &deferred);
    let unverified = unverified(round.node, &transaction, &deferred, &guards).await;
    for (deferred, guard) in deferred.into_iter().zip(guards) {
        let Deferred { place, replica, records, .. } = deferred;
        let index = replica.key.partition;
        let response = match (guard, unverified.get(&partition(&replica))) {
            (Err(fault), _) => refused(index, &fault),
            (Ok(_), Some(error)) => not_verified(index, *error, transaction.joining),
            (Ok(guard), None) => round.append(replica, &records, guard),
        };
        answer.replace(place, response);
    }
}

/// Begins to verify the transaction in each partition that has no records of it.
fn guards(
    coordinators: &Coordinators,
    transaction: &Transaction,
    deferred: &[Deferred],
) -> Vec<Result<Option<VerificationGuard>, Fault>> {
    let has_epoch_per_transaction = transaction.joining == Joining::Add;
    let verifies = coordinators.transactions.verifies(transaction.joining);
    let guard = |deferred: &Deferred| {
        if verifies {
            return deferred.replica.verify(deferred.batch, has_epoch_per_transaction);
        }
        Ok(Some(VerificationGuard::OFF))
    };
    deferred.iter().map(guard).collect()
}

/// Asks the coordinator about those partitions; returns the errors of what must not be appended.
async fn unverified(
    node: &Node,
    transaction: &Transaction,
    deferred: &[Deferred],
    guards: &[Result<Option<VerificationGuard>, Fault>],
) -> BTreeMap<TopicPartition, ErrorCode> {
    let asked = deferred.iter().zip(guards).filter(|(_, guard)| needs_answer(guard));
    let asked: Vec<TopicPartition> =
        asked.map(|(deferred, _)| partition(&deferred.replica)).collect();
    if asked.is_empty() {
        return BTreeMap::new();
    }
    let image = node.cluster.image.load_full();
    let Transaction { id, producer, joining } = transaction;
    node.join_transaction(&image, (id.as_str(), *producer), &asked, *joining).await
}

fn needs_answer(guard: &Result<Option<VerificationGuard>, Fault>) -> bool {
    matches!(guard, Ok(Some(guard)) if *guard != VerificationGuard::OFF)
}

fn partition(replica: &Replica) -> TopicPartition {
    TopicPartition { topic: replica.topic().to_owned(), partition: replica.key.partition }
}

/// The response to a client whose transaction could not be verified (`ReplicaManager`).
fn not_verified(index: i32, error: ErrorCode, joining: Joining) -> PartitionProduceResponse {
    // Old clients do not send their records again for errors of a coordinator. For this one they
    // do, without a look at the metadata.
    let is_of_coordinator = [
        ErrorCode::NETWORK_EXCEPTION,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_COORDINATOR,
    ]
    .contains(&error);
    let is_early = error == ErrorCode::CONCURRENT_TRANSACTIONS && joining != Joining::Add;
    let code = if is_of_coordinator || is_early { ErrorCode::NOT_ENOUGH_REPLICAS } else { error };
    let message = format!("The coordinator does not confirm the partition's transaction: {error}.");
    PartitionProduceResponse { error_message: Some(message), ..failed(index, code) }
}
