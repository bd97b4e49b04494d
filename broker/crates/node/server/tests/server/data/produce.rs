//! Produce.

use barnabas_metadata::record::PartitionChangeRecord;
use barnabas_records::{BatchOptions, Batches, Codec, TimestampType};
use barnabas_wire::api::{FetchRequest, ProduceRequest};
use barnabas_wire::{ErrorCode, Records, Uuid};
use bytes::Bytes;

use super::server::{self, TOPIC_ID, batch, fetch, produce};
use crate::support::{Broker, Client, records, requests};

fn plain(server: &Broker, value: &[u8]) -> Bytes {
    batch(BatchOptions::default(), server.now_ms(), &[value])
}

async fn stored(client: &mut Client, partition: i32) -> Bytes {
    let response = client.call::<FetchRequest>(12, &fetch(&[(partition, 0)], 1, 0)).await;
    match response.responses[0].partitions[0].records.clone() {
        Some(Records::Inline(bytes)) => bytes,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn assigns_consecutive_offsets_per_partition() {
    let server = server::start(2, &[]).await;
    let mut client = server.connect().await;
    let now = server.now_ms();
    let three = batch(BatchOptions::default(), now, &[b"a", b"b", b"c"]);
    for (partition, expected) in [(0, 0), (0, 3), (1, 0), (0, 6)] {
        let response = client.produce(partition, three.clone()).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        assert_eq!(response.base_offset, expected);
    }
}

#[tokio::test]
async fn stores_batch_unchanged_except_offset_and_epoch() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let sent = plain(&server, b"value");
    client.produce(0, sent.clone()).await;
    let stored = stored(&mut client, 0).await;
    assert_eq!(stored[16..], sent[16..]);
    assert_eq!(stored[12..16], [0; 4]);
}

#[tokio::test]
async fn appends_pipelined_idempotent_batches_in_order() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let now = server.now_ms();
    let mut ids = Vec::new();
    for base_sequence in 0..20 {
        let options = requests::idempotent(7, base_sequence);
        ids.push(client.send(9, &produce(0, batch(options, now, &[b"x"]))).await);
    }
    for (expected, id) in (0..).zip(ids) {
        let response = client.receive::<ProduceRequest>(9, id).await;
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!((partition.error_code, partition.base_offset), (ErrorCode::NONE, expected));
    }
}

#[tokio::test]
async fn deduplicates_retry_and_rejects_sequence_gap() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let now = server.now_ms();
    let batch_at = |base_sequence| batch(requests::idempotent(7, base_sequence), now, &[b"x"]);
    assert_eq!(client.produce(0, batch_at(0)).await.base_offset, 0);
    assert_eq!(client.produce(0, batch_at(1)).await.base_offset, 1);
    let repeated = client.produce(0, batch_at(0)).await;
    assert_eq!((repeated.error_code, repeated.base_offset), (ErrorCode::NONE, 0));
    let gap = client.produce(0, batch_at(3)).await;
    assert_eq!(gap.error_code, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
}

#[tokio::test]
async fn batch_cannot_overtake_one_that_preceded_the_replica() {
    let (server, id) = (server::start(1, &[]).await, Uuid([3; 16]));
    let send = async |producer, sequence| {
        let records = batch(requests::idempotent(producer, sequence), server.now_ms(), &[b"x"]);
        let response = server.call(9, &requests::produce("new", id, 0, records)).await;
        let partition = &response.responses[0].partition_responses[0];
        (partition.error_code == ErrorCode::NONE)
            .then_some(partition.base_offset)
            .ok_or(partition.error_code)
    };
    assert_eq!(send(7, 0).await, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    server.commit(&records::topic("new", id, 1, &[1])).await;
    assert_eq!(send(8, 40).await, Ok(0), "the producer of a recreated topic continues");
    assert_eq!(send(7, 1).await, Err(ErrorCode::NOT_ENOUGH_REPLICAS));
    assert_eq!([send(7, 0).await, send(7, 1).await], [Ok(1), Ok(2)]);
}

#[tokio::test]
async fn acks_0_gets_no_response() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let silent = ProduceRequest { acks: 0, ..produce(0, plain(&server, b"first")) };
    client.send(9, &silent).await;
    // The next response belongs to the next request.
    assert_eq!(client.produce(0, plain(&server, b"second")).await.base_offset, 1);
    let odd = ProduceRequest { acks: 2, ..produce(0, plain(&server, b"third")) };
    let response = client.call(9, &odd).await;
    let code = response.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ErrorCode::INVALID_REQUIRED_ACKS);
    // A failure with acks=0 closes the connection after the earlier responses, so that the client
    // refreshes its metadata.
    let before = client.send(9, &produce(0, plain(&server, b"fourth"))).await;
    let elsewhere = ProduceRequest { acks: 0, ..produce(99, plain(&server, b"fifth")) };
    client.send(9, &elsewhere).await;
    client.receive::<ProduceRequest>(9, before).await;
    assert!(client.is_closed().await);
}

