//! The definition of `__consumer_offsets`, which is created on demand, and its partitioning.

use barnabas_groups::Placement;
use barnabas_metadata::image::BrokerImage;
use barnabas_metadata::restore::has_legacy_placement;
use barnabas_metadata::{Image, NodeSoftware};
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
    Some(cluster_placement(image).partition_of(group, count))
}

/// The placement scheme of the registered brokers. Offline brokers are included until unregistered:
/// they may return with groups in their logs, and the first releases support only one scheme.
pub(super) fn cluster_placement(image: &Image) -> Placement {
    if has_legacy_placement(image) {
        return Placement::Masked;
    }
    Placement::from_broker_levels(image.cluster.brokers().map(|broker| registered_level(broker)))
}

/// The broker's placement level, or `None` for a Barnabas release that predates the feature. Apache
/// Kafka also lacks the feature but gets level 0.
fn registered_level(broker: &BrokerImage) -> Option<i16> {
    let is_early = broker.software() == NodeSoftware::EarlyBarnabas;
    let feature = broker.features.iter().find(|feature| feature.name == Placement::FEATURE);
    feature.map(|feature| feature.max_supported_version).or((!is_early).then_some(0))
}
