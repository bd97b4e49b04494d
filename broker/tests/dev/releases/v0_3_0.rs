//! A data directory of 0.3.0 (3374f4d) with its default bucket.
//!
//! Besides what every archive contains, it has:
//!
//! * topic `history` with three large records, of which the first two are only in the bucket
//! * the Avro schema `Order` under the subject `orders-value`
//! * generation 1, a backup of all topics

use std::time::{Duration, Instant};

use barnabas_wire::api::create_topics::CreatableTopic;

use super::{KEEP_OFFSETS, assert_orders_and_offsets, unpack, values};
use crate::support::client::Client;
use crate::support::process::Process;
use crate::support::{http, requests};
use crate::{TIMEOUT, start};

const ARCHIVE: &[u8] = include_bytes!("../release-3374f4d.tar.gz");
const TOPIC_ID: &str = "hR4o1EhzQ--SABbIYjApcA";
const FLAGS: [&str; 3] = ["--registry", "--registry-port=0", "--rest-port=0"];

#[test]
fn reads_logs_schemas_tiered_segments_and_backups() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(ARCHIVE, dir.path());
    // The second start reads what this release wrote.
    for copy in ["first", "second"] {
        let (mut broker, mut client) = start(&dir.path().join("data"), &FLAGS, &[KEEP_OFFSETS]);
        assert_history(&mut client, "history");
        assert_orders_and_offsets(&mut client, TOPIC_ID);
        assert_schema(&broker);
        restore_history(&mut client, copy);
        assert_history(&mut client, copy);
        assert_eq!(broker.terminate(), Some(0));
    }
}

fn assert_history(client: &mut Client, name: &str) {
    let request = requests::list_offsets(name, -2);
    let response = client.call_with_retry(&request, |it| it.topics[0].partitions[0].error_code);
    assert_eq!(response.topics[0].partitions[0].offset, 0, "{name}");
    let is_equal = values(client, name, 0) == ["a", "b", "c"].map(|it| it.repeat(600_000));
    assert!(is_equal, "{name} has wrong records");
}

fn restore_history(client: &mut Client, name: &str) {
    let restore_from = "history@1".to_owned();
    client.create_all([CreatableTopic { restore_from, ..requests::topic(name, 0, -1, &[]) }]);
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
