//! Carries out the changes of many users.

use std::collections::BTreeMap;

use super::credentials::Credentials;
use super::plan::Requests;
use crate::kafka::{Admin, Answers, Error, Refusal};

/// Most ACLs in one request.
const ACLS_MAX: usize = 1000;
/// Most users in one request about credentials.
const CREDENTIALS_MAX: usize = 100;
/// Most users in one request about quotas.
const QUOTAS_MAX: usize = 1000;
/// Most groups in one request about configs.
const GROUPS_MAX: usize = 500;

/// Sends the requests. Answers with the users that Kafka refused something for. What is new is
/// given before anything is taken, so that a user whose ACLs change can go on meanwhile. Quotas are
/// set first and removed last, so that a failure in between leaves no user without them.
///
/// # Errors
/// The cluster did not answer; some requests may have been carried out.
pub(super) async fn apply(
    admin: &Admin,
    requests: Requests,
    mut credentials: Credentials,
) -> Result<BTreeMap<String, Refusal>, Error> {
    let mut refusals = BTreeMap::new();
    let (removed, set): (Vec<_>, Vec<_>) =
        requests.quotas.into_iter().partition(|(_, change)| change.values().all(Option::is_none));
    for changes in set.chunks(QUOTAS_MAX) {
        let changes = changes.iter().cloned().collect();
        collect(&mut refusals, admin.alter_quotas(&changes).await?);
    }
    for acls in requests.given.chunks(ACLS_MAX) {
        collect(&mut refusals, admin.create_acls(acls).await?);
    }
    for users in requests.passwords.chunks(CREDENTIALS_MAX) {
        let credentials = users.iter().filter_map(|(name, _)| credentials.remove(name)).collect();
        collect(&mut refusals, admin.set_credentials(credentials).await?);
    }
    let changes: Vec<_> = requests.groups.into_iter().collect();
    for changes in changes.chunks(GROUPS_MAX) {
        let by_id = changes.iter().map(|(id, (_, change))| (id.clone(), change.clone())).collect();
        let mut answers = admin.alter_group_configs(&by_id).await?;
        refusals.extend(changes.iter().filter_map(|(id, (user, _))| {
            let refusal = answers.remove(id)?.err()?;
            Some((user.clone(), refusal))
        }));
    }
    for (mechanism, users) in &requests.dropped {
        for users in users.chunks(CREDENTIALS_MAX) {
            collect(&mut refusals, admin.drop_credentials(*mechanism, users).await?);
        }
    }
    for acls in requests.taken.chunks(ACLS_MAX) {
        collect(&mut refusals, admin.delete_acls(acls).await?);
    }
    for changes in removed.chunks(QUOTAS_MAX) {
        let changes = changes.iter().cloned().collect();
        collect(&mut refusals, admin.alter_quotas(&changes).await?);
    }
    Ok(refusals)
}

fn collect(refusals: &mut BTreeMap<String, Refusal>, answers: Answers<()>) {
    refusals.extend(answers.into_iter().filter_map(|(name, answer)| Some((name, answer.err()?))));
}
