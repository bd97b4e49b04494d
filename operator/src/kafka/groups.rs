//! Batched group config operations.

use std::collections::BTreeMap;

use super::{Admin, ConfigChange, Configs, Error, ResultsByName};

/// `ConfigResource.Type` of a group.
const GROUP: i8 = 32;
/// `ConfigSource.DYNAMIC_GROUP_CONFIG`: set on the group itself.
const SET_ON_GROUP: i8 = 8;

impl Admin {
    /// Returns the config overrides of groups, which need not exist.
    pub(crate) async fn group_configs(
        &self,
        ids: &[String],
    ) -> Result<ResultsByName<Configs>, Error> {
        self.configs_of((GROUP, SET_ON_GROUP), ids).await
    }

    /// Alters group configs incrementally.
    pub(crate) async fn alter_group_configs(
        &self,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<ResultsByName<()>, Error> {
        self.alter_configs_of(GROUP, changes).await
    }
}
