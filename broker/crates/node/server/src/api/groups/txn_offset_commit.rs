//! TxnOffsetCommit: commits offsets as part of a transaction (KIP-98, KIP-447, KIP-890).

use std::sync::Arc;

use barnabas_coordinators::{GroupShard, OFFSETS_TOPIC, ProducerTransaction, TxnOperation};
use barnabas_metadata::Image;
use barnabas_partitions::{PartitionKey, VerificationGuard};
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::api::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Node;

/// Before this version, producers treat COORDINATOR_LOAD_IN_PROGRESS as fatal.
const LOADING_SINCE: i16 = 2;
/// From this version on, topics are identified by id (KIP-1319).
const TOPIC_IDS_SINCE: i16 = 6;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    mut request: TxnOffsetCommitRequest,
) -> TxnOffsetCommitResponse {
    let id = Resource::TransactionalId(&request.transactional_id);
    if !ctx.allows(Operation::Write, id) {
        return error_response(request.topics, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    let shard = match group::shard(
        &node.cluster,
        &node.coordinators,
        ctx,
        Operation::Read,
        &request.group_id,
    ) {
        Ok(shard) => shard,
        Err(error) => return error_response(request.topics, error_for_version(error, ctx.version)),
    };
    let image = node.cluster.image.load_full();
    let mut rejections = Vec::new();
    request.topics.retain_mut(|topic| {
        rejections.extend(take_rejected(ctx, &image, topic));
        !topic.partitions.is_empty()
    });
    let mut response = if request.topics.is_empty() {
        TxnOffsetCommitResponse::default()
    } else {
        match commit(node, ctx, &image, &shard, &request).await {
            Ok(response) => response,
            Err(error) => error_response(request.topics, error_for_version(error, ctx.version)),
        }
    };
    response.topics.extend(rejections);
    response
}

async fn commit(
    node: &Arc<Node>,
    ctx: &RequestContext,
    image: &Image,
    shard: &Arc<GroupShard>,
    request: &TxnOffsetCommitRequest,
) -> Result<TxnOffsetCommitResponse, ErrorCode> {
    let producer = Producer { id: request.producer_id, epoch: request.producer_epoch };
    let operation = TxnOperation::for_offset_commit(ctx.version);
    let offsets_topic = image.topics.by_name(OFFSETS_TOPIC).map_or(Uuid::ZERO, |topic| topic.id);
    // Offsets have no sequence numbers. If a retry overtook a request that is being verified, the
    // older offsets could replace newer ones, even in the producer's next transaction.
    let key = PartitionKey { topic: offsets_topic, partition: shard.partition() };
    let mut ticket = node.coordinators.append_queues.enqueue([(key, producer.id)].into());
    ticket.ready().await;
    let guard = if node.coordinators.transactions.verifies(operation) {
        let guard = shard.verify(producer, operation == TxnOperation::Add)?;
        if guard.is_some() {
            let topic = OFFSETS_TOPIC.to_owned();
            let partition = [TopicPartition { topic, partition: shard.partition() }];
            let errors = node
                .join_transaction(
                    image,
                    request.transactional_id.as_str(),
                    producer,
                    &partition,
                    operation,
                )
                .await;
            errors.into_values().next().map_or(Ok(()), Err)?;
        }
        guard
    } else {
        Some(VerificationGuard::OFF)
    };
    let transaction = ProducerTransaction { producer, guard };
    shard
        .write_transactional(transaction, |core, now_ms, output| {
            core.transactional_offsets(request, ctx.version, now_ms, output)
        })
        .await
}

/// Fills in the topic's name and id. Removes unknown or unauthorized partitions and returns their
/// errors.
fn take_rejected(
    ctx: &RequestContext,
    image: &Image,
    topic: &mut TxnOffsetCommitRequestTopic,
) -> Option<TxnOffsetCommitResponseTopic> {
    if ctx.version >= TOPIC_IDS_SINCE {
        let Some(topic_image) = image.topics.by_id(topic.topic_id) else {
            return Some(reject(std::mem::take(topic), ErrorCode::UNKNOWN_TOPIC_ID));
        };
        topic.name = topic_image.name.to_string();
    }
    let may_read = ctx.allows(Operation::Read, Resource::Topic(&topic.name));
    let topic_image = image.topics.by_name(&topic.name).filter(|_| may_read);
    topic.topic_id = topic_image.map_or(topic.topic_id, |topic_image| topic_image.id);
    let is_unknown = |partition: &mut TxnOffsetCommitRequestPartition| {
        topic_image
            .is_none_or(|topic_image| topic_image.partition(partition.partition_index).is_none())
    };
    let partitions: Vec<_> = topic.partitions.extract_if(.., is_unknown).collect();
    let error = if may_read {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
    } else {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
    };
    let (name, topic_id) = (topic.name.clone(), topic.topic_id);
    let has_rejections = !partitions.is_empty();
    has_rejections
        .then(|| reject(TxnOffsetCommitRequestTopic { name, topic_id, partitions }, error))
}

fn error_for_version(error: ErrorCode, version: i16) -> ErrorCode {
    match error {
        // The transaction coordinator is unreachable. Return a code that clients retry without
        // rediscovering the group coordinator.
        ErrorCode::NETWORK_EXCEPTION => {
            error_for_version(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, version)
        }
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS if version < LOADING_SINCE => {
            ErrorCode::COORDINATOR_NOT_AVAILABLE
        }
        error => error,
    }
}

fn error_response(
    topics: Vec<TxnOffsetCommitRequestTopic>,
    error: ErrorCode,
) -> TxnOffsetCommitResponse {
    let topics = topics.into_iter().map(|topic| reject(topic, error)).collect();
    TxnOffsetCommitResponse { topics, ..TxnOffsetCommitResponse::default() }
}

fn reject(
    topic: TxnOffsetCommitRequestTopic,
    error_code: ErrorCode,
) -> TxnOffsetCommitResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| {
        let partition_index = partition.partition_index;
        TxnOffsetCommitResponsePartition { partition_index, error_code }
    });
    TxnOffsetCommitResponseTopic {
        partitions: partitions.collect(),
        name: topic.name,
        topic_id: topic.topic_id,
    }
}
