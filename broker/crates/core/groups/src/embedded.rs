//! The embedded consumer protocol, which carries the subscriptions and assignments of classic
//! members.

use std::collections::BTreeSet;

use barnabas_wire::consumer_protocol::assignment::TopicPartition;
use barnabas_wire::consumer_protocol::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use barnabas_wire::{Decoder, Encoder, Message, Uuid};
use bytes::Bytes;

use crate::assignment::Partitions;
use crate::cluster::Cluster;

const VERSION_MAX: i16 = 3;

/// Reads the message version, capped at the latest supported version.
fn version(decoder: &mut Decoder) -> Option<i16> {
    let version = i16::from_be_bytes(decoder.array().ok()?);
    (version >= 0).then_some(version.min(VERSION_MAX))
}

/// Parses a subscription. Some clients omit the fields after the topics.
pub(crate) fn read_subscription(metadata: &Bytes) -> Option<ConsumerProtocolSubscription> {
    let mut decoder = Decoder::new(metadata.clone());
    let version = version(&mut decoder)?;
    let mut fallback = decoder.clone();
    let full = ConsumerProtocolSubscription::decode(&mut decoder, version).ok();
    full.or_else(|| ConsumerProtocolSubscription::decode(&mut fallback, 0).ok())
}

/// The partitions that a member reports as owned, excluding deleted topics.
pub(crate) fn owned_partitions(
    subscription: &ConsumerProtocolSubscription,
    cluster: &dyn Cluster,
) -> Partitions {
    let mut owned = Partitions::new();
    for topic in &subscription.owned_partitions {
        if let Some(topic_info) = cluster.topic_by_name(&topic.topic) {
            let partitions = topic.partitions.iter().copied();
            owned.entry(topic_info.id).or_default().extend(partitions);
        }
    }
    owned
}

/// Parses the assignment of a classic leader. Returns `None` if it has user data from a custom
/// assignor.
pub(crate) fn read_assignment(bytes: &Bytes, cluster: &dyn Cluster) -> Option<Partitions> {
    if bytes.is_empty() {
        return Some(Partitions::new());
    }
    let mut decoder = Decoder::new(bytes.clone());
    let version = version(&mut decoder)?;
    let assignment = ConsumerProtocolAssignment::decode(&mut decoder, version).ok()?;
    if assignment.user_data.is_some_and(|data| !data.is_empty()) {
        return None;
    }
    let topics = assignment.assigned_partitions.into_iter().filter_map(|topic| {
        let topic_info = cluster.topic_by_name(&topic.topic)?;
        let partitions: BTreeSet<i32> = topic.partitions.into_iter().collect();
        (!partitions.is_empty()).then_some((topic_info.id, partitions))
    });
    Some(topics.collect())
}

/// Encodes an assignment in the version of the member's subscription.
pub(crate) fn write_assignment(
    partitions: impl Iterator<Item = (Uuid, Vec<i32>)>,
    metadata: &Bytes,
    cluster: &dyn Cluster,
) -> Bytes {
    let version = version(&mut Decoder::new(metadata.clone())).unwrap_or_default();
    let topics = partitions.filter_map(|(topic, partitions)| {
        let topic = cluster.topic(topic)?.name.to_string();
        Some(TopicPartition { topic, partitions })
    });
    let assignment =
        ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None };
    let mut encoder = Encoder::new();
    encoder.put(&version.to_be_bytes());
    let written = assignment.encode(&mut encoder, version);
    debug_assert!(written.is_ok(), "topic names fit in a string field");
    encoder.into_bytes()
}
