//! AlterShareGroupOffsets: resets the start offsets of an empty share group (KIP-932).

use std::sync::Arc;

use barnabas_groups::GroupError;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestTopic,
    AlterShareGroupOffsetsResponse, AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Node;
use crate::share_states::initialize_group;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: AlterShareGroupOffsetsRequest,
) -> AlterShareGroupOffsetsResponse {
    alter(node, ctx, request).await.unwrap_or_else(|error_code| AlterShareGroupOffsetsResponse {
        error_code,
        ..AlterShareGroupOffsetsResponse::default()
    })
}

async fn alter(
    node: &Arc<Node>,
    ctx: &RequestContext,
    mut request: AlterShareGroupOffsetsRequest,
) -> Result<AlterShareGroupOffsetsResponse, ErrorCode> {
    let shard =
        group::shard(&node.cluster, &node.coordinators, ctx, Operation::Read, &request.group_id)?;
    group::check_share_protocol(&node.cluster)?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::INVALID_GROUP_ID);
    }
    let rejected = request
        .topics
        .extract_if(.., |topic| !ctx.allows(Operation::Read, Resource::Topic(&topic.topic_name)));
    let rejections: Vec<AlterShareGroupOffsetsResponseTopic> = rejected.map(reject).collect();
    let altered = shard
        .write(|core, now_ms, output| core.alter_share_offsets(&request, now_ms, output))
        .await?;
    let (mut responses, initial) = altered.map_err(GroupError::code)?;
    let results = initialize_group(node, &shard, &request.group_id, &initial).await;
    for topic in &mut responses {
        for partition in &mut topic.partitions {
            let result = results.get(&(topic.topic_id, partition.partition_index));
            if let Some(Err(error)) = result {
                partition.error_code = *error;
            }
        }
    }
    let altered = responses.iter().flat_map(|topic| {
        let altered = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE);
        altered.map(move |it| format!("{}-{}", topic.topic_name, it.partition_index))
    });
    ctx.security().audit.changed_parts(ctx.audit_context(), &request.group_id, altered);
    responses.extend(rejections);
    Ok(AlterShareGroupOffsetsResponse { responses, ..AlterShareGroupOffsetsResponse::default() })
}

fn reject(topic: AlterShareGroupOffsetsRequestTopic) -> AlterShareGroupOffsetsResponseTopic {
    let partitions = topic.partitions.iter().map(|it| AlterShareGroupOffsetsResponsePartition {
        partition_index: it.partition_index,
        error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        ..AlterShareGroupOffsetsResponsePartition::default()
    });
    AlterShareGroupOffsetsResponseTopic {
        partitions: partitions.collect(),
        topic_name: topic.topic_name,
        ..AlterShareGroupOffsetsResponseTopic::default()
    }
}
