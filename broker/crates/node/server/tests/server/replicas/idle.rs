//! Partitions that a fetch session does not read until they change.

use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use barnabas_client::Peers;
use barnabas_metadata::record::{PartitionChangeRecord, RemoveTopicRecord};
use barnabas_runtime::network::TcpDialer;
use barnabas_wire::api::fetch::{FetchRequest, PartitionData};
use barnabas_wire::{ErrorCode, Records, VersionRange};

use super::cluster::{Cluster, TIMEOUT, TOPIC_ID, batch, fetch};
use super::followers::delete;

/// Followers fetch often, so that their partitions are soon idle.
const SHORT_FETCH_WAIT: &[(&str, &str)] = &[("replica.fetch.wait.max.ms", "20")];

/// A single-partition fetch session on a dedicated connection.
struct Reader<'a> {
    cluster: &'a Cluster,
    broker: i32,
    peers: Peers,
    next: FetchRequest,
}

impl<'a> Reader<'a> {
    /// Reads at `offset` until the partition is idle. `follower` is -1 for a consumer.
    async fn idle(cluster: &'a Cluster, broker: i32, follower: i32, offset: i64) -> Self {
        let next = FetchRequest { session_epoch: 0, ..fetch(follower, offset) };
        let peers = Peers::new(Arc::new(TcpDialer), "reader".into());
        let mut reader = Self { cluster, broker, peers, next };
        let before = idle_partitions(cluster, broker);
        for _ in 0..4 {
            reader.fetch(0).await;
        }
        cluster.until("it is idle", |cluster| idle_partitions(cluster, broker) > before).await;
        reader
    }

    /// Fetches and returns the partition's data, if included.
    async fn fetch(&mut self, max_wait_ms: i32) -> Option<PartitionData> {
        let (to, versions) = (self.cluster.address(self.broker), VersionRange { min: 15, max: 15 });
        let request = FetchRequest { max_wait_ms, ..self.next.clone() };
        let mut response = self.peers.call_in(&to, versions, request, TIMEOUT).await.unwrap();
        assert_eq!(response.error_code, ErrorCode::NONE);
        self.next.session_id = response.session_id;
        self.next.session_epoch += 1;
        self.next.topics.clear();
        response.responses.pop()?.partitions.pop()
    }

    /// Starts an unbounded long poll, runs `change`, and returns the data that completes the poll.
    async fn woken_by(&mut self, change: impl Future) -> PartitionData {
        let (cluster, broker) = (self.cluster, self.broker);
        let is_consumer = self.next.replica_state.replica_id < 0;
        // The fetches of the followers wait there, too.
        let others = if broker == 0 && is_consumer { 2 } else { 0 };
        let change = async {
            let waits = |cluster: &Cluster| {
                cluster.node(broker).replicas.partitions.waiters.len().0 > others
            };
            cluster.until("the fetch waits", waits).await;
            change.await;
        };
        tokio::join!(self.fetch(i32::MAX), change).0.expect("response should include the partition")
    }
}

fn idle_partitions(cluster: &Cluster, broker: i32) -> usize {
    cluster.node(broker).replicas.sessions.lock().unwrap().idle_partitions()
}

async fn until_followers_are_idle(cluster: &Cluster) {
    cluster.until("idle for both followers", |cluster| idle_partitions(cluster, 0) == 2).await;
}

/// A cluster with one record, which is idle for both followers.
async fn idle_cluster() -> Cluster {
    let cluster = Cluster::start_with(&[], SHORT_FETCH_WAIT).await;
    cluster.produce(0, -1, batch(b"first")).await;
    cluster.until_same(1).await;
    until_followers_are_idle(&cluster).await;
    cluster
}

