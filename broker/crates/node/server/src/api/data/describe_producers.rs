//! DescribeProducers: a partition's active producers (KIP-664).

use barnabas_storage::ProducerEntry;
use barnabas_wire::api::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState,
    TopicResponse,
};

use super::lookup;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::queries::SeenPartitions;
use crate::node::{ClusterState, ReplicaManager};

pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: DescribeProducersRequest,
) -> DescribeProducersResponse {
    let image = cluster.image.load();
    let mut seen = SeenPartitions::default();
    let topics = request.topics.into_iter().map(|mut requested| {
        seen.keep_new(&requested.name, &mut requested.partition_indexes);
        let partitions = requested.partition_indexes.iter().map(|index| {
            let replica = lookup::replica(
                replicas,
                ctx,
                &image,
                Operation::Read,
                requested.name.as_str(),
                *index,
            );
            let producers = replica.and_then(|replica| {
                // Followers also keep producer state, which may differ from the leader's.
                replica.check_online().map_err(|error| error.code())?;
                Ok(replica.log.producers())
            });
            let mut response =
                PartitionResponse { partition_index: *index, ..PartitionResponse::default() };
            match producers {
                Ok(producers) => {
                    response.active_producers = producers.iter().map(describe).collect();
                }
                Err(code) => response.error_code = code,
            }
            response
        });
        TopicResponse { partitions: partitions.collect(), name: requested.name.clone() }
    });
    DescribeProducersResponse { throttle_time_ms: 0, topics: topics.collect() }
}

fn describe(producer: &ProducerEntry) -> ProducerState {
    ProducerState {
        producer_id: producer.producer_id,
        producer_epoch: i32::from(producer.producer_epoch),
        last_sequence: producer.last_batch().map_or(-1, |batch| batch.last_sequence),
        last_timestamp: producer.last_timestamp,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.txn_first_offset.unwrap_or(-1),
    }
}
