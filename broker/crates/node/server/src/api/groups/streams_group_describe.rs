//! StreamsGroupDescribe: streams groups with their topologies and members (KIP-1071).

use std::collections::BTreeSet;

use barnabas_groups::GroupError;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, Subtopology,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::queries::distinct;
use crate::node::{ClusterState, Coordinators, Monitoring};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: StreamsGroupDescribeRequest,
) -> StreamsGroupDescribeResponse {
    let mut response = StreamsGroupDescribeResponse::default();
    for group_id in distinct(request.group_ids) {
        let described =
            describe(cluster, coordinators, ctx, &group_id, request.include_topology_description);
        let mut described = described.unwrap_or_else(|error_code| DescribedGroup {
            error_code,
            error_message: group::describe_message(error_code, &group_id),
            group_id: group_id.clone(),
            ..DescribedGroup::default()
        });
        if request.include_authorized_operations && described.error_code == ErrorCode::NONE {
            described.authorized_operations = ctx.authorized_operations(Resource::Group(&group_id));
        }
        if described.topology_description.is_some() {
            monitoring.metrics.coordinators.topology_descriptions.served.inc();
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
    includes_description: bool,
) -> Result<DescribedGroup, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Describe, name)?;
    group::check_streams_protocol(cluster)?;
    if name.is_empty() {
        return Err(ErrorCode::INVALID_GROUP_ID);
    }
    let described = shard.peek(|core| {
        let mut described = core.describe_streams_group(name)?;
        if includes_description {
            core.add_topology_description(&mut described);
        }
        Ok(described)
    })?;
    let described = described.map_err(GroupError::code)?;
    let subtopologies = described.topology.iter().flat_map(|it| &it.subtopologies).flatten();
    let topics: BTreeSet<&str> = subtopologies.flat_map(topics).collect();
    group::check_topics(ctx, topics)?;
    Ok(described)
}

/// All topics that a subtopology names.
fn topics(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let internal = subtopology.repartition_source_topics.iter();
    let internal = internal.chain(&subtopology.state_changelog_topics).map(|topic| &topic.name);
    let sources_and_sinks =
        subtopology.source_topics.iter().chain(&subtopology.repartition_sink_topics);
    sources_and_sinks.chain(internal).map(String::as_str)
}
