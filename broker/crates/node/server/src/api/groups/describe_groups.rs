//! DescribeGroups.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup,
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
    request: DescribeGroupsRequest,
) -> DescribeGroupsResponse {
    let mut response = DescribeGroupsResponse::default();
    for name in distinct(request.groups) {
        let mut described = match describe(cluster, coordinators, ctx, &name) {
            Ok(described) => described,
            Err(error_code) => {
                DescribedGroup { error_code, group_id: name.clone(), ..Default::default() }
            }
        };
        if request.include_authorized_operations && described.error_code == ErrorCode::NONE {
            described.authorized_operations = ctx.authorized_operations(Resource::Group(&name));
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
    shard.peek(|core| core.describe_group(name, ctx.version))
}
