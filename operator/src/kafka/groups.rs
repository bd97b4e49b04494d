//! Configs of groups, many groups in one request.

use std::collections::BTreeMap;

use super::{Admin, Answers, ConfigChange, Configs, Error};

/// `ConfigResource.Type` of a group.
const GROUP: i8 = 32;
/// `ConfigSource.DYNAMIC_GROUP_CONFIG`: set on the group itself.
const SET_ON_GROUP: i8 = 8;

impl Admin {
    /// The configs that are set on these groups themselves, whether the groups exist or not.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub(crate) async fn group_configs(&self, ids: &[String]) -> Result<Answers<Configs>, Error> {
        self.configs_of((GROUP, SET_ON_GROUP), ids).await
    }

    /// Changes configs of groups; configs that are not named stay.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub(crate) async fn alter_group_configs(
        &self,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<Answers<()>, Error> {
        self.alter_configs_of(GROUP, changes).await
    }
}
