//! Brokers over a shared in-memory log. Fetches are slow, so every image lags.

mod acls;
mod replication;
mod routes;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::cluster::ClientConfig;
use barnabas_http_api::{
    Api, ApiKind, ApiRequest, ApiResponse, Caller, ClusterAccess, ForwardError,
};
use barnabas_metadata::image::TenantsImage;
use barnabas_records::EncodedBatch;
use barnabas_runtime::SystemClock;
use barnabas_runtime::cpu::CpuPool;
use barnabas_runtime::network::Dialer;
use barnabas_wire::Uuid;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::*;

const LATENCY: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
struct Partition {
    batches: Vec<EncodedBatch>,
    end: i64,
    /// Holds the high watermark back.
    stalled_at: Option<i64>,
    leader: Option<Leader>,
    link: Option<TopicLink>,
    /// The leader epoch of new batches.
    epoch: i32,
    offset_queries: usize,
}

impl Partition {
    fn committed(&self) -> i64 {
        self.stalled_at.unwrap_or(self.end)
    }

    fn push(&mut self, mut batch: EncodedBatch) {
        batch.set_base_offset(self.end);
        batch.set_partition_leader_epoch(self.epoch);
        self.end = batch.header().next_offset();
        self.batches.push(batch);
    }
}

#[derive(Debug, Default)]
struct Cluster {
    partition: Mutex<Partition>,
    registries: Mutex<Vec<SchemaRegistry>>,
}

impl Cluster {
    fn start() -> Arc<Self> {
        let cluster = Arc::<Self>::default();
        for id in 0..3 {
            let broker = Arc::new(Broker { id, cluster: Arc::clone(&cluster) });
            let settings = Settings { takeover: false, max_bytes: 1 << 20 };
            let clock = Arc::new(SystemClock::default());
            let registry = SchemaRegistry::new(
                settings,
                broker.clone(),
                broker.clone(),
                broker,
                clock,
                CpuPool::default(),
            );
            tokio::spawn(registry.clone().run());
            cluster.registries.lock().unwrap().push(registry);
        }
        cluster.elect(Some(0));
        cluster
    }

    fn with<T>(&self, access: impl FnOnce(&mut Partition) -> T) -> T {
        access(&mut self.partition.lock().unwrap())
    }

    fn elect(&self, node_id: Option<i32>) {
        let leader = node_id.map(|node_id| Leader { topic_id: Uuid::ZERO, node_id, epoch: 0 });
        self.with(|partition| partition.leader = leader);
        self.registries.lock().unwrap().iter().for_each(SchemaRegistry::metadata_changed);
    }

    fn registry(&self, id: i32) -> SchemaRegistry {
        self.registries.lock().unwrap()[id as usize].clone()
    }

    /// Sends `METHOD TARGET [BODY]`. Returns the response body, or only its error code.
    async fn send_as(&self, caller: &Caller, id: i32, line: &str) -> Value {
        let (method, rest) = line.split_once(' ').unwrap();
        let (target, body) = rest.split_once(' ').unwrap_or((rest, ""));
        let request = ApiRequest::new(method.parse().unwrap(), target, body.to_owned());
        let response = self.registry(id).handle(caller.clone(), request).await;
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if response.status.is_success() { body } else { body["error_code"].clone() }
    }

    async fn send(&self, id: i32, line: &str) -> Value {
        self.send_as(&Caller::broker(), id, line).await
    }

    /// Checks lines of the form `REQUEST => RESPONSE`, each on the next broker.
    async fn expect(&self, caller: &Caller, script: &str) {
        for (id, line) in (0..3).cycle().zip(script.trim().lines()) {
            let (request, expected) = line.trim().split_once(" => ").unwrap();
            let expected: Value = serde_json::from_str(expected).unwrap();
            assert_eq!(self.send_as(caller, id, request).await, expected, "{request}");
        }
    }
}

#[derive(Debug)]
struct Broker {
    id: i32,
    cluster: Arc<Cluster>,
}

