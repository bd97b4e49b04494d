//! ACL and super user parsing, and authorization decisions.

use std::net::IpAddr;

use barnabas_security::acl::{
    AccessRules, Acl, AclIndex, AclOperation, Host, PatternType, Permission, SuperUsers,
};
use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType};
use barnabas_wire::Source;

use crate::files::{push, split};

/// Operation codes of the input chunks.
const ADD: usize = 0;
const REMOVE: usize = 1;
const QUERY: usize = 2;
const SUPER_USERS: usize = 3;
const KINDS: usize = 4;

/// Names that cover equal, prefix and wildcard matches.
const NAMES: [&str; 8] = ["*", "a", "aa", "ab", "aba", "é", "éa", "kafka-cluster"];
const USERS: [&str; 5] = ["User:alice", "User:*", "User:bob", "Group:alice", "alice"];
const HOSTS: [&str; 8] =
    ["*", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", "::1", "localhost", "10.0.0.0/31", "::/64"];

/// An ACL entry that owns its strings.
#[derive(Clone, Debug, PartialEq)]
struct Entry {
    resource_type: ResourceType,
    pattern_type: PatternType,
    operation: AclOperation,
    permission: Permission,
    /// Resource name, principal and host.
    texts: [String; 3],
}

/// Interleaves ACL changes and authorization queries (see [`crate::files`]). Each decision must
/// match a linear scan of all entries.
pub fn run(data: &[u8]) {
    let (mut entries, mut index) = (Vec::new(), AclIndex::default());
    let (mut super_users, mut names) = (SuperUsers::default(), Vec::new());
    for (kind, content) in split(data, KINDS) {
        match kind {
            SUPER_USERS => {
                let Ok(text) = std::str::from_utf8(&content) else { continue };
                let Ok(read) = SuperUsers::parse(text) else { continue };
                super_users = read;
                names = text.split(';').map(|name| name.trim().to_owned()).collect();
            }
            QUERY => {
                let Some(entry) = Entry::read(&content) else { continue };
                let is_super = names.contains(&entry.texts[1]);
                for open in [false, true] {
                    let rules = AccessRules::new(super_users.clone(), open);
                    check_decision(
                        &rules.with_acls(index.clone()),
                        &entry,
                        &entries,
                        is_super,
                        open,
                    );
                }
            }
            _ => {
                let Some(entry) = Entry::read(&content) else { continue };
                let known = entries.iter().position(|known| *known == entry);
                match (kind, known) {
                    (ADD, None) => {
                        index.add(&entry.acl());
                        entries.push(entry);
                    }
                    (REMOVE, Some(at)) => {
                        index.remove(&entry.acl());
                        entries.swap_remove(at);
                    }
                    _ => {}
                }
            }
        }
    }
}

/// Generates ACL entries and queries.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    if source.chance(4) {
        push(&mut data, SUPER_USERS as u8, b"User:bob; User:CN=a,O=b");
    }
    for _ in 0..source.below(12) {
        let kind = if source.chance(6) { REMOVE } else { ADD };
        push(&mut data, kind as u8, &entry(source));
    }
    for _ in 0..8 {
        push(&mut data, QUERY as u8, &entry(source));
    }
    data
}

