//! DescribeConfigs and IncrementalAlterConfigs for cluster links.

use std::collections::BTreeMap;

use barnabas_client::cluster::link_wire::{LinkCall, parse_change, reply};
use barnabas_metadata::link::{Link, LinkRequest, LinkedTopic};
use barnabas_metadata::reserved::LINK_RESOURCE;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use super::config_resource::authorize;
use super::resource_id::ResourceId;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};
use crate::links::{offsets, status};

const LINKS: ResourceId<'_> = ResourceId::new(LINK_RESOURCE, "");

/// Serves a [`LinkCall`].
pub(super) async fn describe(
    ctx: &RequestContext,
    resource: &DescribeConfigsResource,
) -> Result<Vec<DescribeConfigsResourceResult>, ResourceError> {
    let call = authorized_call(ctx, resource)?;
    let node = ctx.node();
    let image = node.cluster.image.load_full();
    Ok(match call {
        LinkCall::List => reply(&image.links.iter().map(|it| &**it).collect::<Vec<&Link>>()),
        LinkCall::Status { name, with_topics } => {
            let Some(status) = status(node, &name, with_topics).await else {
                let message = format!("there is no link {}", crate::audit::name(&name));
                return Err(ResourceError::new(ErrorCode::RESOURCE_NOT_FOUND, message));
            };
            reply(&status)
        }
        LinkCall::Topics(names) => {
            let linked = names.into_iter().filter_map(|name| {
                let topic = image.links.topic(image.topics.by_name(&name)?.id)?;
                Some((name, &**topic))
            });
            reply(&linked.collect::<BTreeMap<String, &LinkedTopic>>())
        }
        LinkCall::LocalStatus { name, with_topics } => reply(&node.link_status(&name, with_topics)),
        LinkCall::Report { name } => {
            let links = node.links.get().ok_or_else(|| invalid("only brokers have reports"))?;
            reply(&links.report(&name))
        }
        LinkCall::StoreOffsets { name, revision, groups } => {
            reply(&offsets::store(node, &name, revision, groups).await)
        }
        LinkCall::ExpirableGroups { name } => reply(&offsets::expirable(node, &name)),
        LinkCall::Controller(request) if ctx.is_direct_to_controller() => {
            reply(&ctx.controller().call(request).await.map_err(|_| no_controller())?)
        }
        LinkCall::Controller(_) => return Err(invalid("send this call to a controller listener")),
    })
}

/// Creates, changes or deletes a link.
pub(super) async fn alter(
    ctx: &RequestContext,
    resource: &AlterConfigsResource,
    validate_only: bool,
) -> Result<(), ResourceError> {
    authorize(ctx, Operation::Alter, LINKS)?;
    let request = parse_change(resource).map_err(|error| malformed(&error))?;
    if validate_only || matches!(request, LinkRequest::Step { .. }) {
        return Err(invalid("a link change must be a put or a delete, without validate_only"));
    }
    let response = ctx.controller().call(request).await.map_err(|_| no_controller())?;
    match ErrorCode(response.error_code) {
        ErrorCode::NONE => Ok(()),
        code => Err(ResourceError::new(code, response.message)),
    }
}

fn authorized_call(
    ctx: &RequestContext,
    resource: &DescribeConfigsResource,
) -> Result<LinkCall, ResourceError> {
    let allows = |operation| ctx.allows_unaudited(operation, Resource::Cluster);
    let read = if allows(Operation::Alter) { Operation::Alter } else { Operation::DescribeConfigs };
    // The JSON of a principal that may make no call is not parsed.
    if !allows(Operation::ClusterAction) {
        authorize(ctx, read, LINKS)?;
    }
    let call = LinkCall::parse(resource).map_err(|error| malformed(&error))?;
    let is_read = matches!(call, LinkCall::List | LinkCall::Status { .. } | LinkCall::Topics(_));
    authorize(ctx, if is_read { read } else { Operation::ClusterAction }, LINKS)?;
    Ok(call)
}

fn malformed(error: &serde_json::Error) -> ResourceError {
    // The error may quote any amount of the request.
    invalid(&format!("malformed link request: {}", crate::audit::name(&error.to_string())))
}

/// Not `INVALID_REQUEST`, by which clients recognize nodes without links.
fn invalid(message: &str) -> ResourceError {
    ResourceError::new(ErrorCode::INVALID_CONFIG, message)
}
