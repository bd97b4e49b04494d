//! Decided transactions: their markers go to the leaders of the partitions
//! (`TransactionMarkerChannelManager`).
//!
//! Shards and leaders do not wait for each other. A leader that does not answer holds up the
//! transactions with records there, and a partition that does not take a marker those with records
//! in it. No others wait.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_runtime::machine;
use barnabas_transactions::{Coordinator, Marker, TopicPartition};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::errands::{Endings, Errand};
use super::{TransactionCoordinator, TransactionShard};

/// Pause before markers that could not be written are tried again.
const RETRY: Duration = Duration::from_secs(1);

/// Where the markers of decided transactions have to go.
#[derive(Debug, Default)]
struct Destinations {
    by_leader: BTreeMap<i32, Vec<Marker>>,
    /// Partitions that were deleted need no marker.
    deleted: Endings,
    /// Whether a partition has no leader at the moment.
    is_waiting: bool,
}

impl TransactionCoordinator {
    /// Has the missing markers of decided transactions written, and completes the transactions that
    /// have them all. Does not wait for that.
    ///
    /// Only shards that have changed are looked at. Those that cannot finish would otherwise have
    /// each other looked at without a pause, and be looked at for each change of a busy one.
    pub(super) fn end_decided(self: &Arc<Self>, image: &Arc<Image>, changed: &BTreeSet<i32>) {
        let shards = self.shards.all().into_iter();
        for shard in shards.filter(|shard| changed.contains(&shard.partition())) {
            let has_decided = shard.inspect(Coordinator::has_decided) == Some(true);
            if has_decided && self.errands.begin(Errand::Look { shard: shard.partition() }) {
                machine::spawn(Arc::clone(self).end_decided_of(shard, Arc::clone(image)));
            }
        }
    }

    async fn end_decided_of(self: Arc<Self>, shard: Arc<TransactionShard>, image: Arc<Image>) {
        // The answer comes when the decisions are committed. It is a refusal while the shard could
        // not take note of markers: they would be written again and again.
        let decided = shard.change(|core, _, _| {
            self.errands.looked(shard.partition());
            core.decided()
        });
        let decided = decided.await;
        // A loading shard needs no retry: it counts as changed when it has loaded.
        let mut is_due = decided == Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        let markers = decided.unwrap_or_default();
        let Destinations { by_leader, deleted, is_waiting } =
            destinations(&image, &markers, |ending| self.errands.is_put_aside(ending));
        let wait = Errand::Wait { shard: shard.partition() };
        if is_waiting && self.errands.begin(wait) {
            let coordinator = Arc::clone(&self);
            machine::spawn(async move { coordinator.finish(wait, true).await });
        }
        for (leader, markers) in by_leader {
            if self.errands.begin_write(shard.partition(), leader) {
                let (shard, image) = (Arc::clone(&shard), Arc::clone(&image));
                machine::spawn(Arc::clone(&self).write_at(leader, markers, shard, image));
            }
        }
        let needs_none = |marker: &Marker| marker.partitions.is_empty();
        if !deleted.is_empty() || markers.iter().any(needs_none) {
            is_due |= !self.note(&shard, None, markers, &deleted).await;
        }
        self.finish(Errand::Look { shard: shard.partition() }, is_due).await;
    }

    /// Has markers written by the leader of their partitions.
    async fn write_at(
        self: Arc<Self>,
        leader: i32,
        markers: Vec<Marker>,
        shard: Arc<TransactionShard>,
        image: Arc<Image>,
    ) {
        let request = request(&markers, shard.leader_epoch());
        let response = if leader == self.leaders.node_id {
            Some(self.write_markers(&image, request).await)
        } else {
            self.leaders.ask(&image, leader, request).await
        };
        let has_answered = response.is_some();
        let done = response.map(written).unwrap_or_default();
        let refused = if has_answered { missing(&markers, &done) } else { Endings::new() };
        let refused = self.errands.put_aside(refused);
        let is_noted = self.note(&shard, Some(leader), markers, &done).await;
        let errand = Errand::Write { shard: shard.partition(), leader };
        self.finish(errand, !has_answered || !is_noted).await;
        if !refused.is_empty() {
            tokio::time::sleep(RETRY).await;
            self.errands.retry(&refused);
            self.shards.look_again(shard.partition());
        }
    }

