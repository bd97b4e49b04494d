//! The Fetch requests behind polls.

use barnabas_wire::api::create_acls::AclCreation;
use serde_json::{Value, json};

use super::access::{DENY, GROUP, READ, create_acls};
use super::fixture::{Fixture, Http};
use crate::TIMEOUT;
use crate::acls::grant;
use crate::support::{eventually, http, requests};

const METADATA: &str = r#"kafka_network_requestmetrics_requests_total{request="Metadata"}"#;
const BYTES_OUT: &str = r#"kafka_server_brokertopicmetrics_bytesout_total{topic="app-t"}"#;
/// The least size of a batch of [`Setup::produce`].
const BATCH_BYTES: u64 = 470;
const INSTANCE: &str = "/consumers/app-g/instances/i";

/// Three brokers that each lead one partition of `app-t`, and an instance of `app` that has all.
struct Setup {
    fixture: Fixture,
    app: Http,
}

impl Setup {
    fn start() -> Self {
        let fixture = Fixture::start("");
        let acls = vec![grant("app-"), AclCreation { resource_type: GROUP, ..grant("app-") }];
        create_acls(&fixture, acls);
        let mut topic = requests::assigned_topic("app-t", 3, &[0], &[]);
        topic.assignments.iter_mut().for_each(|it| it.broker_ids = vec![it.partition_index]);
        fixture.nodes.client(0).create_all([topic]);
        let app = fixture.http.user("app");
        for broker in 0..3 {
            let path = format!("/topics/app-t/partitions/{broker}/records?timeout=1");
            eventually(TIMEOUT, || app.via(broker).get(&path).status == 200);
        }
        let settings = json!({"name": "i", "format": "json", "auto.commit.enable": false});
        app.post("/consumers/app-g", &settings).ok();
        let partitions = [0, 1, 2].map(|index| json!({"topic": "app-t", "partition": index}));
        app.post(&format!("{INSTANCE}/assignments"), &json!({"partitions": partitions})).ok();
        let setup = Self { fixture, app };
        setup.seek("end");
        setup
    }

    fn metric(&self, name: &str) -> u64 {
        let value = |address| {
            let text = http::get(address, "/metrics");
            text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok())
        };
        self.fixture.metrics.into_iter().filter_map(value).sum()
    }

    fn seek(&self, to: &str) {
        self.app.post(&format!("{INSTANCE}/positions/{to}"), &json!({"partitions": []})).ok();
    }

    /// Writes one batch to each partition. Each has one of the numbers from `first`.
    fn produce(&self, first: i64) {
        let record =
            |at: i64| json!({"key": "k".repeat(400), "value": first + at, "partition": at});
        let records: [Value; 3] = [0, 1, 2].map(record);
        self.fixture.http.post("/topics/app-t", &json!({"records": records})).ok();
    }

    /// Leaves a fetch outstanding at each leader.
    fn poll_in_vain(&self, timeout_ms: u32) {
        let response = self.app.get(&format!("{INSTANCE}/records?timeout={timeout_ms}"));
        assert_eq!(response.numbers(), [0; 0]);
    }

    fn take_sorted(&self, count: usize) -> Vec<i64> {
        let mut numbers = self.app.take(INSTANCE, count);
        numbers.sort_unstable();
        numbers
    }
}

#[test]
fn fetches_outlive_polls_until_a_seek_or_lost_access() {
    let setup = Setup::start();
    let before = setup.metric(METADATA);
    setup.poll_in_vain(800);
    // Finds the instance and the leaders. The leaders may expire once.
    assert!((1..=3).contains(&(setup.metric(METADATA) - before)));

    setup.produce(0);
    let mut numbers = [(); 3].map(|()| setup.take_sorted(1)).concat();
    numbers.sort_unstable();
    assert_eq!(numbers, [0, 1, 2]);

    setup.poll_in_vain(200);
    setup.produce(3);
    setup.seek("end");
    setup.poll_in_vain(200);
    setup.produce(6);
    assert_eq!(setup.take_sorted(3), [6, 7, 8]);

    count_limits_the_fetched_bytes(&setup);

    setup.poll_in_vain(200);
    setup.produce(100);
    let denial = AclCreation { operation: READ, permission_type: DENY, ..grant("app-t") };
    create_acls(&setup.fixture, vec![denial]);
    for broker in 0..3 {
        let path = "/topics/app-t/partitions/0/records?timeout=1";
        eventually(TIMEOUT, || setup.app.via(broker).get(path).status == 403);
    }
    setup.app.get(&format!("{INSTANCE}/records")).assert_error(40301);
}

fn count_limits_the_fetched_bytes(setup: &Setup) {
    (3..16).for_each(|round| setup.produce(3 * round));
    setup.seek("beginning");
    let before = setup.metric(BYTES_OUT);
    let pages = [(); 24].map(|()| setup.app.take(INSTANCE, 2));
    let ratio = (setup.metric(BYTES_OUT) - before) / (48 * BATCH_BYTES);
    assert!((1..3).contains(&ratio), "fetched {ratio} times the records");
    let mut numbers = pages.concat();
    numbers.sort_unstable();
    assert_eq!(numbers, Vec::from_iter(0..48));

    // The first fetch of this read is too small.
    let path = "/topics/app-t/partitions/1/records?count=5";
    eventually(TIMEOUT, || setup.app.get(path).numbers() == [1, 4, 7, 10, 13]);
}
