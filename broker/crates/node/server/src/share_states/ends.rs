//! Queries leaders for the start and end offsets of their logs (`NetworkPartitionMetadataClient`).

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_groups::Partitions;
use barnabas_metadata::Image;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use futures::future::join_all;

use super::Results;
use crate::node::Node;

/// The request timeout, unless `request.timeout.ms` is set.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The timestamp that selects the latest offset.
const LATEST: i64 = -1;
/// The timestamp that selects the log start offset.
const EARLIEST: i64 = -2;
/// The replica id of consumers.
const CONSUMER: i32 = -1;

/// Returns the end offset or an error for each partition.
pub(crate) async fn ends(node: &Node, partitions: &Partitions) -> Results<i64> {
    offsets_at(node, partitions, LATEST).await
}

/// Returns the log start offset or an error for each partition.
pub(crate) async fn starts(node: &Node, partitions: &Partitions) -> Results<i64> {
    offsets_at(node, partitions, EARLIEST).await
}

async fn offsets_at(node: &Node, partitions: &Partitions, timestamp: i64) -> Results<i64> {
    let image = node.cluster.image.load_full();
    let mut results = Results::new();
    let mut by_leader = BTreeMap::<i32, Vec<ListOffsetsTopic>>::new();
    for (id, partition_ids) in partitions {
        let Some(topic) = image.topics.by_id(*id) else { continue };
        let mut partitions_by_leader = BTreeMap::<i32, Vec<ListOffsetsPartition>>::new();
        for partition_id in partition_ids {
            results.insert((*id, *partition_id), Err(ErrorCode::LEADER_NOT_AVAILABLE));
            if let Some(partition) = topic.partition(*partition_id) {
                partitions_by_leader.entry(partition.leader).or_default().push(
                    ListOffsetsPartition {
                        partition_index: *partition_id,
                        current_leader_epoch: -1,
                        timestamp,
                    },
                );
            }
        }
        for (leader, partitions) in partitions_by_leader {
            let name = topic.name.to_string();
            by_leader.entry(leader).or_default().push(ListOffsetsTopic { name, partitions });
        }
    }
    let requests = by_leader.into_iter().map(|(leader, topics)| {
        let request =
            ListOffsetsRequest { replica_id: CONSUMER, topics, ..ListOffsetsRequest::default() };
        list_offsets(node, &image, leader, request)
    });
    for topic in join_all(requests).await.into_iter().flatten().flat_map(|it| it.topics) {
        let Some(topic_image) = image.topics.by_name(&topic.name) else { continue };
        for found in topic.partitions {
            let end = match found.error_code {
                ErrorCode::NONE => Ok(found.offset),
                error => Err(error),
            };
            results.insert((topic_image.id, found.partition_index), end);
        }
    }
    results
}

/// Returns `None` if the leader does not respond.
async fn list_offsets(
    node: &Node,
    image: &Image,
    leader: i32,
    request: ListOffsetsRequest,
) -> Option<ListOffsetsResponse> {
    let endpoint = node.replicas.replication.endpoint(image.cluster.broker(leader)?)?;
    let to = PeerAddress { id: leader, host: endpoint.host.clone(), port: endpoint.port };
    let response = node
        .cluster
        .peers
        .call(&to, request, node.cluster.peers.request_timeout_or(RESPONSE_TIMEOUT))
        .await;
    response
        .inspect_err(|error| {
            tracing::debug!(broker = leader, %error, "failed to list a leader's offsets");
        })
        .ok()
}
