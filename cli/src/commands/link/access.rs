//! Finds the linked topics that the target's ACLs let no user read or write.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use barnabas_metadata::link::{LinkStatus, SCHEMAS_TOPIC};
use barnabas_security::acl::{
    self, AccessRules, AclIndex, AclOperation, Host, PatternType, Permission, SuperUsers,
};
use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType, oauth_group};
use barnabas_wire::ErrorCode;
use serde_json::json;

use crate::admin::acls::{Acl, Filter};
use crate::cluster::{self, Cluster, ResourceKind};
use crate::error::{Error, Result};
use crate::output::{Report, Table};

const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
const ANY_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// Evaluates the brokers' rules for the clients that Allow ACLs name.
struct TopicAcls<'a> {
    rules: AccessRules,
    /// By the resource name or prefix of the ACL.
    clients: BTreeMap<&'a str, Vec<(Principal, IpAddr)>>,
}

pub(super) async fn add_to(mut report: Report, cluster: &Cluster, status: &LinkStatus) -> Report {
    let table = Box::pin(inaccessible(cluster, status)).await;
    if table.as_ref().is_ok_and(|it| !it.is_empty()) {
        let text = "only super users can read or write some topics: a link copies no users or \
                    ACLs, so create them before the clients move";
        report.warnings.push(text.to_owned());
    }
    let tables = table.map(|it| [it]).map_err(|error| format!("failed to check the ACLs: {error}"));
    report.with_tables_or_warning(["inaccessible"], tables)
}

async fn inaccessible(cluster: &Cluster, status: &LinkStatus) -> Result<Table> {
    let mut table = Table::new(&["topic", "readable", "writable"]);
    let all = match Filter::default().find(cluster).await {
        Err(Error::Rejected(it)) if it.code == ErrorCode::SECURITY_DISABLED => return Ok(table),
        other => other?,
    };
    let id = cluster.metadata(Some(&[])).await?.brokers.into_keys().next().unwrap_or_default();
    let broker = cluster::Resource { kind: ResourceKind::Broker, name: id.to_string() };
    let config = cluster.configs(&broker).await?.into_iter().find(|it| it.name == ALLOW_EVERYONE);
    let is_open = config.and_then(|it| it.value).is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let acls = TopicAcls::new(&all, is_open);
    for topic in status.topics.iter().filter(|it| it.name != SCHEMAS_TOPIC) {
        let [is_readable, is_writable] = acls.access(&topic.name);
        if !is_readable || !is_writable {
            table.push([json!(topic.name), json!(is_readable), json!(is_writable)]);
        }
    }
    Ok(table)
}

impl<'a> TopicAcls<'a> {
    fn new(all: &'a [Acl], allows_everyone: bool) -> Self {
        let mut index = AclIndex::default();
        let mut clients = BTreeMap::from([("*", vec![(Principal::user("*"), ANY_ADDRESS)])]);
        for entry in all.iter().filter_map(topic_entry) {
            index.add(&entry);
            if entry.permission == Permission::Allow {
                clients.entry(entry.resource_name).or_default().extend(client(&entry));
            }
        }
        let rules = AccessRules::new(SuperUsers::default(), allows_everyone).with_acls(index);
        Self { rules, clients }
    }

    /// Whether any client can read the topic, and whether any can write to it.
    fn access(&self, topic: &str) -> [bool; 2] {
        [Operation::Read, Operation::Write].map(|operation| {
            let names = (1..=topic.len()).filter_map(|end| topic.get(..end)).chain(["*"]);
            names.filter_map(|name| self.clients.get(name)).flatten().any(|(principal, address)| {
                let requester = Requester { principal, address: *address, client_id: None };
                self.rules.allow(requester, operation, Resource::Topic(topic))
            })
        })
    }
}

fn topic_entry(binding: &Acl) -> Option<acl::Acl<'_>> {
    let is_topic = u8::try_from(binding.on.resource_type) == Ok(ResourceType::Topic.code());
    Some(acl::Acl {
        resource_type: is_topic.then_some(ResourceType::Topic)?,
        pattern_type: PatternType::from_code(binding.on.pattern_type)?,
        resource_name: &binding.on.name,
        principal: &binding.principal,
        host: &binding.host,
        operation: AclOperation::from_code(binding.operation)?,
        permission: if binding.is_deny { Permission::Deny } else { Permission::Allow },
    })
}

/// A client that the entry applies to.
fn client(entry: &acl::Acl<'_>) -> Option<(Principal, IpAddr)> {
    let principal = match oauth_group(entry.principal) {
        Some(group) => Principal::user("*").with_groups([group.to_owned()]),
        None => Principal::user(entry.principal.strip_prefix("User:")?),
    };
    let address = match Host::parse(entry.host)? {
        Host::Any => ANY_ADDRESS,
        Host::Address(address) | Host::Range { network: address, .. } => address,
    };
    Some((principal, address))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::acls::pattern::Pattern;

    #[test]
    fn applies_prefixes_hosts_groups_and_denials() {
        let (all, read, write) = (2, 3, 4);
        let acls = [
            ("User:a", "topic:shop.*", all, "10.0.0.0/8", false),
            ("User:a", "topic:shop.audit", write, "*", true),
            ("Group:oauth:p:g", "topic:logs", read, "*", false),
            ("User:a", "group:other", all, "*", false),
        ]
        .map(|(principal, on, operation, host, is_deny)| Acl {
            principal: principal.to_owned(),
            on: Pattern::parse(on).unwrap(),
            operation,
            host: host.to_owned(),
            is_deny,
        });
        for is_open in [false, true] {
            let acls = TopicAcls::new(&acls, is_open);
            assert_eq!(acls.access("shop.orders"), [true; 2]);
            assert_eq!(["shop.audit", "logs"].map(|it| acls.access(it)), [[true, false]; 2]);
            assert_eq!(["other", "logs2"].map(|it| acls.access(it)), [[is_open; 2]; 2]);
        }
    }
}
