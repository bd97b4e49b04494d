//! Fetch: size limits, long polling and sessions.

use std::time::{Duration, Instant};

use barnabas_net::Limits;
use barnabas_records::{BatchOptions, Batches};
use barnabas_wire::api::fetch::{FetchTopic, PartitionData};
use barnabas_wire::api::{FetchRequest, ListOffsetsRequest};
use barnabas_wire::{ErrorCode, Records};
use bytes::Bytes;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::server::{self, TOPIC, TOPIC_ID, batch, fetch, produce};
use crate::support::{Broker, Client, requests, until};

fn bytes(partition: &PartitionData) -> Bytes {
    match partition.records.clone() {
        Some(Records::Inline(bytes)) => bytes,
        other => panic!("{other:?}"),
    }
}

async fn fill(server: &Broker, client: &mut Client, partition: i32, batches: usize, size: usize) {
    let value = vec![b'v'; size];
    let one = batch(BatchOptions::default(), server.now_ms(), &[&value]);
    for _ in 0..batches {
        assert_eq!(client.produce(partition, one.clone()).await.error_code, ErrorCode::NONE);
    }
}

async fn until_waiting(server: &Broker, fetches: usize) {
    until("delayed fetches", async || server.node.replicas.partitions.waiters.len().0 == fetches)
        .await;
}

#[tokio::test]
async fn returns_large_and_small_ranges_intact() {
    let server = server::start(2, &[]).await;
    let mut client = server.connect().await;
    // One range that is sent from the file and one that is sent with the response.
    fill(&server, &mut client, 0, 50, 10_000).await;
    fill(&server, &mut client, 1, 2, 100).await;
    let request = fetch(&[(0, 0), (1, 1), (0, 30)], 1, 0);
    for version in [4, 11, 12, 13, 18] {
        let request = FetchRequest { session_id: 0, ..request.clone() };
        let response = client.call(version, &request).await;
        let partitions = &response.responses[0].partitions;
        let offsets = |partition: &PartitionData| -> Vec<i64> {
            Batches::new(bytes(partition))
                .map(|batch| {
                    let batch = batch.unwrap();
                    batch.verify().unwrap();
                    batch.header.base_offset
                })
                .collect()
        };
        assert_eq!(offsets(&partitions[0]), (0..50).collect::<Vec<_>>(), "version {version}");
        assert_eq!(offsets(&partitions[1]), [1]);
        assert_eq!(offsets(&partitions[2]), (30..50).collect::<Vec<_>>());
        assert_eq!(partitions[0].high_watermark, 50);
    }
}

#[tokio::test]
async fn returns_first_batch_even_if_over_limit() {
    let server = server::start(2, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 2, 5000).await;
    fill(&server, &mut client, 1, 1, 5000).await;
    let request = FetchRequest { max_bytes: 10, ..fetch(&[(0, 0), (1, 0)], 1, 0) };
    let response = client.call(13, &request).await;
    let partitions = &response.responses[0].partitions;
    assert_eq!(Batches::new(bytes(&partitions[0])).count(), 1);
    assert!(bytes(&partitions[1]).is_empty());
}

#[tokio::test]
async fn append_completes_delayed_fetch() {
    let server = server::start(2, &[]).await;
    let (mut consumer, mut producer) = (server.connect().await, server.connect().await);
    let start = Instant::now();
    let id = consumer.send(13, &fetch(&[(0, 0), (1, 0)], 1, 60_000)).await;
    until_waiting(&server, 1).await;
    fill(&server, &mut producer, 1, 1, 10).await;
    let response = consumer.receive::<FetchRequest>(13, id).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert!(bytes(&response.responses[0].partitions[0]).is_empty());
    assert_eq!(Batches::new(bytes(&response.responses[0].partitions[1])).count(), 1);
    assert_eq!(server.node.replicas.partitions.waiters.len(), (0, 0));
}

