//! DescribeAcls: lists the ACLs in this node's metadata image.

use barnabas_metadata::image::{AclFilter, AclsImage};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};

use super::acls::authorize;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeAclsRequest,
) -> DescribeAclsResponse {
    let found = authorize(ctx, Operation::Describe)
        .and_then(|()| describe(&cluster.image.load().acls, request));
    match found {
        Ok(resources) => DescribeAclsResponse { resources, ..DescribeAclsResponse::default() },
        Err(ResourceError { code, message }) => DescribeAclsResponse {
            error_code: code,
            error_message: Some(message),
            ..DescribeAclsResponse::default()
        },
    }
}

/// Matching entries, grouped by resource pattern.
fn describe(
    acls: &AclsImage,
    request: DescribeAclsRequest,
) -> Result<Vec<DescribeAclsResource>, ResourceError> {
    let filter = AclFilter {
        resource_type: request.resource_type_filter,
        resource_name: request.resource_name_filter,
        pattern_type: request.pattern_type_filter,
        principal: request.principal_filter,
        host: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
    };
    if let Some(field) = filter.unknown_field() {
        let message = format!("the filter has an unknown {field}");
        return Err(ResourceError::new(ErrorCode::INVALID_REQUEST, message));
    }
    let mut resources: Vec<DescribeAclsResource> = Vec::new();
    for entry in acls.candidates(&filter).filter(|entry| filter.matches(entry)) {
        let has_same_pattern = |existing: &&mut DescribeAclsResource| {
            existing.resource_type == entry.resource_type
                && existing.resource_name == entry.resource_name
                && existing.pattern_type == entry.pattern_type
        };
        let described = AclDescription {
            principal: entry.principal.clone(),
            host: entry.host.clone(),
            operation: entry.operation,
            permission_type: entry.permission_type,
        };
        if let Some(resource) = resources.last_mut().filter(has_same_pattern) {
            resource.acls.push(described);
            continue;
        }
        resources.push(DescribeAclsResource {
            resource_type: entry.resource_type,
            resource_name: entry.resource_name.clone(),
            pattern_type: entry.pattern_type,
            acls: vec![described],
        });
    }
    Ok(resources)
}
