//! Client quota enforcement and metrics.

use std::time::{Duration, Instant};

use barnabas_metadata::block::Block;
use barnabas_metadata::image::RevocationsImage;
use barnabas_metadata::quota;
use barnabas_records::BatchOptions;
use barnabas_server::http::HttpServer;
use barnabas_wire::api::create_partitions::CreatePartitionsTopic;
use barnabas_wire::api::metadata::MetadataRequestTopic;
use barnabas_wire::api::{CreatePartitionsRequest, FetchRequest, FetchResponse, MetadataRequest};
use barnabas_wire::{ErrorCode, Records, encode_request};
use bytes::Bytes;

use super::server::{self, TOPIC, batch, fetch, produce};
use crate::support::{Broker, TIMEOUT, poll, records, requests};

/// Sets the default quota for client IDs or IP addresses. `None` removes it.
fn set(server: &Broker, key: &str, limit: Option<f64>) {
    let is_ip_quota = key == quota::CONNECTION_CREATION_RATE;
    let entity_type = if is_ip_quota { quota::IP } else { quota::CLIENT_ID };
    let record = records::default_quota(entity_type, key, limit);
    server.node.apply_quotas(&records::replay(&server.node.cluster.image.load(), &[record]).0);
}

fn records(server: &Broker) -> Bytes {
    batch(BatchOptions::default(), server.now_ms(), &[&[b'v'; 5_000]])
}

fn bytes(response: &FetchResponse) -> usize {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let sizes = partitions.map(|partition| match &partition.records {
        Some(Records::Inline(bytes)) => bytes.len(),
        _ => 0,
    });
    sizes.sum()
}

#[tokio::test]
async fn throttled_produce_responds_then_mutes_connection() {
    const WAIT: Duration = Duration::from_millis(200);
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let request = produce(0, records(&server));
    let size = encode_request(9, 1, Some("test"), &request).unwrap().bytes.len() - 4;
    // The rate is measured over at least ten seconds.
    let limit = size as f64 / (Duration::from_secs(10) + WAIT).as_secs_f64();
    set(&server, quota::PRODUCER_BYTE_RATE, Some(limit));
    let started = Instant::now();
    let response = client.call(9, &request).await;
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
    assert_eq!(u128::from(response.throttle_time_ms.unsigned_abs()), WAIT.as_millis());
    let next = client.call(12, &MetadataRequest::default()).await;
    assert!(started.elapsed() >= WAIT);
    assert_eq!(next.throttle_time_ms, 0, "Metadata does not use the produce quota");
}

#[tokio::test]
async fn throttle_caps_all_connections_of_user_until_lifted() {
    let server = server::start(1, &[]).await;
    let request = produce(0, records(&server));
    let size = encode_request(9, 1, Some("test"), &request).unwrap().bytes.len() - 4;
    let throttle_ms = async || server.connect().await.call(9, &request).await.throttle_time_ms;
    // At this rate, a request takes one second more than the ten that are measured.
    let block = Block::Throttle([(quota::PRODUCER_BYTE_RATE, size as u64 / 11)].into());
    server.commit(&[RevocationsImage::block_record("ANONYMOUS", Some(&block))]).await;
    set(&server, quota::PRODUCER_BYTE_RATE, Some(1e9));
    let (first, second) = (throttle_ms().await, throttle_ms().await);
    assert!((999..1_100).contains(&first) && second > 10_000, "{first} {second}");
    server.commit(&[RevocationsImage::block_record("ANONYMOUS", None)]).await;
    assert_eq!(throttle_ms().await, 0);
}

#[tokio::test]
async fn throttled_fetch_returns_no_records() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    assert_eq!(client.produce(0, records(&server)).await.error_code, ErrorCode::NONE);
    // The first batch is sent even though it exceeds the quota for the entire window.
    set(&server, quota::CONSUMER_BYTE_RATE, Some(100.0));
    let request = FetchRequest { session_epoch: 0, ..fetch(&[(0, 0)], 1, 0) };
    let first = client.call(13, &request).await;
    assert!(bytes(&first) > 5_000 && first.throttle_time_ms == 0, "{first:?}");
    let next = FetchRequest { session_id: first.session_id, session_epoch: 1, ..request.clone() };
    let throttled = client.call(13, &next).await;
    assert_eq!((bytes(&throttled), throttled.error_code), (0, ErrorCode::NONE));
    assert_eq!(throttled.session_id, first.session_id, "the session is kept");
    assert!(throttled.throttle_time_ms > 1_000, "{throttled:?}");
    set(&server, quota::CONSUMER_BYTE_RATE, None);
    let mut client = server.connect().await;
    let next = FetchRequest { session_epoch: 2, topics: Vec::new(), ..next };
    let response = client.call(13, &next).await;
    assert!(bytes(&response) > 5_000 && response.throttle_time_ms == 0, "{response:?}");
}

