//! A refusal names the current leader, so the client goes there without asking for metadata
//! (KIP-951).

use std::collections::BTreeSet;

use barnabas_metadata::image::BrokerImage;
use barnabas_partitions::PartitionKey;
use barnabas_wire::ErrorCode;

use crate::api::RequestContext;
use crate::api::cluster::metadata::endpoint;
use crate::node::{ClusterState, ReplicaManager};

/// Leader and leader epoch of a partition that was refused because of them.
pub(in crate::api) fn of(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    key: &PartitionKey,
    refusal: ErrorCode,
) -> Option<(i32, i32)> {
    let moved = [ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::FENCED_LEADER_EPOCH];
    if !moved.contains(&refusal) {
        return None;
    }
    let (leader, epoch) = match replicas.partitions.get(key) {
        // The replica knows the leader first: the image is replaced only when all logs are open.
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
    // Whoever has just lost its replica may still be the last leader that it knows.
    let is_here = leader == cluster.identity.node_id;
    (!is_here || refusal == ErrorCode::FENCED_LEADER_EPOCH).then_some((leader, epoch))
}

/// The endpoints of those leaders, each listed once in an API's own form. -1 is none.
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
