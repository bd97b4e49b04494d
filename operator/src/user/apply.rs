//! Applies the planned changes of a batch of users.

use std::collections::BTreeMap;

use super::credentials::Credentials;
use super::plan::Requests;
use crate::kafka::{Admin, ApiError, Error, ResultsByName};

/// Maximum number of ACLs per request.
const ACLS_MAX: usize = 1000;
/// Maximum number of users per credentials request.
pub(super) const CREDENTIALS_MAX: usize = 100;
/// Maximum number of users per quota request.
const QUOTAS_MAX: usize = 1000;
/// Maximum number of groups per config request.
const GROUPS_MAX: usize = 500;

/// Sends the requests and returns Kafka's rejections by user. Grants precede revocations, so that
/// clients keep working during an ACL change. Quotas are set first and removed last, so that a
/// failure in between leaves no user unthrottled.
///
/// # Errors
///
/// Fails if the cluster does not respond. Some requests may have been applied.
pub(super) async fn apply(
    admin: &Admin,
    requests: Requests,
    mut credentials: Credentials,
) -> Result<BTreeMap<String, ApiError>, Error> {
    let mut rejections = BTreeMap::new();
    let (removed, set): (Vec<_>, Vec<_>) =
        requests.quotas.into_iter().partition(|(_, change)| change.values().all(Option::is_none));
    for changes in set.chunks(QUOTAS_MAX) {
        let changes = changes.iter().cloned().collect();
        collect(&mut rejections, admin.alter_quotas(&changes).await?);
    }
    for acls in requests.create_acls.chunks(ACLS_MAX) {
        collect(&mut rejections, admin.create_acls(acls).await?);
    }
    for users in requests.passwords.chunks(CREDENTIALS_MAX) {
        let credentials = users.iter().filter_map(|(name, _)| credentials.remove(name)).collect();
        collect(&mut rejections, admin.set_credentials(credentials).await?);
    }
    let changes: Vec<_> = requests.groups.into_iter().collect();
    for changes in changes.chunks(GROUPS_MAX) {
        let by_id = changes.iter().map(|(id, (_, change))| (id.clone(), change.clone())).collect();
        let mut results = admin.alter_group_configs(&by_id).await?;
        rejections.extend(changes.iter().filter_map(|(id, (user, _))| {
            let rejection = results.remove(id)?.err()?;
            Some((user.clone(), rejection))
        }));
    }
    for (mechanism, users) in &requests.dropped {
        for users in users.chunks(CREDENTIALS_MAX) {
            collect(&mut rejections, admin.drop_credentials(*mechanism, users).await?);
        }
    }
    for acls in requests.delete_acls.chunks(ACLS_MAX) {
        collect(&mut rejections, admin.delete_acls(acls).await?);
    }
    for changes in removed.chunks(QUOTAS_MAX) {
        let changes = changes.iter().cloned().collect();
        collect(&mut rejections, admin.alter_quotas(&changes).await?);
    }
    Ok(rejections)
}

fn collect(rejections: &mut BTreeMap<String, ApiError>, results: ResultsByName<()>) {
    rejections.extend(results.into_iter().filter_map(|(name, result)| Some((name, result.err()?))));
}
