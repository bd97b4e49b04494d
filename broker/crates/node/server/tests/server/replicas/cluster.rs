//! Brokers 0, 1 and 2 in separate racks, with one single-partition topic.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use barnabas_client::{PeerAddress, Peers};
use barnabas_metadata::Image;
use barnabas_metadata::image::PartitionImage;
use barnabas_metadata::record::{MetadataRecord, PartitionChangeRecord, RegisterBrokerRecord};
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_records::BatchOptions;
use barnabas_runtime::network::TcpDialer;
use barnabas_runtime::{Clock, SystemClock};
use barnabas_server::Node;
use barnabas_server::follower::replicate;
use barnabas_server::node::NodeParts;
use barnabas_storage::ReadRequest;
use barnabas_wire::api::fetch::{FetchRequest, ReplicaState};
use barnabas_wire::api::produce::{PartitionProduceResponse, ProduceRequest};
use barnabas_wire::{Request as WireRequest, Uuid, VersionRange};
use bytes::Bytes;
use tokio::runtime::{self, Runtime};

use crate::support::{Broker, Builder, Quorum, parts, poll, records, requests};

pub(super) const TOPIC: &str = "topic";
pub(super) const TOPIC_ID: Uuid = Uuid([9; 16]);
pub(super) const KEY: PartitionKey = PartitionKey { topic: TOPIC_ID, partition: 0 };
const NODES: i32 = 3;
/// Generous enough for a busy machine.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Cluster {
    quorum: Arc<Quorum>,
    nodes: Vec<RunningNode>,
    peers: Peers,
}

struct RunningNode {
    broker: Broker,
    /// A runtime of its own, because aborting a task does not wait for the fetchers it spawned.
    replication: Mutex<Option<Runtime>>,
}

impl Cluster {
    /// Three brokers; broker 0 leads with all in sync.
    pub(super) async fn start(configs: &[(&str, &str)]) -> Self {
        Self::start_with(configs, &[]).await
    }

    /// As [`Cluster::start`], with properties of the brokers.
    pub(super) async fn start_with(configs: &[(&str, &str)], settings: &[(&str, &str)]) -> Self {
        let quorum = Quorum::start().await;
        let mut nodes = Vec::new();
        let mut metadata: Vec<MetadataRecord> = Vec::new();
        for id in 0..NODES {
            let running = RunningNode::start(id, settings, &quorum).await;
            let rack = Some(format!("rack-{id}"));
            let broker = records::broker(id, "127.0.0.1", running.broker.address().port());
            metadata.push(RegisterBrokerRecord { rack, ..broker }.into());
            nodes.push(running);
        }
        let replicas: Vec<i32> = (0..NODES).collect();
        metadata.extend(records::topic(TOPIC, TOPIC_ID, 1, &replicas));
        metadata.extend(records::configs(TOPIC, configs));
        quorum.commit(&metadata).await;
        let peers = Peers::new(Arc::new(TcpDialer), "test".into());
        let cluster = Self { quorum, nodes, peers };
        for id in 0..NODES {
            cluster.node(id).cluster.broker_epoch.send_replace(records::epoch_of(id));
        }
        cluster
    }

    pub(super) fn node(&self, id: i32) -> Arc<Node> {
        Arc::clone(&self.running(id).broker.node)
    }

    fn running(&self, id: i32) -> &RunningNode {
        &self.nodes[usize::try_from(id).unwrap()]
    }

    pub(super) fn replica(&self, id: i32) -> Arc<Replica> {
        self.node(id).replicas.partitions.get(&KEY).unwrap()
    }

    /// Stops the broker's fetches and ISR updates, as if its process were suspended.
    pub(super) async fn suspend(&self, id: i32) {
        let runtime = self.running(id).replication.lock().unwrap().take();
        let runtime = runtime.expect("replication should be running");
        tokio::task::spawn_blocking(move || drop(runtime)).await.unwrap();
    }

    /// Resumes replication from the in-memory state.
    pub(super) fn resume(&self, id: i32) {
        let replication = start_replication(self.node(id));
        *self.running(id).replication.lock().unwrap() = Some(replication);
    }

    /// Commits records, and has every broker apply them.
    pub(super) async fn publish(&self, records: &[MetadataRecord]) -> Image {
        self.quorum.commit(records).await
    }

    /// Sets the partition's leader and ISR.
    pub(super) async fn elect(&self, leader: i32, isr: &[i32]) {
        let (isr, change) = (Some(isr.to_vec()), records::leader(TOPIC_ID, 0, leader));
        self.publish(&[PartitionChangeRecord { isr, ..change }.into()]).await;
    }

