//! Plans the removal of the access that a restore brought back. No I/O.
//!
//! The ledger is lost with the namespace, and Kafka does not record who created an ACL. Every user
//! that may have had a KafkaUser is therefore removed, and the current KafkaUsers recreate theirs.
//! A KafkaUser that is deleted, rejected or not applied yet has no access.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_security::oauth_group;

use super::password::is_marked;
use super::plan::ObservedUsers;
use super::step::{UserChange, UserStep};
use super::takeover::UNCLAIMED;
use super::validate::DENY;

/// The name in ACLs that apply to all users.
const EVERYONE: &str = "*";

/// Returns the revocations by user name. `keep` is `restoreFrom.keepUsers`, which does not apply to
/// the `current` names of KafkaUsers: they would stall on access that their spec no longer has.
#[must_use]
pub(super) fn revocations(
    all: &ObservedUsers,
    keep: &[String],
    current: &BTreeSet<String>,
    has_oauth_groups: bool,
) -> BTreeMap<String, UserStep> {
    let acls_of = |name: &str| all.acls.as_ref().and_then(|acls| acls.get(name));
    let names: BTreeSet<&String> =
        all.acls.iter().flat_map(BTreeMap::keys).chain(all.credentials.keys()).collect();
    // The ACLs of a kept group apply as soon as a listener gets a groups claim.
    let has_oauth_groups = has_oauth_groups
        || names.iter().any(|it| oauth_group(it).is_some() && is_kept(it, all, keep, current));
    let mut steps = BTreeMap::new();
    for name in names.into_iter().filter(|name| !is_kept(name, all, keep, current)) {
        let passwords = all.credentials.get(name).cloned().unwrap_or_default();
        // Removing a Deny ACL would expose what an ACL for all users, or for a group, allows.
        let keeps_denials =
            acls_of(EVERYONE).is_some() || (has_oauth_groups && name.starts_with("oauth:"));
        let mut delete_acls = acls_of(name).cloned().unwrap_or_default();
        delete_acls.retain(|acl| !keeps_denials || acl.permission_type != DENY);
        let quotas = all.quotas.get(name).into_iter().flat_map(BTreeMap::keys);
        let change = UserChange {
            delete_acls,
            dropped: passwords.into_keys().collect(),
            quotas: quotas.map(|quota| (quota.clone(), None)).collect(),
            ..UserChange::default()
        };
        if change != UserChange::default() {
            steps.insert(name.clone(), UserStep::Change(change));
        }
    }
    steps
}

/// The owners for the Deny ACLs and quotas that remain after the [`revocations`]. Their tenants
/// could not take them over otherwise: the restored owners are stale, and older backups have none.
#[must_use]
pub(super) fn remnants(
    all: &ObservedUsers,
    keep: &[String],
    current: &BTreeSet<String>,
) -> Vec<(String, Option<String>)> {
    let limited = all.quotas.iter().filter(|(_, quotas)| !quotas.is_empty()).map(|(name, _)| name);
    let names = all.acls.iter().flat_map(BTreeMap::keys).chain(limited);
    let names = names.filter(|name| !is_kept(name, all, keep, current));
    names.map(|name| (name.clone(), Some(UNCLAIMED.to_owned()))).collect()
}

fn is_kept(name: &str, all: &ObservedUsers, keep: &[String], current: &BTreeSet<String>) -> bool {
    let passwords = all.credentials.get(name).filter(|passwords| !passwords.is_empty());
    let is_unmanaged = passwords.is_some_and(|found| !found.values().any(|it| is_marked(*it)));
    let is_listed = !current.contains(name) && keep.iter().any(|it| is_match(it, name));
    name == EVERYONE || is_unmanaged || is_listed
}

fn is_match(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}
