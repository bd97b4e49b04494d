//! A broker with one topic, and requests for that topic.

use barnabas_net::Limits;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_server::node::{HttpApis, NodeParts};
use barnabas_wire::Uuid;
use barnabas_wire::api::fetch::FetchRequest;
use barnabas_wire::api::produce::{PartitionProduceResponse, ProduceRequest};
use bytes::Bytes;

use crate::support::{Broker, Builder, Client, parts, records, requests};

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
        let change = records::leader(TOPIC_ID, partition_id, leader).into();
        let (image, changes) = records::replay(&self.node.cluster.image.load(), &[change]);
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
    requests::produce(TOPIC, TOPIC_ID, index, records)
}

/// A fetch of partitions from offsets, by topic id, without a session.
pub(super) fn fetch(partitions: &[(i32, i64)], min_bytes: i32, max_wait_ms: i32) -> FetchRequest {
    FetchRequest { max_wait_ms, min_bytes, ..requests::fetch(TOPIC, TOPIC_ID, partitions) }
}

/// A batch of records with these values, stamped `timestamp_ms`.
pub(super) fn batch(options: BatchOptions, timestamp_ms: i64, values: &[&[u8]]) -> Bytes {
    let mut builder = BatchBuilder::new(options);
    for value in values {
        builder.append(timestamp_ms, Some(b"key"), Some(value));
    }
    builder.build().to_bytes()
}
