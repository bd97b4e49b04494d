//! Tenant rules for KafkaUsers. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::config::group::DEAD_LETTER_TOPIC;
use barnabas_crds::user::AuthenticationType;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use super::groups::may_write;
use super::ownership::{Claimant, Entity, OwnershipClaim};
use super::password::is_marked;
use super::plan::ObservedUsers;
use super::step::{UserChange, UserStep};
use super::takeover::{may_take_over, owning_tenant};
use super::validate::{DENY, User, entries, is_tenant_oauth};
use crate::condition::Health;
use crate::kafka::{AclEntry, principal};
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::{
    Amounts, ClaimState, Grant, GrantRequest, TenancyDecisions, Violation, is_name_rejected,
    name_list,
};

/// `ResourceType.TOPIC`.
const TOPIC: i8 = 2;
/// `ResourceType.GROUP`.
const GROUP: i8 = 3;
/// `ResourceType.TRANSACTIONAL_ID`.
const TRANSACTIONAL_ID: i8 = 5;
/// Read, Describe and DescribeConfigs.
const READ_OPERATIONS: [i8; 3] = [3, 8, 10];
/// Maximum length of a certificate's common name (`ub-common-name` in RFC 5280).
const COMMON_NAME_MAX: usize = 64;

/// The user's request against its grant. Only an OAuth name can be foreign. Quotas are charged once
/// per ServiceAccount.
#[must_use]
pub(super) fn grant_request(user: &KafkaUser, grant: &Grant) -> GrantRequest {
    let quotas = user.spec.quotas.clone().unwrap_or_default();
    let users = i64::try_from(user.user_names().len()).unwrap_or(i64::MAX);
    let request_percentage = quotas.request_percentage.map(i64::from);
    let all = |quota: Option<i64>| quota.unwrap_or_default().saturating_mul(users);
    let amounts = Amounts {
        producer_byte_rate: all(quotas.producer_byte_rate),
        consumer_byte_rate: all(quotas.consumer_byte_rate),
        request_percentage: all(request_percentage),
        ..Amounts::default()
    };
    let limits = grant.limits();
    let limited = [
        ("producerByteRate", limits.producer_byte_rate, quotas.producer_byte_rate),
        ("consumerByteRate", limits.consumer_byte_rate, quotas.consumer_byte_rate),
        ("requestPercentage", limits.request_percentage, request_percentage),
    ];
    let missing = limited.iter().filter(|(_, limit, quota)| limit.is_some() && quota.is_none());
    let missing: Vec<String> = missing.map(|(quota, ..)| format!("quotas.{quota}")).collect();
    let missing_quotas = name_list(&missing).map(|quotas| {
        let advice = if user.spec.authentication.type_ == AuthenticationType::OauthGroup {
            "a group has none, so use a KafkaUser for each subject, or ask the owner of the \
             KafkaCluster for shared limits instead"
                .to_owned()
        } else {
            format!("set {quotas}")
        };
        let message = format!("this namespace limits the total of its quotas: {advice}");
        Violation { rule: Reason::QuotaRequired, message }
    });
    let mut violations = Vec::from_iter(unmapped(user, grant));
    let is_foreign = !violations.is_empty();
    violations.extend(too_long(user));
    violations.extend(acl_violations(user, grant));
    violations.extend(foreign_groups(user, grant));
    violations.extend(dead_letter_violation(user, grant));
    violations.extend(missing_quotas);
    GrantRequest { amounts, violations, is_foreign }
}

/// Checks that the KafkaTenant maps an OAuth subject or group to the user's namespace.
fn unmapped(user: &KafkaUser, grant: &Grant) -> Option<Violation> {
    let name = is_tenant_oauth(user).then(|| principal(&user.user_name()))?;
    let message = format!(
        "{name} is not mapped to this namespace: ask the owner of the KafkaCluster to add it to \
         spec.oauth of KafkaTenant {}",
        grant.tenant.name_any()
    );
    (!grant.oauth_principals.contains(&name))
        .then_some(Violation { rule: Reason::OauthNotMapped, message })
}

