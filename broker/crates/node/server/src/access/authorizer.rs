//! The authorizer interface (`org.apache.kafka.server.authorizer.Authorizer`).

use std::fmt::Debug;

use barnabas_metadata::Image;
use barnabas_metadata::image::AclsImage;
use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType};

/// Authorizes operations. Handlers call it for every resource in a request.
pub trait Authorizer: Debug + Send + Sync {
    /// Whether the requester may do `operation` to `resource`.
    fn allows(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool;

    /// Whether a Deny ACL applies. By default, whatever is not allowed counts as denied.
    fn denies(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        !self.allows(requester, operation, resource)
    }

    /// Whether the requester may do `operation` to at least one resource of a type.
    fn allows_any(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool;

    /// Whether the principal has the limited access of an open listener instead of its ACLs.
    fn is_limited(&self, _: &Principal) -> bool {
        false
    }

    /// Whether this authorizer uses ACLs, which enables the ACL APIs.
    fn has_acls(&self) -> bool;

    /// Whether the initial ACLs have been loaded from the metadata log.
    fn is_ready(&self) -> bool {
        true
    }

    /// Applies the ACLs of a metadata image.
    fn apply(&self, acls: &AclsImage);

    /// Applies the tenants of a metadata image.
    fn apply_tenants(&self, _: &Image) {}
}

/// No access control: Kafka without `authorizer.class.name`.
#[derive(Clone, Copy, Debug)]
pub struct AllowAll;

impl Authorizer for AllowAll {
    fn allows(&self, _: Requester<'_>, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn allows_any(&self, _: Requester<'_>, _: Operation, _: ResourceType) -> bool {
        true
    }

    fn has_acls(&self) -> bool {
        false
    }

    fn apply(&self, _: &AclsImage) {}
}
