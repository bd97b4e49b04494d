//! What a KafkaTenant says about the KafkaUsers of a namespace: pure.

use std::collections::BTreeSet;

use barnabas_crds::user::AuthenticationType;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use super::ownership::{Claim, Rival, Thing};
use super::password::is_marked;
use super::plan::Observed;
use super::restriction::DENY;
use super::step::{Change, Step};
use super::validate::{User, entries};
use crate::condition::Health;
use crate::kafka::AclEntry;
use crate::managed::Member;
use crate::tenant::{Amounts, Asked, Broken, ClaimState, Grant, Rulings, never_gets_its_name};

/// `ResourceType.TOPIC`.
const TOPIC: i8 = 2;
/// `AclPermissionType.ALLOW`.
const ALLOW: i8 = 3;
/// All, Create, Alter and AlterConfigs: with them clients make and change topics as they like,
/// whatever a KafkaTenant says about KafkaTopics.
const MAKES_TOPICS: [i8; 4] = [2, 5, 7, 11];
/// Longest name that a certificate has room for (`ub-common-name` of RFC 5280).
const COMMON_NAME_MAX: usize = 64;

/// What a user asks for. Its name is always its own. Each of several ServiceAccounts has the quotas
/// for itself.
#[must_use]
pub(super) fn ask(user: &KafkaUser, grant: &Grant) -> Asked {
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
    let lacking = limited.iter().find(|(_, limit, quota)| limit.is_some() && quota.is_none());
    let lacking = lacking.map(|(quota, ..)| {
        let message = format!("this namespace has a limit of {quota}: set quotas.{quota}");
        Broken { rule: "QuotaRequired", message }
    });
    let of_acl = user.spec.acls.iter().flat_map(entries).find_map(|acl| beyond(grant, &acl));
    let of_group = || foreign_group(user, grant);
    Asked::Own(amounts, too_long(user).or(of_acl).or_else(of_group).or(lacking))
}

/// The rule that a name breaks which is too long with the namespace before it. The definition of
/// KafkaUser cannot say this, as its rules do not see the namespace.
fn too_long(user: &KafkaUser) -> Option<Broken> {
    let name = user.user_name();
    let has_room = name.len() <= COMMON_NAME_MAX;
    if has_room || user.spec.authentication.type_ != AuthenticationType::Tls {
        return None;
    }
    let message = format!(
        "a certificate has no room for {name}, which has more than {COMMON_NAME_MAX} characters: \
         create a KafkaUser with a shorter userName"
    );
    Some(Broken { rule: "NameTooLong", message })
}

/// The rule that configs of a group break that belongs to others.
fn foreign_group(user: &KafkaUser, grant: &Grant) -> Option<Broken> {
    let id = user.spec.group_configs.keys().find(|id| !grant.has_groups(id))?;
    let message = format!(
        "users of this namespace may have configs of groups that begin with {}: correct {id} in \
         groupConfigs, or remove it",
        grant.group_prefixes()
    );
    Some(Broken { rule: "GroupPrefix", message })
}

/// The rule that an ACL breaks, if a namespace may not give it to its users.
fn beyond(grant: &Grant, acl: &AclEntry) -> Option<Broken> {
    let name = &acl.resource_name;
    let is_own = match acl.resource_type {
        TOPIC => grant.has_topics(name),
        // Groups and transactional ids.
        3 | 5 => grant.has_groups(name),
        _ => false,
    };
    if !is_own {
        let message = format!(
            "users of this namespace may have ACLs for topics that begin with {}, and for groups \
             and transactional ids that begin with {}: correct or remove the one for {name}",
            grant.topic_prefixes(),
            grant.group_prefixes()
        );
        return Some(Broken { rule: "AclPrefix", message });
    }
    let makes_topics = acl.resource_type == TOPIC
        && acl.permission_type == ALLOW
        && MAKES_TOPICS.contains(&acl.operation);
    (makes_topics && grant.has_rules_for_topics()).then(|| {
        let message = format!(
            "this namespace has rules for KafkaTopics, which clients could pass by: remove the \
             operations All, Create, Alter and AlterConfigs from the ACL for {name}, and name \
             those that the clients need"
        );
        Broken { rule: "AclOperation", message }
    })
}

