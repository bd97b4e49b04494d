//! The config resource with the age of a group's last commit by a consumer that is not a member.

use barnabas_client::cluster::link_wire;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// Returns milliseconds, or null if the coordinator has seen no such commit.
pub(in crate::api) fn describe(
    ctx: &RequestContext,
    name: &str,
) -> Result<Vec<DescribeConfigsResourceResult>, ResourceError> {
    let node = ctx.node();
    let committed_ms =
        group::shard(&node.cluster, &node.coordinators, ctx, Operation::Describe, name)
            .and_then(|shard| shard.peek(|core| core.standalone_commit_ms(name)))
            .map_err(|code| ResourceError::new(code, "cannot describe the group"))?;
    Ok(link_wire::reply(&committed_ms.map(|it| (node.clock.wall_ms() - it).max(0))))
}
