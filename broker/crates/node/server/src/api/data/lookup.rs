//! From a topic's name and a partition's number to the replica that this broker holds.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::Replica;
use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ReplicaManager;

/// The replica, if the connection may do `operation` to the topic.
pub(super) fn replica(
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    image: &Image,
    operation: Operation,
    (topic, partition): (&str, i32),
) -> Result<Arc<Replica>, ErrorCode> {
    if !ctx.allows(operation, Resource::Topic(topic)) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    self::known(replicas, image, (topic, partition))
}

/// The replica, for whoever may see every topic.
pub(super) fn known(
    replicas: &ReplicaManager,
    image: &Image,
    (topic, partition): (&str, i32),
) -> Result<Arc<Replica>, ErrorCode> {
    let known = image.topics.by_name(topic).is_some_and(|t| t.partition(partition).is_some());
    if !known {
        return Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    let replica = replicas.partitions.named(image, topic, partition);
    replica.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)
}
