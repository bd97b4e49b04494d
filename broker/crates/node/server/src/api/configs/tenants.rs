//! DescribeConfigs for tenants, their usage, their view of broker configs, and user owners.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::reserved::{TENANT_RESOURCE, TENANT_USAGE_RESOURCE, USER_OWNERS_RESOURCE};
use barnabas_metadata::tenant::{Tenant, TenantOption};
use barnabas_metadata::usage::TenantUsage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};

use super::config_resource::authorize;
use super::resource_id::ResourceId;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

pub(super) const RESOURCE_TYPES: [i8; 3] =
    [TENANT_RESOURCE, USER_OWNERS_RESOURCE, TENANT_USAGE_RESOURCE];

/// Describes a resource of one of the [`RESOURCE_TYPES`]. `seen` has the request's earlier ones:
/// duplicates would make the response arbitrarily large.
pub(super) fn describe(
    ctx: &RequestContext,
    image: &Image,
    resource: &DescribeConfigsResource,
    seen: &mut BTreeSet<(i8, String)>,
) -> Result<Vec<DescribeConfigsResourceResult>, ResourceError> {
    let kind = resource.resource_type;
    let name = authorized_name(ctx, image, kind, &resource.resource_name)?;
    let named = image.tenants.get(name).filter(|_| kind != USER_OWNERS_RESOURCE);
    if named.is_none() && !name.is_empty() {
        return Err(ResourceError::new(ErrorCode::RESOURCE_NOT_FOUND, "there is no such tenant"));
    }
    if !seen.insert((kind, resource.resource_name.clone())) {
        let message = "the resource is named twice in the request";
        return Err(ResourceError::new(ErrorCode::INVALID_REQUEST, message));
    }
    if kind == USER_OWNERS_RESOURCE {
        let owners = match resource.configuration_keys.as_deref() {
            None | Some([]) => image.owners_of(image.user_owners.users()),
            Some(users) => image.owners_of(users.iter().map(String::as_str)),
        };
        let entries = owners.into_iter().map(|(user, it)| (user.to_owned(), it.to_string()));
        return Ok(entries.map(entry).collect());
    }
    let tenants: Vec<&Arc<Tenant>> =
        named.map_or_else(|| image.tenants.iter().collect(), |tenant| vec![tenant]);
    if kind == TENANT_USAGE_RESOURCE {
        let usage = ctx.node().tenant_usage(image, &tenants);
        return Ok(usage.iter().map(TenantUsage::entry).map(entry).collect());
    }
    Ok(tenants.iter().map(|it| entry((it.name.to_string(), it.definition()))).collect())
}

/// Whether the principal may describe a resource only through
/// [`TenantOption::AllowBrokerConfigs`], which open listeners also have. A Deny ACL overrides that
/// option.
pub(super) fn is_limited_view(ctx: &RequestContext, image: &Image, resource_type: i8) -> bool {
    let principal = &ctx.principal;
    let tenant = || image.tenants.of_principal(principal.name(), principal.groups());
    resource_type == ConfigResourceType::Broker.value()
        && (tenant().is_some_and(|it| it.has(TenantOption::AllowBrokerConfigs))
            || ctx.security().authorizer.is_limited(principal))
        && ctx.is_unspecified(Operation::DescribeConfigs)
}

/// The name to describe, where empty selects everything. Without a permission on the cluster, a
/// principal sees only its own tenant.
fn authorized_name<'a>(
    ctx: &RequestContext,
    image: &'a Image,
    kind: i8,
    name: &'a str,
) -> Result<&'a str, ResourceError> {
    let allows = |operation| ctx.allows_unaudited(operation, Resource::Cluster);
    let operation =
        if allows(Operation::Alter) { Operation::Alter } else { Operation::DescribeConfigs };
    if kind != USER_OWNERS_RESOURCE
        && !allows(operation)
        && let Some(own) = image.tenants.of_principal(ctx.principal.name(), ctx.principal.groups())
        && (name.is_empty() || *own.name == *name)
    {
        return Ok(&*own.name);
    }
    authorize(ctx, operation, ResourceId::new(kind, name)).map(|()| name)
}

fn entry((name, value): (String, String)) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name,
        value: Some(value),
        config_source: ConfigSource::DynamicDefaultBroker.wire_value(),
        documentation: None,
        ..DescribeConfigsResourceResult::default()
    }
}