/// The health of a live resource whose OAuth subject or group is not its namespace's.
#[must_use]
pub(super) fn withdrawal(resource: &KafkaUser, decisions: &TenancyDecisions) -> Option<Health> {
    let applies = is_tenant_oauth(resource) && resource.metadata.deletion_timestamp.is_none();
    decisions.foreign(resource.metadata.uid.as_deref().filter(|_| applies)?)
}

/// Checks the length of the namespace-prefixed name. CRD validation rules cannot, because they have
/// no access to the namespace.
fn too_long(user: &KafkaUser) -> Option<Violation> {
    let name = user.user_name();
    let fits = name.len() <= COMMON_NAME_MAX;
    if fits || user.spec.authentication.type_ != AuthenticationType::Tls {
        return None;
    }
    let message = format!(
        "{name} exceeds the {COMMON_NAME_MAX}-character limit of a certificate's common name: \
         create a KafkaUser with a shorter userName"
    );
    Some(Violation { rule: Reason::NameTooLong, message })
}

/// Checks that all groups in `groupConfigs` are within the grant.
fn foreign_groups(user: &KafkaUser, grant: &Grant) -> Option<Violation> {
    let ids = name_list(user.spec.group_configs.keys().filter(|id| !grant.allows_group(id)))?;
    let message = format!(
        "users in this namespace may only configure groups that start with {}: correct or remove \
         {ids} in groupConfigs",
        grant.group_prefixes()
    );
    Some(Violation { rule: Reason::GroupPrefix, message })
}

/// Checks that all dead-letter topics are within the grant and writable by the user. The brokers
/// cannot check this when the config is set, because the operator is a super user.
fn dead_letter_violation(user: &KafkaUser, grant: &Grant) -> Option<Violation> {
    let values = user.spec.group_configs.values().filter_map(|it| it.get(DEAD_LETTER_TOPIC));
    let topics = values.map(|value| value.to_string().trim().to_owned());
    let topics: Vec<String> = topics.filter(|topic| !topic.is_empty()).collect();
    if let Some(names) = name_list(topics.iter().filter(|topic| !grant.allows_topic(topic))) {
        let message = format!(
            "dead-letter topics in this namespace must start with {}: correct or remove {names} \
             in groupConfigs",
            grant.topic_prefixes()
        );
        return Some(Violation { rule: Reason::DeadLetterPrefix, message });
    }
    let acls = user.spec.acls.iter().flat_map(entries).collect();
    let names = name_list(topics.iter().filter(|topic| !may_write(topic, &acls)))?;
    let message = format!(
        "spec.acls do not let the user Write the dead-letter topic {names}: add an ACL for it, or \
         remove it from groupConfigs"
    );
    Some(Violation { rule: Reason::DeadLetterNotWritable, message })
}

/// Returns one violation per broken rule, in the order of the ACLs.
fn acl_violations(user: &KafkaUser, grant: &Grant) -> Vec<Violation> {
    let mut broken: Vec<(AclRule, Vec<String>)> = Vec::new();
    for acl in user.spec.acls.iter().flat_map(entries) {
        let Some(rule) = broken_rule(grant, &acl) else { continue };
        match broken.iter_mut().find(|(other, _)| *other == rule) {
            Some((_, names)) => names.push(acl.resource_name),
            None => broken.push((rule, vec![acl.resource_name])),
        }
    }
    let broken = broken.iter();
    broken.filter_map(|(rule, names)| Some(rule.violation(grant, &name_list(names)?))).collect()
}

/// Checks that an ACL is within the grant.
fn broken_rule(grant: &Grant, acl: &AclEntry) -> Option<AclRule> {
    let name = &acl.resource_name;
    match acl.resource_type {
        TOPIC if grant.allows_topic(name) => {
            (acl.administers_topics() && !grant.allows_topic_admin()).then_some(AclRule::Operation)
        }
        TOPIC if grant.allows_reading(name) => {
            let is_allowed =
                acl.permission_type == DENY || READ_OPERATIONS.contains(&acl.operation);
            (!is_allowed).then_some(AclRule::ReadOnly)
        }
        GROUP if grant.allows_group(name) => None,
        TRANSACTIONAL_ID if grant.allows_transactional_id(name) => None,
        _ => Some(AclRule::Prefix),
    }
}