#[tokio::test]
async fn invalid_batches_get_specific_errors() {
    let server = server::start(1, &[("cleanup.policy", "compact")]).await;
    let mut client = server.connect().await;
    let now = server.now_ms();
    let mut builder = barnabas_records::BatchBuilder::new(BatchOptions::default());
    builder.append(now, Some(b"k"), None);
    builder.append(now, None, Some(b"v"));
    let rejected = client.produce(0, builder.build().to_bytes()).await;
    assert_eq!(rejected.error_code, ErrorCode::INVALID_RECORD);
    assert_eq!(rejected.base_offset, -1);
    assert_eq!(rejected.record_errors.len(), 1);
    assert_eq!(rejected.record_errors[0].batch_index, 1);
    let mut broken = plain(&server, b"value").to_vec();
    *broken.last_mut().unwrap() ^= 1;
    let corrupt = client.produce(0, broken.into()).await;
    assert_eq!(corrupt.error_code, ErrorCode::CORRUPT_MESSAGE);
    let late = batch(BatchOptions::default(), now + 7_200_000, &[b"from the future"]);
    assert_eq!(client.produce(0, late).await.error_code, ErrorCode::INVALID_TIMESTAMP);
    let unknown = client.produce(5, plain(&server, b"value")).await;
    assert_eq!(unknown.error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

#[tokio::test]
async fn zstd_needs_produce_version_7() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let options = BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() };
    let request = produce(0, batch(options, server.now_ms(), &[b"value"]));
    let old = client.call(6, &request).await.responses[0].partition_responses[0].clone();
    assert_eq!(old.error_code, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
    let new = client.call(7, &request).await.responses[0].partition_responses[0].clone();
    assert_eq!(new.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn applies_topic_compression_and_timestamp_type() {
    let configs = [("compression.type", "gzip"), ("message.timestamp.type", "LogAppendTime")];
    let server = server::start(1, &configs).await;
    let mut client = server.connect().await;
    let before = server.now_ms();
    let response = client.produce(0, plain(&server, &[b'x'; 1000])).await;
    assert!(response.log_append_time_ms >= before);
    let stored = Batches::new(stored(&mut client, 0).await).next().unwrap().unwrap();
    stored.verify().unwrap();
    assert_eq!(stored.header.codec(), Ok(Codec::Gzip));
    assert_eq!(stored.header.timestamp_type(), TimestampType::LogAppendTime);
    assert_eq!(stored.header.max_timestamp, response.log_append_time_ms);
}

#[tokio::test]
async fn topics_are_named_by_id_from_version_13() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let mut request = produce(0, plain(&server, b"value"));
    let ok = client.call(13, &request).await.responses[0].partition_responses[0].clone();
    assert_eq!(ok.error_code, ErrorCode::NONE);
    request.topic_data[0].topic_id = barnabas_wire::Uuid([3; 16]);
    let unknown = client.call(13, &request).await.responses[0].partition_responses[0].clone();
    assert_eq!(unknown.error_code, ErrorCode::UNKNOWN_TOPIC_ID);
}

#[tokio::test]
async fn flush_messages_1_syncs_before_response() {
    let server = server::start(1, &[("flush.messages", "1")]).await;
    let mut client = server.connect().await;
    let response = client.produce(0, plain(&server, b"value")).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    let replica = server.node.replicas.partitions.all().pop().unwrap();
    assert_eq!(replica.log.durable_end(), 1);
}

#[tokio::test]
async fn former_leader_returns_new_leader() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    server.move_leader(0, 2).await;
    let records = batch(BatchOptions::default(), server.now_ms(), &[b"a"]);
    let rejected =
        client.call(10, &produce(0, records)).await.responses[0].partition_responses[0].clone();
    assert_eq!(rejected.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let leader = rejected.current_leader;
    assert_eq!((leader.leader_id, leader.leader_epoch), (2, 1));
}

#[tokio::test]
async fn expensive_batch_delays_only_its_connection() {
    let server = server::start(1, &[]).await;
    let (mut client, mut other) = (server.connect().await, server.connect().await);
    // Holds the pool's shared memory, which the large batch needs.
    let (release, wait) = std::sync::mpsc::channel::<()>();
    let mut busy = Box::pin(server.node.cpu.run("other".into(), u64::MAX, move || wait.recv()));
    assert!(futures::FutureExt::now_or_never(&mut busy).is_none());
    let options = BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() };
    let large = batch(options, server.now_ms(), &[&vec![0; 17 << 20]]);
    let first = client.send(9, &produce(0, large)).await;
    let second = client.send(9, &produce(0, plain(&server, b"later"))).await;
    for expected in 0..3 {
        assert_eq!(other.produce(0, plain(&server, b"other")).await.base_offset, expected);
    }
    drop(release);
    for (id, expected) in [(first, 3), (second, 4)] {
        let response = client.receive::<ProduceRequest>(9, id).await;
        assert_eq!(response.responses[0].partition_responses[0].base_offset, expected);
    }
}

#[tokio::test]
async fn accepts_zstd_batches_with_the_largest_window() {
    const AT_WINDOW: usize = 5;
    let server = server::start(1, &[]).await;
    let options = BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() };
    let bytes = batch(options, server.now_ms(), &[&vec![0; 9 << 20]]);
    let original = Batches::new(bytes).next().unwrap().unwrap();
    let mut frame = original.payload().to_vec();
    // The exponent of 128 MiB, in KiB.
    frame[AT_WINDOW] = 17 << 3;
    let large = barnabas_records::EncodedBatch::seal(original.header, frame.into()).to_bytes();
    let clients = (0..3).map(|_| async {
        let response = server.connect().await.produce(0, large.clone()).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        response.base_offset
    });
    let mut offsets = futures::future::join_all(clients).await;
    offsets.sort_unstable();
    assert_eq!(offsets, [0, 1, 2]);
}

