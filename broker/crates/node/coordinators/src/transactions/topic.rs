//! The definition of `__transaction_state`, which is created on demand, and its partitioning.

use barnabas_groups::Placement;
use barnabas_metadata::Image;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::TransactionSettings;

/// The internal topic for transaction state.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The topic's creation request (`TransactionStateManager.transactionTopicConfigs`).
pub(super) fn definition(settings: &TransactionSettings) -> CreatableTopic {
    let config = |name: &str, value: String| CreatableTopicConfig {
        name: name.to_owned(),
        value: Some(value),
    };
    CreatableTopic {
        name: TRANSACTIONS_TOPIC.to_owned(),
        num_partitions: settings.topic_partitions,
        replication_factor: settings.topic_replication_factor,
        assignments: Vec::new(),
        configs: vec![
            config("cleanup.policy", "compact".to_owned()),
            config("compression.type", "uncompressed".to_owned()),
            config("min.insync.replicas", settings.topic_min_isr.to_string()),
            config("segment.bytes", settings.topic_segment_bytes.to_string()),
            config("unclean.leader.election.enable", "false".to_owned()),
        ],
        ..CreatableTopic::default()
    }
}

/// The `__transaction_state` partition of a transactional id, if the topic exists. Unlike groups,
/// transactional ids have always used Apache Kafka's placement.
#[must_use]
pub fn transaction_partition_for(image: &Image, transactional_id: &str) -> Option<i32> {
    let topic = image.topics.by_name(TRANSACTIONS_TOPIC)?;
    let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    Some(Placement::Absolute.partition_of(transactional_id, count))
}
