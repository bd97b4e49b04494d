//! Limits the unauthenticated clients of a KafkaCluster that also has authenticated listeners.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use barnabas_metadata::Image;
use barnabas_metadata::image::{
    AclsImage, SCHEMAS_TOPIC, TenantsImage, UserOwnersImage, is_internal,
};
use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType};

use super::Authorizer;

/// Starts the name of each tenant that the operator stores.
const NAMESPACE_PREFIX: &str = "namespace/";

/// Gives `User:ANONYMOUS` only the topics, groups and transactional ids that belong to no tenant.
/// Neither `super.users` nor ACLs extend that, because such a client may have created the ACLs.
#[derive(Debug)]
pub(crate) struct LimitedAnonymous {
    others: Arc<dyn Authorizer>,
    anonymous: Principal,
    /// `None` until the metadata is loaded.
    names: ArcSwapOption<TenantNames>,
}

#[derive(Debug)]
struct TenantNames {
    tenants: TenantsImage,
    /// The user owners, while the operator has stored no tenant.
    owners: Option<UserOwnersImage>,
    /// Whether namespaces own users although their prefixes are not stored. Any name may be theirs.
    are_unknown: bool,
}

impl LimitedAnonymous {
    /// `others` authorizes all other principals.
    pub(crate) fn new(others: Arc<dyn Authorizer>) -> Self {
        Self { others, anonymous: Principal::anonymous(), names: ArcSwapOption::empty() }
    }

    fn allows_anonymous(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let names = self.names.load();
        let Some(names) = names.as_ref().filter(|it| !it.are_unknown) else { return false };
        let tenants = &names.tenants;
        match resource {
            // These hold the offsets, transactions and schemas of all tenants.
            Resource::Topic(name) if is_internal(name) || name == SCHEMAS_TOPIC => {
                tenants.is_empty()
            }
            Resource::Topic(name) => tenants.of_topic(name).next().is_none(),
            Resource::Group(name) | Resource::TransactionalId(name) => {
                tenants.of_group(name).next().is_none()
            }
            // Even Describe, Create and Delete on the cluster apply to the tenants' resources.
            Resource::Cluster => operation == Operation::IdempotentWrite,
            Resource::DelegationToken(_) | Resource::User(_) => false,
        }
    }
}

impl Authorizer for LimitedAnonymous {
    fn allows(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        if self.is_limited(requester.principal) {
            return self.allows_anonymous(operation, resource);
        }
        self.others.allows(requester, operation, resource)
    }

    fn denies(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        if self.is_limited(requester.principal) {
            return resource != Resource::Cluster && !self.allows_anonymous(operation, resource);
        }
        self.others.denies(requester, operation, resource)
    }

    fn allows_any(
        &self,
        requester: Requester<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        use ResourceType::{Group, Topic, TransactionalId};
        if self.is_limited(requester.principal) {
            return matches!(resource_type, Topic | Group | TransactionalId)
                && self.names.load().as_ref().is_some_and(|it| !it.are_unknown);
        }
        self.others.allows_any(requester, operation, resource_type)
    }

    fn is_limited(&self, principal: &Principal) -> bool {
        *principal == self.anonymous
    }

    fn has_acls(&self) -> bool {
        self.others.has_acls()
    }

    fn is_ready(&self) -> bool {
        self.others.is_ready()
    }

    fn apply(&self, acls: &AclsImage) {
        self.others.apply(acls);
    }

    fn apply_tenants(&self, image: &Image) {
        let has_prefixes = image.tenants.iter().any(|it| it.name.starts_with(NAMESPACE_PREFIX));
        let owners = (!has_prefixes).then_some(&image.user_owners);
        let is_current = |it: &Arc<TenantNames>| {
            it.tenants.is_same(&image.tenants) && it.owners.as_ref() == owners
        };
        if self.names.load().as_ref().is_some_and(is_current) {
            return;
        }
        // The operator's other owners, `*` and `pending:UID`, are no namespaces.
        let are_unknown = owners.is_some_and(|it| {
            image.owners_of(it.users()).values().any(|it| !it.owner.contains(['*', ':']))
        });
        let (tenants, owners) = (image.tenants.clone(), owners.cloned());
        self.names.store(Some(Arc::new(TenantNames { tenants, owners, are_unknown })));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::MetadataRecord;
    use barnabas_metadata::tenant::Tenant;
    use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL, level_record};

    use super::*;
    use crate::access::AllowAll;

    fn applied(records: &[MetadataRecord]) -> LimitedAnonymous {
        let empty = Image::default();
        let mut delta = Delta::new(&empty);
        records.iter().for_each(|record| delta.replay(record).unwrap());
        let authorizer = LimitedAnonymous::new(Arc::new(AllowAll));
        authorizer.apply_tenants(&empty);
        authorizer.apply_tenants(&delta.finish(Provenance::default()).0);
        authorizer
    }

    fn allowed(authorizer: &LimitedAnonymous, user: &str, on: Resource<'_>) -> Vec<Operation> {
        let (principal, address) = (&Principal::user(user), [10, 0, 0, 1].into());
        let requester = Requester { principal, address, client_id: None };
        Operation::ALL.into_iter().filter(|it| authorizer.allows(requester, *it, on)).collect()
    }

    #[test]
    fn anonymous_reaches_only_names_without_tenant() {
        let shop = Tenant {
            name: "namespace/shop".into(),
            topic_prefixes: vec!["shop.".to_owned()],
            group_prefixes: vec!["shop-".to_owned()],
            ..Tenant::default()
        };
        let authorizer =
            applied(&[level_record(EXTENSIONS_FEATURE, EXTENSIONS_LEVEL), shop.record()]);
        let all = Operation::ALL.as_slice();
        for (resource, expected) in [
            (Resource::Topic("orders"), all),
            (Resource::Group("shop.a"), all),
            (Resource::TransactionalId("orders"), all),
            (Resource::Topic("shop.orders"), &[]),
            (Resource::Group("shop-a"), &[]),
            (Resource::TransactionalId("shop-a"), &[]),
            (Resource::Topic("__consumer_offsets"), &[]),
            (Resource::Topic("_schemas"), &[]),
            (Resource::User("User:admin"), &[]),
            (Resource::DelegationToken("a"), &[]),
            (Resource::Cluster, &[Operation::IdempotentWrite]),
        ] {
            assert_eq!(allowed(&authorizer, "ANONYMOUS", resource), expected, "{resource:?}");
            assert_eq!(allowed(&authorizer, "CN=events-operator", resource), all);
        }
    }

    #[test]
    fn anonymous_reaches_nothing_while_prefixes_are_unknown() {
        let reaches = |it| !allowed(&it, "ANONYMOUS", Resource::Topic("orders")).is_empty();
        let owned_by =
            |owner| Image::default().owner_records(&BTreeMap::from([("shop.app", Some(owner))]));
        assert!(!reaches(LimitedAnonymous::new(Arc::new(AllowAll))));
        assert!(!reaches(applied(&owned_by("shop"))));
        assert!(reaches(applied(&owned_by("*"))));
        let level = vec![level_record(EXTENSIONS_FEATURE, EXTENSIONS_LEVEL)];
        let enabled = [owned_by("shop"), level].concat();
        assert!(!reaches(applied(&enabled)));
        let shop = Tenant { name: "namespace/shop".into(), ..Tenant::default() };
        assert!(reaches(applied(&[enabled, vec![shop.record()]].concat())));
    }
}
