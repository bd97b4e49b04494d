//! Decides which converters get the settings of the cluster's Schema Registry.

use std::collections::BTreeMap;

/// Whether a client property is for Confluent's serializers instead of the Kafka client.
pub(super) fn is_registry(name: &str) -> bool {
    ["schema.registry.", "basic.auth.", "bearer.auth."].iter().any(|it| name.starts_with(it))
}

/// Whether the config `converter` names a Confluent converter without a registry. A converter with
/// its own URL must not get the cluster's credentials.
pub(super) fn needs_registry(config: &BTreeMap<String, String>, converter: &str) -> bool {
    config.get(converter).is_some_and(|class| class.trim().starts_with("io.confluent.connect."))
        && !config.contains_key(&format!("{converter}.schema.registry.url"))
}