#[tokio::test]
async fn pipelined_query_never_sees_older_state_than_previous_request() {
    let server = server::start(2, &[]).await;
    let (mut consumer, mut producer) = (server.connect().await, server.connect().await);
    let latest = requests::list_offsets(TOPIC, -1);
    let first = consumer.send(13, &fetch(&[(0, 0)], 1, 60_000)).await;
    let second = consumer.send(7, &latest).await;
    // Once this fetch is waiting, the broker must have read the ListOffsets request.
    consumer.send(13, &fetch(&[(1, 0)], 1, 60_000)).await;
    until_waiting(&server, 2).await;
    fill(&server, &mut producer, 0, 1, 10).await;
    let fetched = consumer.receive::<FetchRequest>(13, first).await;
    assert_eq!(fetched.responses[0].partitions[0].high_watermark, 1);
    let listed = consumer.receive::<ListOffsetsRequest>(7, second).await;
    assert_eq!(listed.topics[0].partitions[0].offset, 1);
}

#[tokio::test]
async fn delayed_fetch_expires_at_deadline() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let start = Instant::now();
    let response = client.call(13, &fetch(&[(0, 0)], 1, 150)).await;
    assert!(start.elapsed() >= Duration::from_millis(140));
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn unknown_partition_does_not_complete_delayed_fetch() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let started = Instant::now();
    let response = client.call(13, &fetch(&[(9, 0), (0, 0)], 1, 500)).await;
    assert!(started.elapsed() >= Duration::from_millis(490), "{:?}", started.elapsed());
    let codes: Vec<_> = response.responses[0].partitions.iter().map(|p| p.error_code).collect();
    assert_eq!(codes, [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::NONE]);
    // A fetch for only unknown partitions completes immediately.
    let started = Instant::now();
    client.call(13, &fetch(&[(9, 0)], 1, 60_000)).await;
    assert!(started.elapsed() < Duration::from_secs(30));
}

#[tokio::test]
async fn returns_full_response_immediately() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 3, 1000).await;
    let request = FetchRequest { max_bytes: 2000, ..fetch(&[(0, 0)], 1 << 20, 60_000) };
    let start = Instant::now();
    let response = client.call(13, &request).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert_eq!(bytes(&response.responses[0].partitions[0]).len(), 2000);
}

#[tokio::test]
async fn does_not_wait_when_next_batch_exceeds_limit() {
    let server = server::start(2, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 1, 1000).await;
    fill(&server, &mut client, 1, 1, 1000).await;
    let request = FetchRequest { max_bytes: 1500, ..fetch(&[(0, 0), (1, 0)], 1 << 20, 60_000) };
    let start = Instant::now();
    let response = client.call(13, &request).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    let found = response.responses[0].partitions.iter().filter(|data| !bytes(data).is_empty());
    assert_eq!(found.count(), 1);
}

#[tokio::test]
async fn returns_immediately_at_end_of_closed_segment() {
    let server = server::start(1, &[("internal.segment.bytes", "2500")]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 3, 1000).await;
    let start = Instant::now();
    let response = client.call(13, &fetch(&[(0, 1)], 1 << 20, 60_000)).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert_eq!(Batches::new(bytes(&response.responses[0].partitions[0])).count(), 1);
}

#[tokio::test]
async fn disconnect_cancels_delayed_fetch() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    client.send(13, &fetch(&[(0, 0)], 1, 600_000)).await;
    until_waiting(&server, 1).await;
    drop(client);
    until_waiting(&server, 0).await;
}

#[tokio::test]
async fn disconnect_cancels_delayed_fetch_while_reads_are_paused() {
    let (max_idle, max_in_flight) = (Duration::from_millis(200), 1);
    let limits = Limits { max_idle, max_in_flight, ..Limits::default() };
    let server = server::with_limits(limits, 1, &[]).await;
    let mut client = server.connect().await;
    client.send(13, &fetch(&[(0, 0)], 1, i32::MAX)).await;
    until_waiting(&server, 1).await;
    drop(client);
    until_waiting(&server, 0).await;
}