    /// Notes in the shard which partitions have their markers from a leader, or need none. Returns
    /// whether it could take note.
    async fn note(
        &self,
        shard: &Arc<TransactionShard>,
        leader: Option<i32>,
        markers: Vec<Marker>,
        done: &Endings,
    ) -> bool {
        let written = markers.into_iter().map(|mut marker| {
            let producer_id = marker.producer_id;
            marker.partitions.retain(|partition| done.contains(&(producer_id, partition.clone())));
            marker
        });
        let written: Vec<Marker> = written.collect();
        let noted = shard.change(|core, now_ms, records| {
            if let Some(leader) = leader {
                self.errands.noted(shard.partition(), leader);
            }
            for marker in &written {
                if core.marked(marker, now_ms, records) {
                    self.completions.complete(&marker.transactional_id);
                }
            }
        });
        noted.await != Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)
    }

    /// Ends an errand, and has it repeated after a pause if something is left to do.
    async fn finish(&self, errand: Errand, is_due: bool) {
        if is_due {
            tokio::time::sleep(RETRY).await;
        }
        if self.errands.end(errand) || is_due {
            let (Errand::Look { shard } | Errand::Write { shard, .. } | Errand::Wait { shard }) =
                errand;
            self.shards.look_again(shard);
        }
    }
}

fn destinations(
    image: &Image,
    markers: &[Marker],
    is_put_aside: impl Fn(&(i64, TopicPartition)) -> bool,
) -> Destinations {
    let mut found = Destinations::default();
    for marker in markers {
        let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        let endings = marker.partitions.iter();
        let endings = endings.map(|partition| (marker.producer_id, partition.clone()));
        for ending in endings.filter(|ending| !is_put_aside(ending)) {
            let topic = image.topics.by_name(&ending.1.topic);
            match topic.and_then(|topic| topic.partition(ending.1.partition)) {
                Some(known) if known.leader < 0 => found.is_waiting = true,
                Some(known) => by_leader.entry(known.leader).or_default().push(ending.1),
                None => drop(found.deleted.insert(ending)),
            }
        }
        for (leader, partitions) in by_leader {
            let marker = Marker { partitions, ..marker.clone() };
            found.by_leader.entry(leader).or_default().push(marker);
        }
    }
    found
}

fn request(markers: &[Marker], coordinator_epoch: i32) -> WriteTxnMarkersRequest {
    let markers = markers.iter().map(|marker| {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for TopicPartition { topic, partition } in &marker.partitions {
            topics.entry(topic).or_default().push(*partition);
        }
        let topics = topics.into_iter().map(|(name, partition_indexes)| {
            let name = name.to_owned();
            WritableTxnMarkerTopic { name, partition_indexes }
        });
        WritableTxnMarker {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
            transaction_result: marker.is_committed,
            topics: topics.collect(),
            coordinator_epoch,
            transaction_version: i8::try_from(marker.transaction_version).unwrap_or(i8::MAX),
        }
    });
    WriteTxnMarkersRequest { markers: markers.collect() }
}

/// The partitions of markers that do not have them.
fn missing(markers: &[Marker], done: &Endings) -> Endings {
    let all = markers.iter().flat_map(|marker| {
        let of_producer = move |partition: &TopicPartition| (marker.producer_id, partition.clone());
        marker.partitions.iter().map(of_producer)
    });
    all.filter(|ending| !done.contains(ending)).collect()
}

/// The partitions of a response that have the marker.
fn written(response: WriteTxnMarkersResponse) -> Endings {
    let mut done = Endings::new();
    for marker in response.markers {
        for topic in marker.topics {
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
    // With a later epoch, the producer has ended the transaction there in another way.
    [ErrorCode::NONE, ErrorCode::INVALID_PRODUCER_EPOCH].contains(&error_code)
}
