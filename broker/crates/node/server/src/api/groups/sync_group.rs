//! SyncGroup.

use barnabas_groups::{Reply, Ticket};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// From this version on, requests include the protocol for validation (KIP-559).
const PROTOCOL_SINCE: i16 = 5;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: SyncGroupRequest,
) -> SyncGroupResponse {
    sync(cluster, coordinators, ctx, &request).await.unwrap_or_else(|error_code| {
        // The Java consumer treats unexpected codes as fatal, but rejoins after
        // REBALANCE_IN_PROGRESS.
        let loading = error_code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
        let error_code = if loading { ErrorCode::REBALANCE_IN_PROGRESS } else { error_code };
        SyncGroupResponse { error_code, ..SyncGroupResponse::default() }
    })
}

async fn sync(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &SyncGroupRequest,
) -> Result<SyncGroupResponse, ErrorCode> {
    let names_protocol = request.protocol_type.is_some() && request.protocol_name.is_some();
    if ctx.version >= PROTOCOL_SINCE && !names_protocol {
        return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    }
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
    let reply = shard
        .write_deferred(|core, number, now_ms, output| {
            core.sync(request, Ticket(number), now_ms, output);
        })
        .await?;
    match reply {
        Reply::Sync(response) => Ok(response),
        Reply::Join(_) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}
