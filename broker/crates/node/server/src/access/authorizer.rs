//! The seam to access control (`org.apache.kafka.server.authorizer.Authorizer`).

use std::fmt::Debug;

use barnabas_metadata::image::AclsImage;
use barnabas_security::{Operation, Requester, Resource, ResourceType};

/// Decides who may do what. Handlers ask it for every resource that a request names.
pub trait Authorizer: Debug + Send + Sync {
    /// Whether the requester may do `operation` to `resource`.
    fn allows(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool;

    /// Whether the requester may do `operation` to at least one resource of a type.
    fn allows_any(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool;

    /// Whether ACLs decide: then they can be seen and changed.
    fn has_acls(&self) -> bool;

    /// Whether it has what it decides by: a node has no ACLs until it has read the metadata.
    fn is_ready(&self) -> bool {
        true
    }

    /// Takes over the ACLs of the metadata.
    fn apply(&self, acls: &AclsImage);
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
