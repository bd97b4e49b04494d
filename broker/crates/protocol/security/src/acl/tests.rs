//! Example ACLs, and a comparison of the index with a linear scan.

use std::net::IpAddr;

use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::{Operation, Principal, Requester, Resource, ResourceType};

const CLIENT_IP: &str = "10.0.0.1";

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

fn rules(super_users: &str, allow_if_no_acl: bool, acls: &[Acl<'_>]) -> AccessRules {
    let mut index = AclIndex::default();
    acls.iter().for_each(|acl| index.add(acl));
    AccessRules::new(SuperUsers::parse(super_users).unwrap(), allow_if_no_acl).with_acls(index)
}

/// Whether the rules allow an anonymous client to perform `operation` on `topic`.
fn allow(rules: &AccessRules, host: &str, operation: Operation, topic: &str) -> bool {
    let principal = Principal::anonymous();
    let address = host.parse().unwrap();
    let requester = Requester { principal: &principal, address, client_id: None };
    rules.allow(requester, operation, Resource::Topic(topic))
}

#[test]
fn allows_only_super_users_before_acls_load() {
    let with_super_users = |users: &str| AccessRules::new(SuperUsers::parse(users).unwrap(), true);
    assert!(!allow(&with_super_users("User:admin"), CLIENT_IP, Operation::Read, "t"));
    assert!(allow(
        &with_super_users("User:CN=a,O=b; User:ANONYMOUS ;"),
        CLIENT_IP,
        Operation::Read,
        "t"
    ));
}

#[test]
fn rejects_super_user_without_type() {
    let error = SuperUsers::parse("User:a;admin").unwrap_err().to_string();
    assert!(error.starts_with("admin has no type: write User:admin"), "{error}");
}

#[test]
fn deny_overrides_allow() {
    let deny = Acl {
        pattern_type: PatternType::Prefixed,
        permission: Permission::Deny,
        ..acl("User:*", Operation::Write, "logs-")
    };
    let all = Acl { operation: AclOperation::All, ..acl("User:ANONYMOUS", Operation::Read, "*") };
    let rules = rules("", false, &[all, deny]);
    assert!(allow(&rules, CLIENT_IP, Operation::Write, "logs"));
    assert!(!allow(&rules, CLIENT_IP, Operation::Write, "logs-eu"));
    // Denying Write does not deny Describe.
    assert!(allow(&rules, CLIENT_IP, Operation::Describe, "logs-eu"));
}

#[test]
fn distinguishes_deny_from_missing_allow() {
    let acls = [Acl { permission: Permission::Deny, ..acl("User:*", Operation::Read, "t") }];
    let (principal, address) = (Principal::user("ann"), CLIENT_IP.parse().unwrap());
    let requester = Requester { principal: &principal, address, client_id: None };
    for (rules, topic, expected) in [
        (rules("", false, &acls), "t", true),
        (rules("", false, &acls), "u", false),
        (rules("User:ann", false, &acls), "t", false),
        (AccessRules::new(SuperUsers::parse("").unwrap(), true), "u", true),
    ] {
        assert_eq!(rules.deny(requester, Operation::Read, Resource::Topic(topic)), expected);
    }
}

/// Whether `principal` may write to the topic `t`, which must be the only topic in `rules`.
fn may_write(rules: &AccessRules, principal: &Principal) -> bool {
    let requester = Requester { principal, address: CLIENT_IP.parse().unwrap(), client_id: None };
    let is_allowed = rules.allow(requester, Operation::Write, Resource::Topic("t"));
    assert_eq!(rules.allow_any(requester, Operation::Write, ResourceType::Topic), is_allowed);
    is_allowed
}

#[test]
fn group_acl_applies_only_to_members() {
    let grant = acl("Group:oauth:p:a", Operation::Write, "t");
    let rules = rules("", false, &[grant]);
    let member = Principal::user("ann").with_groups(["oauth:p:a".to_owned()]);
    assert!(may_write(&rules, &member));
    for other in [
        Principal::user("ann").with_groups(["oauth:q:a".to_owned()]),
        Principal::token_owner("ann").with_groups(["oauth:p:a".to_owned()]),
        Principal::user("oauth:p:a"),
        Principal::user("Group:oauth:p:a"),
    ] {
        assert!(!may_write(&rules, &other), "{other:?}");
    }
    let mut index = rules.acls().unwrap().clone();
    index.remove(&grant);
    assert!(!may_write(&rules.with_acls(index), &member));
}

#[test]
fn groups_match_no_other_principals() {
    let member = Principal::user("ann").with_groups(["oauth:p:a", "a"].map(str::to_owned));
    let others = ["Group:a", "Group:*", "Group:oauth:p:*", "User:oauth:p:a"];
    let acls = others.map(|principal| acl(principal, Operation::Write, "t"));
    assert!(!may_write(&rules("Group:oauth:p:a;User:oauth:p:a", false, &acls), &member));
}

#[test]
fn deny_overrides_allow_of_group() {
    let member = Principal::user("ann").with_groups(["oauth:p:a", "oauth:p:b"].map(str::to_owned));
    let grant = acl("Group:oauth:p:a", Operation::Write, "t");
    for principal in ["User:ann", "User:*", "Group:oauth:p:b"] {
        let deny = Acl { principal, permission: Permission::Deny, ..grant };
        assert!(!may_write(&rules("", false, &[grant, deny]), &member), "{principal}");
    }
}

#[test]
fn compares_parsed_addresses() {
    let long = Acl { host: "0:0:0:0:0:0:0:1", ..acl("User:*", Operation::Read, "t") };
    let short = Acl { host: "10.0.0.1", ..acl("User:*", Operation::Read, "t") };
    let name = Acl { host: "localhost", ..acl("User:*", Operation::Read, "t") };
    let rules = rules("", false, &[long, short, name]);
    for host in ["::1", CLIENT_IP, "::ffff:10.0.0.1"] {
        assert!(allow(&rules, host, Operation::Read, "t"), "{host}");
    }
    assert!(!allow(&rules, "127.0.0.1", Operation::Read, "t"));
}

#[test]
fn matches_cidr_ranges() {
    for (host, inside, outside) in [
        ("10.0.0.0/24", "10.0.0.0", "9.255.255.255"),
        ("10.0.0.77/24", "10.0.0.255", "10.0.1.0"),
        ("010.0.0.1/32", "::ffff:10.0.0.1", "8.0.0.1"),
        ("10.0.0.0/08", "10.1.2.3", "11.0.0.0"),
        ("[2001:db8::]/32", "2001:db8::1", "2001:db9::"),
        ("02001:00db8:00000::/48", "2001:db8::1", "2001:db8:1::"),
        ("64:ff9b::010.0.0.00/104", "64:ff9b::10.0.0.1", "64:ff9b::8.0.0.1"),
        ("fe80::%1/64", "fe80::1", "fe81::"),
        ("0.0.0.0/0", "255.255.255.255", "::1"),
        ("::/0", "::1", "10.0.0.1"),
        ("2001:DB8::/32", "2001:db8:ffff::1", "2001:db9::"),
        ("::1/128", "::1", "::2"),
    ] {
        let rules = rules("", false, &[Acl { host, ..acl("User:*", Operation::Read, "t") }]);
        assert!(allow(&rules, inside, Operation::Read, "t"), "{host}");
        assert!(!allow(&rules, outside, Operation::Read, "t"), "{host}");
    }
    let ipv4 = ["10.0.*", "10.0/8", "10.0.0.0/", "10.0.0.0/33", "0010.0.0.0/8", "10.0.0.0/008"];
    for host in ipv4.into_iter().chain(["", "/", "::/129", "::/1/1"]) {
        assert_eq!(Host::parse(host), None, "{host}");
    }
}

#[test]
fn rejects_ipv4_mapped_range() {
    // The second would mean `::/8`, which contains `::1` and no IPv4 client.
    for host in ["::ffff:10.0.0.0/104", "::ffff:10.0.0.0/8"] {
        assert_eq!(Host::parse(host), None, "{host}");
    }
}

#[test]
fn finds_range_among_many() {
    let hosts: Vec<String> = (0..=255).map(|n| format!("10.{n}.0.0/{}", 17 + n % 16)).collect();
    let read = acl("User:*", Operation::Read, "t");
    let acls: Vec<_> = hosts.iter().map(|host| Acl { host, ..read }).collect();
    let rules = rules("", false, &acls);
    for n in 0..=255 {
        assert!(allow(&rules, &format!("10.{n}.0.0"), Operation::Read, "t"), "{n}");
        assert!(!allow(&rules, &format!("10.{n}.128.0"), Operation::Read, "t"), "{n}");
    }
}

#[test]
fn denies_until_all_equivalent_host_acls_are_removed() {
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
fn allow_everyone_applies_only_to_resources_without_acls() {
    let others = [acl("User:bob", Operation::Read, "bobs")];
    let (allow_if_no_acl, closed) = (rules("", true, &others), rules("", false, &others));
    assert!(allow(&allow_if_no_acl, CLIENT_IP, Operation::Write, "t"));
    assert!(!allow(&allow_if_no_acl, CLIENT_IP, Operation::Write, "bobs"));
    assert!(!allow(&closed, CLIENT_IP, Operation::Write, "t"));
}

// Reference implementation of Kafka's documented rules.

fn matches(acl: &Acl<'_>, resource: Resource<'_>) -> bool {
    acl.resource_type == resource.resource_type()
        && match acl.pattern_type {
            PatternType::Literal => [resource.name(), "*"].contains(&acl.resource_name),
            PatternType::Prefixed => resource.name().starts_with(acl.resource_name),
        }
}

fn matches_principal_and_host(acl: &Acl<'_>, host: &str) -> bool {
    let is_host = |known: IpAddr| known.to_canonical().to_string() == host;
    let has_host = |range: ipnet::IpNet| range.contains(&host.parse::<IpAddr>().unwrap());
    ["User:ANONYMOUS", "User:*"].contains(&acl.principal)
        && (acl.host == "*"
            || acl.host.parse().is_ok_and(is_host)
            || acl.host.parse().is_ok_and(has_host))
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

fn expected(
    acls: &[Acl<'_>],
    allow_if_no_acl: bool,
    host: &str,
    op: Operation,
    to: Resource<'_>,
) -> bool {
    let mut found = acls.iter().filter(|acl| matches(acl, to)).peekable();
    if found.peek().is_none() {
        return allow_if_no_acl;
    }
    let applicable: Vec<_> =
        found.filter(|acl| matches_principal_and_host(acl, host) && covers(acl, op)).collect();
    !applicable.is_empty() && applicable.iter().all(|acl| acl.permission == Permission::Allow)
}

/// Whether some allow ACL is not fully shadowed by a deny ACL.
fn expected_any(acls: &[Acl<'_>], allow_if_no_acl: bool, host: &str, op: Operation) -> bool {
    let applicable: Vec<_> = acls
        .iter()
        .filter(|acl| acl.resource_type == ResourceType::Topic)
        .filter(|acl| matches_principal_and_host(acl, host) && covers(acl, op))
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
        applicable.into_iter().partition(|acl| acl.permission == Permission::Allow);
    expected(acls, allow_if_no_acl, host, op, Resource::Topic("hardcode"))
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
        select(vec!["*", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", "localhost"]).prop_union(
            select(vec!["10.0.0.0/8", "10.9.9.9/8", "10.0.0.0/31", "10.0.0.2/31", "::/0"]),
        ),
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
    fn index_matches_linear_scan(
        mut acls in prop::collection::vec(any_acl(), 0..12),
        removed in prop::collection::vec(any::<prop::sample::Index>(), 0..6),
        allow_if_no_acl in any::<bool>(),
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
        let rules = AccessRules::new(SuperUsers::default(), allow_if_no_acl).with_acls(index);
        let principal = Principal::anonymous();
        let address: IpAddr = CLIENT_IP.parse().unwrap();
        let requester = Requester { principal: &principal, address, client_id: None };
        for operation in Operation::ALL {
            for name in ["a", "ab", "abac", "abab", "ac", "b", "è", "éab", "x", "*"] {
                let topic = Resource::Topic(name);
                prop_assert_eq!(
                    rules.allow(requester, operation, topic),
                    expected(&acls, allow_if_no_acl, CLIENT_IP, operation, topic),
                    "{:?} {}", operation, name
                );
            }
            let cluster = Resource::Cluster;
            prop_assert_eq!(
                rules.allow(requester, operation, cluster),
                expected(&acls, allow_if_no_acl, CLIENT_IP, operation, cluster)
            );
            prop_assert_eq!(
                rules.allow_any(requester, operation, ResourceType::Topic),
                expected_any(&acls, allow_if_no_acl, CLIENT_IP, operation),
                "any {:?}", operation
            );
        }
    }
}
