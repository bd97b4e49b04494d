//! ACLs as users write them, and the index compared with a search through all entries.

use std::net::IpAddr;

use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::{Operation, Principal, Requester, Resource, ResourceType};

const HERE: &str = "10.0.0.1";

fn acl(principal: &'static str, operation: Operation, topic: &'static str) -> Acl<'static> {
    Acl {
        resource_type: ResourceType::Topic,
        pattern_type: PatternType::Literal,
        resource_name: topic,
        principal,
        host: "*",
        operation: AclOperation::Only(operation),
        permission: Permission::Allow,
    }
}

fn rules(super_users: &str, open: bool, acls: &[Acl<'_>]) -> AccessRules {
    let mut index = AclIndex::default();
    acls.iter().for_each(|acl| index.add(acl));
    AccessRules::new(SuperUsers::parse(super_users).unwrap(), open).with_acls(index)
}

/// Whether the rules let a client without authentication do something to a topic.
fn allow(rules: &AccessRules, host: &str, operation: Operation, topic: &str) -> bool {
    let principal = Principal::anonymous();
    let address = host.parse().unwrap();
    let requester = Requester { principal: &principal, address, client_id: None };
    rules.allow(requester, operation, Resource::Topic(topic))
}

#[test]
fn only_super_users_may_do_something_before_the_acls_are_known() {
    let of = |users: &str| AccessRules::new(SuperUsers::parse(users).unwrap(), true);
    assert!(!allow(&of("User:admin"), HERE, Operation::Read, "t"));
    assert!(allow(&of("User:CN=a,O=b; User:ANONYMOUS ;"), HERE, Operation::Read, "t"));
}

#[test]
fn super_users_without_a_type_are_refused_with_what_to_write() {
    let error = SuperUsers::parse("User:a;admin").unwrap_err().to_string();
    assert!(error.starts_with("admin has no type: write User:admin"), "{error}");
}

#[test]
fn a_denial_counts_more_than_any_permission() {
    let deny = Acl {
        pattern_type: PatternType::Prefixed,
        permission: Permission::Deny,
        ..acl("User:*", Operation::Write, "logs-")
    };
    let all = Acl { operation: AclOperation::All, ..acl("User:ANONYMOUS", Operation::Read, "*") };
    let rules = rules("", false, &[all, deny]);
    assert!(allow(&rules, HERE, Operation::Write, "logs"));
    assert!(!allow(&rules, HERE, Operation::Write, "logs-eu"));
    // Who may not write may still look.
    assert!(allow(&rules, HERE, Operation::Describe, "logs-eu"));
}

#[test]
fn addresses_are_compared_not_their_texts() {
    let long = Acl { host: "0:0:0:0:0:0:0:1", ..acl("User:*", Operation::Read, "t") };
    let short = Acl { host: "10.0.0.1", ..acl("User:*", Operation::Read, "t") };
    let name = Acl { host: "localhost", ..acl("User:*", Operation::Read, "t") };
    let rules = rules("", false, &[long, short, name]);
    for host in ["::1", HERE, "::ffff:10.0.0.1"] {
        assert!(allow(&rules, host, Operation::Read, "t"), "{host}");
    }
    assert!(!allow(&rules, "127.0.0.1", Operation::Read, "t"));
}

#[test]
fn a_denial_lasts_until_its_last_spelling_is_deleted() {
    let deny = |host| {
        let permission = Permission::Deny;
        Acl { host, permission, ..acl("User:*", Operation::Read, "t") }
    };
    let spellings = ["::1", "0:0:0:0:0:0:0:1", "0::1"].map(deny);
    let mut index = AclIndex::default();
    index.add(&acl("User:*", Operation::Read, "t"));
    spellings.iter().for_each(|acl| index.add(acl));
    let may_read = |index: &AclIndex| {
        let rules = AccessRules::new(SuperUsers::default(), false).with_acls(index.clone());
        allow(&rules, "::1", Operation::Read, "t")
    };
    for acl in &spellings {
        assert!(!may_read(&index), "{}", acl.host);
        index.remove(acl);
    }
    assert!(may_read(&index));
}

#[test]
fn a_resource_without_any_acl_is_open_if_that_is_wanted() {
    let others = [acl("User:bob", Operation::Read, "bobs")];
    let (open, closed) = (rules("", true, &others), rules("", false, &others));
    assert!(allow(&open, HERE, Operation::Write, "t"));
    assert!(!allow(&open, HERE, Operation::Write, "bobs"));
    assert!(!allow(&closed, HERE, Operation::Write, "t"));
}

// What Kafka documents, without an index.

fn matches(acl: &Acl<'_>, resource: Resource<'_>) -> bool {
    acl.resource_type == resource.resource_type()
        && match acl.pattern_type {
            PatternType::Literal => [resource.name(), "*"].contains(&acl.resource_name),
            PatternType::Prefixed => resource.name().starts_with(acl.resource_name),
        }
}

fn concerns(acl: &Acl<'_>, host: &str) -> bool {
    let is_host = |known: IpAddr| known.to_canonical().to_string() == host;
    ["User:ANONYMOUS", "User:*"].contains(&acl.principal)
        && (acl.host == "*" || acl.host.parse().is_ok_and(is_host))
}

fn covers(acl: &Acl<'_>, operation: Operation) -> bool {
    use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    let AclOperation::Only(known) = acl.operation else { return true };
    let implied = match known {
        Read | Write | Delete | Alter => Some(Describe),
        AlterConfigs => Some(DescribeConfigs),
        _ => None,
    };
    known == operation || (acl.permission == Permission::Allow && implied == Some(operation))
}

fn expected(acls: &[Acl<'_>], open: bool, host: &str, op: Operation, to: Resource<'_>) -> bool {
    let mut found = acls.iter().filter(|acl| matches(acl, to)).peekable();
    if found.peek().is_none() {
        return open;
    }
    let own: Vec<_> = found.filter(|acl| concerns(acl, host) && covers(acl, op)).collect();
    !own.is_empty() && own.iter().all(|acl| acl.permission == Permission::Allow)
}

/// Whether an ACL allows an operation on names that no other denies all of.
fn expected_any(acls: &[Acl<'_>], open: bool, host: &str, op: Operation) -> bool {
    let own: Vec<_> = acls
        .iter()
        .filter(|acl| acl.resource_type == ResourceType::Topic)
        .filter(|acl| concerns(acl, host) && covers(acl, op))
        .collect();
    let hides = |deny: &Acl<'_>, allow: &Acl<'_>| match deny.pattern_type {
        PatternType::Prefixed => {
            allow.resource_name.starts_with(deny.resource_name)
                && (allow.pattern_type, allow.resource_name) != (PatternType::Literal, "*")
        }
        PatternType::Literal => {
            deny.resource_name == "*"
                || (allow.pattern_type == PatternType::Literal
                    && deny.resource_name == allow.resource_name)
        }
    };
    let (allowing, denying): (Vec<&Acl<'_>>, Vec<_>) =
        own.into_iter().partition(|acl| acl.permission == Permission::Allow);
    expected(acls, open, host, op, Resource::Topic("hardcode"))
        || allowing.iter().any(|allow| !denying.iter().any(|deny| hides(deny, allow)))
}

fn any_acl() -> impl Strategy<Value = Acl<'static>> {
    let each = Operation::ALL.into_iter().map(AclOperation::Only);
    let operations: Vec<_> = each.chain([AclOperation::All]).collect();
    let names =
        vec!["*", "a", "aa", "ab", "aba", "abab", "b", "ba", "é", "éa", "h", "kafka-cluster"];
    (
        select(vec![ResourceType::Topic, ResourceType::Topic, ResourceType::Cluster]),
        select(vec![PatternType::Literal, PatternType::Prefixed]),
        select(names),
        select(vec!["User:ANONYMOUS", "User:*", "User:bob", "Group:ANONYMOUS"]),
        select(vec!["*", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", "localhost"]),
        select(operations),
        select(vec![Permission::Allow, Permission::Allow, Permission::Deny]),
    )
        .prop_map(
            |(resource_type, pattern_type, resource_name, principal, host, op, permission)| {
                let operation = op;
                Acl {
                    resource_type,
                    pattern_type,
                    resource_name,
                    principal,
                    host,
                    operation,
                    permission,
                }
            },
        )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn the_index_decides_as_a_search_through_all_acls(
        mut acls in prop::collection::vec(any_acl(), 0..12),
        removed in prop::collection::vec(any::<prop::sample::Index>(), 0..6),
        open in any::<bool>(),
    ) {
        acls.sort();
        acls.dedup();
        let mut index = AclIndex::default();
        acls.iter().for_each(|acl| index.add(acl));
        for at in removed {
            if !acls.is_empty() {
                index.remove(&acls.swap_remove(at.index(acls.len())));
            }
        }
        let rules = AccessRules::new(SuperUsers::default(), open).with_acls(index);
        let principal = Principal::anonymous();
        let address: IpAddr = HERE.parse().unwrap();
        let requester = Requester { principal: &principal, address, client_id: None };
        for operation in Operation::ALL {
            for name in ["a", "ab", "abac", "abab", "ac", "b", "è", "éab", "x", "*"] {
                let topic = Resource::Topic(name);
                prop_assert_eq!(
                    rules.allow(requester, operation, topic),
                    expected(&acls, open, HERE, operation, topic),
                    "{:?} {}", operation, name
                );
            }
            let cluster = Resource::Cluster;
            prop_assert_eq!(
                rules.allow(requester, operation, cluster),
                expected(&acls, open, HERE, operation, cluster)
            );
            prop_assert_eq!(
                rules.allow_any(requester, operation, ResourceType::Topic),
                expected_any(&acls, open, HERE, operation),
                "any {:?}", operation
            );
        }
    }
}