/// A tenant rule for ACLs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AclRule {
    Prefix,
    ReadOnly,
    Operation,
}

impl AclRule {
    fn violation(self, grant: &Grant, names: &str) -> Violation {
        match self {
            Self::Prefix => {
                let read_only = name_list(&grant.tenant.spec.read_only_topic_prefixes);
                let message = format!(
                    "users in this namespace may only have ACLs for topics that start with {}{}, \
                     and for groups and transactional IDs that start with {}: correct or remove \
                     the ACL for {names}",
                    grant.topic_prefixes(),
                    read_only.map_or_default(|it| format!(" (read-only: {it})")),
                    grant.group_prefixes()
                );
                Violation { rule: Reason::AclPrefix, message }
            }
            Self::ReadOnly => {
                let message = format!(
                    "this namespace has read-only access to {names}: allow only the operations \
                     Read, Describe and DescribeConfigs"
                );
                Violation { rule: Reason::AclReadOnly, message }
            }
            Self::Operation => {
                let remedy = if grant.tenant.spec.allow_topic_admin {
                    "allowTopicAdmin applies only while the brokers enforce the rules: see the \
                     status of the KafkaTenant"
                } else {
                    "The owner of the KafkaCluster can allow them with allowTopicAdmin"
                };
                let message = format!(
                    "clients could bypass this namespace's rules for KafkaTopics: remove the \
                     operations All, Create, Alter and AlterConfigs from the ACL for {names}, and \
                     list only those that the clients need. {remedy}"
                );
                Violation { rule: Reason::AclOperation, message }
            }
        }
    }
}

/// Derives the claim state from the status. The finalizer is ignored, since a tenant can write it.
#[must_use]
pub(super) fn state(
    user: &KafkaUser,
    had_access: bool,
    last_status: Option<&KafkaUserStatus>,
) -> ClaimState {
    let Some(last_status) = last_status else { return ClaimState::new(had_access, false, &[]) };
    let is_current = last_status.observed_generation == user.metadata.generation;
    ClaimState::new(had_access, is_current, &last_status.conditions)
}

/// The health of a user that never had access and whose namespace has no grant. Such a user never
/// affects Kafka.
#[must_use]
pub(super) fn never_permitted(
    user: &User,
    had_access: bool,
    decisions: &TenancyDecisions,
) -> Option<Health> {
    decisions.foreign(&user.resource.uid()?).filter(|_| !had_access)
}

/// Protects an existing user from a resource that does not hold it, whatever its finalizers are.
///
/// A tenant's resource deletes no such user. It takes over only one that its namespace owns,
/// without ACLs beyond the grant or a credential that the operator did not create: `passwordFrom`
/// does not prove that the tenant knows the current password. A resource in the cluster's namespace
/// may take over a user with such a credential, but does not delete it before that. It never
/// touches a tenant's user, whose resource may not have been applied yet.
#[must_use]
pub(super) fn prevent_takeover(
    user: &User,
    is_held: bool,
    observed: &ObservedUsers,
    decisions: &TenancyDecisions,
) -> Option<UserStep> {
    if is_held {
        return None;
    }
    let credentials = observed.credentials.get(&user.name);
    let has_foreign_password =
        credentials.is_some_and(|all| all.values().any(|it| !is_marked(*it)));
    if !user.resource.is_cross_namespace() {
        let (name, tenant) = (&user.name, owning_tenant(&user.name, observed));
        if user.is_leaving {
            return (has_foreign_password || tenant.is_some()).then_some(UserStep::Release);
        }
        let message = format!(
            "user {name} belongs to the tenant in namespace {}: recreate this KafkaUser with a \
             different userName, or after `barnabas user owner {name} --clear`",
            tenant?
        );
        return Some(UserStep::stall(Reason::NameReserved, message));
    }
    if user.is_leaving {
        return Some(UserStep::Release);
    }
    if has_foreign_password {
        let message = format!(
            "user {} exists in Kafka and has a password that the operator did not set: choose \
             another userName, or ask the owner of the KafkaCluster to delete the password",
            user.name
        );
        return Some(UserStep::stall(Reason::UserExists, message));
    }
    if observed.acls.is_none() {
        let message = "ACLs cannot be read until the cluster has authorization enabled".to_owned();
        return Some(UserStep::Wait { reason: Reason::WaitingForCluster, message });
    }
    if !may_take_over(user, observed) {
        let message = format!(
            "user {} exists in Kafka and does not belong to this namespace: choose another \
             userName, or ask the owner of the KafkaCluster to transfer it with `barnabas user \
             owner`",
            user.name
        );
        return Some(UserStep::stall(Reason::UserExists, message));
    }
    if not_granted(user, observed, decisions).is_empty() {
        return None;
    }
    let message = format!(
        "user {} exists in Kafka and has ACLs outside this namespace's grant: choose another \
         userName, or ask the owner of the KafkaCluster to delete them",
        user.name
    );
    Some(UserStep::stall(Reason::UserExists, message))
}

