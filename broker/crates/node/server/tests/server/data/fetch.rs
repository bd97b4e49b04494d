//! Fetch: bytes, waits, sessions.

use std::time::{Duration, Instant};

use barnabas_net::Limits;
use barnabas_records::{BatchOptions, Batches};
use barnabas_runtime::Clock;
use barnabas_wire::api::fetch::{FetchTopic, PartitionData};
use barnabas_wire::api::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use barnabas_wire::api::{FetchRequest, ListOffsetsRequest};
use barnabas_wire::{ErrorCode, Records};
use bytes::Bytes;

use super::server::{Client, Server, TOPIC, TOPIC_ID, batch, fetch, produce};

fn bytes(partition: &PartitionData) -> Bytes {
    match partition.records.clone() {
        Some(Records::Inline(bytes)) => bytes,
        other => panic!("{other:?}"),
    }
}

async fn fill(server: &Server, client: &mut Client, partition: i32, batches: usize, size: usize) {
    let value = vec![b'v'; size];
    let one = batch(BatchOptions::default(), server.clock.wall_ms(), &[&value]);
    for _ in 0..batches {
        assert_eq!(client.produce(partition, one.clone()).await.error_code, ErrorCode::NONE);
    }
}

#[tokio::test]
async fn large_and_small_ranges_arrive_whole() {
    let server = Server::start(2, &[]).await;
    let mut client = server.connect().await;
    // One range that is sent from the file and one that is sent with the response.
    fill(&server, &mut client, 0, 50, 10_000).await;
    fill(&server, &mut client, 1, 2, 100).await;
    let request = fetch(&[(0, 0), (1, 1), (0, 30)], 1, 0);
    for version in [4, 11, 12, 13, 18] {
        let request = FetchRequest { session_id: 0, ..request.clone() };
        let response = client.ask(version, &request).await;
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
async fn the_first_batch_comes_even_if_it_is_larger_than_the_limit() {
    let server = Server::start(2, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 2, 5000).await;
    fill(&server, &mut client, 1, 1, 5000).await;
    let request = FetchRequest { max_bytes: 10, ..fetch(&[(0, 0), (1, 0)], 1, 0) };
    let response = client.ask(13, &request).await;
    let partitions = &response.responses[0].partitions;
    assert_eq!(Batches::new(bytes(&partitions[0])).count(), 1);
    assert!(bytes(&partitions[1]).is_empty());
}

#[tokio::test]
async fn a_waiting_fetch_is_answered_by_the_append_that_it_waits_for() {
    let server = Server::start(2, &[]).await;
    let (mut consumer, mut producer) = (server.connect().await, server.connect().await);
    let start = Instant::now();
    let id = consumer.send(13, &fetch(&[(0, 0), (1, 0)], 1, 60_000)).await;
    while server.node.replicas.partitions.waiters.len().0 == 0 {
        tokio::task::yield_now().await;
    }
    fill(&server, &mut producer, 1, 1, 10).await;
    let response = consumer.receive::<FetchRequest>(13, id).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert!(bytes(&response.responses[0].partitions[0]).is_empty());
    assert_eq!(Batches::new(bytes(&response.responses[0].partitions[1])).count(), 1);
    assert_eq!(server.node.replicas.partitions.waiters.len(), (0, 0));
}

#[tokio::test]
async fn a_question_is_not_answered_from_an_older_state_than_the_request_before_it() {
    let server = Server::start(2, &[]).await;
    let (mut consumer, mut producer) = (server.connect().await, server.connect().await);
    let partitions = vec![ListOffsetsPartition { timestamp: -1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }];
    let latest = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let first = consumer.send(13, &fetch(&[(0, 0)], 1, 60_000)).await;
    let second = consumer.send(7, &latest).await;
    // The question does not hold up this request: its wait shows that the question was read.
    consumer.send(13, &fetch(&[(1, 0)], 1, 60_000)).await;
    while server.node.replicas.partitions.waiters.len().0 < 2 {
        tokio::task::yield_now().await;
    }
    fill(&server, &mut producer, 0, 1, 10).await;
    let fetched = consumer.receive::<FetchRequest>(13, first).await;
    assert_eq!(fetched.responses[0].partitions[0].high_watermark, 1);
    let listed = consumer.receive::<ListOffsetsRequest>(7, second).await;
    assert_eq!(listed.topics[0].partitions[0].offset, 1);
}

#[tokio::test]
async fn a_wait_ends_at_its_deadline() {
    let server = Server::start(1, &[]).await;
    let mut client = server.connect().await;
    let start = Instant::now();
    let response = client.ask(13, &fetch(&[(0, 0)], 1, 150)).await;
    assert!(start.elapsed() >= Duration::from_millis(140));
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn an_unknown_partition_does_not_end_the_wait_for_the_others() {
    let server = Server::start(1, &[]).await;
    let mut client = server.connect().await;
    let begun = Instant::now();
    let response = client.ask(13, &fetch(&[(9, 0), (0, 0)], 1, 500)).await;
    assert!(begun.elapsed() >= Duration::from_millis(490), "{:?}", begun.elapsed());
    let codes: Vec<_> = response.responses[0].partitions.iter().map(|p| p.error_code).collect();
    assert_eq!(codes, [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::NONE]);
    // With nothing else to wait for it is answered at once.
    let begun = Instant::now();
    client.ask(13, &fetch(&[(9, 0)], 1, 60_000)).await;
    assert!(begun.elapsed() < Duration::from_secs(30));
}

#[tokio::test]
async fn a_response_that_is_full_does_not_wait_for_more() {
    let server = Server::start(1, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 3, 1000).await;
    let request = FetchRequest { max_bytes: 2000, ..fetch(&[(0, 0)], 1 << 20, 60_000) };
    let start = Instant::now();
    let response = client.ask(13, &request).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert_eq!(bytes(&response.responses[0].partitions[0]).len(), 2000);
}

#[tokio::test]
async fn a_batch_that_does_not_fit_any_more_is_not_waited_for() {
    let server = Server::start(2, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 1, 1000).await;
    fill(&server, &mut client, 1, 1, 1000).await;
    let request = FetchRequest { max_bytes: 1500, ..fetch(&[(0, 0), (1, 0)], 1 << 20, 60_000) };
    let start = Instant::now();
    let response = client.ask(13, &request).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    let found = response.responses[0].partitions.iter().filter(|data| !bytes(data).is_empty());
    assert_eq!(found.count(), 1);
}

#[tokio::test]
async fn the_end_of_a_closed_segment_does_not_wait_for_more() {
    let server = Server::start(1, &[("internal.segment.bytes", "2500")]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 3, 1000).await;
    let start = Instant::now();
    let response = client.ask(13, &fetch(&[(0, 1)], 1 << 20, 60_000)).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    assert_eq!(Batches::new(bytes(&response.responses[0].partitions[0])).count(), 1);
}

#[tokio::test]
async fn a_client_that_hangs_up_leaves_no_waiter() {
    let server = Server::start(1, &[]).await;
    let mut client = server.connect().await;
    client.send(13, &fetch(&[(0, 0)], 1, 600_000)).await;
    while server.node.replicas.partitions.waiters.len().0 == 0 {
        tokio::task::yield_now().await;
    }
    client.reset();
    let gone = async {
        while server.node.replicas.partitions.waiters.len().0 > 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), gone).await.expect("the wait is given up");
}

#[tokio::test]
async fn one_that_hangs_up_while_nothing_is_read_of_it_leaves_none_either() {
    let (max_idle, max_in_flight) = (Duration::from_millis(200), 1);
    let limits = Limits { max_idle, max_in_flight, ..Limits::default() };
    let server = Server::with_limits(limits, 1, &[]).await;
    let mut client = server.connect().await;
    client.send(13, &fetch(&[(0, 0)], 1, i32::MAX)).await;
    while server.node.replicas.partitions.waiters.len().0 == 0 {
        tokio::task::yield_now().await;
    }
    client.reset();
    let gone = async {
        while server.node.replicas.partitions.waiters.len().0 > 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), gone).await.expect("the wait is given up");
}

#[tokio::test]
async fn offsets_outside_of_the_log_and_wrong_epochs_are_refused() {
    let server = Server::start(1, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 1, 10).await;
    let code = |response: barnabas_wire::api::FetchResponse| {
        response.responses[0].partitions[0].error_code
    };
    let beyond = client.ask(13, &fetch(&[(0, 2)], 1, 0)).await;
    assert_eq!(code(beyond), ErrorCode::OFFSET_OUT_OF_RANGE);
    let mut request = fetch(&[(0, 0)], 1, 0);
    request.topics[0].partitions[0].current_leader_epoch = 5;
    assert_eq!(code(client.ask(13, &request).await), ErrorCode::UNKNOWN_LEADER_EPOCH);
    let unknown = client.ask(13, &fetch(&[(9, 0)], 1, 0)).await;
    assert_eq!(code(unknown), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

#[tokio::test]
async fn a_session_returns_only_partitions_that_changed() {
    let server = Server::start(3, &[]).await;
    let mut client = server.connect().await;
    let mut request = fetch(&[(0, 0), (1, 0), (2, 0)], 1, 0);
    request.session_epoch = 0;
    let full = client.ask(13, &request).await;
    assert_ne!(full.session_id, 0);
    assert_eq!(full.responses[0].partitions.len(), 3);
    fill(&server, &mut client, 1, 1, 10).await;
    let next = FetchRequest {
        session_id: full.session_id,
        session_epoch: 1,
        topics: Vec::new(),
        ..request.clone()
    };
    let news = client.ask(13, &next).await;
    assert_eq!(news.responses[0].topic_id, TOPIC_ID);
    let partitions: Vec<_> =
        news.responses[0].partitions.iter().map(|p| p.partition_index).collect();
    assert_eq!(partitions, [1]);
    let repeated = client.ask(13, &next).await;
    assert_eq!(repeated.error_code, ErrorCode::INVALID_FETCH_SESSION_EPOCH);
    let unknown = FetchRequest { session_id: 77, topics: Vec::<FetchTopic>::new(), ..next };
    let unknown = client.ask(13, &unknown).await;
    assert_eq!(unknown.error_code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
}

#[tokio::test]
async fn who_owes_answers_gives_back_the_memory_of_a_large_request() {
    let max_queued_bytes = Some(4 << 20);
    let limits = Limits { max_unsent_bytes: 10_000, max_queued_bytes, ..Limits::default() };
    let server = Server::with_limits(limits, 3, &[]).await;
    let mut client = server.connect().await;
    fill(&server, &mut client, 0, 2, 10_000).await;
    let waiting = async |count: usize| {
        while server.node.replicas.partitions.waiters.len().0 != count {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    // The second answer waits for its turn behind the first.
    client.send(12, &fetch(&[(1, 0)], 1 << 30, 600_000)).await;
    client.send(12, &fetch(&[(0, 0)], 1 << 30, 500)).await;
    waiting(2).await;
    // A quarter of the memory is for requests of this size: it has one of them.
    let large = batch(BatchOptions::default(), server.clock.wall_ms(), &[&[0; 900_000]]);
    client.send_while(9, &produce(2, large.clone()), waiting(1)).await;
    let mut other = server.connect().await;
    let produced = tokio::time::timeout(Duration::from_secs(20), other.produce(2, large)).await;
    assert_eq!(produced.expect("there is memory again").error_code, ErrorCode::NONE);
}
