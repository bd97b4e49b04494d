//! ListOffsets, OffsetForLeaderEpoch, DeleteRecords.

use barnabas_records::BatchOptions;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use super::server::{self, TOPIC, batch, fetch, produce};
use crate::support::{Broker, Client, requests};

async fn filled(configs: &[(&str, &str)]) -> (Broker, Client, i64) {
    let server = server::start(1, configs).await;
    let mut client = server.connect().await;
    let start = server.now_ms() - 1000;
    for index in 0..10 {
        let records = batch(BatchOptions::default(), start + index * 10, &[b"a", b"b"]);
        assert_eq!(client.produce(0, records).await.error_code, ErrorCode::NONE);
    }
    (server, client, start)
}

async fn list(client: &mut Client, version: i16, timestamp: i64) -> (ErrorCode, i64, i64) {
    let response = client.call(version, &requests::list_offsets(TOPIC, timestamp)).await;
    let found = &response.topics[0].partitions[0];
    (found.error_code, found.offset, found.timestamp)
}

async fn delete(client: &mut Client, offset: i64) -> (ErrorCode, i64) {
    let response = client.call(2, &requests::delete_records(TOPIC, offset)).await;
    let deleted = &response.topics[0].partitions[0];
    (deleted.error_code, deleted.low_watermark)
}

#[tokio::test]
async fn lists_earliest_latest_and_timestamp_offsets() {
    let (_server, mut client, start) = filled(&[]).await;
    let ok = ErrorCode::NONE;
    assert_eq!(list(&mut client, 7, -1).await, (ok, 20, -1));
    assert_eq!(list(&mut client, 7, -2).await, (ok, 0, -1));
    assert_eq!(list(&mut client, 7, -3).await, (ok, 18, start + 90));
    // Without tiered storage there is a local start, no tiered end, and nothing to upload.
    assert_eq!(list(&mut client, 11, -4).await, (ok, 0, -1));
    assert_eq!(list(&mut client, 11, -5).await, (ok, -1, -1));
    assert_eq!(list(&mut client, 11, -6).await, (ok, -1, -1));
    assert_eq!(list(&mut client, 7, start + 31).await, (ok, 8, start + 40));
    assert_eq!(list(&mut client, 7, start + 91).await, (ok, -1, -1));
    // -3 (max timestamp) requires version 7.
    assert_eq!(list(&mut client, 6, -3).await.0, ErrorCode::UNSUPPORTED_VERSION);
}

#[tokio::test]
async fn rejects_duplicate_partition() {
    let server = server::start(2, &[]).await;
    let mut client = server.connect().await;
    let partition = |partition_index| ListOffsetsPartition {
        partition_index,
        timestamp: -1,
        ..ListOffsetsPartition::default()
    };
    let topic = |partitions| ListOffsetsTopic { name: TOPIC.into(), partitions };
    let topics = vec![topic(vec![partition(0), partition(1)]), topic(vec![partition(0)])];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
    let response = client.call(7, &request).await;
    let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let codes: Vec<_> = partitions.map(|partition| partition.error_code).collect();
    let twice = ErrorCode::INVALID_REQUEST;
    assert_eq!(codes, [twice, ErrorCode::NONE, twice]);
}

#[tokio::test]
async fn current_epoch_ends_at_log_end_offset() {
    let (_server, mut client, _) = filled(&[]).await;
    let partition = OffsetForLeaderPartition { leader_epoch: 0, ..Default::default() };
    let topic = OffsetForLeaderTopic { topic: TOPIC.into(), partitions: vec![partition] };
    let request = OffsetForLeaderEpochRequest { replica_id: -1, topics: vec![topic] };
    let response = client.call(4, &request).await;
    let end = &response.topics[0].partitions[0];
    assert_eq!((end.error_code, end.leader_epoch, end.end_offset), (ErrorCode::NONE, 0, 20));
}

#[tokio::test]
async fn delete_records_advances_log_start_offset() {
    let (_server, mut client, _) = filled(&[]).await;
    assert_eq!(delete(&mut client, 7).await, (ErrorCode::NONE, 7));
    assert_eq!(list(&mut client, 7, -2).await, (ErrorCode::NONE, 7, -1));
    let below = client.call(13, &fetch(&[(0, 3)], 1, 0)).await;
    let below = below.responses[0].partitions[0].error_code;
    assert_eq!(below, ErrorCode::OFFSET_OUT_OF_RANGE);
    assert_eq!(delete(&mut client, 21).await, (ErrorCode::OFFSET_OUT_OF_RANGE, -1));
    assert_eq!(delete(&mut client, -5).await, (ErrorCode::OFFSET_OUT_OF_RANGE, -1));
    assert_eq!(delete(&mut client, -1).await, (ErrorCode::NONE, 20));
}

#[tokio::test]
async fn timeout_of_zero_does_not_cut_off_sync_of_sole_replica() {
    let (_server, mut client, start) = filled(&[]).await;
    for offset in 1..=20 {
        let mut write = produce(0, batch(BatchOptions::default(), start, &[b"more"]));
        (write.acks, write.timeout_ms) = (-1, 0);
        let response = client.call(9, &write).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
        let delete =
            DeleteRecordsRequest { timeout_ms: 0, ..requests::delete_records(TOPIC, offset) };
        let response = client.call(2, &delete).await;
        assert_eq!(response.topics[0].partitions[0].low_watermark, offset);
    }
}

#[tokio::test]
async fn large_delete_records_response_keeps_request_order() {
    let (_server, mut client, _) = filled(&[]).await;
    let partition = |partition_index| DeleteRecordsPartition { partition_index, offset: 7 };
    let partitions = (0..2_500).rev().map(partition).collect();
    let topic = DeleteRecordsTopic { name: TOPIC.into(), partitions };
    let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms: 10_000 };
    let response = client.call(2, &request).await;
    let results = response.topics[0].partitions.iter();
    let results = results.map(|it| (it.partition_index, it.error_code, it.low_watermark));
    let expected = (0..2_500).rev().map(|index| match index {
        0 => (0, ErrorCode::NONE, 7),
        unknown => (unknown, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, -1),
    });
    assert!(results.eq(expected));
}

#[tokio::test]
async fn deletion_spares_records_pipelined_after_it() {
    let (_server, mut client, start) = filled(&[]).await;
    let later = produce(0, batch(BatchOptions::default(), start, &[b"later"]));
    let id = client.send(2, &requests::delete_records(TOPIC, -1)).await;
    client.send(9, &later).await;
    let response = client.receive::<DeleteRecordsRequest>(2, id).await;
    assert_eq!(response.topics[0].partitions[0].low_watermark, 20);
}

#[tokio::test]
async fn compacted_topics_keep_their_records() {
    let (_server, mut client, _) = filled(&[("cleanup.policy", "compact")]).await;
    assert_eq!(delete(&mut client, 7).await, (ErrorCode::POLICY_VIOLATION, -1));
}
