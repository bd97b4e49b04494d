//! EndTxn: a producer commits or aborts its transaction (KIP-98, KIP-890).

use barnabas_transactions::{
    EndParams, NextProducer, Producer, TransactionError, TransactionVersion,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::end_txn::{EndTxnRequest, EndTxnResponse};

use super::error_for_version;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// Clients support PRODUCER_FENCED from this version on.
const FENCED_SINCE: i16 = 2;
/// From this version on, every transaction bumps the producer epoch.
const EPOCH_PER_TRANSACTION_SINCE: i16 = 5;

/// Responds once the decision is committed. Markers are written afterwards.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: EndTxnRequest,
) -> EndTxnResponse {
    let id = Resource::TransactionalId(&request.transactional_id);
    let ended = if ctx.allows(Operation::Write, id) {
        end(cluster, coordinators, ctx, &request).await
    } else {
        Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    };
    match ended {
        Ok(next) => EndTxnResponse {
            producer_id: next.id,
            producer_epoch: next.epoch,
            ..EndTxnResponse::default()
        },
        Err(error) => EndTxnResponse {
            error_code: error_for_version(error, ctx.version, FENCED_SINCE),
            ..EndTxnResponse::default()
        },
    }
}

/// Returns the producer id and epoch for the next transaction.
async fn end(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &EndTxnRequest,
) -> Result<Producer, ErrorCode> {
    let transactional_id = &request.transactional_id;
    if transactional_id.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let shard = coordinators.transactions.shard_of(&cluster.image.load_full(), transactional_id)?;
    let has_epochs = ctx.version >= EPOCH_PER_TRANSACTION_SINCE;
    let version = if has_epochs { TransactionVersion::V2 } else { TransactionVersion::V1 };
    let mut fresh_id = None;
    loop {
        let end = EndParams {
            transactional_id,
            producer: Producer { id: request.producer_id, epoch: request.producer_epoch },
            is_committed: request.committed,
            version,
            fresh_id,
        };
        let ended = shard.write(|core, now_ms, records| {
            if !has_epochs {
                core.check_connection(transactional_id, end.producer, ctx.connection_number())?;
            }
            core.end_transaction(end, now_ms, records)
        });
        match ended.await?.map_err(TransactionError::code)? {
            NextProducer::Producer(producer) => return Ok(producer),
            NextProducer::NeedsId => fresh_id = Some(cluster.next_producer_id().await?),
        }
    }
}
