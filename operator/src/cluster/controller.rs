//! What wakes the controller of `KafkaCluster`.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use futures::StreamExt;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::runtime::controller::{self, Action as Next, Config};
use kube::runtime::reflector::{self, ObjectRef};
use kube::runtime::{Controller, PredicateConfig, WatchStreamExt, watcher};
use kube::{Resource, ResourceExt};

use super::reconcile::{reconcile, report_failure};
use super::resources::labels;
use super::{Context, Error, forget, key_of};
use crate::fingerprint;
use crate::k8s::api_server::{api, watching};
use crate::k8s::ownership::MANAGED;
use crate::key::Key;

/// Events that come together make one pass.
const DEBOUNCE: Duration = Duration::from_millis(20);
/// Clusters that are looked at at the same time.
const CONCURRENCY: u16 = 8;

/// Reconciles the clusters of a namespace, or of all, until `stop` is done.
pub(crate) fn run(
    context: Arc<Context>,
    namespace: Option<&str>,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) -> impl Future<Output = ()> {
    let (client, kept) = (&context.client, Arc::clone(&context));
    let ours = || watching().labels(MANAGED).page_size(100);
    let (reader, writer) = reflector::store();
    let clusters = watcher(api::<KafkaCluster>(client, namespace), watching())
        .default_backoff()
        .reflect(writer)
        .touched_objects()
        .predicate_filter(asked, PredicateConfig::default());
    Controller::for_stream(clusters, reader)
        .watches(api::<StatefulSet>(client, namespace), ours(), changed(&context))
        .watches(api::<ConfigMap>(client, namespace), ours(), changed(&context))
        .watches(api::<Service>(client, namespace), ours(), changed(&context))
        .watches(api::<ServiceAccount>(client, namespace), ours(), changed(&context))
        .watches(api::<NetworkPolicy>(client, namespace), ours(), changed(&context))
        .watches(api::<PodDisruptionBudget>(client, namespace), ours(), changed(&context))
        .watches(api::<Pod>(client, namespace), ours(), changed(&context))
        .watches(api::<PersistentVolumeClaim>(client, namespace), ours(), changed(&context))
        .with_config(Config::default().debounce(DEBOUNCE).concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop)
        .run(timed, retry, context)
        .for_each(move |result| {
            // A cluster that had no finalizer is just not there at the pass after its end.
            if let Err(controller::Error::ObjectNotFound(gone)) = result {
                let namespace = gone.namespace.unwrap_or_default();
                forget(&kept, &Key { namespace, cluster: gone.name });
            }
            std::future::ready(())
        })
}

/// What of a KafkaCluster begins a pass when it changes. The operator's own writes of the status do
/// not: they would begin the next pass as soon as one ends.
fn asked(cluster: &KafkaCluster) -> Option<u64> {
    let meta = cluster.meta();
    let ends = meta.deletion_timestamp.is_some();
    Some(fingerprint::fnv(&format!("{:?} {ends} {:?}", meta.generation, meta.annotations)))
}

/// Notes that an object has changed. Answers with the cluster that it is a part of.
fn changed<K: Resource>(
    context: &Arc<Context>,
) -> impl Fn(K) -> Option<ObjectRef<KafkaCluster>> + use<K> {
    let context = Arc::clone(context);
    move |object| {
        let cluster = cluster_of(&object)?;
        let (namespace, name) = (object.namespace()?, cluster.to_owned());
        context.views.outdate(&Key { namespace: namespace.clone(), cluster: name.clone() });
        Some(ObjectRef::new(&name).within(&namespace))
    }
}

/// The name of the KafkaCluster that owns an object, or else that its labels name: pods and disks
/// have other owners.
fn cluster_of<K: Resource>(object: &K) -> Option<&str> {
    let mut owners = object.owner_references().iter();
    let owner = owners.find(|owner| owner.kind == "KafkaCluster").map(|owner| &owner.name);
    owner.or_else(|| object.labels().get(labels::CLUSTER)).map(String::as_str)
}

async fn timed(cluster: Arc<KafkaCluster>, context: Arc<Context>) -> Result<Next, Error> {
    let timer = context.metrics.cluster_pass.start_timer();
    let result = reconcile(Arc::clone(&cluster), Arc::clone(&context)).await;
    timer.observe_duration();
    if let Err(error) = &result {
        report_failure(&context, &cluster, error).await;
    }
    result
}

#[expect(clippy::needless_pass_by_value, reason = "the signature is kube's")]
fn retry(cluster: Arc<KafkaCluster>, error: &Error, context: Arc<Context>) -> Next {
    context.metrics.failures.with_label_values(&["KafkaCluster"]).inc();
    tracing::warn!(cluster = cluster.name_any(), %error, "reconciling failed, trying again");
    let key = key_of(&cluster);
    match error {
        Error::Kube(kube::Error::Api(answer)) => {
            context.failures.note(&key, answer);
        }
        // An API server that does not answer has refused nothing.
        Error::Kube(_) => context.failures.end(&key),
    }
    Next::requeue(context.failures.pause(&key, cluster.metadata.generation))
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaClusterStatus;

    use super::super::fixtures::resource;
    use super::*;

    #[test]
    fn a_cluster_is_looked_at_for_what_users_change_and_not_for_its_own_status() {
        let after = |edit: fn(&mut KafkaCluster)| {
            let mut cluster = resource();
            edit(&mut cluster);
            asked(&cluster)
        };
        let before = after(|_| {});
        let with_status = after(|cluster| {
            cluster.metadata.resource_version = Some("8".to_owned());
            let brokers = Some("2/3".to_owned());
            cluster.status = Some(KafkaClusterStatus { brokers, ..Default::default() });
        });
        assert_eq!(with_status, before, "each status would begin the next pass");
        let news: [fn(&mut KafkaCluster); 3] = [
            |cluster| cluster.metadata.generation = Some(2),
            |cluster| {
                cluster.annotations_mut().insert("note".to_owned(), "look again".to_owned());
            },
            |cluster| {
                let now = serde_json::json!("2026-11-21T12:00:00Z");
                cluster.metadata.deletion_timestamp = serde_json::from_value(now).unwrap();
            },
        ];
        for edit in news {
            assert_ne!(after(edit), before);
        }
    }
}
