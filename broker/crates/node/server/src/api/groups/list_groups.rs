//! ListGroups: the groups that this broker coordinates.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_groups::{ListGroupsRequest, ListGroupsResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Coordinators;

pub(crate) async fn handle(
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ListGroupsRequest,
) -> ListGroupsResponse {
    let mut response = ListGroupsResponse::default();
    for shard in coordinators.groups.all() {
        match shard.peek(|core| core.list_groups(&request)) {
            Ok(listed) => response.groups.extend(listed),
            // The shard has just moved, and its new coordinator lists its groups.
            Err(ErrorCode::NOT_COORDINATOR) => {}
            Err(error_code) => {
                return ListGroupsResponse { error_code, ..ListGroupsResponse::default() };
            }
        }
    }
    if !ctx.allows_unaudited(Operation::Describe, Resource::Cluster) {
        response.groups.retain(|listed| {
            ctx.allows_unaudited(Operation::Describe, Resource::Group(&listed.group_id))
        });
    }
    response
}