fn entry(source: &mut Source) -> Vec<u8> {
    // Mostly topics, so that entries overlap.
    let resource_type = if source.chance(4) { 2 + source.below(6) } else { 2 };
    let numbers = [resource_type, 3 + source.below(2), 2 + source.below(14), 2 + source.below(2)];
    let mut pick = |texts: &[&'static str]| texts[source.below(texts.len() as u64) as usize];
    let texts = [pick(&NAMES), pick(&USERS), pick(&HOSTS)].join("\0");
    numbers.into_iter().map(|number| number as u8).chain(texts.bytes()).collect()
}

/// Compares a decision with a linear scan. The query is encoded as an entry.
fn check_decision(
    rules: &AccessRules,
    query: &Entry,
    entries: &[Entry],
    is_super: bool,
    open: bool,
) {
    let [name, user, host] = &query.texts;
    let AclOperation::Only(operation) = query.operation else { return };
    let (Some(user), Ok(address)) = (user.strip_prefix("User:"), host.parse::<IpAddr>()) else {
        return;
    };
    let resource = match query.resource_type {
        ResourceType::Cluster => Resource::Cluster,
        ResourceType::DelegationToken => Resource::DelegationToken(name),
        ResourceType::Group => Resource::Group(name),
        ResourceType::Topic => Resource::Topic(name),
        ResourceType::TransactionalId => Resource::TransactionalId(name),
        ResourceType::User => Resource::User(name),
    };
    let principal = Principal::user(user);
    let requester = Requester { principal: &principal, address, client_id: None };
    let decided = rules.allow(requester, operation, resource);
    let mut matching = entries.iter().filter(|entry| entry.matches(resource)).peekable();
    let expected = if is_super {
        true
    } else if matching.peek().is_none() {
        open
    } else {
        let applicable: Vec<&Entry> = matching
            .filter(|entry| entry.concerns(user, address) && entry.covers(operation))
            .collect();
        !applicable.is_empty()
            && applicable.iter().all(|entry| entry.permission == Permission::Allow)
    };
    assert_eq!(decided, expected, "{user} at {address}, {operation:?} of {resource:?}");
}

fn is_in_range(address: IpAddr, range: &str) -> bool {
    let Some(Host::Range { prefix_len, network }) = Host::parse(range) else { return false };
    let common_bits = match (address.to_canonical(), network) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => return false,
    };
    common_bits >= u32::from(prefix_len)
}

impl Entry {
    /// Parses four code bytes followed by three NUL-separated strings.
    fn read(content: &[u8]) -> Option<Self> {
        let (numbers, texts) = content.split_first_chunk::<4>()?;
        let [resource_type, pattern_type, operation, permission] = numbers.map(u8::cast_signed);
        let mut texts = std::str::from_utf8(texts).ok()?.splitn(3, '\0').map(str::to_owned);
        Some(Self {
            resource_type: ResourceType::from_code(resource_type)?,
            pattern_type: PatternType::from_code(pattern_type)?,
            operation: AclOperation::from_code(operation)?,
            permission: Permission::from_code(permission)?,
            texts: [texts.next()?, texts.next()?, texts.next()?],
        })
    }

    fn acl(&self) -> Acl<'_> {
        let [resource_name, principal, host] = &self.texts;
        Acl {
            resource_type: self.resource_type,
            pattern_type: self.pattern_type,
            resource_name,
            principal,
            host,
            operation: self.operation,
            permission: self.permission,
        }
    }

    fn matches(&self, resource: Resource<'_>) -> bool {
        let name = &*self.texts[0];
        self.resource_type == resource.resource_type()
            && match self.pattern_type {
                PatternType::Literal => name == "*" || name == resource.name(),
                PatternType::Prefixed => resource.name().starts_with(name),
            }
    }

    fn concerns(&self, user: &str, address: IpAddr) -> bool {
        let [_, principal, host] = &self.texts;
        let is_host = |known: IpAddr| known.to_canonical() == address.to_canonical();
        (principal == "User:*" || principal.strip_prefix("User:") == Some(user))
            && (host == "*" || host.parse().is_ok_and(is_host) || is_in_range(address, host))
    }

    fn covers(&self, operation: Operation) -> bool {
        use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
        let AclOperation::Only(known) = self.operation else { return true };
        let implied = match known {
            Read | Write | Delete | Alter => Some(Describe),
            AlterConfigs => Some(DescribeConfigs),
            _ => None,
        };
        let is_implied = self.permission == Permission::Allow && implied == Some(operation);
        known == operation || is_implied
    }
}
