//! Changes to the durability of topics that some broker may not have applied yet.
//!
//! A broker that crashed before such a change may have lost records of a topic that is durable
//! when the broker registers again.

use crate::config::{DURABLE_ACKS, LOG_DURABLE_ACKS};
use crate::image::{ConfigResource, ConfigResourceType, Image, ResourceConfigs};
use crate::record::MetadataRecord;
use crate::reserved::{self, DURABILITY_RESOURCE};

/// The topic configs on which `TopicConfig::is_durable` depends.
pub const TOPIC_CONFIGS: [&str; 2] = [DURABLE_ACKS, "flush.messages"];
/// Stands for the topic in a change of broker configs. No topic can have this name.
pub const ALL_TOPICS: &str = "*";
const BROKER_CONFIGS: [&str; 2] = [LOG_DURABLE_ACKS, "log.flush.interval.messages"];

/// The record that notes a change of configs at `offset`, if the change can affect durability.
#[must_use]
pub fn change_record(
    resource: &ConfigResource,
    before: &ResourceConfigs,
    after: &ResourceConfigs,
    offset: i64,
) -> Option<MetadataRecord> {
    let (topic, names) = match resource.resource_type {
        ConfigResourceType::Topic => (resource.name.as_str(), TOPIC_CONFIGS),
        ConfigResourceType::Broker => (ALL_TOPICS, BROKER_CONFIGS),
        ConfigResourceType::ClientMetrics | ConfigResourceType::Group => return None,
    };
    let is_changed = names.into_iter().any(|name| before.get(name) != after.get(name));
    is_changed.then(|| reserved::record(DURABILITY_RESOURCE, topic, Some(offset.to_string())))
}

/// The record that deletes the note about `topic`.
#[must_use]
pub fn removal_record(topic: &str) -> MetadataRecord {
    reserved::record(DURABILITY_RESOURCE, topic, None)
}

/// The topic and the metadata offset of each noted change.
pub fn changes(image: &Image) -> impl Iterator<Item = (&str, i64)> {
    let resource_type = ConfigResourceType::Broker;
    let resource = ConfigResource { resource_type, name: DURABILITY_RESOURCE.to_owned() };
    let entries = image.configs.get(&resource).into_iter().flat_map(|entries| entries.iter());
    entries.filter_map(|(topic, offset)| Some((topic.as_str(), offset.parse().ok()?)))
}
