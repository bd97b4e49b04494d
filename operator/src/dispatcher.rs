//! Runs one worker per Kafka cluster and resource kind. Watch events for that kind and for
//! KafkaClusters wake the workers.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;

use barnabas_crds::KafkaCluster;
use futures::future::BoxFuture;
use futures::{FutureExt, TryStreamExt};
use kube::runtime::reflector;
use kube::runtime::watcher::{self, Event};
use kube::{Client, ResourceExt};
use prometheus::IntGauge;
use tokio::sync::{mpsc, oneshot};
use tokio::task::{AbortHandle, JoinSet};

use crate::connections::Connections;
use crate::event::Events;
use crate::fingerprint;
use crate::k8s::watch::watch;
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, Name, WorkerContext};
use crate::metrics::Metrics;
use crate::tenant::Tenants;
use crate::view::Clusters;
use crate::worker::{self, Reconciler};

/// The metadata whose change triggers a reconciliation.
#[derive(Clone, Copy, PartialEq)]
struct Revision {
    generation: Option<i64>,
    is_deleting: bool,
    has_finalizers: bool,
    /// Fingerprint of the annotations: changing one requests a reconciliation.
    annotations: u64,
    /// Fingerprint of the cluster.
    cluster: u64,
}

impl Revision {
    fn from_resource(resource: &impl ManagedResource) -> Self {
        let meta = resource.meta();
        Self {
            generation: meta.generation,
            is_deleting: meta.deletion_timestamp.is_some(),
            has_finalizers: !resource.finalizers().is_empty(),
            annotations: fingerprint::fnv(&format!("{:?}", resource.annotations())),
            cluster: fingerprint::fnv(&format!("{:?}", resource.key())),
        }
    }

    /// Ignores the operator's own writes: status updates and the first finalizer.
    fn has_changed_since(self, before: Option<Self>) -> bool {
        let is_same = |before: Self| {
            let has_finalizers = before.has_finalizers || self.has_finalizers;
            self == Self { has_finalizers, ..before }
        };
        !before.is_some_and(is_same)
    }
}

/// A worker that reconciles the resources whose names it receives on the channel.
type Work<K> =
    fn(ClusterKey, Arc<WorkerContext<K>>, mpsc::UnboundedReceiver<Name>) -> BoxFuture<'static, ()>;

/// Reconciles all resources of a kind, with one `R` per cluster, until `stop` completes.
///
/// # Errors
///
/// Fails if a watch ends unexpectedly.
pub(crate) async fn run<R: Reconciler>(
    client: Client,
    namespaces: &[Option<String>],
    connections: Arc<Connections>,
    tenants: Arc<Tenants>,
    events: Events,
    metrics: Metrics,
    stop: impl Future<Output = ()>,
) -> Result<(), watcher::Error> {
    let (clusters, cluster_writer) = reflector::store();
    let (members, member_writer) = reflector::store();
    // Resources wait for the initial cluster list, so that an unlisted cluster is not mistaken for
    // a deleted one.
    let (mut listed, gates): (Vec<_>, Vec<_>) = namespaces
        .iter()
        .map(|_| oneshot::channel::<()>())
        .map(|(open, gate)| (Some(open), gate.map(drop).boxed()))
        .unzip();
    let ungated = namespaces.iter().map(|scope| (scope.clone(), ready(()).boxed())).collect();
    let cluster_events = watch(&client, ungated, &clusters, cluster_writer);
    let gated = namespaces.iter().cloned().zip(gates).collect();
    let member_events = watch(&client, gated, &members, member_writer);
    metrics.resources.watch_clusters(clusters.clone());
    let clusters = Clusters::new(clusters, Arc::clone(&connections));
    let context = Arc::new(WorkerContext {
        client,
        members,
        clusters,
        connections,
        tenants,
        events,
        metrics,
    });
    context.metrics.resources.watch(context.members.clone());
    let count = R::metrics(&context.metrics).0.clone();
    let work: Work<R::Resource> =
        |key, context, changed| worker::run(R::new(key, context), changed).boxed();
    let mut workers = Workers::new(context, work, count);
    workers.unlisted_namespaces.extend(namespaces.iter().flatten().cloned());
    let mut cluster_events = pin!(cluster_events);
    let mut member_events = pin!(member_events);
    let mut stop = pin!(stop);
    loop {
        tokio::select! {
            () = &mut stop => {
                workers.shutdown().await;
                return Ok(());
            }
            event = cluster_events.try_next() => match event? {
                Some((scope, event)) => {
                    if matches!(event, Event::InitDone)
                        && let Some(open) = listed[scope].take()
                    {
                        // The receiver is dropped during shutdown.
                        let _ = open.send(());
                        workers.clusters_listed(namespaces[scope].as_deref());
                        if listed.iter().all(Option::is_none) {
                            workers.context.tenants.set_clusters(&workers.context.clusters);
                        }
                    }
                    workers.cluster(&event);
                }
                None => return Ok(()),
            },
            event = member_events.try_next() => match event? {
                Some((scope, event)) => {
                    if matches!(event, Event::InitDone) {
                        R::listed(&workers.context, namespaces[scope].as_deref(), namespaces);
                    }
                    workers.member(&event);
                }
                None => return Ok(()),
            },
        }
    }
}

