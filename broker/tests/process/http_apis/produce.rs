//! The Kafka requests that a REST produce request causes.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::ports::reserved_address;
use crate::support::process::Process;
use crate::support::{http, requests};

#[test]
fn rest_produce_sends_one_request_and_sees_new_partitions() {
    let (dir, proxy) = (TempDir::new().unwrap(), reserved_address());
    let dev = Process::dev_with(dir.path(), &[&format!("rest.proxy.listener=PLAINTEXT://{proxy}")]);
    let mut client = dev.client();
    client.create_all([requests::topic("t", 4, 1, &[])]);
    let produce = |partitions: &[i32]| {
        let records = partitions.iter().map(|it| json!({"partition": it, "value": "AA=="}));
        let body = json!({"records": records.collect::<Value>()}).to_string();
        let request = format!(
            "POST /topics/t HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\
             Content-Type: application/vnd.kafka.binary.v2+json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let response = http::exchange(proxy, &request).unwrap();
        let body: Value = response.split_once("\r\n\r\n").unwrap().1.parse().unwrap();
        let results = body["offsets"].as_array().unwrap_or_else(|| panic!("{response}"));
        results.iter().map(|it| json!([it["partition"], it["offset"]])).collect::<Value>()
    };
    let count = |api: &str| {
        let name = format!("kafka_network_requestmetrics_totaltimems_count{{request=\"{api}\"}} ");
        let metrics = dev.get("/metrics");
        metrics.lines().find_map(|it| it.strip_prefix(&name)?.parse::<u64>().ok()).unwrap()
    };
    assert_eq!(produce(&[3, 0, 1, 2]), json!([[3, 0], [0, 0], [1, 0], [2, 0]]));
    let before = [count("Metadata"), count("Produce")];
    assert_eq!(produce(&[3, 0, 3, 1, 2]), json!([[3, 1], [0, 1], [3, 2], [1, 1], [2, 1]]));
    assert_eq!([count("Metadata"), count("Produce")], [before[0], before[1] + 1]);

    let topics = vec![CreatePartitionsTopic { name: "t".to_owned(), count: 5, assignments: None }];
    let request = CreatePartitionsRequest { topics, timeout_ms: 30_000, ..Default::default() };
    assert_eq!(client.call_latest(&request).results[0].error_code, ErrorCode::NONE);
    assert_eq!(produce(&[4]), json!([[4, 0]]));
}
