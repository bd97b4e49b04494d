//! Decides whether a tenant may take over an existing user, from the owner stored in Kafka. No I/O.
//!
//! The owner is the tenant's namespace, so it outlives the resource and the ledger. A user without
//! an owner belongs to the cluster's administrators.

use kube::ResourceExt;

use super::plan::ObservedUsers;
use super::step::{UserStep, applies_spec};
use super::validate::User;
use crate::managed::ManagedResource;
use crate::reason::Reason;

/// The owner of a user that any namespace entitled to its name may take over.
pub(super) const UNCLAIMED: &str = "*";
const PENDING: &str = "pending:";

/// Whether the user is a tenant's, or has a name that could have been taken over from one.
#[must_use]
pub(super) fn may_have_owner(user: &User) -> bool {
    user.resource.is_cross_namespace()
        || user.resource.spec.authentication.provider.is_some()
        || user.name.contains('.')
}

/// Whether a tenant's resource may have the user, because it is new or its namespace owns it.
#[must_use]
pub(super) fn may_take_over(user: &User, observed: &ObservedUsers) -> bool {
    let name = &user.name;
    let has_password = observed.credentials.contains_key(name);
    let exists = has_password
        || observed.acls.as_ref().is_some_and(|acls| acls.contains_key(name))
        || observed.quotas.get(name).is_some_and(|quotas| !quotas.is_empty());
    if !exists {
        return true;
    }
    valid_owner(name, observed).is_some_and(|owner| {
        is_open_to(user, owner) || (!has_password && owner == pending_transfer(user))
    })
}

/// The tenant whose prefix the user has, if it is the stored owner. A stale owner counts, because a
/// change by hand, or a crash after a change, does not transfer the user.
#[must_use]
pub(super) fn owning_tenant<'a>(name: &'a str, observed: &ObservedUsers) -> Option<&'a str> {
    let (namespace, _) = name.split_once('.')?;
    (observed.owners.as_ref()?.get(name)?.owner == namespace).then_some(namespace)
}

/// The owner to store (`Some(Some(_))`) or delete (`Some(None)`) after the planned `step`.
/// `is_held` is whether the operator's own records showed the user as the resource's before it.
#[must_use]
pub(super) fn owner_change(
    user: &User,
    is_held: bool,
    step: Option<&UserStep>,
    observed: &ObservedUsers,
) -> Option<Option<String>> {
    let stored = observed.owners.as_ref()?.get(&user.name);
    let is_managed = is_held || applies_spec(step);
    let acls = observed.acls.as_ref().and_then(|acls| acls.get(&user.name));
    let is_removed = user.is_leaving && !acls.into_iter().flatten().any(|acl| user.keeps(acl));
    if is_removed || !user.resource.is_cross_namespace() {
        return (stored?.owner == pending_transfer(user) || is_managed).then_some(None);
    }
    let is_waiting = matches!(step, Some(UserStep::Stall { reason: Reason::UserExists, .. }))
        && observed.credentials.contains_key(&user.name)
        && !may_take_over(user, observed)
        && stored.is_none_or(|it| it.owner.starts_with(PENDING) || is_open_to(user, &it.owner));
    let owner = if is_managed {
        user.resource.namespace()?
    } else {
        is_waiting.then(|| pending_transfer(user))?
    };
    // A change of the user's password or ACLs makes the stored owner stale.
    let is_current = valid_owner(&user.name, observed) == Some(owner.as_str())
        && !matches!(step, Some(UserStep::Change(_)));
    (!is_current).then_some(Some(owner))
}

fn is_open_to(user: &User, owner: &str) -> bool {
    owner == UNCLAIMED || Some(owner) == user.resource.metadata.namespace.as_deref()
}

/// The stored owner, unless the user has got other credentials or ACLs since.
fn valid_owner<'a>(name: &str, observed: &'a ObservedUsers) -> Option<&'a str> {
    let stored = observed.owners.as_ref()?.get(name)?;
    (!stored.is_stale).then_some(stored.owner.as_str())
}

/// Marks a user whose password blocks this resource. An administrator transfers the user by
/// deleting the password, after which it would look like a user that never had one.
fn pending_transfer(user: &User) -> String {
    format!("{PENDING}{}", user.resource.uid().unwrap_or_default())
}
