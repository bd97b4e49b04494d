//! Leader hints in error responses, which save the client a Metadata request (KIP-951).

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::BrokerImage;
use barnabas_partitions::PartitionKey;
use barnabas_wire::ErrorCode;

use crate::api::RequestContext;
use crate::api::cluster::metadata::endpoint;
use crate::node::{ClusterState, Node, ReplicaManager};

/// Returns the current leader and leader epoch if the error is a leadership error.
pub(in crate::api) fn leader_hint(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    key: &PartitionKey,
    error: ErrorCode,
) -> Option<(i32, i32)> {
    let moved = [ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::FENCED_LEADER_EPOCH];
    if !moved.contains(&error) {
        return None;
    }
    let (leader, epoch) = match replicas.partitions.get(key) {
        // The replica is more current: the image is replaced only when all logs are open.
        Some(replica) => replica.inspect(|core| {
            let leader = core.leader().map_or(-1, |leader| leader.0);
            (leader, core.leader_epoch().0)
        }),
        None => {
            let image = cluster.image.load();
            let partition = image.topics.by_id(key.topic)?.partition(key.partition)?;
            (partition.leader, partition.leader_epoch)
        }
    };
    // A broker that has just lost its replica may still see itself as the leader.
    let is_here = leader == cluster.identity.node_id;
    (!is_here || error == ErrorCode::FENCED_LEADER_EPOCH).then_some((leader, epoch))
}

/// Whether a client may be ahead of this broker because the partition has an unknown new leader.
/// Errors that make clients give up or reset their position must then be retriable.
pub(super) fn may_have_moved(node: &Node, key: &PartitionKey) -> bool {
    node.monitoring.health.may_be_deposed() && has_followers(&node.cluster.image.load(), key)
}

pub(super) fn has_followers(image: &Image, key: &PartitionKey) -> bool {
    let partition = image.topics.by_id(key.topic).and_then(|it| it.partition(key.partition));
    partition.is_some_and(|it| it.replicas.len() > 1)
}

/// Returns the distinct leaders' endpoints, converted by `form`. Skips id -1.
pub(in crate::api) fn endpoints<E>(
    cluster: &ClusterState,
    ctx: &RequestContext,
    leaders: impl Iterator<Item = i32>,
    form: impl Fn(&BrokerImage, &str, i32) -> E,
) -> Vec<E> {
    let leaders: BTreeSet<i32> = leaders.filter(|id| *id >= 0).collect();
    let image = cluster.image.load();
    let brokers = leaders.into_iter().filter_map(|id| image.cluster.broker(id));
    let found = brokers.filter_map(|broker| {
        let (host, port) = endpoint(broker, &ctx.connection.listener)?;
        Some(form(broker, host, port))
    });
    found.collect()
}
