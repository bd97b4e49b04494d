//! Appends transaction markers to the partitions that this broker leads.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_partitions::{AppendSource, PartitionKey, Replica};
use barnabas_records::control::end_txn_batch;
use barnabas_records::{ControlType, EncodedBatch};
use barnabas_replication::{AckOutcome, LeaderEpoch, WaitingProduce};
use barnabas_storage::Origin;
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::TransactionCoordinator;
use super::sequences::Sequence;
use crate::OFFSETS_TOPIC;

/// The timeout for replicating a marker (`request.timeout.ms`).
const REPLICATION_MAX_MS: i64 = 20_000;
/// The first transaction version that bumps the epoch for every transaction (KIP-890).
const EPOCH_PER_TRANSACTION_SINCE: i8 = 2;

/// The contents of a marker to append.
#[derive(Clone, Copy, Debug)]
pub(super) struct MarkerSpec {
    pub(super) producer_id: i64,
    pub(super) producer_epoch: i16,
    pub(super) coordinator_epoch: i32,
    pub(super) is_committed: bool,
    /// The producer's transaction version.
    pub(super) transaction_version: i8,
}

/// The last marker appended to each partition, pending replication.
#[derive(Default)]
struct Unreplicated(BTreeMap<PartitionKey, (Arc<Replica>, WaitingProduce<PartitionKey>)>);

impl TransactionCoordinator {
    /// WriteTxnMarkers.
    pub async fn write_markers(
        &self,
        image: &Image,
        request: WriteTxnMarkersRequest,
    ) -> WriteTxnMarkersResponse {
        let mut unreplicated = Unreplicated::default();
        let results = request.markers.iter().map(|marker| {
            let targets = marker.targets.iter().map(|target| {
                let key =
                    PartitionKey { topic: target.topic_id, partition: target.partition_index };
                (key, LeaderEpoch(target.leader_epoch))
            });
            let targets = targets.collect();
            let topics = marker.topics.iter().map(|topic| {
                let partitions = topic.partition_indexes.iter().map(|index| {
                    let written = self.write_marker(
                        image,
                        marker,
                        &targets,
                        topic.name.as_str(),
                        *index,
                        &mut unreplicated,
                    );
                    WritableTxnMarkerPartitionResult {
                        partition_index: *index,
                        error_code: written.map_or_else(|error| error, |()| ErrorCode::NONE),
                    }
                });
                let partitions = partitions.collect();
                WritableTxnMarkerTopicResult { name: topic.name.clone(), partitions }
            });
            WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
        });
        let mut response = WriteTxnMarkersResponse { markers: results.collect() };
        let failures = self.wait_for_replication(unreplicated).await;
        if failures.is_empty() {
            return response;
        }
        for topic in response.markers.iter_mut().flat_map(|marker| &mut marker.topics) {
            let id = image.topics.by_name(&topic.name).map_or(Uuid::ZERO, |topic| topic.id);
            for result in &mut topic.partitions {
                let key = PartitionKey { topic: id, partition: result.partition_index };
                if let (ErrorCode::NONE, Some(error)) = (result.error_code, failures.get(&key)) {
                    result.error_code = *error;
                }
            }
        }
        response
    }

    fn write_marker(
        &self,
        image: &Image,
        marker: &WritableTxnMarker,
        targets: &BTreeMap<PartitionKey, LeaderEpoch>,
        topic: &str,
        partition: i32,
        unreplicated: &mut Unreplicated,
    ) -> Result<(), ErrorCode> {
        let metadata = image.topics.by_name(topic).and_then(|topic| topic.partition(partition));
        metadata.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let replica = self.partitions.by_name(image, topic, partition);
        let replica = replica.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let spec = MarkerSpec {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
            coordinator_epoch: marker.coordinator_epoch,
            is_committed: marker.transaction_result,
            transaction_version: marker.transaction_version,
        };
        let waiting = if marker.sequence < 0 || is_seeded(Bug::AcceptRepeatedMarkers) {
            self.append_marker_if(&replica, spec, &|| true)?
        } else {
            let target = targets.get(&replica.key).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
            // Require continuous leadership, or the retry may have gone to an interim leader.
            let has_led = || replica.inspect(|core| core.leads_since(*target));
            if !has_led() {
                return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            let (coordinator_epoch, number) = (marker.coordinator_epoch, marker.sequence);
            let key = (replica.key, marker.producer_id);
            let _admitted = self.sequences.admit(key, Sequence { coordinator_epoch, number })?;
            self.append_marker_if(&replica, spec, &has_led)?
        };
        unreplicated.0.insert(replica.key, (replica, waiting));
        Ok(())
    }

    /// Appends a marker if `condition` holds at append time. Returns the replication to wait for.
    pub(super) fn append_marker_if(
        &self,
        replica: &Replica,
        spec: MarkerSpec,
        condition: &dyn Fn() -> bool,
    ) -> Result<WaitingProduce<PartitionKey>, ErrorCode> {
        let leader_epoch = replica.leading_epoch().ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let clock = self.partitions.clock().as_ref();
        let has_next_epoch = spec.transaction_version >= EPOCH_PER_TRANSACTION_SINCE;
        let origin = if has_next_epoch { Origin::NextEpoch } else { Origin::Coordinator };
        let source = AppendSource { origin, acks_all: true, leader_epoch: Some(leader_epoch.0) };
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let MarkerSpec { producer_id, is_committed, .. } = spec;
        let marker = marker(spec, clock.wall_ms());
        let appended =
            replica.append_if(&[marker], source, condition, clock, &self.partitions.waiters);
        let info = appended.map_err(|cause| {
            let error = cause.to_string();
            tracing::warn!(topic, partition, producer_id, error, "failed to end a transaction");
            cause.code()
        })?;
        tracing::info!(topic, partition, producer_id, is_committed, "ended a transaction");
        let end_offset = info.log_end_offset;
        if topic == OFFSETS_TOPIC {
            self.groups.transaction_ended(&replica.key, producer_id, is_committed, end_offset);
        }
        Ok(WaitingProduce { partition: replica.key, leader_epoch, required_offset: end_offset })
    }

    /// Waits for the markers to replicate. Returns the partitions for which that was not confirmed.
    async fn wait_for_replication(
        &self,
        unreplicated: Unreplicated,
    ) -> BTreeMap<PartitionKey, ErrorCode> {
        let (replicas, waiting): (Vec<_>, Vec<_>) = unreplicated.0.into_values().unzip();
        if waiting.is_empty() || is_seeded(Bug::MarkWithoutReplicas) {
            return BTreeMap::new();
        }
        let deadline_ms = self.partitions.clock().monotonic_ms() + REPLICATION_MAX_MS;
        let outcomes = self.partitions.waiters.produce(waiting, deadline_ms, &replicas).await;
        let failed = outcomes.into_iter().filter_map(|(key, outcome)| {
            let error = match outcome {
                AckOutcome::Acknowledged => return None,
                AckOutcome::NotEnoughReplicas => ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
                AckOutcome::LeadershipLost => ErrorCode::NOT_LEADER_OR_FOLLOWER,
                AckOutcome::TimedOut => ErrorCode::REQUEST_TIMED_OUT,
            };
            Some((key, error))
        });
        failed.collect()
    }
}

fn marker(spec: MarkerSpec, now_ms: i64) -> EncodedBatch {
    let MarkerSpec { producer_id, producer_epoch, coordinator_epoch, is_committed, .. } = spec;
    let kind = if is_committed { ControlType::Commit } else { ControlType::Abort };
    end_txn_batch(kind, producer_id, producer_epoch, coordinator_epoch, now_ms)
}
