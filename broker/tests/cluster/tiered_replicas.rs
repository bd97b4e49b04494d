//! New replicas of tiered topics.

use barnabas_records::RecordBatch;
use barnabas_wire::Uuid;
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsRequest;
use barnabas_wire::api::produce::ProduceRequest;
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::{eventually, now_ms, requests};

const EARLIEST: i64 = -2;
pub(crate) const EARLIEST_LOCAL: i64 = -4;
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
        eventually(TIMEOUT, || old.offset(topic, EARLIEST) == 0);
        (0..6).for_each(|id| assert_eq!(produce(&mut old, topic, id), id));
    }
    eventually(TIMEOUT, || {
        let dir = old.call(4, &DescribeLogDirsRequest { topics: None }).results.remove(0);
        let mut replicas = dir.topics.iter().flat_map(|topic| &topic.partitions);
        replicas.all(|it| it.partition_size - it.uploaded_size < SEGMENT_BYTES)
    });
    for (topic, _, start) in TOPICS {
        old.delete_records(topic, start);
        old.reassign(topic, &[2]);
    }
    for (topic, _, start) in TOPICS {
        eventually(TIMEOUT, || new.offset(topic, EARLIEST) >= 0);
        check_history(&mut new, topic, start);
    }
    nodes.kill(2);
    nodes.run(2);
    let mut restarted = nodes.client(2);
    for (topic, _, start) in TOPICS {
        eventually(TIMEOUT, || restarted.offset(topic, EARLIEST) >= 0);
        check_history(&mut restarted, topic, start);
    }
}

fn check_history(leader: &mut Client, topic: &str, start: i64) {
    assert_eq!(
        [EARLIEST, EARLIEST_LOCAL].map(|it| leader.offset(topic, it)),
        [start, 5],
        "{topic}"
    );
    assert_eq!(produce(leader, topic, 3), 3, "a retry of a remote batch is a duplicate");
    for at in start..6 {
        eventually(TIMEOUT, || producer_at(leader, topic, at) == Some(at));
    }
}

pub(crate) fn create(client: &mut Client, name: &str, local_bytes: &str) {
    let segment_bytes = SEGMENT_BYTES.to_string();
    let configs = [
        ("remote.storage.enable", "true"),
        ("local.retention.bytes", local_bytes),
        ("internal.segment.bytes", &segment_bytes),
    ];
    client.create_all([requests::assigned_topic(name, 1, &[1], &configs)]);
}

/// Sends the first batch of producer `id`, and returns its offset.
pub(crate) fn produce(client: &mut Client, topic: &str, id: i64) -> i64 {
    let batch = requests::record(requests::idempotent(id, 0), now_ms(), None, Some(&[0; 1_000]));
    let request = requests::produce(topic, Uuid::ZERO, 0, batch.to_bytes());
    let request = ProduceRequest { acks: 1, ..request };
    client.call(12, &request).responses[0].partition_responses[0].base_offset
}

pub(crate) fn producer_at(client: &mut Client, topic: &str, fetch_offset: i64) -> Option<i64> {
    let records = client.fetch(topic, fetch_offset, 0).records?;
    Some(RecordBatch::parse(records.bytes()?).ok()?.header.producer_id)
}
