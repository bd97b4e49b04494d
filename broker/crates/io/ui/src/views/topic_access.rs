//! Who can read and write a topic, as the broker's authorizer decides it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use barnabas_client::cluster::Client;
use barnabas_security::acl::{
    AccessRules, Acl, AclIndex, AclOperation, Host, PatternType, Permission, SuperUsers,
};
use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType, oauth_group};
use barnabas_wire::api::describe_acls::{AclDescription, DescribeAclsResource};
use serde::Serialize;

use super::acls::{PERMISSION, describe};
use super::listing::Listing;
use crate::source::SourceError;

/// A principal and a host that an ACL names. The verdicts are null if no ACL decides.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct TopicAccess {
    principal: String,
    host: String,
    read: Option<bool>,
    write: Option<bool>,
}

pub(crate) async fn list(
    client: &Client,
    topic: &str,
) -> Result<Listing<TopicAccess>, SourceError> {
    match describe(client, Some(topic)).await {
        Ok(resources) => {
            let acls =
                resources.iter().flat_map(|on| on.acls.iter().filter_map(move |it| entry(on, it)));
            Ok(Listing::new(evaluate(topic, acls).into_iter()))
        }
        Err(error) => Listing::failed(&error, PERMISSION),
    }
}

fn entry<'a>(on: &'a DescribeAclsResource, acl: &'a AclDescription) -> Option<Acl<'a>> {
    Some(Acl {
        resource_type: ResourceType::from_code(on.resource_type)?,
        pattern_type: PatternType::from_code(on.pattern_type)?,
        resource_name: &on.resource_name,
        principal: &acl.principal,
        host: &acl.host,
        operation: AclOperation::from_code(acl.operation)?,
        permission: Permission::from_code(acl.permission_type)?,
    })
}

/// ACLs are added from the widest host to the narrowest, so that a range is judged by the ACLs that
/// cover all of it. The exceptions within it get their own rows.
fn evaluate<'a>(topic: &str, acls: impl IntoIterator<Item = Acl<'a>>) -> Vec<TopicAccess> {
    let mut by_width: BTreeMap<u8, Vec<(Acl<'a>, IpAddr)>> = BTreeMap::new();
    for acl in acls {
        let (narrowness, address) = match Host::parse(acl.host) {
            None => continue,
            Some(Host::Any) => (0, IpAddr::V4(Ipv4Addr::UNSPECIFIED)),
            Some(Host::Range { prefix_len, network }) => (prefix_len + 1, network),
            Some(Host::Address(address)) => (if address.is_ipv4() { 33 } else { 129 }, address),
        };
        by_width.entry(narrowness).or_default().push((acl, address));
    }
    let (mut index, mut rows) = (AclIndex::default(), BTreeMap::new());
    for level in by_width.values() {
        for (acl, _) in level {
            index.add(acl);
        }
        let rules = AccessRules::new(SuperUsers::default(), false).with_acls(index.clone());
        for (acl, address) in level {
            let Some(user) = user_of(acl.principal) else { continue };
            let requester = Requester { principal: &user, address: *address, client_id: None };
            let [read, write] = [Operation::Read, Operation::Write].map(|operation| {
                let is_allowed = rules.allow(requester, operation, Resource::Topic(topic));
                let is_denied = rules.deny(requester, operation, Resource::Topic(topic));
                (is_allowed || is_denied).then_some(is_allowed)
            });
            let (principal, host) = (acl.principal.to_owned(), acl.host.to_owned());
            rows.insert((acl.principal, acl.host), TopicAccess { principal, host, read, write });
        }
    }
    rows.into_values().filter(|it| it.read.is_some() || it.write.is_some()).collect()
}

/// For a group, a member without ACLs of its own. `None` if no connection has the principal.
fn user_of(principal: &str) -> Option<Principal> {
    match oauth_group(principal) {
        Some(group) => Some(Principal::user("*").with_groups([group.to_owned()])),
        None => principal.strip_prefix("User:").map(Principal::user),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applies_ranges_groups_and_denials_like_broker() {
        let (read, write) = (Operation::Read, Operation::Write);
        let acls = [
            ("User:a", "127.0.0.1", read, Permission::Allow),
            ("User:a", "127.0.0.0/8", read, Permission::Deny),
            ("User:b", "10.0.0.0/8", read, Permission::Allow),
            ("User:b", "10.0.0.0/24", read, Permission::Deny),
            ("User:b", "example.com", read, Permission::Allow),
            ("User:c", "*", Operation::Describe, Permission::Allow),
            ("Group:oauth:corp:ops", "*", write, Permission::Allow),
            ("User:*", "10.0.0.0/16", write, Permission::Deny),
        ];
        let acls = acls.map(|(principal, host, operation, permission)| Acl {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Prefixed,
            resource_name: "shop.",
            principal,
            host,
            operation: AclOperation::Only(operation),
            permission,
        });
        let rows = evaluate("shop.orders", acls);
        let rows = rows.iter().map(|it| (&*it.principal, &*it.host, it.read, it.write));
        let expected = [
            ("Group:oauth:corp:ops", "*", None, Some(true)),
            ("User:*", "10.0.0.0/16", None, Some(false)),
            ("User:a", "127.0.0.0/8", Some(false), None),
            ("User:a", "127.0.0.1", Some(false), None),
            ("User:b", "10.0.0.0/24", Some(false), Some(false)),
            ("User:b", "10.0.0.0/8", Some(true), None),
        ];
        assert_eq!(Vec::from_iter(rows), expected);
    }
}