    pub(super) async fn partition(&self) -> Arc<PartitionImage> {
        let image = self.quorum.image().await;
        Arc::clone(image.topics.by_id(TOPIC_ID).unwrap().partition(0).unwrap())
    }

    pub(super) async fn call<R>(&self, id: i32, version: i16, request: R) -> R::Response
    where
        R: WireRequest + Send + 'static,
    {
        let versions = VersionRange { min: version, max: version };
        self.peers.call_in(&self.address(id), versions, request, TIMEOUT).await.unwrap()
    }

    pub(super) fn address(&self, id: i32) -> PeerAddress {
        PeerAddress { id, host: "127.0.0.1".into(), port: self.running(id).broker.address().port() }
    }

    pub(super) async fn produce(
        &self,
        id: i32,
        acks: i16,
        records: Bytes,
    ) -> PartitionProduceResponse {
        let request = requests::produce(TOPIC, TOPIC_ID, 0, records);
        let request = ProduceRequest { acks, timeout_ms: 20_000, ..request };
        let response = self.call(id, 9, request).await;
        response.responses[0].partition_responses[0].clone()
    }

    /// Polls until the condition holds.
    pub(super) async fn until(&self, what: &str, condition: impl Fn(&Self) -> bool) {
        poll(TIMEOUT, what, async || condition(self).then_some(())).await;
    }

    /// Waits until the ISR is as given.
    pub(super) async fn until_isr(&self, isr: &[i32]) {
        let holds = async || (self.partition().await.isr == isr).then_some(());
        poll(TIMEOUT, &format!("the ISR {isr:?}"), holds).await;
    }

    /// Waits until all logs end at `end`, and asserts that they are byte-identical.
    pub(super) async fn until_same(&self, end: i64) {
        let ends = move |cluster: &Self| {
            (0..NODES).all(|id| {
                let replica = cluster.replica(id);
                replica.log.end_offset() == end && replica.high_watermark() == end
            })
        };
        self.until("the same logs", ends).await;
        let first = self.bytes(0);
        assert!((1..NODES).all(|id| self.bytes(id) == first), "logs differ");
        let epochs = |id| self.replica(id).log.epochs();
        assert!((1..NODES).all(|id| epochs(id) == epochs(0)), "epochs differ");
    }

    fn bytes(&self, id: i32) -> Bytes {
        let log = &self.replica(id).log;
        let (offset, upper) = (log.start_offset(), log.end_offset());
        let all =
            ReadRequest { offset, upper, max_bytes: usize::MAX, min_one: true, aborted: false };
        let found = log.read(&all).unwrap();
        found.range.map_or_else(Bytes::new, |range| range.read().unwrap())
    }
}

impl RunningNode {
    async fn start(id: i32, settings: &[(&str, &str)], quorum: &Arc<Quorum>) -> Self {
        let builder = Builder::new(NodeParts { config: settings.iter().collect(), ..parts() });
        let broker = builder.identity(id, "cluster").on_real_disk().join(quorum).await;
        let replication = Some(start_replication(Arc::clone(&broker.node)));
        Self { broker, replication: Mutex::new(replication) }
    }
}

impl Drop for RunningNode {
    fn drop(&mut self) {
        if let Some(replication) = self.replication.get_mut().unwrap().take() {
            replication.shutdown_background();
        }
    }
}

fn start_replication(node: Arc<Node>) -> Runtime {
    let runtime =
        runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    runtime.spawn(replicate(node));
    runtime
}

/// A Fetch of the partition, for version 15. `follower` is -1 for a consumer.
pub(super) fn fetch(follower: i32, fetch_offset: i64) -> FetchRequest {
    let replica_epoch = records::epoch_of(follower);
    let replica_state = ReplicaState { replica_id: follower, replica_epoch };
    let mut request = requests::fetch(TOPIC, TOPIC_ID, &[(0, fetch_offset)]);
    request.topics[0].partitions[0].log_start_offset = 0;
    FetchRequest { replica_state, min_bytes: 1, ..request }
}

/// A batch of one record.
pub(super) fn batch(value: &[u8]) -> Bytes {
    batch_with(BatchOptions::default(), value)
}

pub(super) fn batch_with(options: BatchOptions, value: &[u8]) -> Bytes {
    static NOW: OnceLock<i64> = OnceLock::new();
    let now = *NOW.get_or_init(|| SystemClock::default().wall_ms());
    requests::record(options, now, Some(b"key"), Some(value)).to_bytes()
}
