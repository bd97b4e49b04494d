//! OffsetDelete.

use barnabas_metadata::image::TopicImage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
    OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: OffsetDeleteRequest,
) -> OffsetDeleteResponse {
    delete(cluster, coordinators, ctx, request)
        .await
        .unwrap_or_else(|error_code| OffsetDeleteResponse { error_code, ..Default::default() })
}

async fn delete(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    mut request: OffsetDeleteRequest,
) -> Result<OffsetDeleteResponse, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Delete, &request.group_id)?;
    let image = cluster.image.load_full();
    let (mut rejections, mut unknown) = (Vec::new(), Vec::new());
    request.topics.retain_mut(|topic| {
        let error = if !ctx.allows(Operation::Read, Resource::Topic(&topic.name)) {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED
        } else if let Some(topic_image) = image.topics.by_name(&topic.name) {
            unknown.push(take_unknown(topic_image, topic));
            return true;
        } else {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        };
        rejections.push(reject(topic, error));
        false
    });
    let mut response = shard.write(|core, _, output| core.delete_offsets(&request, output)).await?;
    let deleted = response.topics.iter().flat_map(|topic| {
        let deleted = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE);
        deleted.map(move |it| format!("{}-{}", topic.name, it.partition_index))
    });
    ctx.security().audit.changed_parts(ctx.audit_context(), &request.group_id, deleted);
    if response.error_code == ErrorCode::NONE {
        // The response lists topics in request order.
        for (topic, unknown) in response.topics.iter_mut().zip(unknown) {
            topic.partitions.extend(unknown);
        }
        response.topics.extend(rejections);
    }
    Ok(response)
}

/// Removes unknown partitions and returns their errors.
fn take_unknown(
    topic_image: &TopicImage,
    topic: &mut OffsetDeleteRequestTopic,
) -> Vec<OffsetDeleteResponsePartition> {
    let unknown = topic
        .partitions
        .extract_if(.., |partition| topic_image.partition(partition.partition_index).is_none());
    let reject = |partition| reject_partition(&partition, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    unknown.map(reject).collect()
}

fn reject(topic: &OffsetDeleteRequestTopic, error_code: ErrorCode) -> OffsetDeleteResponseTopic {
    let partitions =
        topic.partitions.iter().map(|partition| reject_partition(partition, error_code));
    OffsetDeleteResponseTopic { name: topic.name.clone(), partitions: partitions.collect() }
}

fn reject_partition(
    partition: &OffsetDeleteRequestPartition,
    error_code: ErrorCode,
) -> OffsetDeleteResponsePartition {
    OffsetDeleteResponsePartition { partition_index: partition.partition_index, error_code }
}
