//! ShareGroupHeartbeat: joins, renews or leaves a share group membership (KIP-932).

use std::sync::Arc;

use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::Node;
use crate::share_states::initialize_group;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: ShareGroupHeartbeatRequest,
) -> ShareGroupHeartbeatResponse {
    heartbeat(node, ctx, request).await.unwrap_or_else(|error_code| ShareGroupHeartbeatResponse {
        error_code,
        ..ShareGroupHeartbeatResponse::default()
    })
}

async fn heartbeat(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: ShareGroupHeartbeatRequest,
) -> Result<ShareGroupHeartbeatResponse, ErrorCode> {
    let shard =
        group::shard(&node.cluster, &node.coordinators, ctx, Operation::Read, &request.group_id)?;
    group::check_share_protocol(&node.cluster)?;
    group::check_topics(ctx, request.subscribed_topic_names.iter().flatten())?;
    let client = group::client(ctx);
    // Most heartbeats write nothing, so they succeed even while the log is not writable.
    let quiet =
        shard.try_query(|core, now_ms| core.try_fast_share_heartbeat(&request, &client, now_ms));
    if let Some(response) = quiet.await? {
        return Ok(response);
    }
    let result = shard
        .write(|core, now_ms, output| core.share_heartbeat(&request, &client, now_ms, output))
        .await?;
    let initial = result.uninitialized;
    if !initial.start_offsets.is_empty() {
        // The member does not wait: it gets the partitions with a later heartbeat.
        let node = Arc::clone(node);
        machine::spawn(async move {
            initialize_group(&node, &shard, &request.group_id, &initial).await;
        });
    }
    Ok(result.response)
}
