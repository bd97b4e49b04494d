//! The reconciler between a fake API server and a fake broker.

mod model;

use std::sync::Arc;

use barnabas_crds::cluster::Extensions;
use barnabas_crds::{KafkaCluster, KafkaClusterLink};
use barnabas_metadata::link::{CutoverKind, DesiredState, LinkPhase};
use kube::runtime::reflector::{self, store::Writer};
use kube::runtime::watcher::Event;
use serde_json::{Value, from_value, json};

use super::{put_secret, resource};
use crate::cluster::fixtures;
use crate::cluster::resources::pod;
use crate::fake::broker::listen;
use crate::fake::context::{cache, cluster_key, connections, worker_context};
use crate::fake::{FakeApi, FakeKafka, Fault};
use crate::link::LinkReconciler;
use crate::managed::WorkerContext;
use crate::worker::Reconciler;

const LINKS: &str = "kafkaclusterlinks";
const ID: (&str, &str) = ("kafka", "old");

struct World {
    api: FakeApi,
    kafka: FakeKafka,
    clusters: Writer<KafkaCluster>,
    context: Arc<WorkerContext<KafkaClusterLink>>,
    worker: LinkReconciler,
}

impl World {
    /// A cluster without TLS, and a new link.
    async fn new() -> Self {
        let (api, kafka) = (FakeApi::default(), FakeKafka::default());
        kafka.state().tenants = Some(Default::default());
        let connections = connections(listen(kafka.clone()).await);
        let (reader, clusters) = reflector::store();
        let context = Arc::new(worker_context(&api, cache([]), reader.into(), connections));
        let mut link = resource("Mirroring");
        (link.metadata.uid, link.metadata.generation) = (Some("1".to_owned()), Some(1));
        api.put(LINKS, ID, json!(link));
        put_secret(&api, "old", "password", "first");
        let worker = LinkReconciler::new(cluster_key(), Arc::clone(&context));
        let mut world = Self { api, kafka, clusters, context, worker };
        world.request(None);
        world.start_pod("a", true);
        world
    }

    fn request(&mut self, extensions: Option<Extensions>) {
        let mut cluster = fixtures::resource();
        cluster.spec.extensions = extensions;
        cluster.status = from_value(json!({"brokers": "1/1", "extensionsLevel": 2})).unwrap();
        self.clusters.apply_watcher_event(&Event::Apply(cluster));
    }

    fn start_pod(&self, name: &str, runs_links: bool) {
        let mut cluster = fixtures::cluster(|_| {});
        cluster.runs_links = runs_links;
        self.api.put("pods", ("kafka", name), json!(pod::template(&cluster, &cluster.pools[0])));
    }

    fn edit(&self, patch: &Value) {
        let mut link = self.api.get(LINKS, ID).unwrap();
        json_patch::merge(&mut link, patch);
        link["metadata"]["generation"] =
            json!(link["metadata"]["generation"].as_i64().unwrap() + 1);
        self.api.put(LINKS, ID, link);
    }

    /// Returns the reason of the last condition, or null if the resource is gone.
    async fn reconcile(&mut self) -> Value {
        let link: Arc<KafkaClusterLink> =
            Arc::new(from_value(self.api.get(LINKS, ID).unwrap()).unwrap());
        Box::pin(self.worker.reconcile(&[link], true)).await.unwrap();
        self.api.get(LINKS, ID).map_or(Value::Null, |link| {
            link["status"]["conditions"].as_array().unwrap().last().unwrap()["reason"].clone()
        })
    }

    fn files(&self) -> Value {
        self.api.get("secrets", ("kafka", "events-links")).unwrap()["data"].take()
    }
}

#[tokio::test]
async fn creates_link_once_all_brokers_have_restarted() {
    let mut world = World::new().await;
    world.start_pod("b", false);
    assert_eq!(world.reconcile().await, "WaitingForCluster");
    assert!(world.kafka.state().links.is_empty());
    world.start_pod("b", true);
    assert_eq!(world.reconcile().await, "Mirroring");
    let name = world.kafka.state().links["old"].definition.credentials.clone().unwrap();
    assert!(world.files()[name + ".properties"].is_string());
    let writes = world.api.writes();
    world.reconcile().await;
    assert_eq!(world.api.writes(), writes);
}

#[tokio::test]
async fn fails_over_without_secret_or_restart() {
    let mut world = World::new().await;
    world.reconcile().await;
    world.api.remove("secrets", ID);
    world.start_pod("a", false);
    world.edit(&json!({"spec": {"state": "FailedOver"}}));
    world.reconcile().await;
    assert_eq!(world.kafka.state().links["old"].definition.state, DesiredState::FailedOver);
}

#[tokio::test]
async fn keeps_finalizer_until_credentials_are_removed() {
    let mut world = World::new().await;
    world.reconcile().await;
    world.edit(&json!({"metadata": {"deletionTimestamp": "2026-11-22T12:00:00Z"}}));
    world.api.set_fault(Fault::Writes("secrets", 500));
    assert_eq!(world.reconcile().await, "TryingAgain");
    world.api.set_fault(Fault::None);
    assert_eq!(world.reconcile().await, Value::Null);
    assert_eq!(world.files(), json!({}));
    assert!(world.kafka.state().links.is_empty());
}

#[tokio::test]
async fn disabling_extensions_waits_for_cutover() {
    let mut world = World::new().await;
    world.reconcile().await;
    world.request(Some(Extensions::Disabled));
    assert_eq!(world.reconcile().await, "ExtensionsDisabled");
    let finished = LinkPhase::Finished(CutoverKind::Failover);
    world.kafka.state().links.get_mut("old").unwrap().phase = finished;
    world.reconcile().await;
    world.reconcile().await;
    assert!(world.kafka.state().links.is_empty());
    assert!(world.api.get(LINKS, ID).unwrap()["metadata"]["finalizers"].is_null());
}

#[tokio::test]
async fn first_link_raises_level_unless_extensions_are_disabled() {
    let mut world = World::new().await;
    world.kafka.state().tenants = None;
    world.request(Some(Extensions::Disabled));
    assert_eq!(world.reconcile().await, "ExtensionsDisabled");
    assert_eq!(world.kafka.state().tenants, None);
    world.request(None);
    assert_eq!(world.reconcile().await, "Mirroring");
}
