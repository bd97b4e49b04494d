//! A real worker between a fake API server and a fake broker.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_crds::{KafkaCluster, KafkaClusterStatus, KafkaTenant, KafkaUser};
use kube::runtime::reflector::{self, store::Writer};
use serde_json::{Value, json};

use super::super::UserReconciler;
use crate::failure::ReconcileError;
use crate::fake::broker::FakeBroker;
use crate::fake::context::{cluster_key, connections, listed_tenants, relist, worker_context};
use crate::fake::{FakeApi, FakeKafka};
use crate::managed::WorkerContext;
use crate::tenant::tenant;
use crate::user::FINALIZER;
use crate::view::Clusters;
use crate::worker::Reconciler;

pub(super) const USERS: &str = "kafkausers";
/// Listeners for passwords and for ServiceAccounts. None accepts certificates.
pub(super) const LISTENERS: [&str; 2] = ["scram-sha-512", "service-account"];

/// Namespace and name of a resource. The cluster is in the namespace `kafka`.
pub(super) type Id = (&'static str, &'static str);

pub(super) struct World {
    pub api: FakeApi,
    pub kafka: FakeKafka,
    pub cluster: Option<KafkaCluster>,
    /// Overrides of the spec of each namespace's KafkaTenant.
    pub tenants: BTreeMap<&'static str, Value>,
    /// A namespace whose KafkaUsers the watch does not list.
    pub unwatched: Option<&'static str>,
    pub worker: UserReconciler,
    writers: (Writer<KafkaCluster>, Writer<KafkaTenant>, Writer<KafkaUser>),
    created: u32,
}

impl World {
    /// A cluster that serves, with the tenants `shop` and `web`.
    pub(super) async fn new() -> Self {
        let (api, kafka) = (FakeApi::default(), FakeKafka::default());
        let connections = connections(String::new());
        let (tenants, tenant_writer) = listed_tenants(&api).await;
        let (clusters, cluster_writer) = reflector::store();
        let clusters = Clusters::new(clusters, Arc::clone(&connections));
        tenants.set_clusters(&clusters);
        let (members, user_writer) = reflector::store();
        let context =
            WorkerContext { tenants, ..worker_context(&api, members, clusters, connections) };
        let worker =
            UserReconciler::new(cluster_key(), Arc::new(context)).with_admin(kafka.admin());
        let mut world = Self {
            api,
            kafka,
            cluster: None,
            tenants: BTreeMap::from([("shop", json!({})), ("web", json!({}))]),
            unwatched: None,
            worker,
            writers: (cluster_writer, tenant_writer, user_writer),
            created: 0,
        };
        world.start_cluster("first", &LISTENERS);
        world
    }

    /// Starts a cluster with this ID and listeners of these types.
    pub(super) fn start_cluster(&mut self, id: &str, listeners: &[&str]) {
        let listener = |(port, type_): (i32, &&str)| {
            let authentication = json!({"type": type_});
            let name = format!("on-{port}");
            json!({"name": name, "port": port, "tls": true, "authentication": authentication})
        };
        self.kafka.state().is_open = listeners.is_empty();
        let listeners: Vec<Value> = (9093..).zip(listeners).map(listener).collect();
        let mut cluster = crate::cluster::fixtures::resource();
        cluster.spec.listeners = serde_json::from_value(json!(listeners)).unwrap();
        let (brokers, cluster_id) = (Some("1/1".to_owned()), Some(id.to_owned()));
        cluster.status = Some(KafkaClusterStatus { brokers, cluster_id, ..Default::default() });
        self.cluster = Some(cluster);
    }

    /// Creates a KafkaUser, or replaces its spec. By default it has a password.
    pub(super) fn apply(&mut self, id: Id, overrides: &Value) {
        let mut spec = json!({
            "clusterRef": {"name": "events", "namespace": "kafka"},
            "authentication": {"type": "scram-sha-512"},
        });
        json_patch::merge(&mut spec, overrides);
        let mut user = self.api.get(USERS, id).unwrap_or_else(|| self.create(id.0, id.1));
        user["spec"] = spec;
        let generation = user["metadata"]["generation"].as_i64().unwrap_or_default();
        user["metadata"]["generation"] = json!(generation + 1);
        self.api.put(USERS, id, user);
    }

    fn create(&mut self, namespace: &str, name: &str) -> Value {
        self.created += 1;
        let time = format!("2026-11-21T12:{:02}:{:02}Z", self.created / 60, self.created % 60);
        let uid = self.created.to_string();
        let metadata =
            json!({"namespace": namespace, "name": name, "uid": uid, "creationTimestamp": time});
        json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaUser",
            "metadata": metadata,
        })
    }

    /// Adds or removes the operator's finalizer, as the owner of the resource can.
    pub(super) fn set_finalizer(&self, id: Id, is_set: bool) {
        self.edit(id, "finalizers", if is_set { json!([FINALIZER]) } else { Value::Null });
    }

    /// Deletes a KafkaUser, which stays while it has a finalizer.
    pub(super) fn delete(&self, id: Id) {
        self.edit(id, "deletionTimestamp", json!("2026-11-22T12:00:00Z"));
    }

    fn edit(&self, id: Id, field: &str, value: Value) {
        if let Some(mut user) = self.api.get(USERS, id) {
            user["metadata"][field] = value;
            self.api.put(USERS, id, user);
        }
    }

    pub(super) fn users(&self) -> Vec<KafkaUser> {
        self.api.list_as(USERS)
    }

    /// Starts a client hold, and returns whether the worker has ended it.
    pub(super) fn accepts_clients(&self) -> bool {
        self.worker.context.connections.request_revocations(&self.worker.key, "1")
    }

    /// Replaces the reconciler, discarding its in-memory state.
    pub(super) fn restart(&mut self) {
        let worker = UserReconciler::new(self.worker.key.clone(), Arc::clone(&self.worker.context));
        self.worker = worker.with_admin(self.kafka.admin());
    }

    /// The names of the ConfigMaps of one ledger.
    pub(super) fn ledger(&self, kind: &str) -> Vec<String> {
        let all = self.api.list("configmaps").into_iter();
        let names = all.map(|it| it["metadata"]["name"].as_str().unwrap().to_owned());
        names.filter(|name| name.starts_with(&format!("events.{kind}."))).collect()
    }

    /// Lets the watches catch up, and reconciles one resource or all.
    pub(super) async fn reconcile(&mut self, only: Option<Id>) -> Result<(), ReconcileError> {
        let mut tenants = Vec::new();
        for (namespace, overrides) in &self.tenants {
            let mut spec = json!({"namespaceSelector": {"matchLabels": {"team": namespace}}});
            json_patch::merge(&mut spec, overrides);
            tenants.push(Arc::unwrap_or_clone(tenant(namespace, &spec)));
        }
        let mut users = self.users();
        users.retain(|user| user.metadata.namespace.as_deref() != self.unwatched);
        relist(&mut self.writers.0, self.cluster.clone());
        relist(&mut self.writers.1, tenants);
        relist(&mut self.writers.2, users);
        let name = only.map(|(namespace, name)| (namespace.to_owned(), name.to_owned()));
        let resources = self.worker.next_batch(&mut name.into_iter().collect(), only.is_none());
        Box::pin(self.worker.reconcile(&resources, only.is_none())).await.map(drop)
    }

    /// Reconciles until a revocation and the grant that waits for it are both done.
    pub(super) async fn settle(&mut self) {
        for _ in 0..3 {
            self.reconcile(None).await.unwrap();
        }
    }
}
