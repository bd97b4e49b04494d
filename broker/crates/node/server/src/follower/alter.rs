//! Sends this broker's ISR changes to the controller.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_partitions::{ImageBrokers, PartitionKey};
use barnabas_replication::{
    AlterPartition, AlterPartitionOutcome, AlteredPartition, LeaderEpoch, NodeId, PartitionEpoch,
    RecoveryState,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, BrokerState, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};

use crate::node::Node;

/// Initial retry backoff, doubled after each failure.
const RETRY_MIN: Duration = Duration::from_millis(20);
/// Maximum retry backoff.
const RETRY_MAX: Duration = Duration::from_secs(1);

type Batch = BTreeMap<PartitionKey, AlterPartition>;

/// Sends changes, one request at a time, for as long as the broker runs.
pub(super) async fn send(node: &Node) {
    let mut pause = RETRY_MIN;
    loop {
        let batch = node.replicas.partitions.isr_changes.next().await;
        let broker_epoch = *node.cluster.broker_epoch.borrow();
        let request = request(node.cluster.identity.node_id, broker_epoch, &batch);
        let results = match node.cluster.controller.call(request).await {
            Ok(response) if response.error_code == ErrorCode::NONE => {
                let topics = response.topics.into_iter();
                let results = topics.flat_map(|topic| {
                    let id = topic.topic_id;
                    topic.partitions.into_iter().map(move |data| {
                        let key = PartitionKey { topic: id, partition: data.partition_index };
                        (key, partition_result(&data))
                    })
                });
                results.collect()
            }
            Ok(response) => {
                tracing::warn!(code = ?response.error_code, "ISR change rejected");
                BTreeMap::new()
            }
            Err(_) => BTreeMap::new(),
        };
        let should_retry = report(node, &batch, results);
        if should_retry {
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(RETRY_MAX);
        } else {
            pause = RETRY_MIN;
        }
    }
}

/// Passes the results to the partitions and returns whether any must retry.
fn report(
    node: &Node,
    batch: &Batch,
    mut results: BTreeMap<PartitionKey, AlterPartitionOutcome>,
) -> bool {
    let image = node.cluster.image.load_full();
    let brokers = ImageBrokers(&image);
    let mut should_retry = false;
    for (key, sent) in batch {
        let Some(replica) = node.replicas.partitions.get(key) else { continue };
        let result = results.remove(key).unwrap_or(AlterPartitionOutcome::Retry);
        should_retry |= result == AlterPartitionOutcome::Retry;
        let failed = !matches!(result, AlterPartitionOutcome::Committed(_));
        if failed {
            tracing::debug!(partition = %key, ?result, "failed to change the ISR");
            node.monitoring.metrics.replicas.failed_isr_updates.inc();
        }
        node.replicas.partitions.on_alter_response(&replica, sent, result, &brokers);
    }
    should_retry
}

fn request(broker_id: i32, broker_epoch: i64, batch: &Batch) -> AlterPartitionRequest {
    let mut topics: Vec<RequestTopicData> = Vec::new();
    for (key, change) in batch {
        if topics.last().is_none_or(|topic| topic.topic_id != key.topic) {
            topics.push(RequestTopicData { topic_id: key.topic, partitions: Vec::new() });
        }
        let new_isr = change
            .new_isr
            .iter()
            .map(|(node, epoch)| BrokerState { broker_id: node.0, broker_epoch: epoch.0 });
        if let Some(topic) = topics.last_mut() {
            topic.partitions.push(RequestPartitionData {
                partition_index: key.partition,
                leader_epoch: change.leader_epoch.0,
                new_isr: Vec::new(),
                new_isr_with_epochs: new_isr.collect(),
                leader_recovery_state: i8::from(change.recovery_state == RecoveryState::Recovering),
                partition_epoch: change.partition_epoch.0,
            });
        }
    }
    AlterPartitionRequest { broker_id, broker_epoch, topics }
}

fn partition_result(data: &ResponsePartitionData) -> AlterPartitionOutcome {
    match data.error_code {
        ErrorCode::NONE => AlterPartitionOutcome::Committed(AlteredPartition {
            leader_epoch: LeaderEpoch(data.leader_epoch),
            partition_epoch: PartitionEpoch(data.partition_epoch),
            isr: data.isr.iter().copied().map(NodeId).collect(),
            recovery_state: match data.leader_recovery_state {
                0 => RecoveryState::Recovered,
                _ => RecoveryState::Recovering,
            },
        }),
        ErrorCode::INELIGIBLE_REPLICA | ErrorCode::OPERATION_NOT_ATTEMPTED => {
            AlterPartitionOutcome::Rejected
        }
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID
        | ErrorCode::FENCED_LEADER_EPOCH
        | ErrorCode::INVALID_UPDATE_VERSION
        | ErrorCode::INVALID_REQUEST
        | ErrorCode::NEW_LEADER_ELECTED => AlterPartitionOutcome::AwaitMetadata,
        _ => AlterPartitionOutcome::Retry,
    }
}
