//! A real worker between a fake API server and a fake registry.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaSchema, KafkaTenant};
use barnabas_registry_client::RegistryClient;
use futures::FutureExt;
use jiff::Timestamp;
use kube::runtime::reflector::{self, store::Writer};
use kube::runtime::watcher::Event;
use serde_json::{Value, json};

use super::registry::FakeRegistry;
use crate::connections::Connections;
use crate::event::Events;
use crate::fake::{FakeApi, Id};
use crate::key::ClusterKey;
use crate::managed::WorkerContext;
use crate::metrics::Metrics;
use crate::schema::reconciler::{CHECK_INTERVAL, SchemaReconciler};
use crate::tenant::{Tenants, tenant};
use crate::worker::Reconciler;

pub(super) const SCHEMAS: &str = "kafkaschemas";

/// The cluster is in `kafka`, and `shop` is its only tenant.
pub(super) struct World {
    pub api: FakeApi,
    pub registry: Arc<FakeRegistry>,
    pub cluster: KafkaCluster,
    pub worker: SchemaReconciler,
    writers: (Writer<KafkaCluster>, Writer<KafkaTenant>, Writer<KafkaSchema>),
    created: i64,
}

impl World {
    pub(super) async fn new() -> Self {
        let (api, registry) = (FakeApi::default(), Arc::<FakeRegistry>::default());
        let client = api.client();
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let connections = Arc::new(Connections::new(Box::new(|_| String::new())));
        connections.set_trust(&key, Some(Arc::default()));
        let (tenants, tenant_writer) = Tenants::new();
        // The controller runs only until it has marked the KafkaTenants as listed.
        let listed = tenants.grants(&client, &key, BTreeSet::from(["shop".to_owned()])).map(drop);
        let watched = (Arc::clone(&tenants), Tenants::new().1);
        Box::pin(crate::tenant::run(client.clone(), &[None], watched, listed)).await.unwrap();
        let (clusters, cluster_writer) = reflector::store();
        let clusters = clusters.into();
        let (members, schema_writer) = reflector::store();
        let (events, metrics) = (Events::new(client.clone(), "test"), Metrics::new().unwrap());
        let context =
            WorkerContext { client, members, clusters, connections, tenants, events, metrics };
        let mut worker = SchemaReconciler::new(key, Arc::new(context));
        worker.registry = RegistryClient::new(registry.clone(), Duration::from_secs(30));
        let mut cluster = crate::cluster::fixtures::resource();
        cluster.spec.schema_registry = Some(Default::default());
        let status = json!({"brokers": "1/1", "schemaRegistry": {"url": "", "listener": ""}});
        cluster.status = serde_json::from_value(status).unwrap();
        let writers = (cluster_writer, tenant_writer, schema_writer);
        let mut world = Self { api, registry, cluster, worker, writers, created: 0 };
        world.grant("shop.");
        world
    }

    pub(super) fn grant(&mut self, prefix: &str) {
        let spec = json!({"topicPrefixes": [prefix], "readOnlyTopicPrefixes": ["public."]});
        self.writers.1.apply_watcher_event(&Event::Apply((*tenant("shop", &spec)).clone()));
    }

    /// Creates a KafkaSchema or patches its spec, given as the fields of a YAML map.
    pub(super) fn apply(&mut self, id: Id<'_>, fields: &str) {
        self.created += 1;
        let created = Timestamp::from_second(self.created).unwrap().to_string();
        let mut schema = self.api.get(SCHEMAS, id).unwrap_or(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaSchema",
            "metadata": {
                "namespace": id.0, "name": id.1, "uid": created, "creationTimestamp": created,
            },
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}, "schema": "one"},
        }));
        let patch: Value = serde_yaml::from_str(&format!("{{{fields}}}")).unwrap();
        json_patch::merge(&mut schema["spec"], &patch);
        schema["metadata"]["generation"] = json!(self.created);
        self.api.put(SCHEMAS, id, schema);
    }

    /// Also adds the operator's finalizer, as a tenant could.
    pub(super) fn delete(&self, id: Id<'_>) {
        let mut schema = self.api.get(SCHEMAS, id).unwrap();
        schema["metadata"]["deletionTimestamp"] = schema["metadata"]["creationTimestamp"].clone();
        schema["metadata"]["finalizers"] = json!([crate::schema::FINALIZER]);
        self.api.put(SCHEMAS, id, schema);
    }

    /// Runs a resync once all resources are due.
    pub(super) async fn sync(&mut self) {
        tokio::time::advance(CHECK_INTERVAL).await;
        self.resync().await;
    }

    pub(super) async fn resync(&mut self) {
        self.writers.0.apply_watcher_event(&Event::Apply(self.cluster.clone()));
        let all = self.api.list(SCHEMAS).into_iter();
        let all = all.map(|it| Event::InitApply(serde_json::from_value(it).unwrap()));
        for event in [Event::Init].into_iter().chain(all).chain([Event::InitDone]) {
            self.writers.2.apply_watcher_event(&event);
        }
        let batch = self.worker.next_batch(&mut BTreeSet::new(), true);
        Box::pin(self.worker.reconcile(&batch, true)).await.unwrap();
    }

    /// The type and reason of the most specific condition, and the version.
    pub(super) fn state(&self, id: Id<'_>) -> String {
        let Some(schema) = self.api.get(SCHEMAS, id) else { return "gone".to_owned() };
        let last = schema["status"]["conditions"].as_array().unwrap().last().unwrap();
        format!("{} {} {}", last["type"], last["reason"], schema["status"]["version"])
            .replace('"', "")
    }

    pub(super) fn subjects(&self) -> Vec<String> {
        self.registry.state().subjects.keys().cloned().collect()
    }
}