/// Returns a quota metric of the test client, if exported.
fn quota_metric(server: &Broker, name: &str) -> Option<f64> {
    let start = format!("kafka_server_{name}{{client_id=\"test\",user=\"\"}} ");
    let text = server.node.metrics();
    let value = text.lines().find_map(|line| line.strip_prefix(&start));
    value.map(|value| value.parse().unwrap())
}

#[tokio::test]
async fn exports_produce_quota_metrics() {
    let server = server::start(1, &[]).await;
    let request = produce(0, records(&server));
    server.connect().await.call(9, &request).await;
    assert_eq!(quota_metric(&server, "produce_byte_rate"), None, "there is no quota");
    set(&server, quota::PRODUCER_BYTE_RATE, Some(400.0));
    let throttled = server.connect().await.call(9, &request).await;
    assert!(throttled.throttle_time_ms > 0, "{throttled:?}");
    let waited_ms = f64::from(throttled.throttle_time_ms);
    assert_eq!(quota_metric(&server, "produce_throttle_time"), Some(waited_ms));
    assert!(quota_metric(&server, "produce_byte_rate") > Some(400.0));
    assert_eq!(quota_metric(&server, "fetch_throttle_time"), None, "there is no such quota");
    set(&server, quota::PRODUCER_BYTE_RATE, None);
    assert_eq!(quota_metric(&server, "produce_byte_rate"), None);
}

#[tokio::test]
async fn exports_fetch_quota_metrics() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    assert_eq!(client.produce(0, records(&server)).await.error_code, ErrorCode::NONE);
    set(&server, quota::CONSUMER_BYTE_RATE, Some(100.0));
    // The charge for the first response is capped at the quota for one window.
    client.call(13, &fetch(&[(0, 0)], 1, 0)).await;
    assert_eq!(quota_metric(&server, "fetch_throttle_time"), Some(0.0));
    let throttled = client.call(13, &fetch(&[(0, 0)], 1, 0)).await;
    assert!(throttled.throttle_time_ms > 0, "{throttled:?}");
    let waited_ms = f64::from(throttled.throttle_time_ms);
    assert_eq!(quota_metric(&server, "fetch_throttle_time"), Some(waited_ms));
    let sent = quota_metric(&server, "fetch_byte_rate").unwrap();
    assert!((50.0..150.0).contains(&sent), "{sent}: the second response had no records");
}

#[tokio::test]
async fn exports_request_quota_metrics() {
    let server = server::start(1, &[]).await;
    set(&server, quota::REQUEST_PERCENTAGE, Some(1e-9));
    let response = server.connect().await.call(12, &MetadataRequest::default()).await;
    assert_eq!(response.throttle_time_ms, 1_000);
    assert_eq!(quota_metric(&server, "request_throttle_time"), Some(1_000.0));
    assert!(quota_metric(&server, "request_request_time") > Some(0.0));
}

#[tokio::test]
async fn pipelined_requests_are_throttled_separately() {
    let server = server::start(1, &[]).await;
    set(&server, quota::REQUEST_PERCENTAGE, Some(1e-9));
    let (mut client, request) = (server.connect().await, MetadataRequest::default());
    let started = Instant::now();
    let (first, second) = (client.send(12, &request).await, client.send(12, &request).await);
    assert_eq!(client.receive::<MetadataRequest>(12, first).await.throttle_time_ms, 1_000);
    client.receive::<MetadataRequest>(12, second).await;
    assert!(started.elapsed() >= Duration::from_secs(1), "{:?}", started.elapsed());
}

