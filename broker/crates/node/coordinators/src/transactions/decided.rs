//! Sends the markers of decided transactions to the leaders of their partitions
//! (`TransactionMarkerChannelManager`).
//!
//! Each producer has at most one marker in flight per partition. Nothing else waits: a leader that
//! does not respond, or a partition that rejects a marker, delays only the transactions that have
//! records there or share the request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_runtime::machine;
use barnabas_transactions::{Coordinator, Marker, TopicPartition, TransactionVersion};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_txn_markers::{
    MarkerTarget, WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};

use super::in_flight::{Destination, Route};
use super::linked::is_copy;
use super::{Images, TransactionCoordinator, TransactionShard};
use crate::brokers::NoResponse;

/// Backoff before markers that could not be written are retried.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// Pairs of producer id and partition.
type ProducerPartitions = BTreeSet<(i64, TopicPartition)>;

/// The result of a WriteTxnMarkers request.
pub(super) type MarkerResult = Result<WriteTxnMarkersResponse, NoResponse>;

/// Claimed markers that go to one destination.
struct Delivery {
    shard: Arc<TransactionShard>,
    route: Route,
    markers: Vec<Marker>,
    /// The metadata by which the markers were routed.
    image: Arc<Image>,
}

impl TransactionCoordinator {
    /// Starts to send the missing markers of the shards that have changed.
    pub(super) fn send_pending_markers(self: &Arc<Self>, images: &Images, changed: &BTreeSet<i32>) {
        let shards = self.shards.all().into_iter();
        for shard in shards.filter(|shard| changed.contains(&shard.partition())) {
            let has_decided = shard.inspect(Coordinator::has_decided) == Some(true);
            if has_decided && self.in_flight.begin_scan(shard.partition()) {
                machine::spawn(Arc::clone(self).scan(shard, Arc::clone(images)));
            }
        }
    }

