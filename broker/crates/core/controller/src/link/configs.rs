//! The topic configs that a link sets, and their protection from other writers.

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::{ConfigResource, ConfigResourceType, ResourceConfigs, TopicImage};
use barnabas_metadata::link::{SCHEMAS_TOPIC, schemas_topic_configs};
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::ErrorCode;

use super::{Records, invalid};
use crate::configs::MIN_ISR;
use crate::tenant_policy::UsageLedger;
use crate::{ApiError, Controller};

/// Keeps a linked topic within one config value, even if JSON escapes every byte.
const CONFIG_BYTES_MAX: usize = 3 << 10;

impl Controller {
    /// Rejects a client's `records` if they change a config that a link still manages.
    pub(crate) fn protect_copied_configs(&self, records: Vec<MetadataRecord>) -> Records {
        for record in &records {
            if let MetadataRecord::Config(config) = record
                && config.resource_type == ConfigResourceType::Topic.value()
                && let Some(linked) = self.state.read_only_topic(&config.resource_name)
                && linked.configs.contains_key(&config.name)
            {
                let message = format!(
                    "link {} sets {} of topic {}: change it on the source, or override it in the \
                     link's topic config",
                    linked.link, config.name, config.resource_name
                );
                return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
            }
        }
        Ok(records)
    }

    /// Sets the `new` configs and deletes the other `old` ones, with the checks of a client's edit.
    pub(super) fn configure_copy(
        &self,
        topic: &TopicImage,
        old: &ResourceConfigs,
        new: &ResourceConfigs,
        ledger: &mut UsageLedger,
    ) -> Records {
        let replicas = topic.partition(0).map_or(0, |first| first.original_replica_count());
        let new = applied_configs(&topic.name, i16::try_from(replicas).unwrap_or(i16::MAX), new)?;
        let mut operations: Vec<_> =
            new.iter().map(|(name, it)| (name.as_str(), AlterOp::Set, Some(it.as_str()))).collect();
        let removed = old.keys().filter(|name| !new.contains_key(*name));
        operations.extend(removed.map(|name| (name.as_str(), AlterOp::Delete, None)));
        let records = self.alter_resource(&ConfigResource::topic(&*topic.name), &operations)?;
        ledger.admit_configs(self, records)
    }
}

/// A link's `configs`, with those that the Schema Registry requires of its topic.
pub(super) fn applied_configs(
    topic: &str,
    replication_factor: i16,
    configs: &ResourceConfigs,
) -> Result<ResourceConfigs, ApiError> {
    if configs.iter().map(|(name, it)| name.len() + it.len()).sum::<usize>() > CONFIG_BYTES_MAX {
        return Err(invalid(format!("its configs exceed {CONFIG_BYTES_MAX} bytes: shorten them")));
    }
    let mut applied = configs.clone();
    if topic == SCHEMAS_TOPIC {
        let required = schemas_topic_configs(replication_factor);
        let required = required.filter(|it| it.0 != MIN_ISR || !configs.contains_key(MIN_ISR));
        applied.extend(required.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    Ok(applied)
}
