//! Converts KafkaUsers to their desired state. No I/O.

mod subject;

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use barnabas_crds::config::group;
use barnabas_crds::user::{
    Acl, AclOperation, AuthenticationType, PatternType, Permission, ResourceKind,
};
use barnabas_security::acl::Host;
use barnabas_security::sasl::ScramMechanism;
use kube::ResourceExt;

use super::FINALIZER;
use super::groups::{Group, Groups, may_join};
use super::ownership::{Entity, LostClaims, Owner, OwnershipClaim};
use super::step::UserStep;
use crate::kafka::{AclEntry, Quotas};
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::Warning;

/// `AclPermissionType.DENY`.
pub(super) const DENY: i8 = 2;
/// The wildcard for names and hosts.
const ALL: &str = "*";
/// `Resource.CLUSTER_NAME`.
const CLUSTER: &str = "kafka-cluster";

/// The desired state of a Kafka user.
#[derive(Clone, Debug)]
pub(super) struct User {
    /// The resource, for its status and metadata.
    pub resource: Arc<KafkaUser>,
    /// Name in Kafka.
    pub name: String,
    /// The SCRAM mechanism, if the user has a password.
    pub mechanism: Option<ScramMechanism>,
    pub acls: BTreeSet<AclEntry>,
    pub quotas: Quotas,
    /// The groups whose configs the resource manages.
    pub groups: Groups,
    /// A problem that stalls the resource without blocking other changes: an invalid subject or a
    /// group config conflict.
    pub obstacle: Option<UserStep>,
    /// Another resource that owns this user.
    pub owner: Option<Owner>,
    /// Whether to revoke the user, because the resource is being deleted or no longer lists it,
    /// or its OAuth mapping was withdrawn.
    pub is_leaving: bool,
    /// Whether the resource already manages this user.
    pub is_taken_over: bool,
    /// Whether the resource already manages any user or group.
    pub is_known: bool,
}

/// The users of a resource: one, or one per ServiceAccount. Users that are no longer wanted have an
/// empty desired state. Group configs are attached to one of the users.
#[must_use]
pub(super) fn users(
    resource: &Arc<KafkaUser>,
    claims: &[OwnershipClaim],
    lost: &LostClaims,
) -> Vec<User> {
    let uid = resource.uid().unwrap_or_default();
    let is_known = claims.iter().any(|claim| claim.is_held);
    let owner = |entity: &Entity| lost.get(&(uid.clone(), entity.clone())).cloned();
    let user = |claim: &OwnershipClaim| {
        let Entity::User(name) = &claim.entity else { return None };
        let user = if claim.is_wanted {
            validate(resource)
        } else {
            User { is_leaving: true, ..empty_user(resource) }
        };
        let owner = owner(&claim.entity);
        Some(User { name: name.clone(), owner, is_taken_over: claim.is_held, is_known, ..user })
    };
    let mut users: Vec<User> = claims.iter().filter_map(user).collect();
    let all_leave = users.iter().all(|user| user.is_leaving);
    let mut owned = users.iter_mut().filter(|user| user.owner.is_none());
    if let Some(first) = owned.find(|user| user.is_leaving == all_leave) {
        for claim in claims {
            if let Entity::Group(id) = &claim.entity {
                first.add_group(id, claim, owner(&claim.entity).as_ref());
            }
        }
    }
    users
}

impl User {
    /// Whether an ACL in Kafka stays although it is not desired. A subject whose mapping is
    /// withdrawn keeps its Deny ACLs, or it would gain what its groups allow.
    pub(super) fn keeps(&self, acl: &AclEntry) -> bool {
        self.is_leaving
            && acl.permission_type == DENY
            && is_tenant_oauth(&self.resource)
            && self.resource.metadata.deletion_timestamp.is_none()
    }

    fn add_group(&mut self, id: &str, claim: &OwnershipClaim, owner: Option<&Owner>) {
        let may_join = may_join(id, &self.acls);
        let obstacle = match owner {
            Some(Owner { name, is_releasing: true }) => {
                let message =
                    format!("waiting for KafkaUser {name} to release the configs of group {id}");
                Some(UserStep::Wait { reason: Reason::Changing, message })
            }
            Some(Owner { name, .. }) => {
                let message = format!(
                    "the configs of group {id} belong to KafkaUser {name}: remove the group from \
                     groupConfigs in one of the two resources"
                );
                Some(UserStep::stall(Reason::GroupTaken, message))
            }
            None if !may_join => {
                let message = format!(
                    "spec.acls do not let the user Read group {id}: add an ACL for it, or remove \
                     it from groupConfigs"
                );
                Some(UserStep::stall(Reason::GroupNotAllowed, message))
            }
            None => None,
        };
        if claim.is_wanted && self.obstacle.is_none() {
            self.obstacle = obstacle;
        }
        let desired = self.resource.spec.group_configs.get(id);
        let desired = desired.filter(|_| claim.is_wanted && may_join).map(|configs| {
            let configs = configs.iter();
            configs.map(|(name, value)| (name.clone(), group::canonical(name, value))).collect()
        });
        if owner.is_none() && (claim.is_held || desired.is_some()) {
            self.groups.insert(id.to_owned(), Group { configs: desired, is_held: claim.is_held });
        }
    }
}

