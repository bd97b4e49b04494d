//! ACLs, found by who asks and by the name of the resource.

use std::net::IpAddr;
use std::sync::Arc;

use imbl::OrdMap;

use super::Acl;
use super::grants::{Grants, Host};
use super::names::{Names, WILDCARD};
use crate::{Operation, Resource, ResourceType};

/// The type of all principals that connections have.
const USER: &str = "User:";
/// The name in entries for everybody.
const ANYBODY: &str = "*";

/// A set of ACLs. A decision costs what the asker's own ACLs for the resource cost, however many
/// others there are. A clone shares its content.
#[derive(Clone, Debug, Default)]
pub struct AclIndex {
    /// By name of the user.
    by_user: OrdMap<Arc<str>, ByType<Grants>>,
    /// How many ACLs each pattern has, whoever they are for.
    patterns: ByType<usize>,
}

type ByType<T> = OrdMap<ResourceType, Names<T>>;

/// What ACLs say about an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Allowed,
    Denied,
    /// There is no ACL for this requester and operation.
    Open,
}

impl AclIndex {
    /// Adds an entry that is not in the set.
    pub fn add(&mut self, acl: &Acl<'_>) {
        change(&mut self.patterns, acl, |count| *count += 1, |_| false);
        let Some((user, host)) = subject(acl) else { return };
        let grants = self.by_user.entry(user.into()).or_default();
        let add = |grants: &mut Grants| grants.add(host, acl.permission, acl.operation);
        change(grants, acl, add, |_| false);
    }

    /// Removes an entry that is in the set.
    pub fn remove(&mut self, acl: &Acl<'_>) {
        let leave = |count: &mut usize| *count = count.saturating_sub(1);
        change(&mut self.patterns, acl, leave, |count| *count == 0);
        let Some((user, host)) = subject(acl) else { return };
        let Some(grants) = self.by_user.get_mut(user) else { return };
        let remove = |grants: &mut Grants| grants.remove(host, acl.permission, acl.operation);
        change(grants, acl, remove, Grants::is_empty);
        if grants.is_empty() {
            self.by_user.remove(user);
        }
    }

    pub(super) fn verdict(
        &self,
        user: &str,
        host: IpAddr,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Verdict {
        let mut verdict = Verdict::Open;
        for names in self.of(user, resource.resource_type()) {
            for grants in names.matching(resource.name()) {
                if grants.deny(host, operation) {
                    return Verdict::Denied;
                }
                if grants.allow(host, operation) {
                    verdict = Verdict::Allowed;
                }
            }
        }
        verdict
    }

    /// Whether there is an ACL for the resource, whoever it is for.
    pub(super) fn names(&self, resource: Resource<'_>) -> bool {
        let names = self.patterns.get(&resource.resource_type());
        names.is_some_and(|names| names.matching(resource.name()).next().is_some())
    }

    /// Whether an ACL allows the operation on some name of this type that no other ACL denies
    /// (`Authorizer.authorizeByResourceType`).
    pub(super) fn allows_any(
        &self,
        user: &str,
        host: IpAddr,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        let own: Vec<_> = self.of(user, resource_type).collect();
        let deny = |grants: &Grants| grants.deny(host, operation);
        let allow = |grants: &Grants| grants.allow(host, operation);
        let is_denied =
            |name: &str| own.iter().any(|names| names.literal.get(name).is_some_and(deny));
        let is_hidden = |name: &str| own.iter().any(|names| names.beginnings(name).any(deny));
        if is_denied(WILDCARD) {
            return false;
        }
        own.iter().any(|names| {
            let mut literal = names.literal.iter().filter(|(_, grants)| allow(grants));
            let mut prefixed = names.prefixed.iter().filter(|(_, grants)| allow(grants));
            literal.any(|(name, _)| &**name == WILDCARD || !is_denied(name) && !is_hidden(name))
                || prefixed.any(|(prefix, _)| !is_hidden(prefix))
        })
    }

    /// What there is for a user, and for everybody.
    fn of<'a>(
        &'a self,
        user: &'a str,
        resource_type: ResourceType,
    ) -> impl Iterator<Item = &'a Names<Grants>> {
        let users = [user, ANYBODY].into_iter();
        users.filter_map(move |user| self.by_user.get(user)?.get(&resource_type))
    }
}

/// Whom an entry is about. None for principals and hosts that no connection has: such an entry
/// counts only as one that the resource has.
fn subject<'a>(acl: &Acl<'a>) -> Option<(&'a str, Host)> {
    Some((acl.principal.strip_prefix(USER)?, Host::parse(acl.host)?))
}

/// Changes the value of an entry's pattern, and forgets it when it is over.
fn change<T: Clone + Default>(
    patterns: &mut ByType<T>,
    acl: &Acl<'_>,
    change: impl FnOnce(&mut T),
    is_over: impl FnOnce(&T) -> bool,
) {
    let names = patterns.entry(acl.resource_type).or_default();
    let of_type = names.of_mut(acl.pattern_type);
    let value = of_type.entry(acl.resource_name.into()).or_default();
    change(value);
    if is_over(value) {
        of_type.remove(acl.resource_name);
        if names.is_empty() {
            patterns.remove(&acl.resource_type);
        }
    }
}
