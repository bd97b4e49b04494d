//! JoinGroup.

use barnabas_groups::{Reply, Ticket};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::{JoinGroupRequest, JoinGroupResponse};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// From this version on, the protocol name is nullable.
const NULLABLE_PROTOCOL_SINCE: i16 = 7;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: JoinGroupRequest,
) -> JoinGroupResponse {
    let mut response =
        join(cluster, coordinators, ctx, &request).await.unwrap_or_else(|error_code| {
            let member_id = request.member_id.clone();
            JoinGroupResponse { error_code, member_id, ..JoinGroupResponse::default() }
        });
    if ctx.version < NULLABLE_PROTOCOL_SINCE {
        response.protocol_name.get_or_insert_default();
    }
    response
}

async fn join(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &JoinGroupRequest,
) -> Result<JoinGroupResponse, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
    let client = group::client(ctx);
    let random = group::randomness();
    let reply = shard
        .write_deferred(|core, number, now_ms, output| {
            core.join(request, &client, Ticket(number), random, now_ms, output);
        })
        .await?;
    match reply {
        Reply::Join(response) => Ok(response),
        Reply::Sync(_) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}
