//! LeaveGroup.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::leave_group::{LeaveGroupRequest, LeaveGroupResponse};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: LeaveGroupRequest,
) -> LeaveGroupResponse {
    leave(cluster, coordinators, ctx, &request)
        .await
        .unwrap_or_else(|error_code| LeaveGroupResponse { error_code, ..Default::default() })
}

async fn leave(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &LeaveGroupRequest,
) -> Result<LeaveGroupResponse, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
    shard.write(|core, now_ms, output| core.leave(request, ctx.version, now_ms, output)).await
}