#[tokio::test]
async fn keeps_order_of_cheap_and_expensive_batches() {
    let server = server::start(1, &[("compression.type", "lz4")]).await;
    let mut client = server.connect().await;
    let (mut sequences, mut ids) = (0.., Vec::new());
    for sizes in [[15_000; 4], [1, 100_000, 1, 1], [1; 4]] {
        let topics = sizes.into_iter().zip(&mut sequences).flat_map(|(size, base_sequence)| {
            let options = requests::idempotent(7, base_sequence);
            produce(0, batch(options, server.now_ms(), &[&vec![0; size]])).topic_data
        });
        let request = ProduceRequest { topic_data: topics.collect(), ..produce(0, Bytes::new()) };
        ids.push(client.send(9, &request).await);
    }
    let mut offsets = Vec::new();
    for id in ids {
        let topics = client.receive::<ProduceRequest>(9, id).await.responses;
        offsets.extend(topics.iter().map(|it| it.partition_responses[0].base_offset));
    }
    assert_eq!(offsets, Vec::from_iter(0..12));
}

/// Starts a broker whose partition 0 has a second replica, and whose partition 1 has none.
async fn start_with_follower() -> Broker {
    let server = server::start(2, &[]).await;
    let replicated = PartitionChangeRecord {
        topic_id: TOPIC_ID,
        partition_id: 0,
        replicas: Some(vec![1, 2]),
        directories: Some(vec![barnabas_wire::Uuid::ZERO; 2]),
        ..PartitionChangeRecord::default()
    };
    server.commit(&[replicated.into()]).await;
    server
}

#[tokio::test]
async fn stalled_leader_does_not_acknowledge_alone() {
    let server = start_with_follower().await;
    let mut client = server.connect().await;
    let (accepted, rejected) = (ErrorCode::NONE, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    for (stall, partition, acks, expected) in [
        (Some("stalled"), 0, 1, rejected),
        (Some("stalled"), 0, -1, accepted),
        (Some("stalled"), 1, 1, accepted),
        (None, 0, 1, accepted),
    ] {
        server.node.monitoring.health.set_stall(stall);
        let request = ProduceRequest { acks, ..produce(partition, plain(&server, b"x")) };
        let response = client.call(12, &request).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, expected);
    }
}

#[tokio::test]
async fn possibly_deposed_leader_gives_retriable_errors() {
    let server = start_with_follower().await;
    let mut client = server.connect().await;
    let batch_at =
        |base_sequence| batch(requests::idempotent(7, base_sequence), server.now_ms(), &[b"x"]);
    let fatal = [ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode::OFFSET_OUT_OF_RANGE];
    let retriable = [ErrorCode::NOT_LEADER_OR_FOLLOWER; 2];
    for (partition, is_stale, expected) in
        [(0, true, retriable), (0, false, fatal), (1, true, fatal)]
    {
        server.node.monitoring.health.set_may_be_stale(is_stale);
        assert_eq!(client.produce(partition, batch_at(0)).await.error_code, ErrorCode::NONE);
        let gap = client.produce(partition, batch_at(5)).await.error_code;
        let fetched = client.call(12, &fetch(&[(partition, 5)], 1, 0)).await;
        assert_eq!([gap, fetched.responses[0].partitions[0].error_code], expected);
    }
}