    async fn scan(self: Arc<Self>, shard: Arc<TransactionShard>, images: Images) {
        let mut deliveries = Vec::new();
        // Returns when the decisions are committed. Fails while the shard could not record a
        // completion, so that markers are not written again and again.
        let scanned = shard.write(|core, _, _| {
            // A partition is added to a transaction only if it is in the coordinator's metadata. So
            // a partition missing from an image read after the decision was deleted.
            let image = images();
            for (destination, markers) in destinations(&image, core.decided()) {
                let route = Route { shard: shard.partition(), destination };
                let markers = self.in_flight.claim(route, markers);
                if !markers.is_empty() {
                    let (shard, image) = (Arc::clone(&shard), Arc::clone(&image));
                    deliveries.push(Delivery { shard, route, markers, image });
                }
            }
        });
        let scanned = scanned.await;
        for delivery in deliveries {
            if scanned.is_ok() {
                machine::spawn(Arc::clone(&self).deliver(delivery, Arc::clone(&images)));
            } else {
                self.in_flight.finish(delivery.route, &delivery.markers);
            }
        }
        // A loading shard needs no retry: it is marked as changed once loaded.
        let is_due = scanned == Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        if is_due {
            self.warn_of_shard(&shard);
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
        if self.in_flight.end_scan(shard.partition()) || is_due {
            self.shards.mark_changed(shard.partition());
        }
    }

    /// Sends markers, records those that were written, and releases the others for a retry.
    async fn deliver(self: Arc<Self>, delivery: Delivery, images: Images) {
        let Delivery { shard, route, markers, .. } = &delivery;
        let mut needs_backoff = true;
        let (done, mut rest) = match route.destination {
            Destination::Nowhere => (markers.clone(), Vec::new()),
            Destination::Offline => {
                self.warn_of_markers(route.destination, markers, &Err(NoResponse::NoLeader));
                (Vec::new(), markers.clone())
            }
            Destination::Leader(leader) => {
                let ends_early = !is_seeded(Bug::CreditLateMarkers);
                let response = tokio::select! {
                    biased;
                    response = self.send(leader, &delivery) => response,
                    () = self.wait_until_fenced(leader, &delivery.image, &*images),
                        if ends_early =>
                    {
                        needs_backoff = false;
                        Err(NoResponse::Fenced)
                    }
                };
                let ended = response.as_ref().map_or_default(written_partitions);
                let (done, rest) = split(markers, &ended);
                self.warn_of_markers(route.destination, &rest, &response);
                (done, rest)
            }
        };
        if !done.is_empty() && !self.record(shard, &done).await {
            rest.extend(done);
        }
        if needs_backoff && !rest.is_empty() {
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
        self.in_flight.finish(*route, &rest);
        self.shards.mark_changed(route.shard);
    }

    async fn send(&self, leader: i32, delivery: &Delivery) -> MarkerResult {
        let sequence = self.next_sequence.fetch_add(1, Ordering::Relaxed);
        let request = request(delivery, sequence);
        if leader == self.coordinators.node_id {
            return Ok(self.write_markers(&delivery.image, request).await);
        }
        let channel = self.channels.take(leader, sequence);
        channel.brokers.try_send(&delivery.image, leader, request).await
    }

    /// Records written markers and releases their claims. Returns false, keeping the claims, if the
    /// shard is not writable.
    async fn record(&self, shard: &Arc<TransactionShard>, done: &[Marker]) -> bool {
        let mut is_recorded = false;
        let recorded = shard.write(|core, now_ms, records| {
            for marker in done {
                if core.marker_written(marker, now_ms, records) {
                    self.completions.complete(&marker.transactional_id);
                }
            }
            self.in_flight.release(done);
            is_recorded = true;
        });
        // If the completion is lost, the shard that loads next finds the decision again.
        let _ = recorded.await;
        is_recorded
    }
}

fn destinations(image: &Image, markers: Vec<Marker>) -> BTreeMap<Destination, Vec<Marker>> {
    let mut by_destination: BTreeMap<Destination, Vec<Marker>> = BTreeMap::new();
    for mut marker in markers {
        let mut routed: BTreeMap<Destination, Vec<TopicPartition>> = BTreeMap::new();
        for partition in std::mem::take(&mut marker.partitions) {
            let topic = image.topics.by_name(&partition.topic);
            let topic = topic.filter(|_| !is_copy(image, &partition.topic));
            let destination = match topic.and_then(|topic| topic.partition(partition.partition)) {
                Some(state) if state.leader < 0 => Destination::Offline,
                Some(state) => Destination::Leader(state.leader),
                None => Destination::Nowhere,
            };
            routed.entry(destination).or_default().push(partition);
        }
        if routed.is_empty() {
            routed.insert(Destination::Nowhere, Vec::new());
        }
        for (destination, partitions) in routed {
            by_destination
                .entry(destination)
                .or_default()
                .push(Marker { partitions, ..marker.clone() });
        }
    }
    by_destination
}

fn request(delivery: &Delivery, sequence: i64) -> WriteTxnMarkersRequest {
    let markers = delivery.markers.iter().map(|marker| {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for TopicPartition { topic, partition } in &marker.partitions {
            topics.entry(topic).or_default().push(*partition);
        }
        let topics = topics.into_iter().map(|(name, partition_indexes)| {
            let name = name.to_owned();
            WritableTxnMarkerTopic { name, partition_indexes }
        });
        let plain = WritableTxnMarker {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
            transaction_result: marker.is_committed,
            topics: topics.collect(),
            coordinator_epoch: delivery.shard.leader_epoch(),
            transaction_version: i8::try_from(marker.transaction_version).unwrap_or(i8::MAX),
            ..WritableTxnMarker::default()
        };
        // With an epoch per transaction, the producer epoch already fences a late marker.
        let bumps_epoch = marker.transaction_version >= TransactionVersion::V2.level();
        if bumps_epoch || is_seeded(Bug::CreditLateMarkers) {
            return plain;
        }
        WritableTxnMarker { sequence, targets: targets(&delivery.image, marker), ..plain }
    });
    WriteTxnMarkersRequest { markers: markers.collect() }
}

fn targets(image: &Image, marker: &Marker) -> Vec<MarkerTarget> {
    let targets = marker.partitions.iter().filter_map(|TopicPartition { topic, partition }| {
        let topic = image.topics.by_name(topic)?;
        let leader_epoch = topic.partition(*partition)?.leader_epoch;
        Some(MarkerTarget { topic_id: topic.id, partition_index: *partition, leader_epoch })
    });
    targets.collect()
}

/// Splits markers into those for the partitions in `done`, and the rest.
fn split(markers: &[Marker], done: &ProducerPartitions) -> (Vec<Marker>, Vec<Marker>) {
    let select = |is_done: bool| {
        let selected = markers.iter().cloned().filter_map(|mut marker| {
            let producer_id = marker.producer_id;
            marker.partitions.retain(|it| done.contains(&(producer_id, it.clone())) == is_done);
            (!marker.partitions.is_empty()).then_some(marker)
        });
        selected.collect()
    };
    (select(true), select(false))
}

/// The partitions of a response that have the marker.
fn written_partitions(response: &WriteTxnMarkersResponse) -> ProducerPartitions {
    let mut done = ProducerPartitions::new();
    for marker in &response.markers {
        for topic in &marker.topics {
            let has_ended = topic.partitions.iter().filter(|result| has_ended(result.error_code));
            done.extend(has_ended.map(|result| {
                let (topic, partition) = (topic.name.clone(), result.partition_index);
                (marker.producer_id, TopicPartition { topic, partition })
            }));
        }
    }
    done
}

fn has_ended(error_code: ErrorCode) -> bool {
    // A newer producer epoch means that the transaction has already ended in that partition.
    [ErrorCode::NONE, ErrorCode::INVALID_PRODUCER_EPOCH].contains(&error_code)
}