fn bytes(data: &PartitionData) -> usize {
    data.records.as_ref().map_or(0, Records::len)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn append_to_idle_partition_completes_delayed_fetches() {
    for broker in [0, 1] {
        let cluster = idle_cluster().await;
        let mut consumer = Reader::idle(&cluster, broker, -1, 1).await;
        let found = consumer.woken_by(cluster.produce(0, -1, batch(b"second"))).await;
        assert_eq!((found.high_watermark, bytes(&found)), (2, batch(b"second").len()));
        cluster.until_same(2).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_fetch_honors_max_wait() {
    let cluster = idle_cluster().await;
    let mut consumer = Reader::idle(&cluster, 0, -1, 1).await;
    let started = Instant::now();
    assert_eq!(consumer.fetch(200).await, None);
    assert!(started.elapsed() >= Duration::from_millis(190), "{:?}", started.elapsed());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_fetch_honors_min_bytes() {
    let cluster = idle_cluster().await;
    let mut consumer = Reader::idle(&cluster, 0, -1, 1).await;
    let one = batch(&[7; 1000]);
    consumer.next.min_bytes = 1500;
    let two = async {
        cluster.produce(0, -1, one.clone()).await;
        cluster.produce(0, -1, one.clone()).await;
    };
    assert_eq!(bytes(&consumer.woken_by(two).await), 2 * one.len());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_readers_see_new_log_start_offset() {
    let cluster = idle_cluster().await;
    let at_leader = Reader::idle(&cluster, 0, -1, 1).await;
    let at_follower = Reader::idle(&cluster, 1, -1, 1).await;
    let deleted = delete(&cluster, 1, 20_000).await;
    assert_eq!((deleted.error_code, deleted.low_watermark), (ErrorCode::NONE, 1));
    for mut consumer in [at_leader, at_follower] {
        assert_eq!(consumer.fetch(0).await.unwrap().log_start_offset, 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_deletion_wakes_idle_reader() {
    let cluster = idle_cluster().await;
    let mut consumer = Reader::idle(&cluster, 0, -1, 1).await;
    let removed = [RemoveTopicRecord { topic_id: TOPIC_ID }.into()];
    let code = consumer.woken_by(cluster.publish(&removed)).await.error_code;
    let gone = [ErrorCode::UNKNOWN_TOPIC_ID, ErrorCode::NOT_LEADER_OR_FOLLOWER];
    assert!(gone.contains(&code), "{code:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_change_wakes_idle_reader() {
    let cluster = idle_cluster().await;
    cluster.suspend(1).await;
    cluster.suspend(2).await;
    let mut follower = Reader::idle(&cluster, 0, 2, 1).await;
    let rejected = follower.woken_by(cluster.elect(1, &[0, 1, 2])).await;
    assert_eq!(rejected.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_rejoins_isr_of_idle_partition() {
    let cluster = idle_cluster().await;
    let isr = Some(vec![0, 1]);
    let without =
        PartitionChangeRecord { topic_id: TOPIC_ID, partition_id: 0, isr, ..Default::default() };
    cluster.publish(&[without.into()]).await;
    cluster.until_isr(&[0, 1, 2]).await;
    until_followers_are_idle(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_partition_fetches_count_as_follower_activity() {
    let cluster = idle_cluster().await;
    cluster.suspend(2).await;
    let mut follower = Reader::idle(&cluster, 0, 2, 1).await;
    let silence_ms = cluster.node(0).replicas.replication.silence_max_ms().unsigned_abs();
    tokio::time::sleep(Duration::from_millis(silence_ms)).await;
    let started = Instant::now();
    follower.fetch(0).await;
    // The follower stops fetching, so the produce completes only when it leaves the ISR.
    assert_eq!(cluster.produce(0, -1, batch(b"late")).await.error_code, ErrorCode::NONE);
    assert!(started.elapsed() >= Duration::from_millis(silence_ms - 10), "{:?}", started.elapsed());
    cluster.until_isr(&[0, 1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_stops_fetching_idle_partition_when_its_directory_fails() {
    let cluster = Cluster::start_with(&[], SHORT_FETCH_WAIT).await;
    cluster.produce(0, -1, batch(b"first")).await;
    cluster.until("it is idle", |cluster| idle_partitions(cluster, 0) == 2).await;
    assert_eq!(cluster.node(2).replicas.fetchers.in_use(), 1);
    cluster.replica(2).dir().take_offline(&std::io::Error::other("injected"));
    cluster
        .until("it stops fetching", |cluster| cluster.node(2).replicas.fetchers.in_use() == 0)
        .await;
}
