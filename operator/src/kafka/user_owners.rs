//! The owners of users, which the brokers store for the operator.

use std::collections::BTreeMap;

use barnabas_metadata::reserved::USER_OWNERS_RESOURCE;
use barnabas_metadata::tenant::UserOwner;
use barnabas_wire::ErrorCode;

use super::{Admin, ConfigChange, Error};

/// Maximum number of users per request.
const USERS_MAX: usize = 5000;
/// The response of nodes that do not know a resource type.
pub(super) const UNSUPPORTED: ErrorCode = ErrorCode::INVALID_REQUEST;

impl Admin {
    /// Returns the owners by user name, or `None` if the broker does not support them.
    pub(crate) async fn user_owners(
        &self,
        users: &[String],
    ) -> Result<Option<BTreeMap<String, UserOwner>>, Error> {
        let mut owners = BTreeMap::new();
        for users in users.chunks(USERS_MAX) {
            let entries = match self.describe_entries(USER_OWNERS_RESOURCE, users).await {
                Err(Error::Rejected(UNSUPPORTED)) => return Ok(None),
                other => other?.into_iter(),
            };
            owners.extend(entries.filter_map(|(user, it)| Some((user, UserOwner::parse(&it)?))));
        }
        Ok(Some(owners))
    }

    /// Sets or deletes owners. A permanent rejection, such as a full table, is only logged: a
    /// missing owner grants nothing, and must not block other users.
    pub(crate) async fn set_user_owners(
        &self,
        changes: &[(String, Option<String>)],
    ) -> Result<(), Error> {
        for changes in changes.chunks(USERS_MAX) {
            let change: ConfigChange = changes.iter().cloned().collect();
            let resources = BTreeMap::from([(String::new(), change)]);
            let results = self.alter_configs_of(USER_OWNERS_RESOURCE, &resources).await?;
            let Some(error) = results.into_values().find_map(Result::err) else { continue };
            if error.code.is_retriable() {
                return Err(Error::Rejected(error.code));
            }
            if error.code != UNSUPPORTED {
                tracing::warn!(%error, "failed to store the owners of tenant users");
            }
        }
        Ok(())
    }
}
