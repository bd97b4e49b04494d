//! Watches that trigger the `KafkaCluster` controller.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaClusterLink};
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::runtime::controller::{self, Action as Next, Config};
use kube::runtime::reflector::{self, ObjectRef};
use kube::runtime::{Controller, PredicateConfig, WatchStreamExt, predicates, watcher};
use kube::{Resource, ResourceExt};

use super::reconcile::{reconcile, report_failure};
use super::resources::labels;
use super::{Context, Error, evict, key_of};
use crate::fingerprint;
use crate::k8s::api_server::{Metadata, api, metadata_api, watcher_config};
use crate::k8s::availability::wait_for_crd;
use crate::k8s::ownership::MANAGED;
use crate::k8s::rendered::api as kind;
use crate::key::ClusterKey;

/// Watch events within this interval trigger a single reconciliation.
const DEBOUNCE: Duration = Duration::from_millis(20);
/// Maximum number of clusters reconciled concurrently.
const CONCURRENCY: u16 = 8;

/// Reconciles the clusters in one namespace, or in all, until `stop` completes.
pub(crate) fn run(
    context: Arc<Context>,
    namespace: Option<&str>,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) -> impl Future<Output = ()> {
    let (client, eviction_context) = (&context.client, Arc::clone(&context));
    let managed_only = || watcher_config().labels(MANAGED).page_size(100);
    let (reader, writer) = reflector::store();
    let clusters = watcher(api::<KafkaCluster>(client, namespace), watcher_config())
        .default_backoff()
        .reflect(writer)
        .touched_objects()
        .predicate_filter(trigger_hash, PredicateConfig::default());
    let policy_mapper = policy_mapper(&context, reader.clone());
    let topic_changes = topic_changes(&context, reader.clone());
    let link_changes = link_changes(Arc::clone(&context), namespace.map(str::to_owned));
    let (cordon_sender, cordon_changes) = futures::channel::mpsc::channel(0);
    // A namespace-scoped operator may not read Nodes.
    let node_context = namespace.is_none().then(|| Arc::clone(&context));
    let mut controller = Controller::for_stream(clusters, reader);
    for kind in [
        kind::<StatefulSet>(),
        kind::<ConfigMap>(),
        kind::<Service>(),
        kind::<ServiceAccount>(),
        kind::<PodDisruptionBudget>(),
        kind::<Pod>(),
        kind::<PersistentVolumeClaim>(),
    ] {
        let api = metadata_api(client, namespace, &kind);
        controller = controller.watches_with(api, kind, managed_only(), cluster_mapper(&context));
    }
    if let Some(tenants) = &context.tenants {
        controller = controller.reconcile_all_on(tenants.selector_changes());
    }
    let policies = kind::<NetworkPolicy>();
    let policy_api = metadata_api(client, namespace, &policies);
    let controller = controller
        .watches_with(policy_api, policies, watcher_config().page_size(100), policy_mapper)
        .reconcile_all_on(cordon_changes)
        .reconcile_on(topic_changes)
        .reconcile_on(link_changes)
        .with_config(Config::default().debounce(DEBOUNCE).concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop)
        .run(timed_reconcile, retry, context)
        .for_each(move |result| {
            // Without a finalizer, a deletion only shows up as a missing object.
            if let Err(controller::Error::ObjectNotFound(gone)) = result {
                let namespace = gone.namespace.unwrap_or_default();
                evict(&eviction_context, &ClusterKey { namespace, cluster: gone.name });
            }
            std::future::ready(())
        });
    let controller = Box::pin(controller);
    async move {
        let Some(context) = node_context else { return controller.await };
        context.cordoned.watch_during(context.client.clone(), cordon_sender, controller).await;
    }
}

/// Yields the clusters whose KafkaTopics need replica moves. Skips those of other namespaces'
/// controllers, which would be taken for deleted.
fn topic_changes(
    context: &Context,
    clusters: reflector::Store<KafkaCluster>,
) -> impl Stream<Item = ObjectRef<KafkaCluster>> + use<> {
    let keys = context.admins.connections().requirements().subscribe();
    keys.map(|key| ObjectRef::new(&key.cluster).within(&key.namespace))
        .filter(move |reference| std::future::ready(clusters.get(reference).is_some()))
}

/// Yields the clusters whose KafkaClusterLinks changed, which can affect their egress rules.
fn link_changes(
    context: Arc<Context>,
    namespace: Option<String>,
) -> BoxStream<'static, ObjectRef<KafkaCluster>> {
    let client = context.client.clone();
    let links = watcher(api::<KafkaClusterLink>(&client, namespace.as_deref()), watcher_config())
        .default_backoff()
        .touched_objects()
        .predicate_filter(predicates::generation, PredicateConfig::default())
        .filter_map(|link| std::future::ready(link.ok()));
    let clusters = links.map(move |link| {
        let namespace = link.namespace().unwrap_or_default();
        let key = ClusterKey { namespace, cluster: link.spec.cluster_ref.name };
        context.cache.invalidate(&key);
        ObjectRef::<KafkaCluster>::new(&key.cluster).within(&key.namespace)
    });
    let clusters = clusters.boxed();
    let installed = async move { wait_for_crd::<KafkaClusterLink>(&client, &[namespace]).await };
    installed.map(move |()| clusters).flatten_stream().boxed()
}