fn grant_of<'a>(user: &User, decisions: &'a TenancyDecisions) -> Option<&'a Grant> {
    decisions.grants.get(&user.resource.namespace().unwrap_or_default())?.as_ref()
}

/// The user's ACLs in Kafka that exceed its namespace's grant.
fn not_granted(
    user: &User,
    observed: &ObservedUsers,
    decisions: &TenancyDecisions,
) -> BTreeSet<AclEntry> {
    let grant = grant_of(user, decisions);
    let found = observed.acls.as_ref().and_then(|acls| acls.get(&user.name));
    let is_granted = |acl: &AclEntry| grant.is_some_and(|grant| broken_rule(grant, acl).is_none());
    found.into_iter().flatten().filter(|acl| !is_granted(acl)).cloned().collect()
}

/// Stalls a user that breaks a rule. A user that is leaving is not stalled.
#[must_use]
pub(super) fn rejection(user: &User, decisions: &TenancyDecisions) -> Option<UserStep> {
    let violation = decisions.rejected.get(&user.resource.uid()?)?;
    (!user.is_leaving).then(|| UserStep::stall(violation.rule, violation.message.clone()))
}

/// Narrows the `restriction` of a user to what its namespace is granted now. Deny ACLs stay beyond
/// the grant, since removing one could widen access within it. A rejected user without a grant
/// loses all ACLs.
#[must_use]
pub(super) fn confine(
    mut restriction: UserChange,
    user: &User,
    observed: &ObservedUsers,
    decisions: &TenancyDecisions,
) -> UserChange {
    let is_rejected = user.resource.uid().is_some_and(|uid| decisions.rejected.contains_key(&uid));
    if !is_rejected && grant_of(user, decisions).is_none() {
        return restriction;
    }
    let mut ungranted = not_granted(user, observed, decisions);
    if grant_of(user, decisions).is_some() {
        ungranted.retain(|acl| acl.permission_type != DENY);
    } else {
        restriction.create_acls.clear();
    }
    restriction.delete_acls.extend(ungranted.into_iter().filter(|acl| !user.keeps(acl)));
    restriction
}

/// Filters a resource's claims. A resource that is not permitted claims no new groups, or it could
/// block other namespaces. Groups and OAuth names that are no longer granted are released.
#[must_use]
pub(super) fn permitted(
    resource: &KafkaUser,
    mut claims: Vec<OwnershipClaim>,
    decisions: &TenancyDecisions,
) -> Vec<OwnershipClaim> {
    let is_withdrawn = withdrawal(resource, decisions).is_some();
    claims.retain_mut(|claim| {
        claim.is_wanted &= !is_withdrawn;
        let Entity::Group(id) = &claim.entity else { return true };
        let grant = decisions.grants.get(&resource.namespace().unwrap_or_default());
        if grant.is_some_and(|grant| grant.as_ref().is_none_or(|it| !it.allows_group(id))) {
            claim.is_wanted = false;
        }
        claim.is_held || (claim.is_wanted && is_permitted(resource, decisions))
    });
    claims
}

