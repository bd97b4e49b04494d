//! What a KafkaTenant says about the KafkaUsers of a namespace: pure.

use std::collections::BTreeSet;

use barnabas_crds::user::AuthenticationType;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use super::groups::{self, Group};
use super::plan::Observed;
use super::step::{Change, Step};
use super::validate::{User, entries};
use crate::condition::Health;
use crate::kafka::AclEntry;
use crate::member::Member;
use crate::tenant::{Amounts, Asked, Broken, ClaimState, Grant, Rulings};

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

/// What a user has, as its status says.
#[must_use]
pub(super) fn state(
    user: &KafkaUser,
    is_adopted: bool,
    said: Option<&KafkaUserStatus>,
) -> ClaimState {
    let Some(said) = said else { return ClaimState::New };
    let is_current = said.observed_generation == user.metadata.generation;
    ClaimState::new(is_adopted, is_current, &said.conditions)
}

/// How a user stands that never was one, since its namespace had no KafkaTenant. Nothing is ever
/// done for it.
#[must_use]
pub(super) fn stranger(user: &User, rulings: &Rulings) -> Option<Health> {
    rulings.foreign(&user.resource.uid()?).filter(|_| !had_access(user))
}

/// What to do about a resource whose user has rights that its namespace cannot give: somebody else
/// has made the user. Whoever sets its password would have these rights.
#[must_use]
pub(super) fn usurped(user: &User, observed: &Observed, rulings: &Rulings) -> Option<Step> {
    let is_own = !user.resource.is_elsewhere() || had_access(user);
    if is_own || not_granted(user, observed, rulings).is_empty() {
        return None;
    }
    if user.is_leaving {
        return Some(Step::Release);
    }
    let message = format!(
        "user {} exists in Kafka and has ACLs that this namespace cannot give: choose another \
         userName, or ask the owner of the KafkaCluster to delete them",
        user.name
    );
    Some(Step::stall("UserExists", message))
}

/// Whether the operator has ever given the user of a resource anything, as its status says. The
/// finalizer does not prove it: everybody can create a resource that has it.
fn had_access(user: &User) -> bool {
    user.resource.status.as_ref().is_some_and(|status| status.secret_name.is_some())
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

/// Takes back what a user that breaks a rule may do beyond what its namespace is granted now, and
/// the configs of groups that are not its own any more. Everything else stays as it was.
#[must_use]
pub(super) fn revoke(user: &User, observed: &Observed, rulings: &Rulings) -> Step {
    let taken = not_granted(user, observed, rulings);
    let grant = grant_of(user, rulings);
    let is_foreign = |id: &String| grant.is_none_or(|grant| !grant.has_groups(id));
    let groups = user.groups.iter().filter(|(id, group)| group.is_held && is_foreign(id));
    let groups = groups.map(|(id, _)| (id.clone(), Group { configs: None, is_held: true }));
    let groups = groups::changes(&groups.collect(), &observed.groups);
    let change = Change { taken, groups, ..Change::default() };
    if change == Change::default() || !user.is_adopted {
        return Step::Nothing;
    }
    Step::Change(change)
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
    use crate::kafka::Configs;
    use crate::tenant::{Grants, tenant};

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
        let mut resource = (*resource(&metadata, &json!({}))).clone();
        let stall_reason = |resource: &KafkaUser| {
            let user = validate(&Arc::new(resource.clone()));
            stranger(&user, &rulings).and_then(|health| health.stalled)
        };
        assert_eq!(stall_reason(&resource).as_deref(), Some("NotGranted"));
        let secret_name = Some("app".to_owned());
        resource.status = Some(KafkaUserStatus { secret_name, ..Default::default() });
        assert_eq!(stall_reason(&resource), None, "its rights are taken back");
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
            usurped(user, &Observed { acls, ..Observed::default() }, &rulings)
        };
        // Anybody can write this finalizer.
        let new = user(&json!({"finalizers": [FINALIZER]}));
        assert!(matches!(step_for(&new, "salaries"), Some(Step::Stall { .. })));
        assert_eq!(step_for(&new, "shop.orders"), None, "an operator may have died half-way");
        let leaving = json!({
            "finalizers": [FINALIZER], "deletionTimestamp": "2026-11-21T12:00:00Z",
        });
        assert_eq!(step_for(&user(&leaving), "salaries"), Some(Step::Release));
        let home = validate(&resource(&json!({}), &json!({"userName": "shop.app"})));
        assert_eq!(step_for(&home, "salaries"), None);
    }

    #[test]
    fn what_is_no_longer_granted_is_taken_back_and_nothing_else() {
        let acls = json!([{"topics": ["shop.a", "public.b"], "operations": ["Read"]}]);
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let user = validate(&resource(&metadata, &json!({"acls": acls})));
        let found = BTreeMap::from([(user.name.clone(), user.acls.clone())]);
        let observed = Observed { acls: Some(found), ..Observed::default() };
        let taken = |grant: Option<Grant>| -> Vec<String> {
            let grants = Grants::from([("shop".to_owned(), grant)]);
            let rulings = Rulings { grants, ..Rulings::default() };
            let Step::Change(change) = revoke(&user, &observed, &rulings) else {
                return Vec::new();
            };
            assert_eq!(Change { taken: BTreeSet::new(), ..change.clone() }, Change::default());
            change.taken.into_iter().map(|acl| acl.resource_name).collect()
        };
        assert_eq!(taken(Some(grant(&json!({})))), ["public.b"]);
        assert_eq!(taken(None), ["public.b", "shop.a"]);
        let both = json!({"topicPrefixes": ["shop.", "public."]});
        assert!(taken(Some(grant(&both))).is_empty());
    }

    #[test]
    fn groups_that_are_no_longer_granted_lose_their_configs() {
        let metadata = json!({"namespace": "shop", "finalizers": [FINALIZER]});
        let mut user = validate(&resource(&metadata, &json!({})));
        let configs = Configs::from([("share.isolation.level".to_owned(), "x".to_owned())]);
        let mut observed = Observed::default();
        for id in ["shop.a", "public.b"] {
            let group = Group { configs: Some(configs.clone()), is_held: true };
            user.groups.insert(id.to_owned(), group);
            observed.groups.insert(id.to_owned(), Ok(configs.clone()));
        }
        let grants = Grants::from([("shop".to_owned(), Some(grant(&json!({}))))]);
        let rulings = Rulings { grants, ..Rulings::default() };
        let Step::Change(change) = revoke(&user, &observed, &rulings) else { panic!("kept") };
        assert_eq!(change.groups.into_keys().collect::<Vec<_>>(), ["public.b"]);
    }
}
