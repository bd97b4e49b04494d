//! Fails closed on ACLs with a CIDR range that the cluster cannot enforce. No I/O.

use barnabas_security::acl::{Host, Permission, is_range};

use super::step::{UserChange, UserStep};
use super::validate::User;
use crate::kafka::AclEntry;
use crate::reason::Reason;

/// Removes unenforceable ACLs from `change`. If one is a `Deny`, also removes every ACL change that
/// widens the user's access. Revocations always proceed.
pub(super) fn withhold(change: &mut UserChange, user: &User, supports_ranges: bool) {
    change.create_acls.retain(|acl| is_enforceable(acl, supports_ranges));
    if user.acls.iter().any(|acl| is_deny(acl) && !is_enforceable(acl, supports_ranges)) {
        change.create_acls.retain(is_deny);
        change.delete_acls.retain(|acl| !is_deny(acl));
    }
}

/// Reports the first unenforceable ACL.
#[must_use]
pub(super) fn obstacle(user: &User, supports_ranges: bool) -> Option<UserStep> {
    let host = &user.acls.iter().find(|acl| !is_enforceable(acl, supports_ranges))?.host;
    let cause = match Host::parse(host) {
        None => "it is not a valid CIDR range: correct it",
        Some(_) => {
            "CIDR ranges require metadata.version 4.4-IV1: raise spec.metadataVersion of the \
             KafkaCluster, or list single addresses"
        }
    };
    let message = format!("the ACL for host {host} is not applied, because {cause}");
    Some(UserStep::stall(Reason::HostRangeUnusable, message))
}

fn is_enforceable(acl: &AclEntry, supports_ranges: bool) -> bool {
    !is_range(&acl.host) || (supports_ranges && Host::parse(&acl.host).is_some())
}

fn is_deny(acl: &AclEntry) -> bool {
    Permission::from_code(acl.permission_type) == Some(Permission::Deny)
}