/// Rejects each of the `newcomers` in the cluster's namespace that names a tenant's user. It does
/// not matter which of the two is older, or whether the tenant's has been reconciled yet.
pub(super) fn reserve_tenant_users<'a>(
    newcomers: impl Iterator<Item = &'a Arc<KafkaUser>>,
    tenant_users: &[Arc<KafkaUser>],
    decisions: &mut TenancyDecisions,
) {
    let mut newcomers = newcomers.peekable();
    if newcomers.peek().is_none() {
        return;
    }
    let entitled = tenant_users.iter().filter(|it| {
        it.metadata.deletion_timestamp.is_none()
            && !decisions.foreign.contains(&it.uid().unwrap_or_default())
    });
    let reserved: BTreeMap<String, &Arc<KafkaUser>> =
        entitled.map(|it| (it.user_name().into_owned(), it)).collect();
    for resource in newcomers {
        let (uid, name) = (resource.uid().unwrap_or_default(), resource.user_name());
        let Some(tenant_user) = reserved.get(&*name) else { continue };
        if decisions.unknown.contains(&tenant_user.uid().unwrap_or_default()) {
            decisions.unknown.insert(uid);
            continue;
        }
        let message = format!(
            "user {name} belongs to the tenant in namespace {}: recreate this KafkaUser with a \
             different userName, or after the tenant's is deleted",
            tenant_user.namespace().unwrap_or_default()
        );
        decisions.foreign.insert(uid.clone());
        decisions.rejected.insert(uid, Violation { rule: Reason::NameReserved, message });
    }
}

/// Whether a resource competes for users. One in the cluster's namespace would outrank the tenant
/// that has the user, so it has to be permitted first.
#[must_use]
pub(super) fn competes(claimant: &Claimant, decisions: &TenancyDecisions) -> bool {
    let resource = &*claimant.resource;
    claimant.had_access
        || resource.is_cross_namespace()
        || resource.metadata.deletion_timestamp.is_some()
        || (is_permitted(resource, decisions) && !is_name_rejected(resource))
}

