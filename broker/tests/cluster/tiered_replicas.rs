//! New replicas of tiered topics.

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields, RecordBatch};
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsRequest;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{ErrorCode, Records};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::client::Client;
use crate::nodes::{TestCluster, eventually};

const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
/// Holds one batch.
const SEGMENT_BYTES: i64 = 1_500;
/// Name, `local.retention.bytes` and log start offset. The first fetch of a new replica returns
/// records, `OFFSET_MOVED_TO_TIERED_STORAGE` and `OFFSET_OUT_OF_RANGE`, respectively.
const TOPICS: [(&str, &str, i64); 3] =
    [("local", "-2", 0), ("remote", "1", 0), ("deleted", "1", 2)];

#[test]
fn new_replica_skips_uploaded_records_and_serves_them_after_crash() {
    let bucket = TempDir::new().unwrap();
    let settings = format!(
        "barnabas.bucket.url=file://{}\nremote.log.storage.system.enable=true\n\
         remote.log.manager.task.interval.ms=200\nlog.retention.ms=-1\n",
        bucket.path().display()
    );
    let mut nodes = TestCluster::with_roles(["controller", "broker", "broker"], &settings);
    let (mut old, mut new) = (nodes.client(1), nodes.client(2));
    for (topic, local_bytes, _) in TOPICS {
        create(&mut old, topic, local_bytes);
        eventually(TIMEOUT, || offset(&mut old, topic, EARLIEST) == 0);
        (0..6).for_each(|id| assert_eq!(produce(&mut old, topic, id), id));
    }
    eventually(TIMEOUT, || {
        let dir = old.call(4, &DescribeLogDirsRequest { topics: None }).results.remove(0);
        let mut replicas = dir.topics.iter().flat_map(|topic| &topic.partitions);
        replicas.all(|it| it.partition_size - it.uploaded_size < SEGMENT_BYTES)
    });
    for (topic, _, start) in TOPICS {
        delete_records(&mut old, topic, start);
        reassign(&mut old, topic, 2);
    }
    for (topic, _, start) in TOPICS {
        eventually(TIMEOUT, || offset(&mut new, topic, EARLIEST) >= 0);
        check_history(&mut new, topic, start);
    }
    nodes.kill(2);
    nodes.run(2);
    let mut restarted = nodes.client(2);
    for (topic, _, start) in TOPICS {
        eventually(TIMEOUT, || offset(&mut restarted, topic, EARLIEST) >= 0);
        check_history(&mut restarted, topic, start);
    }
}

fn check_history(leader: &mut Client, topic: &str, start: i64) {
    assert_eq!(
        [EARLIEST, EARLIEST_LOCAL].map(|it| offset(leader, topic, it)),
        [start, 5],
        "{topic}"
    );
    assert_eq!(produce(leader, topic, 3), 3, "a retry of a remote batch is a duplicate");
    for at in start..6 {
        eventually(TIMEOUT, || producer_at(leader, topic, at) == Some(at));
    }
}

fn create(client: &mut Client, name: &str, local_bytes: &str) {
    let config = |name: &str, value: &str| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
    };
    let topics = vec![CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1] }],
        configs: vec![
            config("remote.storage.enable", "true"),
            config("local.retention.bytes", local_bytes),
            config("internal.segment.bytes", &SEGMENT_BYTES.to_string()),
        ],
        ..CreatableTopic::default()
    }];
    let request = CreateTopicsRequest { topics, timeout_ms: 30_000, validate_only: false };
    let created = client.call(7, &request).topics.remove(0);
    assert_eq!(created.error_code, ErrorCode::NONE, "{created:?}");
}

/// Sends the first batch of producer `id`, and returns its offset.
pub(crate) fn produce(client: &mut Client, topic: &str, id: i64) -> i64 {
    let producer = ProducerFields { id, epoch: 0, base_sequence: 0 };
    let mut batch = BatchBuilder::new(BatchOptions { producer, ..BatchOptions::default() });
    let now = std::time::UNIX_EPOCH.elapsed().expect("clock should be set");
    batch.append(now.as_millis() as i64, None, Some(&[0; 1_000]));
    let records = Some(batch.build().to_bytes());
    let partition_data = vec![PartitionProduceData { index: 0, records }];
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    let request = ProduceRequest { acks: 1, topic_data: vec![topic], ..Default::default() };
    client.call(12, &request).responses[0].partition_responses[0].base_offset
}

/// Returns -1 on an error.
pub(crate) fn offset(client: &mut Client, topic: &str, timestamp: i64) -> i64 {
    let partitions =
        vec![ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp }];
    let topics = vec![ListOffsetsTopic { name: topic.into(), partitions }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    client.call(8, &request).topics[0].partitions[0].offset
}

pub(crate) fn producer_at(client: &mut Client, topic: &str, fetch_offset: i64) -> Option<i64> {
    let partitions =
        vec![FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() }];
    let topics = vec![FetchTopic { topic: topic.into(), partitions, ..Default::default() }];
    let mut response = client.call(12, &FetchRequest { topics, ..Default::default() });
    let Records::Inline(bytes) = response.responses.pop()?.partitions.pop()?.records? else {
        return None;
    };
    Some(RecordBatch::parse(&bytes).ok()?.header.producer_id)
}

pub(crate) fn delete_records(client: &mut Client, topic: &str, offset: i64) {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
    let topics = vec![DeleteRecordsTopic { name: topic.into(), partitions }];
    let response = client.call(2, &DeleteRecordsRequest { topics, timeout_ms: 30_000 });
    assert_eq!(response.topics[0].partitions[0].low_watermark, offset);
}

fn reassign(client: &mut Client, topic: &str, broker: i32) {
    let partitions =
        vec![ReassignablePartition { partition_index: 0, replicas: Some(vec![broker]) }];
    let topics = vec![ReassignableTopic { name: topic.into(), partitions }];
    let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
    assert_eq!(client.call(0, &request).responses[0].partitions[0].error_code, ErrorCode::NONE);
}
