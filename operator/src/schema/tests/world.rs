//! A real worker between a fake API server and a fake registry.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaSchema, KafkaTenant};
use barnabas_registry_client::RegistryClient;
use jiff::Timestamp;
use kube::runtime::reflector::{self, store::Writer};
use kube::runtime::watcher::Event;
use serde_json::{Value, json};

use super::registry::FakeRegistry;
use crate::fake::context::{cluster_key, connections, listed_tenants, relist, worker_context};
use crate::fake::{FakeApi, Id};
use crate::managed::WorkerContext;
use crate::schema::reconciler::{CHECK_INTERVAL, SchemaReconciler};
use crate::tenant::tenant;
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
        let (tenants, tenant_writer) = listed_tenants(&api).await;
        let (clusters, cluster_writer) = reflector::store();
        let (members, schema_writer) = reflector::store();
        let context = worker_context(&api, members, clusters.into(), connections(String::new()));
        let context = Arc::new(WorkerContext { tenants, ..context });
        let mut worker = SchemaReconciler::new(cluster_key(), context);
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
        relist(&mut self.writers.2, self.api.list_as(SCHEMAS));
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