/// Hashes the fields whose changes trigger a reconciliation. Excludes the status, or every status
/// write would trigger another.
fn trigger_hash(cluster: &KafkaCluster) -> Option<u64> {
    let meta = cluster.meta();
    let is_deleted = meta.deletion_timestamp.is_some();
    Some(fingerprint::fnv(&format!("{:?} {is_deleted} {:?}", meta.generation, meta.annotations)))
}

/// Returns a mapper from a changed object to its cluster, which also invalidates the cache.
fn cluster_mapper(
    context: &Arc<Context>,
) -> impl Fn(Metadata) -> Option<ObjectRef<KafkaCluster>> + use<> {
    let context = Arc::clone(context);
    move |object| {
        let (namespace, name) = (object.namespace()?, cluster_of(&object)?.to_owned());
        context
            .cache
            .invalidate(&ClusterKey { namespace: namespace.clone(), cluster: name.clone() });
        Some(ObjectRef::new(&name).within(&namespace))
    }
}

/// Like [`cluster_mapper`], but maps a user's NetworkPolicy to every cluster in its namespace,
/// because it may restrict their egress.
fn policy_mapper(
    context: &Arc<Context>,
    clusters: reflector::Store<KafkaCluster>,
) -> impl Fn(Metadata) -> Vec<ObjectRef<KafkaCluster>> + use<> {
    let context = Arc::clone(context);
    move |policy| {
        let owner = cluster_of(&policy).filter(|owner| *owner == policy.name_any());
        let mut affected = Vec::new();
        for cluster in clusters.state() {
            if cluster.metadata.namespace == policy.metadata.namespace
                && owner.is_none_or(|owner| owner == cluster.name_any())
            {
                context.cache.invalidate(&key_of(&cluster));
                affected.push(ObjectRef::from_obj(&*cluster));
            }
        }
        affected
    }
}

/// Returns the name of the owning KafkaCluster. Falls back to the label, because pods and PVCs have
/// other owners.
fn cluster_of<K: Resource>(object: &K) -> Option<&str> {
    let mut owners = object.owner_references().iter();
    let owner = owners.find(|owner| owner.kind == "KafkaCluster").map(|owner| &owner.name);
    let label = |name: &str| object.labels().get(name);
    owner.or_else(|| label(labels::CLUSTER)).or_else(|| label(labels::FENCED)).map(String::as_str)
}

async fn timed_reconcile(cluster: Arc<KafkaCluster>, context: Arc<Context>) -> Result<Next, Error> {
    let timer = context.metrics.cluster_duration.start_timer();
    let result = reconcile(Arc::clone(&cluster), Arc::clone(&context)).await;
    timer.observe_duration();
    if let Err(error) = &result {
        report_failure(&context, &cluster, error).await;
    }
    result
}

#[expect(clippy::needless_pass_by_value, reason = "kube requires this signature")]
fn retry(cluster: Arc<KafkaCluster>, error: &Error, context: Arc<Context>) -> Next {
    context.metrics.failures.with_label_values(&["KafkaCluster"]).inc();
    tracing::warn!(cluster = cluster.name_any(), %error, "reconciliation failed; retrying");
    let key = key_of(&cluster);
    match error {
        Error::Kube(kube::Error::Api(response)) => {
            context.failures.record(&key, response);
        }
        // A transport error is not a rejection.
        Error::Kube(_) => context.failures.reset(&key),
    }
    Next::requeue(context.failures.next_delay(&key, cluster.metadata.generation))
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaClusterStatus;

    use super::super::fixtures::resource;
    use super::*;

    #[test]
    fn user_changes_trigger_reconciliation_but_status_does_not() {
        let after = |edit: fn(&mut KafkaCluster)| {
            let mut cluster = resource();
            edit(&mut cluster);
            trigger_hash(&cluster)
        };
        let before = after(|_| {});
        let with_status = after(|cluster| {
            cluster.metadata.resource_version = Some("8".to_owned());
            let brokers = Some("2/3".to_owned());
            cluster.status = Some(KafkaClusterStatus { brokers, ..Default::default() });
        });
        assert_eq!(with_status, before, "a status write must not trigger a reconciliation");
        let edits: [fn(&mut KafkaCluster); 3] = [
            |cluster| cluster.metadata.generation = Some(2),
            |cluster| {
                cluster.annotations_mut().insert("note".to_owned(), "look again".to_owned());
            },
            |cluster| {
                let now = serde_json::json!("2026-11-21T12:00:00Z");
                cluster.metadata.deletion_timestamp = serde_json::from_value(now).unwrap();
            },
        ];
        for edit in edits {
            assert_ne!(after(edit), before);
        }
    }
}
