//! DescribeTransactions: the state of transactional ids (KIP-664).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TransactionState,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::queries::distinct;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: DescribeTransactionsRequest,
) -> DescribeTransactionsResponse {
    let described = distinct(request.transactional_ids).map(|transactional_id| {
        describe(cluster, coordinators, ctx, &transactional_id).unwrap_or_else(|error_code| {
            TransactionState { error_code, transactional_id, ..TransactionState::default() }
        })
    });
    let transaction_states = described.collect();
    DescribeTransactionsResponse { transaction_states, ..DescribeTransactionsResponse::default() }
}

fn describe(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    transactional_id: &str,
) -> Result<TransactionState, ErrorCode> {
    let id = Resource::TransactionalId(transactional_id);
    if !ctx.allows(Operation::Describe, id) {
        return Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    if transactional_id.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let shard = coordinators.transactions.shard_of(&cluster.image.load(), transactional_id)?;
    let described = shard.peek(|core| core.describe(transactional_id))?;
    let mut described = described.ok_or(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND)?;
    let may_see = |topic: &str| ctx.allows_unaudited(Operation::Describe, Resource::Topic(topic));
    described.topics.retain(|topic| may_see(&topic.topic));
    Ok(described)
}
