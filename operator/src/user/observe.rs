//! Reads the state of users from Kafka.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_security::acl::is_range;
use barnabas_wire::ErrorCode;

use super::plan::ObservedUsers;
use super::takeover::may_have_owner;
use super::validate::User;
use crate::kafka::{AclEntry, Admin, Configs, Error, Quotas, ResultsByName};

/// Maximum number of users queried individually. Larger batches use one unfiltered request.
const SINGLY_MAX: usize = 16;
/// Maximum number of users per credentials request.
const NAMES_MAX: usize = 1000;
/// Maximum number of groups per DescribeConfigs request, to bound the response size.
const GROUPS_MAX: usize = 500;

/// Reads the ACLs, credentials, quotas, owners and group configs of `users`.
///
/// # Errors
///
/// Fails if the cluster does not respond.
pub(super) async fn observe(admin: &Admin, users: &[&User]) -> Result<ObservedUsers, Error> {
    if users.is_empty() {
        return Ok(ObservedUsers::default());
    }
    let names: Vec<String> = users.iter().map(|user| user.name.clone()).collect();
    let acls = match acls(admin, &names).await {
        Err(Error::Rejected(ErrorCode::SECURITY_DISABLED)) => None,
        other => Some(other?),
    };
    let mut credentials = BTreeMap::new();
    for names in names.chunks(NAMES_MAX) {
        credentials.extend(admin.credentials(names).await?);
    }
    let (quotas, groups) = (quotas(admin, &names).await?, groups(admin, users).await?);
    let has_ranges = users.iter().flat_map(|user| &user.acls).any(|acl| is_range(&acl.host));
    let supports_ranges = has_ranges && admin.supports_cidr_acls().await?;
    let ownable = users.iter().filter(|user| may_have_owner(user));
    let ownable: Vec<String> = ownable.map(|user| user.name.clone()).collect();
    let owners = admin.user_owners(&ownable).await?;
    let revoked = BTreeMap::new();
    Ok(ObservedUsers { acls, credentials, quotas, owners, groups, supports_ranges, revoked })
}

/// Reads the ACLs, credentials and quotas of all users.
///
/// # Errors
///
/// Fails if the cluster does not respond.
pub(super) async fn observe_all(admin: &Admin) -> Result<ObservedUsers, Error> {
    let acls = match admin.acls(None).await {
        Err(Error::Rejected(ErrorCode::SECURITY_DISABLED)) => None,
        other => Some(other?),
    };
    let (credentials, quotas) = (admin.all_credentials().await?, admin.quotas(None).await?);
    Ok(ObservedUsers { acls, credentials, quotas, ..ObservedUsers::default() })
}

async fn acls(
    admin: &Admin,
    names: &[String],
) -> Result<BTreeMap<String, BTreeSet<AclEntry>>, Error> {
    if names.len() > SINGLY_MAX {
        match admin.acls(None).await {
            // The full ACL list is too large. Fall back to one request per user.
            Err(Error::TooLarge(_)) => {}
            other => return other,
        }
    }
    let mut found = BTreeMap::new();
    for name in names {
        found.extend(admin.acls(Some(name)).await?);
    }
    Ok(found)
}

async fn quotas(admin: &Admin, names: &[String]) -> Result<BTreeMap<String, Quotas>, Error> {
    if names.len() > SINGLY_MAX {
        return admin.quotas(None).await;
    }
    let mut found = BTreeMap::new();
    for name in names {
        found.extend(admin.quotas(Some(name)).await?);
    }
    Ok(found)
}

async fn groups(admin: &Admin, users: &[&User]) -> Result<ResultsByName<Configs>, Error> {
    let ids: Vec<String> = users.iter().flat_map(|user| user.groups.keys().cloned()).collect();
    let mut found = ResultsByName::new();
    for ids in ids.chunks(GROUPS_MAX) {
        found.extend(admin.group_configs(ids).await?);
    }
    Ok(found)
}
