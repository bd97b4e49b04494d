//! This release opens the data directories of earlier releases.
//!
//! To add a release, run its `barnabas-broker dev --dir data`, write the expected data with any
//! client, stop the broker with SIGTERM, and archive the directory: `tar czf release-COMMIT.tar.gz
//! data`.

mod v0_2_0;
mod v0_3_0;
mod v0_4_0;
mod v0_5_0;

use std::path::Path;

use barnabas_records::Batches;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::fetch::{FetchRequest, PartitionData};
use barnabas_wire::api::metadata::MetadataResponseTopic;
use barnabas_wire::{ErrorCode, Records, Uuid};

use crate::support::client::Client;
use crate::support::requests::TOPIC_RESOURCE;
use crate::support::{now_ms, requests};
use crate::{TIMEOUT, start};

/// A directory of `barnabas-broker dev` at c054489, the first release, after SIGTERM: topic
/// `orders` with two partitions, a config, records with and without compression, and groups that
/// committed offset 2 for partition 0.
const FIRST: &[u8] = include_bytes!("release-c054489.tar.gz");
const TOPIC: &str = "orders";
const TOPIC_ID: &str = "hpShhBpgSQSjqaP_2R8Ccg";
/// Group IDs with both positive and negative hashes.
const GROUPS: [&str; 4] = ["simple", "exactly-once", "console-consumer-1", "billing"];
/// Keeps the archived offsets from expiring.
const KEEP_OFFSETS: &str = "offsets.retention.minutes=2147483647";

fn unpack(archive: &[u8], dir: &Path) {
    tar::Archive::new(flate2::read::GzDecoder::new(archive))
        .unpack(dir)
        .expect("archive should unpack");
}

fn topic(client: &mut Client, name: &str) -> MetadataResponseTopic {
    let has_name = |topic: &MetadataResponseTopic| topic.name.as_deref() == Some(name);
    client.metadata().topics.into_iter().find(has_name).expect("topic should exist")
}

/// One `read_committed` Fetch from `offset`.
fn fetch(client: &mut Client, name: &str, partition: i32, offset: i64) -> PartitionData {
    let mut request = requests::fetch(name, topic(client, name).topic_id, &[(partition, offset)]);
    request.topics[0].partitions[0].partition_max_bytes = i32::MAX;
    let max_wait_ms = i32::try_from(TIMEOUT.as_millis()).expect("value should be in range");
    let request = FetchRequest { max_wait_ms, min_bytes: 1, isolation_level: 1, ..request };
    let fetched = client.call_latest(&request).responses.remove(0).partitions.remove(0);
    assert_eq!(fetched.error_code, ErrorCode::NONE);
    fetched
}

/// The values of a partition up to its last stable offset, aborted ones included. A tombstone is
/// `null`.
fn values(client: &mut Client, name: &str, partition: i32) -> Vec<String> {
    let (mut values, mut offset) = (Vec::new(), 0);
    loop {
        let fetched = fetch(client, name, partition, offset);
        let Some(Records::Inline(bytes)) = fetched.records else { panic!("no records") };
        for batch in Batches::new(bytes) {
            let batch = batch.expect("batch should be valid");
            offset = batch.header.next_offset();
            let payload = batch.decompress(1 << 20).expect("batch should decompress");
            let records = batch.records(&payload).filter(|_| !batch.header.is_control());
            values.extend(records.map(|record| {
                let value = record.expect("record should be valid").value.unwrap_or(b"null");
                String::from_utf8_lossy(value).into_owned()
            }));
        }
        if offset >= fetched.last_stable_offset {
            return values;
        }
    }
}

/// Sends a batch that is a duplicate if the log remembers the source's producer 0.
fn write(client: &mut Client, topic: &str) -> ErrorCode {
    let batch = requests::record(requests::idempotent(0, 0), now_ms(), None, Some(b"local"));
    let request = requests::produce(topic, Uuid::ZERO, 0, batch.to_bytes());
    client.call(12, &request).responses[0].partition_responses[0].error_code
}

fn retention(client: &mut Client) -> Option<String> {
    let resource = DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: TOPIC.into(),
        configuration_keys: Some(vec!["retention.ms".into()]),
    };
    let request =
        DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    client.call_latest(&request).results.remove(0).configs.remove(0).value
}

/// Checks the data that is common to all release archives.
fn assert_orders_and_offsets(client: &mut Client, topic_id: &str) {
    let topic = topic(client, TOPIC);
    assert_eq!((topic.topic_id.to_string().as_str(), topic.partitions.len()), (topic_id, 2));
    assert_eq!(retention(client).as_deref(), Some("-1"));
    assert_eq!(values(client, TOPIC, 0), ["zero", "one", "two"]);
    assert_eq!(values(client, TOPIC, 1), ["packed"; 20]);
    for group in GROUPS {
        assert_eq!(client.committed(group, TOPIC), [2], "{group}");
    }
}

#[test]
fn reads_data_of_first_release() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(FIRST, dir.path());
    // The second start reads what this release wrote.
    for _ in 0..2 {
        let (mut broker, mut client) = start(&dir.path().join("data"), &[], &[KEEP_OFFSETS]);
        assert_orders_and_offsets(&mut client, TOPIC_ID);
        assert_eq!(broker.terminate(), Some(0));
    }
}
