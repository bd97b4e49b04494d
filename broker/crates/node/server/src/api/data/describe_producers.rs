//! DescribeProducers: the producers that a partition remembers (KIP-664).

use barnabas_storage::ProducerEntry;
use barnabas_wire::api::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState,
    TopicResponse,
};

use super::lookup;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::questions::Named;
use crate::node::{ClusterState, ReplicaManager};

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: DescribeProducersRequest,
) -> DescribeProducersResponse {
    let image = cluster.image.load();
    let mut seen = Named::default();
    let topics = request.topics.into_iter().map(|mut asked| {
        seen.keep_new(&asked.name, &mut asked.partition_indexes);
        let partitions = asked.partition_indexes.iter().map(|index| {
            let named = (asked.name.as_str(), *index);
            let replica = lookup::replica(replicas, ctx, &image, Operation::Read, named);
            let producers = replica.and_then(|replica| {
                // Followers remember them, too, and may have others.
                replica.check_online().map_err(|fault| fault.code())?;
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
        TopicResponse { partitions: partitions.collect(), name: asked.name.clone() }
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
