//! A data directory of 0.3.0 (3374f4d) with its default bucket.
//!
//! Besides what every archive contains, it has:
//!
//! * topic `history` with three large records, of which the first two are only in the bucket
//! * the Avro schema `Order` under the subject `orders-value`
//! * generation 1, a backup of all topics

use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};

use super::{KEEP_OFFSETS, assert_orders_and_offsets, unpack, values};
use crate::support::http;
use crate::support::process::Process;
use crate::{Broker, TIMEOUT};

const ARCHIVE: &[u8] = include_bytes!("../release-3374f4d.tar.gz");
const TOPIC_ID: &str = "hR4o1EhzQ--SABbIYjApcA";
const FLAGS: [&str; 3] = ["--registry", "--registry-port=0", "--rest-port=0"];

#[test]
fn reads_logs_schemas_tiered_segments_and_backups() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(ARCHIVE, dir.path());
    // The second start reads what this release wrote.
    for copy in ["first", "second"] {
        let mut broker = Broker::start_with(&dir.path().join("data"), &FLAGS, &[KEEP_OFFSETS]);
        assert_history(&broker, "history");
        assert_orders_and_offsets(&broker, TOPIC_ID);
        assert_schema(&broker.process);
        restore_history(&broker, copy);
        assert_history(&broker, copy);
        assert_eq!(broker.process.terminate(), Some(0));
    }
}

fn assert_history(broker: &Broker, name: &str) {
    let earliest = ListOffsetsPartition { timestamp: -2, ..ListOffsetsPartition::default() };
    let topics = vec![ListOffsetsTopic { name: name.to_owned(), partitions: vec![earliest] }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
    let response = broker.call_with_retry(&request, |it| it.topics[0].partitions[0].error_code);
    assert_eq!(response.topics[0].partitions[0].offset, 0, "{name}");
    let is_equal = values(broker, name, 0) == ["a", "b", "c"].map(|it| it.repeat(600_000));
    assert!(is_equal, "{name} has wrong records");
}

fn restore_history(broker: &Broker, name: &str) {
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: 0,
        replication_factor: -1,
        restore_from: "history@1".to_owned(),
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    let created = broker.call(&request).topics.remove(0);
    assert_eq!(created.error_code, ErrorCode::NONE, "{created:?}");
}

fn assert_schema(broker: &Process) {
    let address = broker.address("Schema Registry: curl http://");
    let address = address.expect("broker should print the registry's address");
    let start = Instant::now();
    // The registry is unavailable until it has read its topic.
    loop {
        let response = http::get(address, "/subjects/orders-value/versions/1");
        if response.contains(r#""id":1,"#) && response.contains("Order") {
            return;
        }
        assert!(response.starts_with("HTTP/1.1 5") && start.elapsed() < TIMEOUT, "{response}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
