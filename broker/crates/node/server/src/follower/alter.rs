//! Sends the controller what leaders of this broker want changed in their ISRs.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_partitions::{ImageBrokers, PartitionKey};
use barnabas_replication::{
    AlterPartition, AlterPartitionAnswer, AlteredPartition, LeaderEpoch, NodeId, PartitionEpoch,
    RecoveryState,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, BrokerState, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};

use crate::node::Node;

/// The first pause after an attempt that has to be repeated; doubled each time.
const RETRY_MIN: Duration = Duration::from_millis(20);
/// The longest pause.
const RETRY_MAX: Duration = Duration::from_secs(1);

type Batch = BTreeMap<PartitionKey, AlterPartition>;

/// Sends changes, one request at a time, for as long as the broker runs.
pub(super) async fn send(node: &Node) {
    let mut pause = RETRY_MIN;
    loop {
        let batch = node.replicas.partitions.isr_changes.next().await;
        let broker_epoch = *node.cluster.broker_epoch.borrow();
        let request = request(node.cluster.identity.node_id, broker_epoch, &batch);
        let answers = match node.cluster.controller.ask(request).await {
            Ok(response) if response.error_code == ErrorCode::NONE => {
                let topics = response.topics.into_iter();
                let answers = topics.flat_map(|topic| {
                    let id = topic.topic_id;
                    topic.partitions.into_iter().map(move |data| {
                        let key = PartitionKey { topic: id, partition: data.partition_index };
                        (key, answer(&data))
                    })
                });
                answers.collect()
            }
            Ok(response) => {
                tracing::warn!(code = ?response.error_code, "a change of the ISR was refused");
                BTreeMap::new()
            }
            Err(_) => BTreeMap::new(),
        };
        let again = report(node, &batch, answers);
        if again {
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(RETRY_MAX);
        } else {
            pause = RETRY_MIN;
        }
    }
}

/// Passes the answers to the partitions; returns whether one of them has to retry.
fn report(
    node: &Node,
    batch: &Batch,
    mut answers: BTreeMap<PartitionKey, AlterPartitionAnswer>,
) -> bool {
    let image = node.cluster.image.load_full();
    let brokers = ImageBrokers(&image);
    let mut again = false;
    for (key, sent) in batch {
        let Some(replica) = node.replicas.partitions.get(key) else { continue };
        let answer = answers.remove(key).unwrap_or(AlterPartitionAnswer::Retry);
        again |= answer == AlterPartitionAnswer::Retry;
        let failed = !matches!(answer, AlterPartitionAnswer::Committed(_));
        if failed {
            tracing::debug!(partition = %key, ?answer, "a change of the ISR was not made");
            node.monitoring.metrics.replicas.failed_isr_updates.inc();
        }
        node.replicas.partitions.alter_answered(&replica, sent, answer, &brokers);
    }
    again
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

fn answer(data: &ResponsePartitionData) -> AlterPartitionAnswer {
    match data.error_code {
        ErrorCode::NONE => AlterPartitionAnswer::Committed(AlteredPartition {
            leader_epoch: LeaderEpoch(data.leader_epoch),
            partition_epoch: PartitionEpoch(data.partition_epoch),
            isr: data.isr.iter().copied().map(NodeId).collect(),
            recovery_state: match data.leader_recovery_state {
                0 => RecoveryState::Recovered,
                _ => RecoveryState::Recovering,
            },
        }),
        ErrorCode::INELIGIBLE_REPLICA | ErrorCode::OPERATION_NOT_ATTEMPTED => {
            AlterPartitionAnswer::Refused
        }
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID
        | ErrorCode::FENCED_LEADER_EPOCH
        | ErrorCode::INVALID_UPDATE_VERSION
        | ErrorCode::INVALID_REQUEST
        | ErrorCode::NEW_LEADER_ELECTED => AlterPartitionAnswer::AwaitMetadata,
        _ => AlterPartitionAnswer::Retry,
    }
}
