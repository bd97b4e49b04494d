//! Follower replication, ISR membership and throttling.

use std::time::{Duration, Instant};

use barnabas_metadata::record::PartitionChangeRecord;
use barnabas_replication::OutOfRangeAction;
use barnabas_storage::EpochEnd;
use barnabas_wire::api::delete_records::{DeleteRecordsPartitionResult, DeleteRecordsRequest};
use barnabas_wire::api::fetch::FetchRequest;
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{ErrorCode, Records};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::cluster::{Cluster, TOPIC, TOPIC_ID, batch, fetch};
use crate::support::{records, requests};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acks_all_records_reach_every_replica() {
    let cluster = Cluster::start(&[("min.insync.replicas", "2")]).await;
    for n in 0..50_u8 {
        let response = cluster.produce(0, -1, batch(&vec![n; 100 * usize::from(n)])).await;
        assert_eq!((response.error_code, response.base_offset), (ErrorCode::NONE, i64::from(n)));
        for id in 0..3 {
            assert_eq!(cluster.replica(id).log.end_offset(), i64::from(n) + 1);
        }
    }
    cluster.until_same(50).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_leader_accepts_produce() {
    let cluster = Cluster::start(&[]).await;
    let rejected = cluster.produce(1, -1, batch(b"stray")).await;
    assert_eq!(rejected.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(cluster.replica(1).log.end_offset(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_follower_leaves_isr_before_max_lag() {
    let cluster = Cluster::start(&[("min.insync.replicas", "2")]).await;
    cluster.produce(0, -1, batch(b"before")).await;
    cluster.suspend(2).await;
    // The request waits for less than replica.lag.time.max.ms.
    let response = cluster.produce(0, -1, batch(b"during")).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    cluster.until_isr(&[0, 1]).await;
    cluster.suspend(1).await;
    let silence_ms = cluster.node(0).replicas.replication.silence_max_ms().unsigned_abs();
    let longer = Duration::from_millis(silence_ms * 3 / 2);
    let alone = tokio::time::timeout(longer, cluster.produce(0, -1, batch(b"alone")));
    assert!(alone.await.is_err(), "one replica of the two that are needed");
    assert_eq!(cluster.partition().await.isr, [0, 1]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_follower_does_not_stall_high_watermark() {
    let cluster = Cluster::start(&[]).await;
    cluster.produce(0, -1, batch(b"before")).await;
    cluster.suspend(2).await;
    cluster.produce(0, 1, batch(b"during")).await;
    cluster.until_isr(&[0, 1]).await;
    cluster.until("it can be read", |cluster| cluster.replica(0).high_watermark() == 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resumed_follower_catches_up_and_rejoins_isr() {
    let cluster = Cluster::start(&[]).await;
    cluster.suspend(2).await;
    cluster.elect(0, &[0, 1]).await;
    for _ in 0..20 {
        cluster.produce(0, -1, batch(&[7; 5000])).await;
    }
    assert_eq!(cluster.replica(2).log.end_offset(), 0);
    cluster.resume(2);
    cluster.until_isr(&[0, 1, 2]).await;
    cluster.produce(0, -1, batch(b"all")).await;
    cluster.until_same(21).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn counts_reassignment_bytes_in_and_out() {
    let cluster = Cluster::start(&[]).await;
    cluster.suspend(2).await;
    let adding = PartitionChangeRecord {
        partition_id: 0,
        topic_id: TOPIC_ID,
        // The new leader epoch fences a fetch that broker 2 sent before it was suspended. On the
        // empty log, that fetch would return it to the ISR and complete the reassignment.
        leader: 0,
        isr: Some(vec![0, 1]),
        adding_replicas: Some(vec![2]),
        ..PartitionChangeRecord::default()
    };
    cluster.publish(&[adding.into()]).await;
    assert_eq!(cluster.produce(0, -1, batch(&[7; 5000])).await.error_code, ErrorCode::NONE);
    let old = cluster.node(1);
    assert_eq!(old.monitoring.metrics.replicas.reassigned_in.get(), 0, "its replica is not new");
    cluster.resume(2);
    cluster
        .until("the new replica has it", |cluster| {
            cluster.node(2).monitoring.metrics.replicas.reassigned_in.get() > 5000
        })
        .await;
    let leader = cluster.node(0);
    let sent = leader.monitoring.metrics.replicas.reassigned_out.get();
    assert!(sent > 5000 && sent < leader.monitoring.metrics.replicas.bytes_out.get(), "{sent}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_behind_log_start_resets_its_log() {
    let cluster = Cluster::start(&[]).await;
    cluster.produce(0, -1, batch(b"kept by all")).await;
    cluster.suspend(2).await;
    cluster.elect(0, &[0, 1]).await;
    for _ in 0..9 {
        cluster.produce(0, -1, batch(b"never seen")).await;
    }
    let deleted = delete(&cluster, 8, 100).await;
    assert_eq!(deleted.error_code, ErrorCode::REQUEST_TIMED_OUT, "a follower is behind");
    cluster.resume(2);
    cluster.until_isr(&[0, 1, 2]).await;
    cluster
        .until("equal log start offsets", |cluster| {
            (0..3).all(|id| cluster.replica(id).log.start_offset() == 8)
        })
        .await;
    assert_eq!(cluster.replica(2).log.end_offset(), 10);
    let deleted = delete(&cluster, 9, 20_000).await;
    assert_eq!((deleted.error_code, deleted.low_watermark), (ErrorCode::NONE, 9));
    assert!((0..3).all(|id| cluster.replica(id).log.start_offset() == 9));
}

pub(super) async fn delete(
    cluster: &Cluster,
    offset: i64,
    timeout_ms: i32,
) -> DeleteRecordsPartitionResult {
    let request = DeleteRecordsRequest { timeout_ms, ..requests::delete_records(TOPIC, offset) };
    cluster.call(0, 2, request).await.topics[0].partitions[0].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn catching_up_is_throttled_on_either_side() {
    const RATE: i64 = 40_000;
    for (leads, config) in [
        (true, "leader.replication.throttled.replicas"),
        (false, "follower.replication.throttled.replicas"),
    ] {
        let small = [("replica.fetch.max.bytes", "10000")];
        let cluster = Cluster::start_with(&[(config, "*")], &small).await;
        cluster.suspend(2).await;
        cluster.elect(0, &[0, 1]).await;
        for _ in 0..20 {
            cluster.produce(0, -1, batch(&[7; 5000])).await;
        }
        let limits = if leads { (RATE, i64::MAX) } else { (i64::MAX, RATE) };
        let throttled = cluster.node(if leads { 0 } else { 2 });
        throttled.replicas.throttles.set_rates(limits.0, limits.1);
        let start = Instant::now();
        cluster.resume(2);
        cluster.until_isr(&[0, 1, 2]).await;
        // 100 KB in total. The first second's quota is available immediately.
        assert!(start.elapsed() > Duration::from_secs(1), "{config}: {:?}", start.elapsed());
        // In-sync replicas are not throttled.
        throttled.replicas.throttles.set_rates(1, 1);
        let response = cluster.produce(0, -1, batch(&[7; 5000])).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_throttle_change_resumes_throttled_partitions() {
    const REPLICAS: &str = "follower.replication.throttled.replicas";
    for rate in [Some(i64::MAX), Some(1 << 20), None] {
        let small = [("replica.fetch.max.bytes", "6000")];
        let cluster = Cluster::start_with(&[(REPLICAS, "*")], &small).await;
        cluster.suspend(2).await;
        cluster.elect(0, &[0, 1]).await;
        for _ in 0..3 {
            cluster.produce(0, 1, batch(&[7; 5000])).await;
        }
        cluster.until("committed", |cluster| cluster.replica(0).high_watermark() == 3).await;
        // The first batch alone uses more than an hour of quota.
        let throttles = &cluster.node(2).replicas.throttles;
        throttles.set_rates(i64::MAX, 1);
        cluster.resume(2);
        cluster.until("throttled", |_| throttles.follower_wait_ms() > 3_600_000).await;
        assert_eq!(cluster.replica(2).log.end_offset(), 1);
        match rate {
            Some(rate) => throttles.set_rates(i64::MAX, rate),
            None => {
                let unthrottled: Vec<_> = records::configs(TOPIC, &[(REPLICAS, "")]).collect();
                cluster.publish(&unthrottled).await;
            }
        }
        cluster.until_isr(&[0, 1, 2]).await;
    }
}

/// Forwards connections to a port. Responses pass in small pieces, with a pause before each.
async fn narrow_link(to: u16, piece_bytes: usize, pause: Duration) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(("127.0.0.1", to)).await.unwrap();
            let ((mut requests, mut back), (mut responses, mut forth)) =
                (near.into_split(), far.into_split());
            tokio::spawn(async move { tokio::io::copy(&mut requests, &mut forth).await });
            tokio::spawn(async move {
                let mut piece = vec![0; piece_bytes];
                while let Ok(count @ 1..) = responses.read(&mut piece).await {
                    tokio::time::sleep(pause).await;
                    if back.write_all(&piece[..count]).await.is_err() {
                        break;
                    }
                }
            });
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_catches_up_when_transfer_exceeds_timeout() {
    let settings = [("replica.socket.timeout.ms", "600"), ("replica.fetch.wait.max.ms", "10")];
    let cluster = Cluster::start_with(&[], &settings).await;
    for id in [1, 2] {
        cluster.suspend(id).await;
    }
    // The batch takes at least a second on this link.
    cluster.produce(0, 1, batch(&[7; 100_000])).await;
    let port = narrow_link(cluster.address(0).port, 1_000, Duration::from_millis(10)).await;
    cluster.publish(&[records::broker(0, "127.0.0.1", port).into()]).await;
    cluster.resume(2);
    cluster.until("caught up", |cluster| cluster.replica(2).log.end_offset() == 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn throttled_records_do_not_wait_for_min_bytes() {
    let cluster = Cluster::start(&[("leader.replication.throttled.replicas", "*")]).await;
    cluster.suspend(2).await;
    cluster.elect(0, &[0, 1]).await;
    let one = batch(b"one");
    cluster.produce(0, -1, one.clone()).await;
    let request = FetchRequest { min_bytes: 1 << 20, max_wait_ms: i32::MAX, ..fetch(2, 0) };
    let response = cluster.call(0, 15, request).await;
    let found = response.responses[0].partitions[0].records.as_ref();
    assert_eq!(found.map(Records::len), Some(one.len()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn throttled_follower_joining_isr_does_not_delay_produce() {
    let cluster = Cluster::start(&[("follower.replication.throttled.replicas", "*")]).await;
    cluster.suspend(2).await;
    cluster.elect(0, &[0, 1]).await;
    cluster.produce(0, -1, batch(&[7; 5000])).await;
    // The backlog is one batch, which uses more than a minute of quota.
    cluster.node(2).replicas.throttles.set_rates(i64::MAX, 50);
    let start = Instant::now();
    cluster.resume(2);
    cluster.until_isr(&[0, 1, 2]).await;
    let response = cluster.produce(0, -1, batch(&[7; 5000])).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert!(start.elapsed() < Duration::from_secs(30), "{:?}", start.elapsed());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resizes_fetcher_pool_while_fetching() {
    let cluster = Cluster::start(&[("min.insync.replicas", "2")]).await;
    for n in 0..60_u8 {
        for id in [1, 2] {
            let node = cluster.node(id);
            let count = [None, Some(1), Some(2), Some(3), Some(4), Some(5), Some(6), Some(7)];
            node.replicas.fetchers.resize(&node.replicas.partitions, count[usize::from(n % 8)]);
        }
        // With acks=1, the next resize races with the fetch of this batch.
        let acks = if n % 5 == 0 { -1 } else { 1 };
        let response = cluster.produce(0, acks, batch(&[n; 2000])).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
    }
    cluster.until_same(60).await;
    for id in [1, 2] {
        let fetchers = &cluster.node(id).replicas.fetchers;
        assert_eq!((fetchers.in_use(), fetchers.failed()), (1, 0));
    }
    assert_eq!(cluster.partition().await.isr, [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_partition_between_automatic_fetchers() {
    let cluster = Cluster::start(&[("min.insync.replicas", "3")]).await;
    cluster.produce(0, -1, batch(&[1; 10])).await;
    let node = cluster.node(1);
    let first = node.replicas.fetchers.sources().remove(0);
    // A time in the future keeps the leader busy.
    let is_busy = first.scale(|scale| (0..20).any(|_| scale.record(0, 2, 10 << 20, 1 << 60)));
    assert_eq!(is_busy, Some(true));
    node.replicas.fetchers.rebalance(&node.replicas.partitions, &first);
    assert_eq!(cluster.produce(0, -1, batch(&[2; 10])).await.error_code, ErrorCode::NONE);
    assert_eq!(first.core().counts(), (0, 0));
    first.scale(barnabas_replication::FetcherScale::reset);
    assert_eq!(cluster.produce(0, -1, batch(&[3; 10])).await.error_code, ErrorCode::NONE);
    assert_eq!(first.core().counts(), (1, 0));
    cluster.until_same(3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_truncation_keeps_acknowledged_records() {
    let cluster = Cluster::start(&[]).await;
    cluster.produce(0, -1, batch(b"before")).await;
    let (follower, node) = (cluster.replica(2), cluster.node(2));
    let (_, position) = follower.following().unwrap();
    cluster.produce(0, -1, batch(b"since")).await;
    cluster.suspend(2).await;
    let (leader_end, clock) = (EpochEnd { epoch: 0, end_offset: 0 }, node.clock.as_ref());
    assert_eq!(follower.truncate_diverging(position, leader_end, clock).unwrap().offset, 2);
    for fit in [OutOfRangeAction::Truncate(0), OutOfRangeAction::StartAt(1)] {
        assert_eq!(follower.handle_out_of_range(position, fit, clock).unwrap().offset, 2);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledgement_keeps_error_of_other_batch_for_same_partition() {
    let cluster = Cluster::start(&[]).await;
    let partition_data = [batch(b"valid"), batch(b"truncated").slice(..65)]
        .map(|records| PartitionProduceData { index: 0, records: Some(records) })
        .into();
    let topic_data =
        vec![TopicProduceData { name: TOPIC.into(), topic_id: TOPIC_ID, partition_data }];
    let request = ProduceRequest { acks: -1, timeout_ms: 20_000, topic_data, ..Default::default() };
    let response = cluster.call(0, 9, request).await;
    let partitions = &response.responses[0].partition_responses;
    assert_eq!(partitions[0].error_code, ErrorCode::NONE);
    assert_ne!(partitions[1].error_code, ErrorCode::NONE);
}