/// Whether a tenant's resource names an OAuth subject or group. Unlike its other names, these do
/// not contain its namespace, so a KafkaTenant has to map them to it.
#[must_use]
pub(super) fn is_tenant_oauth(resource: &KafkaUser) -> bool {
    resource.spec.authentication.provider.is_some() && resource.is_cross_namespace()
}

/// A user with no credentials, ACLs or quotas.
fn empty_user(resource: &Arc<KafkaUser>) -> User {
    let is_taken_over = resource.finalizers().iter().any(|finalizer| finalizer == FINALIZER);
    User {
        resource: Arc::clone(resource),
        name: resource.user_name().into_owned(),
        mechanism: None,
        acls: BTreeSet::new(),
        quotas: Quotas::new(),
        groups: Groups::new(),
        obstacle: None,
        owner: None,
        is_leaving: resource.metadata.deletion_timestamp.is_some(),
        is_taken_over,
        is_known: is_taken_over,
    }
}

/// The desired state of a single-user resource; empty if it is being deleted.
#[must_use]
pub(super) fn validate(resource: &Arc<KafkaUser>) -> User {
    let spec = &resource.spec;
    let user = empty_user(resource);
    if user.is_leaving {
        return user;
    }
    User {
        mechanism: match spec.authentication.type_ {
            AuthenticationType::ScramSha512 => Some(ScramMechanism::Sha512),
            AuthenticationType::ScramSha256 => Some(ScramMechanism::Sha256),
            AuthenticationType::Tls
            | AuthenticationType::TlsExternal
            | AuthenticationType::ServiceAccount
            | AuthenticationType::Oauth
            | AuthenticationType::OauthGroup => None,
        },
        acls: spec.acls.iter().flat_map(entries).collect(),
        quotas: quotas(resource),
        obstacle: invalid_subject(resource),
        ..user
    }
}

fn invalid_subject(resource: &KafkaUser) -> Option<UserStep> {
    if resource.spec.authentication.type_ != AuthenticationType::TlsExternal {
        return None;
    }
    let name = resource.user_name();
    // That form depends on the cluster.
    subject::problem(&name)
        .filter(|_| common_name(&name).is_none())
        .map(|message| UserStep::stall(Reason::InvalidSubject, message))
}

/// Returns `app` for `CN=app`.
pub(super) fn common_name(user: &str) -> Option<&str> {
    let is_simple = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    user.strip_prefix("CN=").filter(|name| name.chars().all(is_simple))
}

/// A warning about the first `Deny` ACL that matches no request, so that the user may do more than
/// its spec suggests.
#[must_use]
pub(super) fn ineffective_deny(resource: &KafkaUser) -> Option<Warning> {
    let acls = resource.spec.acls.iter().enumerate();
    let mut denials = acls.filter(|(_, acl)| acl.effective_permission() == Permission::Deny);
    denials.find_map(|(index, acl)| {
        let host = acl.host.as_deref().unwrap_or(ALL);
        let has_star = acl.resource.as_ref().is_some_and(|resource| {
            let name = resource.name.as_deref().unwrap_or_default();
            let is_wildcard = name == ALL && resource.pattern != Some(PatternType::Prefixed);
            resource.type_ == ResourceKind::Topic && name.contains(ALL) && !is_wildcard
        });
        let cause = if Host::parse(host).is_none() {
            "host is not an IP address or a CIDR range: correct it"
        } else if has_star {
            "resource.name has a '*', which no topic has: remove it, and set pattern: Prefixed"
        } else {
            return None;
        };
        let message = format!("the Deny in spec.acls[{index}] has no effect, because {cause}");
        Some(Warning { reason: Reason::IneffectiveDeny, message })
    })
}

