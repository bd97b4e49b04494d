//! Who may do what.

use std::sync::Arc;

use super::index::Verdict;
use super::{AclIndex, SuperUsers};
use crate::{Operation, Requester, Resource, ResourceType};

/// A name that stands for any other (`Authorizer.authorizeByResourceType`).
const SOME_NAME: &str = "hardcode";

/// The rules of access (`StandardAuthorizerData`): super users first, then ACLs that deny, then
/// those that allow. A clone shares its content.
#[derive(Clone, Debug)]
pub struct AccessRules {
    super_users: Arc<SuperUsers>,
    /// `allow.everyone.if.no.acl.found`.
    allow_everyone_if_no_acl: bool,
    acls: Option<AclIndex>,
}

impl AccessRules {
    /// The rules before the ACLs are known: only super users may do something.
    #[must_use]
    pub fn new(super_users: SuperUsers, allow_everyone_if_no_acl: bool) -> Self {
        Self { super_users: Arc::new(super_users), allow_everyone_if_no_acl, acls: None }
    }

    /// The same rules with these ACLs.
    #[must_use]
    pub fn with_acls(&self, acls: AclIndex) -> Self {
        Self { acls: Some(acls), ..self.clone() }
    }

    /// The ACLs, when they are known.
    #[must_use]
    pub fn acls(&self) -> Option<&AclIndex> {
        self.acls.as_ref()
    }

    /// Whether the requester may do `operation` to `resource`.
    #[must_use]
    pub fn allow(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        if self.super_users.contain(requester.principal) {
            return true;
        }
        let Some(acls) = &self.acls else { return false };
        let (user, host) = (requester.principal.name(), requester.address.to_canonical());
        match acls.verdict(user, host, operation, resource) {
            Verdict::Allowed => true,
            Verdict::Denied => false,
            Verdict::Open => self.allow_everyone_if_no_acl && !acls.names(resource),
        }
    }

    /// Whether the requester may do `operation` to at least one resource of a type.
    #[must_use]
    pub fn allow_any(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        let some = match resource_type {
            ResourceType::Cluster => Resource::Cluster,
            ResourceType::DelegationToken => Resource::DelegationToken(SOME_NAME),
            ResourceType::Group => Resource::Group(SOME_NAME),
            ResourceType::Topic => Resource::Topic(SOME_NAME),
            ResourceType::TransactionalId => Resource::TransactionalId(SOME_NAME),
            ResourceType::User => Resource::User(SOME_NAME),
        };
        let (user, host) = (requester.principal.name(), requester.address.to_canonical());
        self.allow(requester, operation, some)
            || self
                .acls
                .as_ref()
                .is_some_and(|acls| acls.allows_any(user, host, operation, resource_type))
    }
}
