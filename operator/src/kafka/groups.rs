//! Batched group config operations.

use std::collections::BTreeMap;

use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;

use super::{Admin, ConfigChange, Configs, Error, ResultsByName};

impl Admin {
    /// Returns the config overrides of groups, which need not exist.
    pub(crate) async fn group_configs(
        &self,
        ids: &[String],
    ) -> Result<ResultsByName<Configs>, Error> {
        self.configs_of(ConfigResourceType::Group, ConfigSource::Group, ids).await
    }

    /// Alters group configs incrementally.
    pub(crate) async fn alter_group_configs(
        &self,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<ResultsByName<()>, Error> {
        self.alter_configs_of(ConfigResourceType::Group.value(), changes).await
    }
}
