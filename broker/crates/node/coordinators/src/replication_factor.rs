//! The replication factor of a coordinator's topic.

use barnabas_metadata::LiveConfig;

/// Reads the config `name`. Falls back to the factor of the offsets topic, which has the same
/// default and which small clusters already lower.
pub(crate) fn replication_factor(config: &LiveConfig, name: &str) -> i16 {
    config.short(if config.is_set(name) { name } else { "offsets.topic.replication.factor" })
}
