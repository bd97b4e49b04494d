//! The revocations that the brokers store.

use std::collections::BTreeMap;

use barnabas_metadata::reserved::REVOCATIONS_RESOURCE;
use barnabas_metadata::revocation::Revocation;
use barnabas_wire::ErrorCode;

use super::user_owners::UNSUPPORTED;
use super::{Admin, ApiError, Error};

/// Maximum number of users per request.
const USERS_MAX: usize = 1000;
/// The number of revocations in a rejected request that are retried one by one.
const SINGLY_MAX: usize = 8;
/// The response to a request that names another broker.
const ANOTHER_BROKER: ErrorCode = ErrorCode::INVALID_CONFIG;

/// Revocations by user name.
pub(crate) type Revocations = BTreeMap<String, Revocation>;

impl Admin {
    /// Returns what the connected broker has applied. `None` if it cannot revoke, or is not
    /// `broker`.
    pub(crate) async fn revocations(
        &self,
        broker: Option<i32>,
        users: &[String],
    ) -> Result<Option<Revocations>, Error> {
        let name = broker.map_or_default(|id| id.to_string());
        let mut all = Revocations::new();
        for users in users.chunks(USERS_MAX) {
            let entries =
                Box::pin(self.client.describe_entries(REVOCATIONS_RESOURCE, &name, users));
            let entries = match entries.await.map_err(Error::of_request) {
                Err(Error::Rejected(UNSUPPORTED | ANOTHER_BROKER)) => return Ok(None),
                other => other?.into_iter(),
            };
            all.extend(entries.filter_map(|(user, it)| Some((user, Revocation::parse(&it)?))));
        }
        Ok(Some(all))
    }

    /// Stores revocations, and returns the users of those that the controller has accepted. The
    /// newest of a rejected request are retried singly, so that one user cannot block the others.
    pub(crate) async fn store_revocations(
        &self,
        mut due: Vec<(String, Revocation)>,
    ) -> Result<Vec<String>, Error> {
        due.sort_by_key(|(_, revocation)| -revocation.number);
        let mut stored = Vec::new();
        for batch in due.chunks(USERS_MAX) {
            let Some(error) = self.try_revocations(batch, &mut stored).await? else { continue };
            if error.code != UNSUPPORTED {
                tracing::warn!(%error, "failed to store revocations");
            }
            for single in batch.chunks(1).take(SINGLY_MAX).filter(|_| batch.len() > 1) {
                self.try_revocations(single, &mut stored).await?;
            }
        }
        Ok(stored)
    }

    /// Adds the users to `stored`, or returns a permanent rejection.
    async fn try_revocations(
        &self,
        batch: &[(String, Revocation)],
        stored: &mut Vec<String>,
    ) -> Result<Option<ApiError>, Error> {
        let change = batch.iter().map(|(user, it)| (user.clone(), Some(it.to_string()))).collect();
        let resources = BTreeMap::from([(String::new(), change)]);
        let results = self.alter_configs_of(REVOCATIONS_RESOURCE, &resources).await?;
        match results.into_values().find_map(Result::err) {
            Some(error) if error.code.is_retriable() => Err(Error::Rejected(error.code)),
            Some(error) => Ok(Some(error)),
            None => {
                stored.extend(batch.iter().map(|(user, _)| user.clone()));
                Ok(None)
            }
        }
    }
}
