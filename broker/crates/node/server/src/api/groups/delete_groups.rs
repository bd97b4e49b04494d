//! DeleteGroups.

use std::sync::Arc;

use barnabas_groups::GroupError;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_groups::{
    DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse,
};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::Node;
use crate::share_states;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: DeleteGroupsRequest,
) -> DeleteGroupsResponse {
    let mut response = DeleteGroupsResponse::default();
    for group_id in request.groups_names {
        let error_code =
            delete(node, ctx, &group_id).await.map_or_else(|error| error, |()| ErrorCode::NONE);
        response.results.push(DeletableGroupResult { group_id, error_code });
    }
    response
}

async fn delete(node: &Arc<Node>, ctx: &RequestContext, name: &str) -> Result<(), ErrorCode> {
    let shard = group::shard(&node.cluster, &node.coordinators, ctx, Operation::Delete, name)?;
    let started =
        shard.write(|core, now_ms, output| core.begin_share_deletion(name, now_ms, output));
    let partitions = started.await?.map_err(GroupError::code)?;
    if !partitions.is_empty() {
        let deleted = share_states::delete(node, name, &partitions).await;
        deleted.into_values().collect::<Result<(), ErrorCode>>()?;
    }
    let deleted = shard.write(|core, _, output| core.delete_group(name, output)).await?;
    deleted.map_err(GroupError::code)?;
    ctx.security().audit.deleted(ctx.audit_context(), name);
    Ok(())
}