impl SchemaLog for Broker {
    fn leader(&self) -> Result<Leader, LogError> {
        self.cluster.with(|it| it.leader).ok_or(LogError::Unavailable("no leader".into()))
    }

    fn link(&self) -> Option<TopicLink> {
        self.cluster.with(|it| it.link.clone())
    }

    fn create(&self) -> BoxFuture<'_, ()> {
        unreachable!("the topic exists")
    }

    fn fetch(&self, _: Leader, offset: i64, _: i32) -> BoxFuture<'_, Result<Fetched, LogError>> {
        Box::pin(async move {
            sleep(LATENCY * (1 + 4 * self.id as u32)).await;
            self.cluster.with(|log| {
                let range = offset..log.committed();
                let found =
                    log.batches.iter().filter(|it| range.contains(&it.header().base_offset));
                let records = found.flat_map(EncodedBatch::to_bytes).collect();
                let fetched = Fetched { records, aborted: Vec::new() };
                (offset <= log.end).then_some(fetched).ok_or(LogError::Truncated)
            })
        })
    }

    fn offset(&self, _: Leader, bound: LogBound) -> BoxFuture<'_, Result<i64, LogError>> {
        Box::pin(async move {
            self.cluster.with(|log| log.offset_queries += 1);
            let committed = self.cluster.with(|log| log.committed());
            sleep(LATENCY).await;
            Ok(if bound == LogBound::Start { 0 } else { committed })
        })
    }

    fn end_offset(&self, _: Leader) -> Result<i64, LogError> {
        Ok(self.cluster.with(|log| log.end))
    }

    fn append(
        &self,
        leader: Leader,
        offset: i64,
        batch: EncodedBatch,
        _: Duration,
    ) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(std::future::ready(self.cluster.with(|log| {
            if (log.leader, log.end) != (Some(leader), offset) {
                return Err(Code::UnknownLeader.with("fenced"));
            }
            log.push(batch);
            log.stalled_at.map_or(Ok(()), |_| Err(Code::Timeout.with("not replicated")))
        })))
    }
}

impl Tenants for Broker {
    fn image(&self) -> TenantsImage {
        TenantsImage::default()
    }

    fn count_rejection(&self, _: &str) {
        unreachable!("the cluster has no tenants")
    }
}

impl ClusterAccess for Broker {
    fn node_id(&self) -> i32 {
        self.id
    }

    fn cluster_id(&self) -> String {
        "this".to_owned()
    }

    fn online_partitions(&self, _: &str) -> Option<Vec<bool>> {
        unreachable!("the registry has no Kafka client")
    }

    fn dialer(&self, _: &Caller) -> Arc<dyn Dialer> {
        unreachable!("the registry has no Kafka client")
    }

    fn client_config(&self) -> ClientConfig {
        unreachable!("the registry has no Kafka client")
    }

    fn forward<'a>(
        &'a self,
        node_id: i32,
        _: ApiKind,
        caller: &'a Caller,
        request: ApiRequest,
        _: Duration,
    ) -> BoxFuture<'a, Result<ApiResponse, ForwardError>> {
        Box::pin(async move {
            if request.is_forwarded {
                return Err(ForwardError::AlreadyForwarded);
            }
            let request = ApiRequest { is_forwarded: true, ..request };
            Ok(self.cluster.registry(node_id).handle(caller.clone(), request).await)
        })
    }
}

/// Registers a record type named like the subject's first letter, with fields of referenced types.
fn registration(subject: &str, referenced: &[&str]) -> String {
    let field = |it: &&str| json!({ "name": it[..1], "type": it[..1] });
    let reference = |it: &&str| json!({ "name": it[..1], "subject": it, "version": 1 });
    let fields: Value = referenced.iter().map(field).collect();
    let schema = json!({ "type": "record", "name": subject[..1], "fields": fields }).to_string();
    let references: Value = referenced.iter().map(reference).collect();
    let body = json!({ "schema": schema, "references": references });
    format!("POST /subjects/{subject}/versions {body}")
}