fn quotas(resource: &KafkaUser) -> Quotas {
    let Some(quotas) = &resource.spec.quotas else { return Quotas::new() };
    // Kafka keeps them as floating-point numbers, too.
    let rate = |rate: i64| rate as f64;
    let values = [
        ("producer_byte_rate", quotas.producer_byte_rate.map(rate)),
        ("consumer_byte_rate", quotas.consumer_byte_rate.map(rate)),
        ("request_percentage", quotas.request_percentage.map(f64::from)),
        ("controller_mutation_rate", quotas.controller_mutation_rate.map(f64::from)),
    ];
    values.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// The entries of an ACL: one for each name and operation.
pub(super) fn entries(acl: &Acl) -> Vec<AclEntry> {
    let patterns = |kind: ResourceKind, names: &[String]| -> Vec<(i8, String, i8)> {
        names.iter().map(|name| pattern(kind, name)).collect()
    };
    let mut resources = patterns(ResourceKind::Topic, &acl.topics);
    resources.extend(patterns(ResourceKind::Group, &acl.groups));
    resources.extend(patterns(ResourceKind::TransactionalId, &acl.transactional_ids));
    resources.extend(acl.resource.as_ref().map(|resource| {
        let name = resource.name.as_deref().unwrap_or(CLUSTER);
        (
            kind_code(resource.type_),
            name.to_owned(),
            pattern_code(resource.pattern.unwrap_or_default()),
        )
    }));
    let host = acl.host.as_deref().unwrap_or(ALL);
    let permission_type = match acl.effective_permission() {
        Permission::Deny => DENY,
        Permission::Allow => 3,
    };
    let mut entries = Vec::with_capacity(resources.len() * acl.operations.len());
    for (resource_type, resource_name, pattern_type) in resources {
        entries.extend(acl.operations.iter().map(|operation| AclEntry {
            resource_type,
            resource_name: resource_name.clone(),
            pattern_type,
            host: host.to_owned(),
            operation: operation_code(*operation),
            permission_type,
        }));
    }
    entries
}

/// Parses a short-form name: `orders-*` is a prefixed pattern.
fn pattern(kind: ResourceKind, name: &str) -> (i8, String, i8) {
    let (name, pattern) = match name.strip_suffix(ALL) {
        Some(prefix) if !prefix.is_empty() => (prefix, PatternType::Prefixed),
        _ => (name, PatternType::Literal),
    };
    (kind_code(kind), name.to_owned(), pattern_code(pattern))
}

fn kind_code(kind: ResourceKind) -> i8 {
    match kind {
        ResourceKind::Topic => 2,
        ResourceKind::Group => 3,
        ResourceKind::Cluster => 4,
        ResourceKind::TransactionalId => 5,
        ResourceKind::DelegationToken => 6,
        ResourceKind::User => 7,
    }
}

fn pattern_code(pattern: PatternType) -> i8 {
    match pattern {
        PatternType::Literal => 3,
        PatternType::Prefixed => 4,
    }
}

fn operation_code(operation: AclOperation) -> i8 {
    match operation {
        AclOperation::All => 2,
        AclOperation::Read => 3,
        AclOperation::Write => 4,
        AclOperation::Create => 5,
        AclOperation::Delete => 6,
        AclOperation::Alter => 7,
        AclOperation::Describe => 8,
        AclOperation::DescribeConfigs => 10,
        AclOperation::AlterConfigs => 11,
        AclOperation::IdempotentWrite => 12,
        AclOperation::CreateTokens => 13,
        AclOperation::DescribeTokens => 14,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::plan::tests::resource;
    use super::*;

    fn with_acl(overrides: &Value) -> Arc<KafkaUser> {
        let mut acl = json!({"topics": ["salaries"], "operations": ["All"]});
        json_patch::merge(&mut acl, overrides);
        resource(&json!({}), &json!({"acls": [acl]}))
    }

    #[test]
    fn strimzi_type_field_never_turns_deny_into_allow() {
        for (overrides, expected) in [
            (json!({"type": "allow"}), 3),
            (json!({"type": "allow", "permission": "Deny"}), 2),
            (json!({"type": "deny"}), 2),
            (json!({"type": "other", "permission": "Allow"}), 2),
        ] {
            let acls = validate(&with_acl(&overrides)).acls;
            assert_eq!(acls.first().unwrap().permission_type, expected, "{overrides}");
        }
    }

    #[test]
    fn warns_about_ineffective_deny_rule() {
        let topic = |name: &str| json!({"type": "Topic", "name": name});
        for (overrides, expected) in [
            (json!({"permission": "Deny", "host": "10.0.0.256"}), true),
            (json!({"permission": "Deny", "resource": topic("hr-*")}), true),
            (json!({"permission": "Deny", "resource": topic("*"), "host": "::1"}), false),
            (json!({"host": "10.0.0.256"}), false),
            (json!({"permission": "Deny", "host": "10.0.0.0/8"}), false),
        ] {
            assert_eq!(ineffective_deny(&with_acl(&overrides)).is_some(), expected, "{overrides}");
        }
    }

    #[test]
    fn stalls_on_unmatchable_subject() {
        let obstacle = |name: &str| {
            let spec = json!({"userName": name, "authentication": {"type": "tls-external"}});
            validate(&resource(&json!({}), &spec)).obstacle
        };
        let Some(UserStep::Stall { reason, message }) = obstacle("CN=app, O=Example") else {
            panic!("validation should fail")
        };
        assert_eq!(reason, Reason::InvalidSubject);
        assert!(message.contains("'CN=app,O=Example'"), "{message}");
        assert_eq!([obstacle("CN=app,O=Example"), obstacle("app")], [None, None]);
    }
}
