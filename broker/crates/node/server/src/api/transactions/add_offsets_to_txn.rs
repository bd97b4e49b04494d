//! AddOffsetsToTxn: adds a group's offsets partition to a transaction (KIP-98).

use barnabas_coordinators::{OFFSETS_TOPIC, partition_for};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};

use super::error_for_version;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// Clients support PRODUCER_FENCED from this version on.
const FENCED_SINCE: i16 = 2;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: AddOffsetsToTxnRequest,
) -> AddOffsetsToTxnResponse {
    let added = add(cluster, coordinators, ctx, request).await;
    let error = added.map_or_else(|error| error, |()| ErrorCode::NONE);
    let error_code = error_for_version(error, ctx.version, FENCED_SINCE);
    AddOffsetsToTxnResponse { error_code, ..AddOffsetsToTxnResponse::default() }
}

async fn add(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: AddOffsetsToTxnRequest,
) -> Result<(), ErrorCode> {
    let AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id } =
        request;
    if !ctx.allows(Operation::Write, Resource::TransactionalId(&transactional_id)) {
        return Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    if !ctx.allows(Operation::Read, Resource::Group(&group_id)) {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    if cluster.image.load().topics.by_name(OFFSETS_TOPIC).is_none() {
        cluster.create_topics(vec![coordinators.groups.topic()], ctx.received_ms).await;
    }
    let image = cluster.image.load_full();
    let partition = partition_for(&image, &group_id);
    let partition = partition.ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
    let (name, partitions) = (OFFSETS_TOPIC.to_owned(), vec![partition]);
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id,
        producer_id,
        producer_epoch,
        verify_only: false,
        topics: vec![AddPartitionsToTxnTopic { name, partitions }],
    };
    // Clients with an epoch per transaction do not send this request.
    let connection = Some(ctx.connection_number());
    let added = coordinators.transactions.add_partitions(&image, transaction, connection).await;
    let mut results = added.topic_results.iter().flat_map(|topic| &topic.results_by_partition);
    let error = results.next().map_or(ErrorCode::NONE, |result| result.partition_error_code);
    if error == ErrorCode::NONE { Ok(()) } else { Err(error) }
}
