//! OffsetCommit.

use barnabas_metadata::Image;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// From this version on, topics are identified by id.
const TOPIC_IDS_SINCE: i16 = 10;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    mut request: OffsetCommitRequest,
) -> OffsetCommitResponse {
    let shard = match group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id) {
        Ok(shard) => shard,
        Err(error) => return error_response(request.topics, error),
    };
    let image = cluster.image.load_full();
    let mut rejections = Vec::new();
    let (mut accepted, mut unknown) = (Vec::new(), Vec::new());
    for mut topic in std::mem::take(&mut request.topics) {
        match resolve(ctx, &image, &mut topic) {
            Ok(partitions) => {
                accepted.push(topic);
                unknown.push(partitions);
            }
            Err(error) => rejections.push(reject(topic, error)),
        }
    }
    request.topics = accepted;
    let client = group::client(ctx);
    let mut response = if request.topics.is_empty() {
        OffsetCommitResponse::default()
    } else {
        shard
            .write(|core, now_ms, output| core.commit_offsets(&request, &client, now_ms, output))
            .await
            .unwrap_or_else(|error| error_response(request.topics, error))
    };
    // The response lists topics in request order.
    for (topic, unknown) in response.topics.iter_mut().zip(unknown) {
        topic.partitions.extend(unknown);
    }
    response.topics.extend(rejections);
    response
}

/// Fills in a topic's name and id, or fails if it is unknown or unauthorized. Removes unknown
/// partitions and returns their errors.
fn resolve(
    ctx: &RequestContext,
    image: &Image,
    topic: &mut OffsetCommitRequestTopic,
) -> Result<Vec<OffsetCommitResponsePartition>, ErrorCode> {
    let by_id = ctx.version >= TOPIC_IDS_SINCE;
    if by_id {
        let topic_image = image.topics.by_id(topic.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        topic.name = topic_image.name.to_string();
    }
    if !ctx.allows(Operation::Read, Resource::Topic(&topic.name)) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    let topic_image =
        image.topics.by_name(&topic.name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    topic.topic_id = topic_image.id;
    let is_unknown = |partition: &mut OffsetCommitRequestPartition| {
        topic_image.partition(partition.partition_index).is_none()
    };
    let unknown = topic.partitions.extract_if(.., is_unknown);
    let reject = |partition| reject_partition(&partition, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    Ok(unknown.map(reject).collect())
}

fn error_response(topics: Vec<OffsetCommitRequestTopic>, error: ErrorCode) -> OffsetCommitResponse {
    let topics = topics.into_iter().map(|topic| reject(topic, error)).collect();
    OffsetCommitResponse { topics, ..OffsetCommitResponse::default() }
}

fn reject(topic: OffsetCommitRequestTopic, error_code: ErrorCode) -> OffsetCommitResponseTopic {
    let partitions =
        topic.partitions.iter().map(|partition| reject_partition(partition, error_code));
    OffsetCommitResponseTopic {
        partitions: partitions.collect(),
        name: topic.name,
        topic_id: topic.topic_id,
    }
}

fn reject_partition(
    partition: &OffsetCommitRequestPartition,
    error_code: ErrorCode,
) -> OffsetCommitResponsePartition {
    OffsetCommitResponsePartition { partition_index: partition.partition_index, error_code }
}