/// What a user has, as its status says. A finalizer does not count, since a tenant can write it.
#[must_use]
pub(super) fn state(
    user: &KafkaUser,
    had_access: bool,
    said: Option<&KafkaUserStatus>,
) -> ClaimState {
    let Some(said) = said else { return ClaimState::new(had_access, false, &[]) };
    let is_current = said.observed_generation == user.metadata.generation;
    ClaimState::new(had_access, is_current, &said.conditions)
}

/// How a user stands that never was one, since its namespace had no KafkaTenant. Nothing is ever
/// done for it.
#[must_use]
pub(super) fn stranger(user: &User, had_access: bool, rulings: &Rulings) -> Option<Health> {
    rulings.foreign(&user.resource.uid()?).filter(|_| !had_access)
}

/// Protects an existing user from a resource that never `had_access`, whatever its finalizers are.
///
/// A tenant's resource deletes no such user. It cannot adopt one that has ACLs beyond the grant, or
/// a credential that the operator did not create: `passwordFrom` does not prove that the tenant
/// knows the current password. A resource in the cluster's namespace may adopt a user with such a
/// credential, but does not delete it before that.
#[must_use]
pub(super) fn usurped(
    user: &User,
    had_access: bool,
    observed: &Observed,
    rulings: &Rulings,
) -> Option<Step> {
    if had_access {
        return None;
    }
    let credentials = observed.credentials.get(&user.name);
    let has_foreign_password =
        credentials.is_some_and(|all| all.values().any(|it| !is_marked(*it)));
    if !user.resource.is_elsewhere() {
        return (user.is_leaving && has_foreign_password).then_some(Step::Release);
    }
    if user.is_leaving {
        return Some(Step::Release);
    }
    if has_foreign_password {
        let message = format!(
            "user {} exists in Kafka and has a password that the operator did not set: choose \
             another userName, or ask the owner of the KafkaCluster to delete the password",
            user.name
        );
        return Some(Step::stall("UserExists", message));
    }
    if user.is_adopted && observed.acls.is_none() {
        let message = "the cluster does not show ACLs until it controls access".to_owned();
        return Some(Step::Wait { reason: "WaitingForCluster", message });
    }
    if not_granted(user, observed, rulings).is_empty() {
        return None;
    }
    let message = format!(
        "user {} exists in Kafka and has ACLs that this namespace cannot give: choose another \
         userName, or ask the owner of the KafkaCluster to delete them",
        user.name
    );
    Some(Step::stall("UserExists", message))
}

fn grant_of<'a>(user: &User, rulings: &'a Rulings) -> Option<&'a Grant> {
    rulings.grants.get(&user.resource.namespace().unwrap_or_default())?.as_ref()
}

/// What a user may do beyond what its namespace is granted.
fn not_granted(user: &User, observed: &Observed, rulings: &Rulings) -> BTreeSet<AclEntry> {
    let grant = grant_of(user, rulings);
    let found = observed.acls.as_ref().and_then(|acls| acls.get(&user.name));
    let is_granted = |acl: &AclEntry| grant.is_some_and(|grant| beyond(grant, acl).is_none());
    found.into_iter().flatten().filter(|acl| !is_granted(acl)).cloned().collect()
}

/// Stalls a user that breaks a rule. A user that is leaving is not stalled.
#[must_use]
pub(super) fn refusal(user: &User, rulings: &Rulings) -> Option<Step> {
    let broken = rulings.refused.get(&user.resource.uid()?)?;
    (!user.is_leaving).then(|| Step::stall(broken.rule, broken.message.clone()))
}

/// Narrows the `restriction` of a user to what its namespace is granted now. Deny ACLs stay beyond
/// the grant, since removing one could widen access within it. A rejected user without a grant
/// loses all ACLs.
#[must_use]
pub(super) fn confine(
    mut restriction: Change,
    user: &User,
    observed: &Observed,
    rulings: &Rulings,
) -> Change {
    let is_refused = user.resource.uid().is_some_and(|uid| rulings.refused.contains_key(&uid));
    if !is_refused && grant_of(user, rulings).is_none() {
        return restriction;
    }
    let mut beyond = not_granted(user, observed, rulings);
    if grant_of(user, rulings).is_some() {
        beyond.retain(|acl| acl.permission_type != DENY);
    } else {
        restriction.given.clear();
    }
    restriction.taken.extend(beyond);
    restriction
}

