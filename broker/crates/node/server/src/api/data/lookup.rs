//! Looks up local replicas by topic name and partition.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::Replica;
use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ReplicaManager;

/// Returns the replica if `operation` on the topic is authorized.
pub(super) fn replica(
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    image: &Image,
    operation: Operation,
    topic: &str,
    partition: i32,
) -> Result<Arc<Replica>, ErrorCode> {
    if !ctx.allows(operation, Resource::Topic(topic)) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    self::replica_without_authorization(replicas, image, topic, partition)
}

/// Returns the replica without an authorization check.
pub(super) fn replica_without_authorization(
    replicas: &ReplicaManager,
    image: &Image,
    topic: &str,
    partition: i32,
) -> Result<Arc<Replica>, ErrorCode> {
    let exists = image.topics.by_name(topic).is_some_and(|t| t.partition(partition).is_some());
    if !exists {
        return Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    let replica = replicas.partitions.by_name(image, topic, partition);
    replica.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)
}