#[tokio::test]
async fn followers_are_not_throttled() {
    let server = server::start(1, &[]).await;
    set(&server, quota::REQUEST_PERCENTAGE, Some(1e-9));
    let follower = FetchRequest { replica_id: 2, ..fetch(&[(0, 0)], 1, 0) };
    let response = server.connect().await.call(13, &follower).await;
    assert_eq!(response.throttle_time_ms, 0);
    let unknown = FetchRequest { session_id: 7, session_epoch: 1, ..follower };
    let rejected = server.connect().await.call(13, &unknown).await;
    assert_eq!(rejected.error_code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
    assert_eq!(rejected.throttle_time_ms, 0);
    let consumer = server.connect().await.call(13, &fetch(&[(0, 0)], 1, 0)).await;
    assert_eq!(consumer.throttle_time_ms, 1_000, "request throttling is capped at one sample");
}

/// Creates a topic on a new connection. Returns the error code and throttle time.
async fn create(server: &Broker, version: i16, name: &str) -> (ErrorCode, i32) {
    let request = requests::create_topics([requests::topic(name, 1, 1, &[])]);
    let response = server.connect().await.call(version, &request).await;
    (response.topics[0].error_code, response.throttle_time_ms)
}

#[tokio::test]
async fn mutation_quota_rejects_topic_creation() {
    let server = server::start(1, &[]).await;
    // One in 1,000 s.
    set(&server, quota::CONTROLLER_MUTATION_RATE, Some(1e-3));
    assert_eq!(create(&server, 7, "first").await, (ErrorCode::NONE, 0), "the quota was unused");
    let (error, throttle_ms) = create(&server, 7, "second").await;
    assert_eq!(error, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
    assert!(throttle_ms > 0);
    assert!(server.node.cluster.image.load().topics.by_name("second").is_none());
    // Older versions lack this error, so they succeed and are throttled.
    let (error, longer_ms) = create(&server, 5, "third").await;
    assert_eq!(error, ErrorCode::NONE);
    assert!(longer_ms > throttle_ms, "{longer_ms} after {throttle_ms}");
    set(&server, quota::CONTROLLER_MUTATION_RATE, None);
    assert_eq!(create(&server, 7, "second").await, (ErrorCode::NONE, 0));
}

/// Expands [`TOPIC`] to two partitions. Returns the error code and throttle time.
async fn grow(server: &Broker, version: i16) -> (ErrorCode, i32) {
    let topic = CreatePartitionsTopic { name: TOPIC.into(), count: 2, assignments: None };
    let request =
        CreatePartitionsRequest { topics: vec![topic], timeout_ms: 10_000, validate_only: false };
    let response = server.connect().await.call(version, &request).await;
    (response.results[0].error_code, response.throttle_time_ms)
}

/// Deletes [`TOPIC`]. Returns the error code and throttle time.
async fn delete(server: &Broker, version: i16) -> (ErrorCode, i32) {
    let response = server.connect().await.call(version, &requests::delete_topic(TOPIC)).await;
    (response.responses[0].error_code, response.throttle_time_ms)
}

#[tokio::test]
async fn mutation_quota_rejects_adding_and_deleting_partitions() {
    let server = server::start(1, &[]).await;
    let partitions = || {
        let image = server.node.cluster.image.load();
        image.topics.by_name(TOPIC).map(|topic| topic.partitions.len())
    };
    set(&server, quota::CONTROLLER_MUTATION_RATE, Some(1e-3));
    assert_eq!(create(&server, 7, "first").await, (ErrorCode::NONE, 0), "the quota was unused");
    for (error, throttle_ms) in [grow(&server, 3).await, delete(&server, 5).await] {
        assert_eq!(error, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        assert!(throttle_ms > 0);
    }
    assert_eq!(partitions(), Some(1));
    // Older versions lack this error, so they succeed and are throttled.
    let (error, throttle_ms) = grow(&server, 2).await;
    assert_eq!((error, partitions()), (ErrorCode::NONE, Some(2)));
    assert!(throttle_ms > 0);
    let (error, longer_ms) = delete(&server, 4).await;
    assert_eq!((error, partitions()), (ErrorCode::NONE, None));
    assert!(longer_ms > throttle_ms, "{longer_ms} after {throttle_ms}");
}

/// Triggers topic auto-creation, delaying the controller until after the response.
async fn auto_create_delayed(server: &Broker, name: &str) {
    let topic = MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic]), ..MetadataRequest::default() };
    let _paused = server.quorum.pause().await;
    server.connect().await.call(9, &request).await;
}

#[tokio::test]
async fn background_auto_creation_uses_mutation_quota() {
    let server = server::start(1, &[]).await;
    set(&server, quota::CONTROLLER_MUTATION_RATE, Some(1e-3));
    auto_create_delayed(&server, "late").await;
    assert_eq!(create(&server, 7, "next").await.0, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
}

#[tokio::test]
async fn failed_auto_creation_refunds_mutation_quota() {
    let server = server::start(1, &[]).await;
    assert_eq!(create(&server, 7, "a.b").await.0, ErrorCode::NONE);
    set(&server, quota::CONTROLLER_MUTATION_RATE, Some(1e-3));
    // The controller rejects this name, because it collides with `a.b`.
    auto_create_delayed(&server, "a_b").await;
    let is_created = async || create(&server, 7, "next").await.0 == ErrorCode::NONE;
    poll(TIMEOUT, "the end of throttling", async || is_created().await.then_some(())).await;
}

#[tokio::test]
async fn connection_rate_quota_closes_connections() {
    let server = server::start(1, &[]).await;
    // One in ten seconds.
    set(&server, quota::CONNECTION_CREATION_RATE, Some(0.1));
    let mut client = server.connect().await;
    client.call(12, &MetadataRequest::default()).await;
    assert!(server.connect().await.is_closed().await);
    client.call(12, &MetadataRequest::default()).await;
    set(&server, quota::CONNECTION_CREATION_RATE, None);
    server.connect().await.call(12, &MetadataRequest::default()).await;
}
