//! A principal's permissions on one resource pattern.

use std::collections::BTreeMap;
use std::net::IpAddr;

use imbl::OrdMap;

use super::{AclOperation, Permission};
use crate::Operation;

/// Operations that are allowed and denied, by host.
#[derive(Clone, Debug, Default)]
pub(super) struct Grants {
    by_host: OrdMap<Host, Operations>,
    /// Number of duplicate entries, which occur because an address has several textual forms.
    repeated: BTreeMap<(Host, Permission, AclOperation), usize>,
}

/// The host that an entry applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Host {
    Any,
    Address(IpAddr),
}

/// Sets of operations, a bit for each code.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Operations {
    allowed: u16,
    denied: u16,
}

impl Host {
    /// Parses an entry's host. Hostnames never match, as in Apache Kafka.
    pub(super) fn parse(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(Self::Any);
        }
        text.parse::<IpAddr>().ok().map(|address| Self::Address(address.to_canonical()))
    }
}

impl Grants {
    pub(super) fn add(&mut self, host: Host, permission: Permission, operation: AclOperation) {
        let operations = self.by_host.entry(host).or_default().set(permission);
        if *operations & bit(operation) != 0 {
            *self.repeated.entry((host, permission, operation)).or_default() += 1;
        }
        *operations |= bit(operation);
    }

    pub(super) fn remove(&mut self, host: Host, permission: Permission, operation: AclOperation) {
        let entry = (host, permission, operation);
        if let Some(count) = self.repeated.get_mut(&entry) {
            *count -= 1;
            if *count == 0 {
                self.repeated.remove(&entry);
            }
            return;
        }
        let Some(operations) = self.by_host.get_mut(&host) else { return };
        *operations.set(permission) &= !bit(operation);
        if *operations == Operations::default() {
            self.by_host.remove(&host);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_host.is_empty()
    }

    pub(super) fn deny(&self, host: IpAddr, operation: Operation) -> bool {
        let deny_mask = bit(AclOperation::All) | bit(AclOperation::Only(operation));
        self.for_host(host).any(|operations| operations.denied & deny_mask != 0)
    }

    pub(super) fn allow(&self, host: IpAddr, operation: Operation) -> bool {
        let allow_mask = allow_mask(operation);
        self.for_host(host).any(|operations| operations.allowed & allow_mask != 0)
    }

    fn for_host(&self, host: IpAddr) -> impl Iterator<Item = &Operations> {
        let hosts = [Host::Any, Host::Address(host)];
        hosts.into_iter().filter_map(|host| self.by_host.get(&host))
    }
}

impl Operations {
    fn set(&mut self, permission: Permission) -> &mut u16 {
        match permission {
            Permission::Allow => &mut self.allowed,
            Permission::Deny => &mut self.denied,
        }
    }
}

fn bit(operation: AclOperation) -> u16 {
    1 << operation.code()
}

/// Bit mask of the operations that imply `operation` when allowed.
fn allow_mask(operation: Operation) -> u16 {
    use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    let implying: &[Operation] = match operation {
        Describe => &[Read, Write, Delete, Alter],
        DescribeConfigs => &[AlterConfigs],
        _ => &[],
    };
    let direct = bit(AclOperation::All) | bit(AclOperation::Only(operation));
    implying.iter().fold(direct, |bits, operation| bits | bit(AclOperation::Only(*operation)))
}
