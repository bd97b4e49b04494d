//! The cluster's ACLs.

use barnabas_client::cluster::{ANY_ACL, Client, ClientError};
use barnabas_security::ResourceType;
use barnabas_security::acl::{AclOperation, PatternType, Permission};
use barnabas_wire::api::describe_acls::{AclDescription, DescribeAclsResource};
use serde::Serialize;

use super::listing::Listing;
use crate::query::timed;
use crate::source::SourceError;

/// The pattern type of a filter that finds the ACLs which apply to a resource.
const MATCH: i8 = 2;
pub(super) const PERMISSION: &str = "Describe on the cluster";

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Acl"))]
pub(crate) struct AclRow {
    principal: String,
    host: String,
    is_allowed: bool,
    operation: String,
    resource_type: String,
    resource: String,
    is_prefix: bool,
}

pub(crate) async fn list(
    client: &Client,
    topic: Option<&str>,
) -> Result<Listing<AclRow>, SourceError> {
    match describe(client, topic).await {
        Ok(resources) => {
            let rows = resources.iter().flat_map(|on| on.acls.iter().map(move |acl| row(on, acl)));
            Ok(Listing::new(rows))
        }
        Err(error) => Listing::failed(&error, PERMISSION),
    }
}

/// Returns all ACLs, or those that apply to a topic by its name, a prefix or the wildcard.
pub(super) async fn describe(
    client: &Client,
    topic: Option<&str>,
) -> Result<Vec<DescribeAclsResource>, ClientError> {
    let mut filter = ANY_ACL;
    if let Some(topic) = topic {
        filter.resource_type_filter = ResourceType::Topic.code().cast_signed();
        filter.resource_name_filter = Some(topic.to_owned());
        filter.pattern_type_filter = MATCH;
    }
    timed(client.describe_acls(filter)).await
}

fn row(on: &DescribeAclsResource, acl: &AclDescription) -> AclRow {
    AclRow {
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        is_allowed: Permission::from_code(acl.permission_type) == Some(Permission::Allow),
        operation: match AclOperation::from_code(acl.operation) {
            Some(AclOperation::All) => "All".to_owned(),
            Some(AclOperation::Only(operation)) => format!("{operation:?}"),
            None => acl.operation.to_string(),
        },
        resource_type: ResourceType::from_code(on.resource_type)
            .map_or_else(|| on.resource_type.to_string(), |kind| format!("{kind:?}")),
        resource: on.resource_name.clone(),
        is_prefix: PatternType::from_code(on.pattern_type) == Some(PatternType::Prefixed),
    }
}
