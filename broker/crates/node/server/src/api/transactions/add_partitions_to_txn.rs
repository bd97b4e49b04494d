//! AddPartitionsToTxn: adds partitions to a transaction or verifies them (KIP-98, KIP-890).

use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction,
};
use futures::future::join_all;

use super::error_for_version;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// From this version on, brokers send the request, and it batches transactions.
const BROKERS_SINCE: i16 = 4;
/// Clients support PRODUCER_FENCED from this version on.
const FENCED_SINCE: i16 = 2;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: AddPartitionsToTxnRequest,
) -> AddPartitionsToTxnResponse {
    let image = cluster.image.load_full();
    if ctx.version < BROKERS_SINCE {
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id,
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics,
        };
        let results_by_topic_v3_and_below =
            add_for_client(coordinators, ctx, &image, transaction).await;
        return AddPartitionsToTxnResponse { results_by_topic_v3_and_below, ..Default::default() };
    }
    if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        return AddPartitionsToTxnResponse { error_code, ..Default::default() };
    }
    let transactions = request.transactions.into_iter();
    let results = transactions.map(|transaction| add_for_broker(coordinators, &image, transaction));
    let results_by_transaction = join_all(results).await;
    AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() }
}

async fn add_for_client(
    coordinators: &Coordinators,
    ctx: &RequestContext,
    image: &Image,
    transaction: AddPartitionsToTxnTransaction,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let id = Resource::TransactionalId(&transaction.transactional_id);
    if !ctx.allows(Operation::Write, id) {
        let error = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        return results(&transaction, |_, _| error);
    }
    let check = |topic: &str, partition| {
        let may_write = || ctx.allows(Operation::Write, Resource::Topic(topic));
        if is_internal(topic) || !may_write() {
            return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        }
        check_exists(image, topic, partition)
    };
    if let Some(rejected) = rejected(&transaction, check) {
        return rejected;
    }
    let connection = Some(ctx.connection_number());
    let added = coordinators.transactions.add_partitions(image, transaction, connection).await;
    let mut topics = added.topic_results;
    for result in topics.iter_mut().flat_map(|topic| &mut topic.results_by_partition) {
        let error = result.partition_error_code;
        result.partition_error_code = error_for_version(error, ctx.version, FENCED_SINCE);
    }
    topics
}

async fn add_for_broker(
    coordinators: &Coordinators,
    image: &Image,
    transaction: AddPartitionsToTxnTransaction,
) -> AddPartitionsToTxnResult {
    let check = |topic: &str, partition| check_exists(image, topic, partition);
    if let Some(topic_results) = rejected(&transaction, check) {
        let transactional_id = transaction.transactional_id;
        return AddPartitionsToTxnResult { transactional_id, topic_results };
    }
    coordinators.transactions.add_partitions(image, transaction, None).await
}

fn check_exists(image: &Image, topic: &str, partition: i32) -> ErrorCode {
    let partition_image = image.topics.by_name(topic).and_then(|topic| topic.partition(partition));
    if partition_image.is_some() { ErrorCode::NONE } else { ErrorCode::UNKNOWN_TOPIC_OR_PARTITION }
}

/// Returns error results if any partition is rejected: adding is all-or-nothing.
fn rejected(
    transaction: &AddPartitionsToTxnTransaction,
    check: impl Fn(&str, i32) -> ErrorCode,
) -> Option<Vec<AddPartitionsToTxnTopicResult>> {
    let mut results = results(transaction, check);
    let codes = results.iter().flat_map(|topic| &topic.results_by_partition);
    let mut codes = codes.map(|result| result.partition_error_code);
    if codes.all(|code| code == ErrorCode::NONE) {
        return None;
    }
    for result in results.iter_mut().flat_map(|topic| &mut topic.results_by_partition) {
        if result.partition_error_code == ErrorCode::NONE {
            result.partition_error_code = ErrorCode::OPERATION_NOT_ATTEMPTED;
        }
    }
    Some(results)
}

fn results(
    transaction: &AddPartitionsToTxnTransaction,
    code: impl Fn(&str, i32) -> ErrorCode,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let topics = transaction.topics.iter().map(|topic| {
        let results = topic.partitions.iter().map(|index| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: code(&topic.name, *index),
        });
        let results_by_partition = results.collect();
        AddPartitionsToTxnTopicResult { name: topic.name.clone(), results_by_partition }
    });
    topics.collect()
}
