//! A broker with one topic, and requests for that topic.

use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::PartitionChangeRecord;
use barnabas_net::Limits;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_server::node::{HttpApis, NodeParts};
use barnabas_wire::Uuid;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use bytes::Bytes;

use crate::support::{Broker, Builder, Client, parts, records};

pub(super) const TOPIC: &str = "topic";
pub(super) const TOPIC_ID: Uuid = Uuid([9; 16]);
const BROKER: i32 = 1;

/// Starts a broker that leads all partitions of [`TOPIC`].
pub(super) async fn start(partitions: i32, configs: &[(&str, &str)]) -> Broker {
    with_limits(Limits::default(), partitions, configs).await
}

pub(super) async fn with_limits(
    limits: Limits,
    partitions: i32,
    configs: &[(&str, &str)],
) -> Broker {
    let mut metadata = vec![records::broker(BROKER, "127.0.0.1", 9092).into()];
    metadata.extend(records::topic(TOPIC, TOPIC_ID, partitions, &[BROKER]));
    metadata.extend(records::configs(TOPIC, configs));
    let builder = Builder::new(NodeParts { limits, ..parts() }).on_real_disk();
    builder.customize(|node| node.http_apis = HttpApis::new("PLAINTEXT", [])).start(&metadata).await
}

impl Broker {
    /// Moves leadership of a partition without updating the metadata that clients see.
    pub(super) async fn move_leader(&self, partition_id: i32, leader: i32) {
        let change = PartitionChangeRecord {
            partition_id,
            topic_id: TOPIC_ID,
            leader,
            ..PartitionChangeRecord::default()
        };
        let mut delta = Delta::new(&self.node.cluster.image.load());
        delta.replay(&change.into()).unwrap();
        let (image, changes) = delta.finish(Provenance::default());
        self.node.replicas.partitions.apply(&image, &changes).await;
    }
}

impl Client {
    pub(super) async fn produce(
        &mut self,
        partition: i32,
        records: Bytes,
    ) -> PartitionProduceResponse {
        let response = self.call(9, &produce(partition, records)).await;
        response.responses[0].partition_responses[0].clone()
    }
}

pub(super) fn produce(index: i32, records: Bytes) -> ProduceRequest {
    ProduceRequest {
        acks: -1,
        timeout_ms: 10_000,
        topic_data: vec![TopicProduceData {
            name: TOPIC.into(),
            topic_id: TOPIC_ID,
            partition_data: vec![PartitionProduceData { index, records: Some(records) }],
        }],
        ..ProduceRequest::default()
    }
}

/// A fetch of partitions from offsets, by topic id, without a session.
pub(super) fn fetch(partitions: &[(i32, i64)], min_bytes: i32, max_wait_ms: i32) -> FetchRequest {
    let partitions = partitions.iter().map(|(partition, fetch_offset)| FetchPartition {
        partition: *partition,
        fetch_offset: *fetch_offset,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    });
    FetchRequest {
        max_wait_ms,
        min_bytes,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: TOPIC.into(),
            topic_id: TOPIC_ID,
            partitions: partitions.collect(),
        }],
        ..FetchRequest::default()
    }
}

/// A batch of records with these values, stamped `timestamp_ms`.
pub(super) fn batch(options: BatchOptions, timestamp_ms: i64, values: &[&[u8]]) -> Bytes {
    let mut builder = BatchBuilder::new(options);
    for value in values {
        builder.append(timestamp_ms, Some(b"key"), Some(value));
    }
    builder.build().to_bytes()
}