/// The claims of a resource that count. One that is not admitted claims no new groups, or it could
/// block those of other namespaces, and it gives back the groups that are no longer granted.
#[must_use]
pub(super) fn admitted(
    resource: &KafkaUser,
    mut claims: Vec<Claim>,
    rulings: &Rulings,
) -> Vec<Claim> {
    claims.retain_mut(|claim| {
        let Thing::Group(id) = &claim.thing else { return true };
        let grant = rulings.grants.get(&resource.namespace().unwrap_or_default());
        if grant.is_some_and(|grant| grant.as_ref().is_none_or(|it| !it.has_groups(id))) {
            claim.is_wanted = false;
        }
        claim.is_held || (claim.is_wanted && is_admitted(resource, rulings))
    });
    claims
}

/// Whether a resource competes for users. One in the cluster's namespace would outrank the tenant
/// that has the user, so it has to be admitted first.
#[must_use]
pub(super) fn competes(rival: &Rival, rulings: &Rulings) -> bool {
    let resource = &*rival.resource;
    rival.had_access
        || resource.is_elsewhere()
        || resource.metadata.deletion_timestamp.is_some()
        || (is_admitted(resource, rulings) && !never_gets_its_name(resource))
}

fn is_admitted(resource: &KafkaUser, rulings: &Rulings) -> bool {
    let uid = resource.uid().unwrap_or_default();
    !rulings.refused.contains_key(&uid) && !rulings.unknown.contains(&uid)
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

    fn rule(grant: &Grant, spec: &Value) -> &'static str {
        match ask(&resource(&json!({"namespace": "shop"}), spec), grant) {
            Asked::Own(_, broken) => broken.map_or("", |broken| broken.rule),
            Asked::Foreign(broken) => panic!("{broken:?}"),
        }
    }

    #[test]
    fn a_user_gets_rights_to_what_its_namespace_has() {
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
    fn each_service_account_counts_with_the_quotas_that_it_has_for_itself() {
        let authentication = json!({"type": "service-account", "serviceAccounts": ["a", "b"]});
        let quotas = json!({"producerByteRate": 10, "requestPercentage": 5});
        let spec = json!({"authentication": authentication, "quotas": quotas});
        let user = resource(&json!({"namespace": "shop"}), &spec);
        let Asked::Own(amounts, None) = ask(&user, &grant(&json!({}))) else { panic!("refused") };
        assert_eq!((amounts.producer_byte_rate, amounts.request_percentage), (20, 10));
    }

    #[test]
    fn a_certificate_has_room_for_the_name_with_its_namespace() {
        let named = |length: usize, type_: &str| {
            let cluster = json!({"name": "events", "namespace": "kafka"});
            let authentication = json!({"type": type_});
            let name = "a".repeat(length);
            let spec =
                json!({"clusterRef": cluster, "userName": name, "authentication": authentication});
            rule(&grant(&json!({})), &spec)
        };
        assert_eq!(named(59, "tls"), "", "with shop. it has 64");
        assert_eq!(named(60, "tls"), "NameTooLong");
        assert_eq!(named(60, "scram-sha-512"), "");
    }

    #[test]
    fn clients_make_no_topics_past_the_rules_for_them() {
        let topics = |operation: &str, permission: &str| {
            json!({"acls": [
                {"topics": ["shop.*"], "operations": [operation], "permission": permission},
            ]})
        };
        let rules = [
            json!({"limits": {"topics": 5}}),
            json!({"limits": {"partitions": 5}}),
            json!({"limits": {"storageBytes": 5}}),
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
    fn a_namespace_that_never_had_a_user_takes_none_away() {
        let broken = Broken { rule: "NotGranted", message: String::new() };
        let rulings = Rulings {
            refused: BTreeMap::from([("1".to_owned(), broken)]),
            foreign: BTreeSet::from(["1".to_owned()]),
            ..Rulings::default()
        };
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let user = validate(&resource(&metadata, &json!({})));
        let stall_reason = |had_access| stranger(&user, had_access, &rulings)?.stalled;
        assert_eq!(stall_reason(false).as_deref(), Some("NotGranted"));
        assert_eq!(stall_reason(true), None, "its rights are taken back");
    }

    #[test]
    fn no_tenant_becomes_a_user_that_has_the_rights_of_others() {
        let spec = json!({"clusterRef": {"name": "events", "namespace": "kafka"}});
        let user = |metadata: &Value| {
            let mut resource = (*resource(metadata, &spec)).clone();
            resource.metadata.namespace = Some("shop".to_owned());
            validate(&Arc::new(resource))
        };
        let grants = Grants::from([("shop".to_owned(), Some(grant(&json!({}))))]);
        let rulings = Rulings { grants, ..Rulings::default() };
        let step_for = |user: &User, topic: &str| {
            let acls = json!({"acls": [{"topics": [topic], "operations": ["Read"]}]});
            let found = validate(&resource(&json!({}), &acls)).acls;
            let acls = Some(BTreeMap::from([("shop.app".to_owned(), found)]));
            usurped(user, false, &Observed { acls, ..Observed::default() }, &rulings)
        };
        // Anybody can write this finalizer.
        let new = user(&json!({"finalizers": [FINALIZER]}));
        assert!(matches!(step_for(&new, "salaries"), Some(Step::Stall { .. })));
        assert_eq!(step_for(&new, "shop.orders"), None, "an operator may have died half-way");
        let leaving = json!({
            "finalizers": [FINALIZER], "deletionTimestamp": "2026-11-21T12:00:00Z",
        });
        for topic in ["salaries", "shop.orders"] {
            assert_eq!(step_for(&user(&leaving), topic), Some(Step::Release));
        }
        let unseen = usurped(&new, false, &Observed::default(), &rulings);
        assert!(matches!(unseen, Some(Step::Wait { .. })), "its ACLs are unknown");
        let home = validate(&resource(&json!({}), &json!({"userName": "shop.app"})));
        assert_eq!(step_for(&home, "salaries"), None);
    }

    #[test]
    fn what_is_no_longer_granted_is_taken_back_and_nothing_else() {
        let acls = json!([
            {"topics": ["shop.a", "public.b"], "operations": ["Read"]},
            {"topics": ["sh*"], "operations": ["Read"], "permission": "Deny"},
        ]);
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let user = validate(&resource(&metadata, &json!({"acls": acls})));
        let found = BTreeMap::from([(user.name.clone(), user.acls.clone())]);
        let observed = Observed { acls: Some(found), ..Observed::default() };
        let taken = |grant: Option<Grant>| -> Vec<String> {
            let grants = Grants::from([("shop".to_owned(), grant)]);
            let broken = Broken { rule: "AclPrefix", message: String::new() };
            let refused = BTreeMap::from([("1".to_owned(), broken)]);
            let rulings = Rulings { refused, grants, ..Rulings::default() };
            let change = confine(Change::default(), &user, &observed, &rulings);
            assert_eq!(Change { taken: BTreeSet::new(), ..change.clone() }, Change::default());
            change.taken.into_iter().map(|acl| acl.resource_name).collect()
        };
        assert_eq!(taken(Some(grant(&json!({})))), ["public.b"]);
        assert_eq!(taken(None), ["public.b", "sh", "shop.a"]);
        let both = json!({"topicPrefixes": ["shop.", "public."]});
        assert!(taken(Some(grant(&both))).is_empty());
    }

    #[test]
    fn groups_beyond_the_grant_are_given_back_and_never_claimed() {
        let configs = json!({"share.isolation.level": "read_committed"});
        let spec = json!({"groupConfigs": {"new": configs, "old": configs, "shop.a": configs}});
        let user = resource(&json!({"namespace": "shop"}), &spec);
        let said = serde_json::from_value(json!({"groups": ["old", "shop.a"]})).unwrap();
        let grants = Grants::from([("shop".to_owned(), Some(grant(&json!({}))))]);
        let rulings = Rulings { grants, ..Rulings::default() };
        let found = admitted(&user, claims(&user, Some(&said), true), &rulings);
        let found: Vec<_> = found.into_iter().skip(1).map(|it| (it.thing, it.is_wanted)).collect();
        let group = |id: &str| Thing::Group(id.to_owned());
        assert_eq!(found, [(group("old"), false), (group("shop.a"), true)]);
    }
}
