//! Builds a lane's fetch requests: those of a `read_uncommitted` consumer.

use barnabas_link_core::copy::partition_max_bytes;
use barnabas_partitions::PartitionKey;
use barnabas_replication::{FetchPosition, FetcherRequest};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};
use barnabas_wire::{Uuid, VersionRange};

use super::Lane;

/// The versions that have `last_fetched_epoch`.
const VERSIONS: VersionRange = VersionRange { min: 12, max: 18 };
/// The only one of them that has topic names instead of ids.
const BY_NAME: VersionRange = VersionRange { min: 12, max: 12 };
/// Of a fetch below the copy's end, only the first batch is used.
const COMPARISON_MAX_BYTES: i32 = 64 << 10;

impl Lane {
    pub(super) fn request(
        &self,
        mut planned: FetcherRequest<PartitionKey>,
    ) -> (VersionRange, FetchRequest) {
        if planned.session_epoch == 0 {
            // Only the first partition with records gets an oversized or, from Kafka, a tiered
            // batch. Without a session the source does not rotate, so each takes a turn here.
            let served = planned.partitions.partition_point(|it| Some(it.0) <= self.first_served);
            planned.partitions.rotate_left(served);
        }
        let topics = planned.partitions.chunk_by(|a, b| a.0.topic == b.0.topic).filter_map(|run| {
            let (topic, topic_id) = self.source_topic(&run.first()?.0)?;
            let partitions = run.iter().map(|it| self.fetch_partition(it.0, it.1)).collect();
            Some(FetchTopic { topic, topic_id, partitions })
        });
        let forgotten = planned.forgotten.chunk_by(|a, b| a.topic == b.topic).filter_map(|run| {
            let (topic, topic_id) = self.source_topic(run.first()?)?;
            let partitions = run.iter().map(|key| key.partition).collect();
            Some(ForgottenTopic { topic, topic_id, partitions })
        });
        let request = FetchRequest {
            max_wait_ms: self.max_wait_ms() as i32,
            min_bytes: 1,
            max_bytes: self.max_bytes,
            session_id: planned.session_id,
            session_epoch: planned.session_epoch,
            topics: topics.collect(),
            forgotten_topics_data: forgotten.collect(),
            ..FetchRequest::default()
        };
        (if self.by_id.contains_key(&Uuid::ZERO) { BY_NAME } else { VERSIONS }, request)
    }

    fn source_topic(&self, key: &PartitionKey) -> Option<(String, Uuid)> {
        let led = &self.partitions.get(key)?.route.led;
        Some((led.name.to_string(), led.topic.source_topic_id))
    }

    fn fetch_partition(&self, key: PartitionKey, position: FetchPosition) -> FetchPartition {
        let replica = self.state.context.partitions.get(&key);
        let compares = replica.is_some_and(|it| position.offset < it.log.end_offset());
        let share = partition_max_bytes(self.max_bytes, self.partitions.len());
        FetchPartition {
            partition: key.partition,
            current_leader_epoch: position.leader_epoch.0,
            fetch_offset: position.offset,
            last_fetched_epoch: position.last_epoch.0,
            partition_max_bytes: if compares { COMPARISON_MAX_BYTES } else { share },
            ..FetchPartition::default()
        }
    }
}
