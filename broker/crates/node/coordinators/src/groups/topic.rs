//! The definition of `__consumer_offsets`, which is created on demand, and its partitioning.

use barnabas_groups::Placement;
use barnabas_metadata::Image;
use barnabas_metadata::group_hashing::MASKED;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::GroupSettings;

/// The internal topic for groups and their offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The topic's creation request.
pub(super) fn definition(settings: &GroupSettings) -> CreatableTopic {
    let config = |name: &str, value: String| CreatableTopicConfig {
        name: name.to_owned(),
        value: Some(value),
    };
    CreatableTopic {
        name: OFFSETS_TOPIC.to_owned(),
        num_partitions: settings.topic_partitions,
        replication_factor: settings.topic_replication_factor,
        assignments: Vec::new(),
        configs: vec![
            config("cleanup.policy", "compact".to_owned()),
            config("compression.type", "producer".to_owned()),
            config("segment.bytes", settings.topic_segment_bytes.to_string()),
        ],
        ..CreatableTopic::default()
    }
}

/// The partition of `__consumer_offsets` that a group belongs to, if there is such a topic.
#[must_use]
pub fn partition_for(image: &Image, group: &str) -> Option<i32> {
    let topic = image.topics.by_name(OFFSETS_TOPIC)?;
    let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let is_masked = image.group_hashing() == MASKED;
    Some(if is_masked { Placement::Masked } else { Placement::Absolute }.partition_of(group, count))
}