/// Whether a resource is known to break no tenant rule.
pub(super) fn is_permitted(resource: &KafkaUser, decisions: &TenancyDecisions) -> bool {
    let uid = resource.uid().unwrap_or_default();
    !decisions.rejected.contains_key(&uid) && !decisions.unknown.contains(&uid)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::super::FINALIZER;
    use super::super::plan::tests::resource;
    use super::super::validate::validate;
    use super::*;
    use crate::tenant::{Grants, tenant};
    use crate::user::ownership::claims;

    fn grant(spec: &Value) -> Grant {
        Grant::new(tenant("a", spec), "shop")
    }

    fn rule(grant: &Grant, spec: &Value) -> String {
        violations(grant, spec)
            .first()
            .map_or_else(String::new, |violation| violation.rule.to_string())
    }

    fn violations(grant: &Grant, spec: &Value) -> Vec<Violation> {
        grant_request(&resource(&json!({"namespace": "shop"}), spec), grant).violations
    }

    #[test]
    fn read_only_prefix_allows_only_reading_topics() {
        let grant = grant(&json!({"readOnlyTopicPrefixes": ["bank.", "shop.", ""]}));
        let check = |kind: &str, name: &str, operation: &str, permission: &str| {
            let acl = json!({kind: [name], "operations": [operation], "permission": permission});
            rule(&grant, &json!({"acls": [acl]}))
        };
        for operation in ["Read", "Describe", "DescribeConfigs"] {
            assert_eq!(check("topics", "bank.*", operation, "Allow"), "", "{operation}");
        }
        for operation in ["All", "Write", "Create", "Delete", "Alter", "AlterConfigs"] {
            assert_eq!(check("topics", "bank.rates", operation, "Allow"), "AclReadOnly");
            assert_eq!(check("topics", "bank.rates", operation, "Deny"), "");
            assert_eq!(check("topics", "shop.orders", operation, "Allow"), "", "owned");
        }
        for (kind, name) in [
            ("topics", "bank*"),
            ("topics", "*"),
            ("groups", "bank.app"),
            ("transactionalIds", "bank.app"),
        ] {
            assert_eq!(check(kind, name, "Describe", "Allow"), "AclPrefix", "{kind} {name}");
        }
    }

    #[test]
    fn reports_all_violated_rules() {
        let limits = json!({"topics": 1, "producerByteRate": 1, "consumerByteRate": 1});
        let grant = grant(&json!({"readOnlyTopicPrefixes": ["bank."], "limits": limits}));
        let acls = ["x", "bank.a", "shop.a", "y"]
            .map(|name| json!({"topics": [name], "operations": ["Create", "Write"]}));
        let found = violations(&grant, &json!({"acls": acls, "groupConfigs": {"app": {}}}));
        let Violation { rule, message } = Violation::merge(found).unwrap();
        assert_eq!(rule, Reason::AclPrefix);
        for part in [
            "(AclPrefix, AclReadOnly, AclOperation, GroupPrefix, QuotaRequired)",
            "the ACL for x, y;",
            "set quotas.consumerByteRate, quotas.producerByteRate",
        ] {
            assert!(message.contains(part), "{message}");
        }
    }

    #[test]
    fn acls_must_be_within_grant() {
        let acl = |acl: Value| json!({"acls": [acl]});
        let plain = grant(&json!({}));
        for (name, expected) in [
            ("shop.orders", ""),
            ("shop.*", ""),
            ("shop*", "AclPrefix"),
            ("shop", "AclPrefix"),
            ("*", "AclPrefix"),
        ] {
            for kind in ["topics", "groups", "transactionalIds"] {
                let spec = acl(json!({kind: [name], "operations": ["Describe"]}));
                assert_eq!(rule(&plain, &spec), expected, "{kind} {name}");
            }
        }
        let cluster = acl(json!({"resource": {"type": "Cluster"}, "operations": ["Create"]}));
        assert_eq!(rule(&plain, &cluster), "AclPrefix");
        let configs = |id: &str| json!({"groupConfigs": {id: {"share.isolation.level": "x"}}});
        assert_eq!(rule(&plain, &configs("shop.app")), "");
        assert_eq!(rule(&plain, &configs("app")), "GroupPrefix");
        let limited = grant(&json!({"limits": {"producerByteRate": 100}}));
        assert_eq!(rule(&limited, &json!({})), "QuotaRequired");
        assert_eq!(rule(&limited, &json!({"quotas": {"producerByteRate": 10}})), "");
        let limited = grant(&json!({"limits": {"requestPercentage": 100}}));
        assert_eq!(rule(&limited, &json!({"quotas": {"producerByteRate": 10}})), "QuotaRequired");
        assert_eq!(rule(&limited, &json!({"quotas": {"requestPercentage": 10}})), "");
    }

    #[test]
    fn dead_letter_topic_must_be_granted_and_writable() {
        let prefixes = ["{namespace}.", "dlq.{namespace}."];
        let grant =
            grant(&json!({"topicPrefixes": prefixes, "readOnlyTopicPrefixes": ["dlq.bank."]}));
        let acls = json!([
            {"topics": ["dlq.shop.*"], "operations": ["Read"]},
            {"topics": ["dlq.shop.a*"], "operations": ["Write"]},
            {"topics": ["dlq.shop.audit"], "operations": ["Write"], "permission": "Deny"},
        ]);
        for (topic, expected) in [
            ("", ""),
            (" dlq.shop.app", ""),
            ("dlq.bank.app", "DeadLetterPrefix"),
            ("dlq.shop.other", "DeadLetterNotWritable"),
            ("dlq.shop.audit", "DeadLetterNotWritable"),
        ] {
            let configs = json!({"shop.app": {DEAD_LETTER_TOPIC: topic}});
            let spec = json!({"acls": acls, "groupConfigs": configs});
            assert_eq!(rule(&grant, &spec), expected, "{topic}");
        }
    }

    #[test]
    fn charges_quotas_per_service_account() {
        let authentication = json!({"type": "service-account", "serviceAccounts": ["a", "b"]});
        let quotas = json!({"producerByteRate": 10, "requestPercentage": 5});
        let spec = json!({"authentication": authentication, "quotas": quotas});
        let user = resource(&json!({"namespace": "shop"}), &spec);
        let GrantRequest { amounts, violations, .. } = grant_request(&user, &grant(&json!({})));
        assert_eq!(violations, []);
        assert_eq!((amounts.producer_byte_rate, amounts.request_percentage), (20, 10));
    }

    #[test]
    fn prefixed_name_must_fit_common_name() {
        let named = |length: usize, type_: &str| {
            let cluster = json!({"name": "events", "namespace": "kafka"});
            let authentication = json!({"type": type_});
            let name = "a".repeat(length);
            let spec =
                json!({"clusterRef": cluster, "userName": name, "authentication": authentication});
            rule(&grant(&json!({})), &spec)
        };
        assert_eq!(named(59, "tls"), "", "prefixed name should fit in 64 characters");
        assert_eq!(named(60, "tls"), "NameTooLong");
        assert_eq!(named(60, "scram-sha-512"), "");
    }

    #[test]
    fn rejects_acls_that_bypass_topic_rules() {
        let topics = |operation: &str, permission: &str| {
            json!({"acls": [
                {"topics": ["shop.*"], "operations": [operation], "permission": permission},
            ]})
        };
        let rules = [
            json!({"limits": {"topics": 5}}),
            json!({"limits": {"partitions": 5}}),
            json!({"limits": {"storageBytes": 5}}),
            json!({"limits": {"remoteStorageBytes": 5}}),
            json!({"topicConfigs": ["retention.ms"]}),
        ];
        for operation in ["All", "Create", "Alter", "AlterConfigs"] {
            assert_eq!(rule(&grant(&json!({})), &topics(operation, "Allow")), "");
            for rules in &rules {
                let grant = grant(rules);
                assert_eq!(rule(&grant, &topics(operation, "Allow")), "AclOperation", "{rules}");
                assert_eq!(rule(&grant, &topics(operation, "Deny")), "");
            }
        }
        for operation in ["Read", "Write", "Delete", "Describe", "DescribeConfigs"] {
            assert_eq!(rule(&grant(&rules[0]), &topics(operation, "Allow")), "", "{operation}");
        }
        let groups = json!({"acls": [{"groups": ["shop.*"], "operations": ["All"]}]});
        assert_eq!(rule(&grant(&rules[0]), &groups), "");
    }

    #[test]
    fn topic_administration_needs_opt_in_and_enforcement() {
        let operations = ["All", "Create", "Alter", "AlterConfigs"];
        let spec = json!({"acls": [{"topics": ["shop.*"], "operations": operations}]});
        let user = validate(&resource(&json!({"namespace": "shop"}), &spec));
        let acls = Some(BTreeMap::from([(user.name.clone(), user.acls.clone())]));
        let observed = ObservedUsers { acls, ..ObservedUsers::default() };
        for (is_allowed, is_enforced, revoked) in
            [(true, true, 0), (true, false, 4), (false, true, 4)]
        {
            let mut grant = grant(&json!({"limits": {"topics": 5}, "allowTopicAdmin": is_allowed}));
            grant.is_enforced = is_enforced;
            assert_eq!(rule(&grant, &spec).is_empty(), revoked == 0);
            let grants = Grants::from([("shop".to_owned(), Some(grant))]);
            let decisions = TenancyDecisions { grants, ..TenancyDecisions::default() };
            let change = confine(UserChange::default(), &user, &observed, &decisions);
            assert_eq!(change.delete_acls.len(), revoked);
        }
    }

    #[test]
    fn never_permitted_resource_revokes_nothing() {
        let violation = Violation { rule: Reason::NotGranted, message: String::new() };
        let decisions = TenancyDecisions {
            rejected: BTreeMap::from([("1".to_owned(), violation)]),
            foreign: BTreeSet::from(["1".to_owned()]),
            ..TenancyDecisions::default()
        };
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let user = validate(&resource(&metadata, &json!({})));
        let stall_reason = |had_access| never_permitted(&user, had_access, &decisions)?.stalled;
        assert_eq!(stall_reason(false), Some(Reason::NotGranted));
        assert_eq!(stall_reason(true), None, "its ACLs are revoked");
    }

    #[test]
    fn tenant_cannot_take_over_user_with_foreign_acls() {
        let spec = json!({"clusterRef": {"name": "events", "namespace": "kafka"}});
        let user = |metadata: &Value| {
            let mut resource = (*resource(metadata, &spec)).clone();
            resource.metadata.namespace = Some("shop".to_owned());
            validate(&Arc::new(resource))
        };
        let grants = Grants::from([("shop".to_owned(), Some(grant(&json!({}))))]);
        let decisions = TenancyDecisions { grants, ..TenancyDecisions::default() };
        let step_for = |user: &User, topic: &str| {
            let acls = json!({"acls": [{"topics": [topic], "operations": ["Read"]}]});
            let found = validate(&resource(&json!({}), &acls)).acls;
            let acls = Some(BTreeMap::from([("shop.app".to_owned(), found)]));
            prevent_takeover(
                user,
                false,
                &ObservedUsers { acls, ..ObservedUsers::default() },
                &decisions,
            )
        };
        // A tenant can write this finalizer.
        let new = user(&json!({"finalizers": [FINALIZER]}));
        for topic in ["salaries", "shop.orders"] {
            assert!(matches!(step_for(&new, topic), Some(UserStep::Stall { .. })), "no owner");
        }
        let leaving = json!({
            "finalizers": [FINALIZER], "deletionTimestamp": "2026-11-21T12:00:00Z",
        });
        for topic in ["salaries", "shop.orders"] {
            assert_eq!(step_for(&user(&leaving), topic), Some(UserStep::Release));
        }
        let unseen = prevent_takeover(&new, false, &ObservedUsers::default(), &decisions);
        assert!(matches!(unseen, Some(UserStep::Wait { .. })), "its ACLs are unknown");
        let local_user = validate(&resource(&json!({}), &json!({"userName": "shop.app"})));
        assert_eq!(step_for(&local_user, "salaries"), None);
    }

    #[test]
    fn revokes_only_acls_outside_grant() {
        let acls = json!([
            {"topics": ["shop.a", "public.b"], "operations": ["Read"]},
            {"topics": ["sh*"], "operations": ["Read"], "permission": "Deny"},
        ]);
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let user = validate(&resource(&metadata, &json!({"acls": acls})));
        let found = BTreeMap::from([(user.name.clone(), user.acls.clone())]);
        let observed = ObservedUsers { acls: Some(found), ..ObservedUsers::default() };
        let revoked = |grant: Option<Grant>| -> Vec<String> {
            let grants = Grants::from([("shop".to_owned(), grant)]);
            let violation = Violation { rule: Reason::AclPrefix, message: String::new() };
            let violations = BTreeMap::from([("1".to_owned(), violation)]);
            let decisions =
                TenancyDecisions { rejected: violations, grants, ..TenancyDecisions::default() };
            let change = confine(UserChange::default(), &user, &observed, &decisions);
            assert_eq!(
                UserChange { delete_acls: BTreeSet::new(), ..change.clone() },
                UserChange::default()
            );
            change.delete_acls.into_iter().map(|acl| acl.resource_name).collect()
        };
        assert_eq!(revoked(Some(grant(&json!({})))), ["public.b"]);
        assert_eq!(revoked(None), ["public.b", "sh", "shop.a"]);
        let both = json!({"topicPrefixes": ["shop.", "public."]});
        assert!(revoked(Some(grant(&both))).is_empty());
        let read_only = json!({"readOnlyTopicPrefixes": ["public."]});
        assert!(revoked(Some(grant(&read_only))).is_empty());
    }

    #[test]
    fn releases_and_never_claims_groups_outside_grant() {
        let configs = json!({"share.isolation.level": "read_committed"});
        let spec = json!({"groupConfigs": {"new": configs, "old": configs, "shop.a": configs}});
        let user = resource(&json!({"namespace": "shop"}), &spec);
        let last_status = serde_json::from_value(json!({"groups": ["old", "shop.a"]})).unwrap();
        let grants = Grants::from([("shop".to_owned(), Some(grant(&json!({}))))]);
        let decisions = TenancyDecisions { grants, ..TenancyDecisions::default() };
        let found = permitted(&user, claims(&user, Some(&last_status), true), &decisions);
        let found: Vec<_> = found.into_iter().skip(1).map(|it| (it.entity, it.is_wanted)).collect();
        let group = |id: &str| Entity::Group(id.to_owned());
        assert_eq!(found, [(group("old"), false), (group("shop.a"), true)]);
    }
}