struct Workers<K: ManagedResource> {
    context: Arc<WorkerContext<K>>,
    work: Work<K>,
    count: IntGauge,
    running: BTreeMap<ClusterKey, (mpsc::UnboundedSender<Name>, AbortHandle)>,
    /// The worker tasks, aborted on drop.
    tasks: JoinSet<()>,
    revisions: BTreeMap<Name, Revision>,
    /// Clusters that accept changes.
    serving: BTreeSet<ClusterKey>,
    /// Whether a watch has completed its initial list of the resources.
    is_listed: bool,
    /// Watched namespaces whose clusters are not listed yet. Resources of other namespaces that
    /// reference those clusters wait.
    unlisted_namespaces: BTreeSet<String>,
}

impl<K: ManagedResource> Workers<K> {
    fn new(context: Arc<WorkerContext<K>>, work: Work<K>, count: IntGauge) -> Self {
        let (running, seen, serving) = Default::default();
        Self {
            context,
            work,
            count,
            running,
            tasks: JoinSet::new(),
            revisions: seen,
            serving,
            is_listed: false,
            unlisted_namespaces: BTreeSet::new(),
        }
    }

    /// Waits for in-flight reconciliations to finish.
    async fn shutdown(mut self) {
        self.running.clear();
        while self.tasks.join_next().await.is_some() {}
    }

    /// Wakes the resources that waited for the clusters of a watch scope.
    fn clusters_listed(&mut self, scope: Option<&str>) {
        let Some(namespace) = scope else { return };
        self.unlisted_namespaces.remove(namespace);
        for member in self.context.members.state_filter(|it| it.cluster_namespace() == namespace) {
            self.wake(&member);
        }
    }

    /// Requeues a cluster's resources when it starts serving or is deleted.
    fn cluster(&mut self, event: &Event<KafkaCluster>) {
        let (Event::Apply(cluster) | Event::InitApply(cluster) | Event::Delete(cluster)) = event
        else {
            return;
        };
        let deleted =
            matches!(event, Event::Delete(_)) || cluster.metadata.deletion_timestamp.is_some();
        let namespace = cluster.namespace().unwrap_or_default();
        let key = ClusterKey { namespace, cluster: cluster.name_any() };
        let is_serving = !deleted && cluster.accepts_changes();
        let started_serving = is_serving && !self.serving.contains(&key);
        if is_serving {
            self.serving.insert(key.clone());
        } else {
            self.serving.remove(&key);
        }
        if !started_serving && !deleted {
            return;
        }
        // Resources that wait for a cluster that is gone are released at once.
        for member in self.context.members_of(&key) {
            self.wake(&member);
        }
        if deleted {
            self.retire(&key);
        } else if self.is_listed {
            // Even a cluster without resources needs a worker, to revoke deleted users.
            self.start(key);
        }
    }

    fn member(&mut self, event: &Event<K>) {
        match event {
            Event::Apply(member) => self.wake_if_changed(member),
            Event::Delete(member) => {
                self.revisions.remove(&member.full_name());
                self.retire(&member.key());
            }
            // Ownership of a Kafka name cannot be decided until the list is complete.
            Event::Init | Event::InitApply(_) => {}
            Event::InitDone => {
                for member in self.context.members.state() {
                    self.wake_if_changed(&member);
                }
                self.is_listed = true;
                for key in self.serving.clone() {
                    self.start(key);
                }
            }
        }
        self.count.set(i64::try_from(self.revisions.len()).unwrap_or(i64::MAX));
    }

    /// Wakes the resource's worker if the resource changed.
    fn wake_if_changed(&mut self, member: &K) {
        let seen = Revision::from_resource(member);
        let before = self.revisions.insert(member.full_name(), seen);
        if before.is_some_and(|it| it.cluster != seen.cluster) {
            // The resource may have been the last to name a cluster that does not exist.
            for key in Vec::from_iter(self.running.keys().cloned()) {
                self.retire(&key);
            }
        }
        if seen.has_changed_since(before) {
            self.wake(member);
        }
    }

    fn wake(&mut self, member: &K) {
        let key = member.key();
        if !self.unlisted_namespaces.contains(&key.namespace) {
            // A worker exits only when its sender is dropped.
            let _ = self.start(key).send(member.full_name());
        }
    }

    /// Starts the worker of a cluster unless it is running, and returns its channel.
    fn start(&mut self, key: ClusterKey) -> &mpsc::UnboundedSender<Name> {
        let (context, work, tasks) = (&self.context, self.work, &mut self.tasks);
        let (sender, _) = self.running.entry(key.clone()).or_insert_with(|| {
            let (sender, receiver) = mpsc::unbounded_channel();
            // Reap finished tasks.
            while tasks.try_join_next().is_some() {}
            (sender, tasks.spawn(work(key, Arc::clone(context), receiver)))
        });
        sender
    }

    /// Stops the worker of a deleted cluster once no resource references the cluster. A later
    /// reference starts a new worker.
    fn retire(&mut self, key: &ClusterKey) {
        if self.context.clusters.get(key).is_none()
            && self.context.members.find(|member| member.key() == *key).is_none()
            && let Some((_, task)) = self.running.remove(key)
        {
            // Abort, so that obsolete work cannot race with a new worker.
            task.abort();
        }
    }
}

#[cfg(test)]
mod tests;