#[tokio::test]
async fn rejects_out_of_range_offsets_and_wrong_epochs() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 1, 10).await;
    let code = |response: barnabas_wire::api::FetchResponse| {
        response.responses[0].partitions[0].error_code
    };
    let beyond = client.call(13, &fetch(&[(0, 2)], 1, 0)).await;
    assert_eq!(code(beyond), ErrorCode::OFFSET_OUT_OF_RANGE);
    let mut request = fetch(&[(0, 0)], 1, 0);
    request.topics[0].partitions[0].current_leader_epoch = 5;
    assert_eq!(code(client.call(13, &request).await), ErrorCode::UNKNOWN_LEADER_EPOCH);
    let unknown = client.call(13, &fetch(&[(9, 0)], 1, 0)).await;
    assert_eq!(code(unknown), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

#[tokio::test]
async fn session_returns_only_changed_partitions() {
    let server = server::start(3, &[]).await;
    let mut client = server.connect().await;
    let mut request = fetch(&[(0, 0), (1, 0), (2, 0)], 1, 0);
    request.session_epoch = 0;
    let full = client.call(13, &request).await;
    assert_ne!(full.session_id, 0);
    assert_eq!(full.responses[0].partitions.len(), 3);
    fill(&server, &mut client, 1, 1, 10).await;
    let next = FetchRequest {
        session_id: full.session_id,
        session_epoch: 1,
        topics: Vec::new(),
        ..request.clone()
    };
    let incremental = client.call(13, &next).await;
    assert_eq!(incremental.responses[0].topic_id, TOPIC_ID);
    let partitions: Vec<_> =
        incremental.responses[0].partitions.iter().map(|p| p.partition_index).collect();
    assert_eq!(partitions, [1]);
    let repeated = client.call(13, &next).await;
    assert_eq!(repeated.error_code, ErrorCode::INVALID_FETCH_SESSION_EPOCH);
    let unknown = FetchRequest { session_id: 77, topics: Vec::<FetchTopic>::new(), ..next };
    let unknown = client.call(13, &unknown).await;
    assert_eq!(unknown.error_code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
}

#[tokio::test]
async fn connection_with_unsent_responses_releases_request_memory() {
    let max_queued_bytes = Some(4 << 20);
    let limits = Limits { max_unsent_bytes: 10_000, max_queued_bytes, ..Limits::default() };
    let server = server::with_limits(limits, 3, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 2, 10_000).await;
    // The second response is queued behind the first.
    client.send(12, &fetch(&[(1, 0)], 1 << 30, 600_000)).await;
    client.send(12, &fetch(&[(0, 0)], 1 << 30, 500)).await;
    until_waiting(&server, 2).await;
    // Requests of this size may use a quarter of the budget, which fits only one of them.
    let large = batch(BatchOptions::default(), server.now_ms(), &[&[0; 900_000]]);
    client.send_while(9, &produce(2, large.clone()), until_waiting(&server, 1)).await;
    let mut other = server.connect().await;
    let produced = tokio::time::timeout(Duration::from_secs(20), other.produce(2, large)).await;
    assert_eq!(produced.expect("memory should be released").error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn response_has_all_partitions_of_a_wide_fetch() {
    const PARTITIONS: i32 = 200;
    let server = server::start(PARTITIONS, &[]).await;
    let mut client = server.connect().await;
    let request = fetch(&Vec::from_iter((0..PARTITIONS).map(|partition| (partition, 0))), 1, 0);
    // From the files, and then from the tail caches, which the first fetch creates.
    for offset in 0..2 {
        for partition in 0..PARTITIONS {
            fill(&server, &mut client, partition, 1, 16_000).await;
        }
        let mut request = FetchRequest { max_bytes: 50 << 20, ..request.clone() };
        request.topics[0].partitions.iter_mut().for_each(|it| it.fetch_offset = offset);
        let response = client.call(13, &request).await;
        let served = response.responses[0].partitions.iter().filter(|it| bytes(it).len() > 16_000);
        assert_eq!(served.count(), 200, "offset {offset}");
    }
}

#[tokio::test]
async fn request_that_has_arrived_overtakes_stalled_uploads() {
    let never = Duration::from_secs(3_600);
    let limits = Limits { max_queued_bytes: Some(4 << 20), max_stall: never, ..Limits::default() };
    let server = server::with_limits(limits, 1, &[]).await;
    let mut stalled = TcpStream::connect(server.address()).await.unwrap();
    stalled.write_u32(1 << 20).await.unwrap();
    until("it holds all memory", async || server.node.connections.client_memory.used() > 0).await;
    let large = batch(BatchOptions::default(), server.now_ms(), &[&vec![0; 66_000]]);
    assert_eq!(server.connect().await.produce(0, large).await.error_code, ErrorCode::NONE);
}

/// Connects a consumer for which the empty partitions 0 to 7 are idle, and returns its request.
async fn idle_consumer(server: &Broker) -> (Client, FetchRequest) {
    let permits = || server.node.replicas.implicit_sessions.available_permits();
    let (mut consumer, before) = (server.connect().await, permits());
    let request = fetch(&[0, 1, 2, 3, 4, 5, 6, 7].map(|partition| (partition, 0)), 1, 0);
    for _ in 0..4 {
        consumer.call(13, &request).await;
    }
    assert_eq!(permits(), before - 1);
    (consumer, request)
}

#[tokio::test]
async fn implicit_session_responds_like_new_connection() {
    let server = server::start(8, &[]).await;
    let (mut consumer, mut request) = idle_consumer(&server).await;
    for step in 0..40 {
        let (mut other, partitions) = (server.connect().await, &mut request.topics[0].partitions);
        partitions.rotate_left(1);
        match step {
            5 => partitions.push(partitions[0].clone()),
            10 | 11 => fill(&server, &mut other, step - 8, 1, 40_000).await,
            15 => partitions.iter_mut().for_each(|it| it.fetch_offset = 1),
            20 => partitions.iter_mut().for_each(|it| it.fetch_offset = 0),
            25 => partitions.iter_mut().for_each(|it| it.current_leader_epoch = 0),
            30 => server.move_leader(5, 2).await,
            35 => partitions.reverse(),
            _ => {}
        }
        request.isolation_level = i8::from(step % 3 == 1);
        let expected = other.call(13, &request).await;
        assert_eq!(consumer.call(13, &request).await, expected, "step {step}");
    }
}

#[tokio::test]
async fn append_wakes_implicit_session() {
    let server = server::start(8, &[]).await;
    let (mut consumer, request) = idle_consumer(&server).await;
    let id = consumer.send(13, &FetchRequest { max_wait_ms: i32::MAX, ..request }).await;
    until_waiting(&server, 1).await;
    fill(&server, &mut server.connect().await, 2, 1, 10).await;
    let response = consumer.receive::<FetchRequest>(13, id).await;
    let batches = response.responses[0].partitions.iter().map(|it| Batches::new(bytes(it)).count());
    assert_eq!(batches.collect::<Vec<_>>(), [0, 0, 1, 0, 0, 0, 0, 0]);
}

#[tokio::test]
async fn implicit_session_sees_append_after_version_change() {
    let server = server::start(8, &[]).await;
    let (mut consumer, request) = idle_consumer(&server).await;
    for _ in 0..4 {
        consumer.call(12, &request).await;
    }
    fill(&server, &mut server.connect().await, 2, 1, 10).await;
    let response = consumer.call(13, &request).await;
    assert_eq!(Batches::new(bytes(&response.responses[0].partitions[2])).count(), 1);
}
