//! The definition of `__share_group_state`, which is created on demand, and its partitioning.

use barnabas_groups::Placement;
use barnabas_metadata::Image;
use barnabas_shares::ShareKey;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::ShareSettings;

/// The internal topic for share partition state.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// The topic's creation request (`ShareCoordinatorService.shareGroupStateTopicConfigs`).
pub(super) fn definition(settings: &ShareSettings) -> CreatableTopic {
    let config = |name: &str, value: String| CreatableTopicConfig {
        name: name.to_owned(),
        value: Some(value),
    };
    CreatableTopic {
        name: SHARE_STATE_TOPIC.to_owned(),
        num_partitions: settings.topic_partitions,
        replication_factor: settings.topic_replication_factor,
        assignments: Vec::new(),
        configs: vec![
            // Only the coordinator prunes records, once they are superseded. Retention is disabled
            // because the broker's `log.retention.bytes` would delete live state.
            config("cleanup.policy", "delete".to_owned()),
            config("compression.type", "producer".to_owned()),
            config("min.insync.replicas", settings.topic_min_isr.to_string()),
            config("retention.bytes", "-1".to_owned()),
            config("retention.ms", "-1".to_owned()),
            config("segment.bytes", settings.topic_segment_bytes.to_string()),
        ],
        ..CreatableTopic::default()
    }
}

/// The partition of `__share_group_state` that a share partition belongs to, if there is such a
/// topic.
#[must_use]
pub fn share_state_partition_for(image: &Image, key: &ShareKey) -> Option<i32> {
    let topic = image.topics.by_name(SHARE_STATE_TOPIC)?;
    let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    Some(Placement::Absolute.partition_of(&key.to_string(), count))
}

/// The broker that coordinates a share partition, if there is one.
#[must_use]
pub fn share_coordinator_of(image: &Image, key: &ShareKey) -> Option<i32> {
    let topic = image.topics.by_name(SHARE_STATE_TOPIC)?;
    let leader = topic.partition(share_state_partition_for(image, key)?)?.leader;
    (leader >= 0).then_some(leader)
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::LiveConfig;

    use super::*;

    #[test]
    fn retention_is_disabled() {
        let topic = definition(&ShareSettings::new(&LiveConfig::default()));
        for name in ["retention.bytes", "retention.ms"] {
            let config = topic.configs.iter().find(|config| config.name == name);
            assert_eq!(config.and_then(|config| config.value.as_deref()), Some("-1"), "{name}");
        }
    }
}
