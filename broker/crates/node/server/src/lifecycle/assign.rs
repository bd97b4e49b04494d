//! Reports to the controller which log directories hold this broker's replicas (KIP-858).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use barnabas_partitions::{Assignment, PartitionKey};
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, RequestDirectoryData,
    RequestPartitionData, RequestTopicData,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::watch;

use crate::node::Node;

/// Replicas that are assigned within this time are sent in one request.
const LINGER: Duration = Duration::from_millis(5);
/// Initial retry backoff, doubled after each failure.
const RETRY_MIN: Duration = Duration::from_millis(100);
/// Maximum retry backoff (Kafka: 10 s).
const RETRY_MAX: Duration = Duration::from_secs(10);

type Batch = BTreeMap<PartitionKey, Assignment>;

/// Sends assignments, one request at a time, for as long as metadata is applied.
pub(super) async fn send(node: Arc<Node>, epoch: Arc<AtomicI64>, applied: watch::Receiver<i64>) {
    tokio::select! {
        biased;
        () = send_while(&node, &epoch, || true) => {}
        () = ended(applied) => {}
    }
}

/// Reports replicas found lost at startup. Call this before requesting unfencing, or the controller
/// could elect them.
pub(super) async fn report_lost(node: &Node, epoch: &AtomicI64) {
    send_while(node, epoch, || node.replicas.partitions.assignments.has_lost()).await;
}

async fn ended(mut applied: watch::Receiver<i64>) {
    while applied.changed().await.is_ok() {}
}

async fn send_while(node: &Node, epoch: &AtomicI64, is_needed: impl Fn() -> bool) {
    let assignments = &node.replicas.partitions.assignments;
    let mut pause = RETRY_MIN;
    while is_needed() {
        let first = assignments.take().await;
        assignments.requeue(first);
        tokio::time::sleep(LINGER).await;
        let batch = assignments.take().await;
        let broker_id = node.cluster.identity.node_id;
        let request = request(broker_id, epoch.load(Ordering::Acquire), &batch);
        let result = node.cluster.controller.call(request).await;
        let to_retry = match result {
            Ok(response) if response.error_code == ErrorCode::NONE => {
                handle_response(batch, response)
            }
            Ok(response) => {
                tracing::warn!(code = ?response.error_code, "failed to assign log directories");
                batch
            }
            Err(_) => batch,
        };
        if to_retry.is_empty() {
            pause = RETRY_MIN;
            continue;
        }
        assignments.requeue(to_retry);
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(RETRY_MAX);
    }
}

/// Completes the successful assignments and returns those to retry.
fn handle_response(mut batch: Batch, response: AssignReplicasToDirsResponse) -> Batch {
    for topic in response.directories.into_iter().flat_map(|directory| directory.topics) {
        for partition in topic.partitions {
            let key = PartitionKey { topic: topic.topic_id, partition: partition.partition_index };
            match partition.error_code {
                ErrorCode::NONE => {
                    if let Some(assignment) = batch.remove(&key) {
                        assignment.acknowledge();
                    }
                }
                // The partition has since been deleted or reassigned.
                ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::NOT_LEADER_OR_FOLLOWER => {
                    batch.remove(&key);
                }
                code => {
                    tracing::warn!(partition = %key, ?code, "failed to assign a log directory");
                }
            }
        }
    }
    batch
}

fn request(broker_id: i32, broker_epoch: i64, batch: &Batch) -> AssignReplicasToDirsRequest {
    let mut dirs: BTreeMap<Uuid, BTreeMap<Uuid, Vec<RequestPartitionData>>> = BTreeMap::new();
    for (key, assignment) in batch {
        let topics = dirs.entry(assignment.directory).or_default();
        let partition = RequestPartitionData { partition_index: key.partition };
        topics.entry(key.topic).or_default().push(partition);
    }
    let topics = |topics: BTreeMap<Uuid, Vec<RequestPartitionData>>| {
        let topic_data = |(topic_id, partitions)| RequestTopicData { topic_id, partitions };
        topics.into_iter().map(topic_data).collect()
    };
    let directories = dirs.into_iter();
    let directories =
        directories.map(|(id, by_topic)| RequestDirectoryData { id, topics: topics(by_topic) });
    AssignReplicasToDirsRequest { broker_id, broker_epoch, directories: directories.collect() }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::assign_replicas_to_dirs::{
        ResponseDirectoryData, ResponsePartitionData, ResponseTopicData,
    };

    use super::*;
    use barnabas_partitions::Assignments;

    const A: Uuid = Uuid([5; 16]);
    const B: Uuid = Uuid([6; 16]);

    fn key(topic: u8, partition: i32) -> PartitionKey {
        PartitionKey { topic: Uuid([topic; 16]), partition }
    }

    async fn batch() -> Batch {
        let assignments = Assignments::default();
        for (key, dir) in [(key(1, 0), A), (key(1, 1), B), (key(1, 2), A), (key(2, 0), A)] {
            assignments.enqueue(key, dir);
        }
        assignments.take().await
    }

    #[tokio::test]
    async fn groups_request_by_directory_and_topic() {
        let request = request(3, 9, &batch().await);
        assert_eq!((request.broker_id, request.broker_epoch), (3, 9));
        let shape: Vec<_> = request
            .directories
            .iter()
            .map(|dir| (dir.id, dir.topics.iter().map(|t| t.partitions.len()).collect()))
            .collect();
        assert_eq!(shape, [(A, vec![2, 1]), (B, vec![1])]);
    }

    #[tokio::test]
    async fn retries_only_retriable_errors() {
        let result =
            |partition_index, error_code| ResponsePartitionData { partition_index, error_code };
        let topics = vec![ResponseTopicData {
            topic_id: Uuid([1; 16]),
            partitions: vec![
                result(0, ErrorCode::NONE),
                result(1, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                result(2, ErrorCode::UNKNOWN_SERVER_ERROR),
            ],
        }];
        let response = AssignReplicasToDirsResponse {
            directories: vec![ResponseDirectoryData { id: A, topics }],
            ..AssignReplicasToDirsResponse::default()
        };
        let to_retry = handle_response(batch().await, response);
        assert_eq!(to_retry.keys().copied().collect::<Vec<_>>(), [key(1, 2), key(2, 0)]);
    }
}
