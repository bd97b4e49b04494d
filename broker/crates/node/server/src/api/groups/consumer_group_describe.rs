//! ConsumerGroupDescribe: consumer groups with their members (KIP-848).

use std::collections::BTreeSet;

use barnabas_groups::GroupError;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::queries::distinct;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ConsumerGroupDescribeRequest,
) -> ConsumerGroupDescribeResponse {
    let mut response = ConsumerGroupDescribeResponse::default();
    for group_id in distinct(request.group_ids) {
        let described = describe(cluster, coordinators, ctx, &group_id);
        let mut described = described.unwrap_or_else(|error_code| DescribedGroup {
            error_code,
            error_message: group::describe_message(error_code, &group_id),
            group_id: group_id.clone(),
            ..DescribedGroup::default()
        });
        if request.include_authorized_operations && described.error_code == ErrorCode::NONE {
            described.authorized_operations = ctx.authorized_operations(Resource::Group(&group_id));
        }
        response.groups.push(described);
    }
    response
}

fn describe(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    name: &str,
) -> Result<DescribedGroup, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Describe, name)?;
    group::check_consumer_protocol(cluster)?;
    if name.is_empty() {
        return Err(ErrorCode::INVALID_GROUP_ID);
    }
    let described = shard.peek(|core| core.describe_consumer_group(name))?;
    let described = described.map_err(GroupError::code)?;
    let assignments =
        described.members.iter().flat_map(|it| [&it.assignment, &it.target_assignment]);
    let topics = assignments.flat_map(|assignment| &assignment.topic_partitions);
    let topics: BTreeSet<&str> = topics.map(|topic| topic.topic_name.as_str()).collect();
    group::check_topics(ctx, topics)?;
    Ok(described)
}
