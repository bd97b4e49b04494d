//! A tenant's limit on stored bytes, and the ways to get below it.

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::Meter;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_server::lifecycle::UsageMeter;
use barnabas_wire::{ErrorCode, Uuid};
use bytes::Bytes;

use super::server::{self, TOPIC, batch, produce};
use crate::support::usage::{measure, tenant};
use crate::support::{Broker, Client, records, replica, requests, until};

const LIMIT: u64 = 3_000;

fn record(server: &Broker, base_sequence: i32) -> Bytes {
    let options = requests::idempotent(7, base_sequence);
    batch(options, server.now_ms(), &[&[0; 1_000]])
}

/// A broker whose tenant has exceeded its limit with three records in one segment.
async fn full(configs: &[(&str, &str)]) -> (Broker, Client) {
    let server = server::start(1, configs).await;
    server.commit(&[tenant(TOPIC, Limit::StoredBytes, LIMIT)]).await;
    let mut client = server.connect().await;
    for sequence in 0..3 {
        assert_eq!(client.produce(0, record(&server, sequence)).await.error_code, ErrorCode::NONE);
        measure(&server.node, Meter::StoredBytes).await;
    }
    let rejected = client.produce(0, record(&server, 3)).await;
    assert_eq!(rejected.error_code, ErrorCode::POLICY_VIOLATION);
    assert!(rejected.error_message.unwrap().contains("storedBytes=3000"));
    (server, client)
}

#[tokio::test]
async fn acknowledges_retries_and_resumes_with_higher_limit() {
    let (server, mut client) = full(&[]).await;
    let retried = client.produce(0, record(&server, 2)).await;
    assert_eq!((retried.error_code, retried.base_offset), (ErrorCode::NONE, 2));
    server.commit(&[tenant(TOPIC, Limit::StoredBytes, 2 * LIMIT)]).await;
    assert_eq!(client.produce(0, record(&server, 3)).await.base_offset, 3);
}

#[tokio::test]
async fn deleting_records_of_active_segment_lowers_usage() {
    let (server, mut client) = full(&[]).await;
    client.call(2, &requests::delete_records(TOPIC, 2)).await;
    assert_eq!(measure(&server.node, Meter::StoredBytes).await, record(&server, 0).len() as u64);
    assert_eq!(client.produce(0, record(&server, 3)).await.base_offset, 3);
}

#[tokio::test]
async fn retention_applies_inside_active_segment() {
    let (server, mut client) = full(&[("retention.bytes", "1000")]).await;
    let kept = record(&server, 0).len() as u64;
    until("retention", async || measure(&server.node, Meter::StoredBytes).await == kept).await;
    assert_eq!(client.produce(0, record(&server, 3)).await.base_offset, 3);
}

#[tokio::test]
async fn retention_applies_before_fast_producer_is_near_limit() {
    let server = server::start(1, &[("retention.bytes", "1000")]).await;
    server.commit(&[tenant(TOPIC, Limit::StoredBytes, 4 * LIMIT)]).await;
    let (mut client, mut meter) = (server.connect().await, UsageMeter::default());
    meter.measure(&server.node).await;
    for sequence in 0..3 {
        client.produce(0, record(&server, sequence)).await;
    }
    meter.measure(&server.node).await;
    let replica = replica::find(&server.node, TOPIC, 0);
    until("retention", async || replica.log.start_offset() == 2).await;
}

#[tokio::test]
async fn below_limit_retention_skips_logs_that_have_barely_grown() {
    let server = server::start(3, &[("retention.ms", "86400000")]).await;
    server.commit(&[tenant(TOPIC, Limit::StoredBytes, 100_000)]).await;
    let write = async |partition, timestamp_ms, bytes| {
        let records = batch(BatchOptions::default(), timestamp_ms, &[&vec![0; bytes]]);
        let produced = server.connect().await.produce(partition, records).await;
        assert_eq!(produced.error_code, ErrorCode::NONE);
    };
    let start = async |partition| {
        let mut request = requests::list_offsets(TOPIC, -2);
        request.topics[0].partitions[0].partition_index = partition;
        server.call(7, &request).await.topics[0].partitions[0].offset
    };
    let (mut meter, expired_ms) = (UsageMeter::default(), 1);
    write(2, server.now_ms(), 85_000).await;
    measure(&server.node, Meter::StoredBytes).await;
    // Retention visits the partitions in order, so partition 1 shows that a round has ended.
    for (end, small_start) in [(1, 1), (2, 1)] {
        write(0, expired_ms, 10).await;
        write(1, expired_ms, 1_500).await;
        meter.measure(&server.node).await;
        until("retention", async || start(1).await == end).await;
        assert_eq!(start(0).await, small_start);
    }
    for _ in 0..29 {
        meter.measure(&server.node).await;
    }
    until("periodic retention", async || start(0).await == 2).await;
    write(0, expired_ms, 10).await;
    server.commit(&[tenant(TOPIC, Limit::StoredBytes, 85_000)]).await;
    meter.measure(&server.node).await;
    until("retention at the limit", async || start(0).await == 3).await;
    assert_eq!(start(2).await, 0);
}

#[tokio::test]
async fn tombstones_shrink_active_segment() {
    let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.99")];
    let (server, mut client) = full(&configs).await;
    for (value, code) in [(Some(&b""[..]), ErrorCode::POLICY_VIOLATION), (None, ErrorCode::NONE)] {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(server.now_ms(), Some(b"other"), value);
        builder.append(server.now_ms(), Some(b"key"), None);
        assert_eq!(client.produce(0, builder.build().to_bytes()).await.error_code, code);
    }
    replica::start_cleaner(&server.node);
    until("lower usage", async || measure(&server.node, Meter::StoredBytes).await < 1_000).await;
    assert_eq!(client.produce(0, record(&server, 3)).await.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn expired_tombstones_disappear_without_further_writes() {
    let configs = [("cleanup.policy", "compact"), ("delete.retention.ms", "0")];
    let (server, mut client) = full(&configs).await;
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(server.now_ms(), Some(&[0; 4_000]), None);
    assert_eq!(client.produce(0, builder.build().to_bytes()).await.error_code, ErrorCode::NONE);
    replica::start_cleaner(&server.node);
    until("tombstone expiry", async || measure(&server.node, Meter::StoredBytes).await < LIMIT)
        .await;
}

#[tokio::test]
async fn rejection_is_retriable_while_earlier_batch_is_uncommitted() {
    let server = server::start(1, &[]).await;
    let mut metadata = vec![tenant("lagging", Limit::StoredBytes, 1)];
    metadata.push(records::broker(2, "127.0.0.1", 9093).into());
    metadata.extend(records::topic("lagging", Uuid([8; 16]), 1, &[1, 2]));
    server.commit(&metadata).await;
    let mut client = server.connect().await;
    for (sequence, code) in [(0, ErrorCode::REQUEST_TIMED_OUT), (1, ErrorCode::NOT_ENOUGH_REPLICAS)]
    {
        let mut request = produce(0, record(&server, sequence));
        (request.timeout_ms, request.topic_data[0].name) = (1, "lagging".into());
        let response = client.call(9, &request).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, code);
        measure(&server.node, Meter::StoredBytes).await;
    }
}
