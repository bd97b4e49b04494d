//! OffsetForLeaderEpoch: where a leader epoch ends in this log (KIP-101, KIP-320).

use barnabas_wire::api::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};

use super::lookup;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, ReplicaManager};

pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: OffsetForLeaderEpochRequest,
) -> OffsetForLeaderEpochResponse {
    let image = cluster.image.load();
    // Followers need `ClusterAction`; consumers need `Describe` on the topic.
    let is_broker = ctx.allows_unaudited(Operation::ClusterAction, Resource::Cluster);
    let topics = request.topics.into_iter().map(|requested| {
        let partitions = requested.partitions.iter().map(|partition| {
            let replica = if is_broker {
                lookup::replica_without_authorization(
                    replicas,
                    &image,
                    requested.topic.as_str(),
                    partition.partition,
                )
            } else {
                lookup::replica(
                    replicas,
                    ctx,
                    &image,
                    Operation::Describe,
                    requested.topic.as_str(),
                    partition.partition,
                )
            };
            let end = replica.and_then(|replica| {
                let OffsetForLeaderPartition { current_leader_epoch, leader_epoch, .. } =
                    *partition;
                let end = replica.epoch_end(current_leader_epoch, leader_epoch);
                end.map_err(|error| error.code())
            });
            let mut result =
                EpochEndOffset { partition: partition.partition, ..EpochEndOffset::default() };
            match end {
                Ok(end) => {
                    result.leader_epoch = end.epoch;
                    result.end_offset = end.end_offset;
                }
                Err(code) => result.error_code = code,
            }
            result
        });
        OffsetForLeaderTopicResult {
            partitions: partitions.collect(),
            topic: requested.topic.clone(),
        }
    });
    let topics = topics.collect();
    OffsetForLeaderEpochResponse { throttle_time_ms: 0, topics }
}
