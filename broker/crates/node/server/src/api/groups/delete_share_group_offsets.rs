//! DeleteShareGroupOffsets: deletes an empty share group's offsets for topics (KIP-932).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_groups::GroupError;
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Node;
use crate::share_states;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: DeleteShareGroupOffsetsRequest,
) -> DeleteShareGroupOffsetsResponse {
    let group_id = request.group_id.clone();
    delete(node, ctx, request).await.unwrap_or_else(|error_code| DeleteShareGroupOffsetsResponse {
        error_code,
        error_message: group::describe_message(error_code, &group_id),
        ..DeleteShareGroupOffsetsResponse::default()
    })
}

async fn delete(
    node: &Arc<Node>,
    ctx: &RequestContext,
    mut request: DeleteShareGroupOffsetsRequest,
) -> Result<DeleteShareGroupOffsetsResponse, ErrorCode> {
    let shard =
        group::shard(&node.cluster, &node.coordinators, ctx, Operation::Delete, &request.group_id)?;
    group::check_share_protocol(&node.cluster)?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::INVALID_GROUP_ID);
    }
    let rejected = request
        .topics
        .extract_if(.., |topic| !ctx.allows(Operation::Read, Resource::Topic(&topic.topic_name)));
    let rejected = rejected.map(|topic| DeleteShareGroupOffsetsResponseTopic {
        topic_name: topic.topic_name,
        error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        ..DeleteShareGroupOffsetsResponseTopic::default()
    });
    let mut responses: Vec<DeleteShareGroupOffsetsResponseTopic> = rejected.collect();
    let started = shard
        .write(|core, now_ms, output| core.begin_share_offset_deletion(&request, now_ms, output))
        .await?;
    let (without_offsets, partitions) = started.map_err(GroupError::code)?;
    responses.extend(without_offsets);
    let name = &request.group_id;
    let mut outcomes = BTreeMap::<Uuid, ErrorCode>::new();
    if !partitions.is_empty() {
        for ((topic, _), result) in share_states::delete(node, &shard, name, &partitions).await {
            let outcome = outcomes.entry(topic).or_insert(ErrorCode::NONE);
            *outcome = result.err().unwrap_or(*outcome);
        }
        let is_deleted =
            |(topic, error): (&Uuid, &ErrorCode)| (*error == ErrorCode::NONE).then_some(*topic);
        let deleted: BTreeSet<Uuid> = outcomes.iter().filter_map(is_deleted).collect();
        let ended = shard.write(|core, now_ms, output| {
            core.end_share_offset_deletion(name, &deleted, now_ms, output)
        });
        ended.await?.map_err(GroupError::code)?;
    }
    let image = node.cluster.image.load_full();
    responses.extend(outcomes.into_iter().map(|(topic_id, error_code)| {
        let topic_image = image.topics.by_id(topic_id);
        DeleteShareGroupOffsetsResponseTopic {
            topic_name: topic_image.map_or_else(String::new, |topic| topic.name.to_string()),
            topic_id,
            error_code,
            error_message: None,
        }
    }));
    let deleted = responses.iter().filter(|topic| topic.error_code == ErrorCode::NONE);
    let deleted = deleted.map(|topic| topic.topic_name.clone());
    ctx.security().audit.changed_parts(ctx.audit_context(), name, deleted);
    Ok(DeleteShareGroupOffsetsResponse { responses, ..DeleteShareGroupOffsetsResponse::default() })
}
