//! Transactional records for a nonexistent partition. An authorized user gets an unknown-partition
//! error, so nothing is written and no coordinator is contacted.

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::kafka::now_ms;
use barnabas_wire::Uuid;
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

/// All topics have fewer partitions.
const PARTITION: i32 = 99;

/// Builds a transactional Produce request for `topics`, given as names and ids.
pub(super) fn produce(
    topics: impl IntoIterator<Item = (String, Uuid)>,
    transactional_id: Option<&str>,
) -> ProduceRequest {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer: ProducerFields { id: 1, epoch: 0, base_sequence: 0 },
        transactional: true,
        ..BatchOptions::default()
    });
    builder.append(now_ms(), None, Some(b"x"));
    let records = builder.build().to_bytes();
    let topic = |(name, topic_id)| TopicProduceData {
        name,
        topic_id,
        partition_data: vec![PartitionProduceData {
            index: PARTITION,
            records: Some(records.clone()),
        }],
    };
    ProduceRequest {
        transactional_id: transactional_id.map(str::to_owned),
        acks: -1,
        timeout_ms: 10_000,
        topic_data: topics.into_iter().map(topic).collect(),
    }
}
