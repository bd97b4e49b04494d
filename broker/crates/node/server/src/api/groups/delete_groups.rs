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

/// An error code, and a message if the code does not explain the cause. Clients print their own
/// text for a code without a message.
struct Failure(ErrorCode, Option<String>);

impl From<ErrorCode> for Failure {
    fn from(code: ErrorCode) -> Self {
        Self(code, None)
    }
}

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: DeleteGroupsRequest,
) -> DeleteGroupsResponse {
    let mut response = DeleteGroupsResponse::default();
    for group_id in request.groups_names {
        let Failure(error_code, error_message) =
            delete(node, ctx, &group_id).await.err().unwrap_or(Failure(ErrorCode::NONE, None));
        response.results.push(DeletableGroupResult { group_id, error_code, error_message });
    }
    response
}

async fn delete(node: &Arc<Node>, ctx: &RequestContext, name: &str) -> Result<(), Failure> {
    let shard = group::shard(&node.cluster, &node.coordinators, ctx, Operation::Delete, name)?;
    let started =
        shard.write(|core, now_ms, output| core.begin_share_deletion(name, now_ms, output));
    let partitions = started.await?.map_err(GroupError::code)?;
    if !partitions.is_empty() {
        let deleted = share_states::delete(node, &shard, name, &partitions).await;
        deleted.into_values().collect::<Result<(), ErrorCode>>().map_err(|code| {
            let message = "the share coordinator did not delete the group's state: retry";
            Failure(code, Some(message.to_owned()))
        })?;
    }
    let deleted = shard.write(|core, _, output| core.delete_group(name, output)).await?;
    deleted.map_err(GroupError::code)?;
    ctx.security().audit.deleted(ctx.audit_context(), name);
    Ok(())
}
