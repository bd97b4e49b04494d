//! Heartbeat.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::heartbeat::{HeartbeatRequest, HeartbeatResponse};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: HeartbeatRequest,
) -> HeartbeatResponse {
    let heartbeat =
        match group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id) {
            Ok(shard) => shard.query(|core, now_ms| core.heartbeat(&request, now_ms)).await,
            Err(error) => Err(error),
        };
    heartbeat.unwrap_or_else(|error_code| {
        // A member need not do anything while its group is being loaded.
        let loading = error_code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
        let error_code = if loading { ErrorCode::NONE } else { error_code };
        HeartbeatResponse { error_code, ..HeartbeatResponse::default() }
    })
}
