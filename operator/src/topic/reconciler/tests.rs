use std::sync::Mutex;

use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::runtime::reflector;
use kube::runtime::watcher::Event;
use kube::{Client, Config};
use serde_json::{Value, json};
use warp::Filter;

use super::*;
use crate::connections::Connections;
use crate::event::Events;
use crate::fake::FakeApi;
use crate::metrics::Metrics;
use crate::tenant::Tenants;

/// The bodies of all writes.
type Written = Arc<Mutex<Vec<Value>>>;

/// A fake API server that accepts every KafkaTopic write.
async fn api_server() -> (Client, Written) {
    let written = Written::default();
    let log = Arc::clone(&written);
    let all = warp::path::full().and(warp::body::bytes()).map(
        move |path: warp::path::FullPath, body: bytes::Bytes| {
            let body: Value = serde_json::from_slice(&body).unwrap();
            log.lock().unwrap().push(body);
            let name = path.as_str().rsplit('/').nth(1).unwrap_or_default().to_owned();
            warp::reply::json(&topic(&name, &json!({})))
        },
    );
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(warp::serve(all).incoming(listener).run());
    (Client::try_from(Config::new(address.parse().unwrap())).unwrap(), written)
}

fn topic(name: &str, status: &Value) -> KafkaTopic {
    serde_json::from_value(json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
        "metadata": {"namespace": "kafka", "name": name, "uid": name, "generation": 1},
        "spec": {"clusterRef": {"name": "events"}},
        "status": status,
    }))
    .unwrap()
}

/// The status of a topic that was last observed in sync.
fn in_sync() -> Value {
    json!({
        "observedGeneration": 1, "topicId": "a",
        "conditions": [{
            "type": READY, "status": "True", "reason": "InSync", "message": "",
            "lastTransitionTime": "2026-11-21T12:00:00Z", "observedGeneration": 1,
        }],
    })
}

/// A reconciler for a serving cluster that the operator cannot reach.
async fn worker(topics: Vec<KafkaTopic>) -> (TopicReconciler, Written) {
    let (worker, written) = early_worker(topics).await;
    worker.context.connections.set_trust(&worker.key, Some(Arc::default()));
    (worker, written)
}

fn serving_cluster() -> KafkaCluster {
    let mut cluster = crate::cluster::fixtures::resource();
    cluster.spec.schema_registry = Some(Default::default());
    let status = KafkaClusterStatus { brokers: Some("3/3".to_owned()), ..Default::default() };
    KafkaCluster { status: Some(status), ..cluster }
}

/// Like `worker`, before the cluster's TLS config is loaded.
async fn early_worker(topics: Vec<KafkaTopic>) -> (TopicReconciler, Written) {
    let cluster = serving_cluster();
    let (client, written) = api_server().await;
    let (clusters, mut cluster_writer) = reflector::store();
    let (store, mut topic_writer) = reflector::store();
    let key = ClusterKey { namespace: cluster.namespace().unwrap(), cluster: cluster.name_any() };
    cluster_writer.apply_watcher_event(&Event::Apply(cluster));
    for topic in topics {
        topic_writer.apply_watcher_event(&Event::Apply(topic));
    }
    let context = WorkerContext {
        events: Events::new(client.clone(), "test"),
        metrics: Metrics::new().unwrap(),
        connections: Arc::new(Connections::new(Box::new(|_| "127.0.0.1:1".to_owned()))),
        tenants: Tenants::new().0,
        client,
        members: store,
        clusters: clusters.into(),
    };
    (TopicReconciler::new(key, Arc::new(context)), written)
}

/// The `Ready` statuses written by one full resync.
async fn reported(worker: &mut TopicReconciler, written: &Written) -> Vec<Value> {
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kafka(_))));
    let written = std::mem::take(&mut *written.lock().unwrap());
    written.iter().map(|body| body[1]["value"]["conditions"][0]["status"].clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn topics_stay_ready_during_unreachable_grace_period() {
    let (mut worker, written) =
        worker(vec![topic("a", &in_sync()), topic("new", &json!({}))]).await;
    assert_eq!(reported(&mut worker, &written).await, ["False"], "the new one only");
    tokio::time::advance(UNOBSERVED_MAX / 2).await;
    assert!(reported(&mut worker, &written).await.is_empty());
    tokio::time::advance(UNOBSERVED_MAX / 2).await;
    assert_eq!(reported(&mut worker, &written).await, ["Unknown"]);
    assert!(reported(&mut worker, &written).await.is_empty(), "written only once");
}

#[tokio::test(start_paused = true)]
async fn thousands_of_topics_are_not_written_at_once() {
    let many = (0..REPORTED_MAX * 2 + 1).map(|number| topic(&format!("t{number}"), &in_sync()));
    let (mut worker, written) = worker(many.collect()).await;
    assert!(reported(&mut worker, &written).await.is_empty());
    tokio::time::advance(UNOBSERVED_MAX).await;
    for expected in [REPORTED_MAX, REPORTED_MAX, 1, 0] {
        assert_eq!(reported(&mut worker, &written).await.len(), expected);
    }
}

#[tokio::test]
async fn reserves_schemas_topic_only_with_registry() {
    let (mut worker, _) = worker(Vec::new()).await;
    let [schemas, other] =
        [SCHEMAS_TOPIC, "_other"].map(|it| validate(&Arc::new(topic(it, &in_sync()))));
    assert_eq!(worker.reserved(&schemas).unwrap().stalled.unwrap(), Reason::InternalTopic);
    assert_eq!(worker.reserved(&other), None);
    let (clusters, mut writer) = reflector::store();
    writer.apply_watcher_event(&Event::Apply(crate::cluster::fixtures::resource()));
    Arc::get_mut(&mut worker.context).unwrap().clusters = clusters.into();
    assert_eq!(worker.reserved(&schemas), None);
}

#[tokio::test]
async fn creates_no_topic_ahead_of_restore() {
    let (mut worker, written) = worker(vec![topic("new", &json!({}))]).await;
    let mut cluster = serving_cluster();
    cluster.status.as_mut().unwrap().restore = Some(Default::default());
    let (clusters, mut writer) = reflector::store();
    writer.apply_watcher_event(&Event::Apply(cluster));
    Arc::get_mut(&mut worker.context).unwrap().clusters = clusters.into();
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    // Succeeds despite unreachable brokers, because no request is sent.
    worker.reconcile(&topics, true).await.unwrap();
    assert!(written.lock().unwrap()[0].to_string().contains("WaitingForCluster"));
}

#[tokio::test]
async fn keeps_topic_for_last_backup_of_terminating_namespace() {
    let mut deleted = json!(topic("a", &in_sync()));
    deleted["spec"]["deletionPolicy"] = json!("Delete");
    deleted["metadata"]["finalizers"] = json!([crate::topic::FINALIZER]);
    deleted["metadata"]["deletionTimestamp"] = json!("2026-11-21T12:00:00Z");
    let api = FakeApi::default();
    api.put("kafkatopics", ("kafka", "a"), deleted.clone());
    let (mut worker, _) = worker(vec![serde_json::from_value(deleted).unwrap()]).await;
    let mut cluster = serving_cluster();
    crate::cluster::fixtures::with_bucket(&mut cluster);
    let (clusters, mut writer) = reflector::store();
    writer.apply_watcher_event(&Event::Apply(cluster));
    let context = Arc::get_mut(&mut worker.context).unwrap();
    (context.clusters, context.client) = (clusters.into(), api.client());
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kafka(_))));
    assert_eq!(api.list("kafkatopics").len(), 1, "the deletion waits for the brokers");
    api.terminate_namespace("kafka");
    // Succeeds despite unreachable brokers, because no request is sent.
    worker.reconcile(&topics, true).await.unwrap();
    assert!(api.list("kafkatopics").is_empty());
}

#[tokio::test]
async fn sends_no_requests_before_tls_config_is_loaded() {
    let (mut worker, written) = early_worker(vec![topic("a", &in_sync())]).await;
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::TrustNotLoaded)));
    assert!(written.lock().unwrap().is_empty());
    worker.context.connections.set_trust(&worker.key, Some(Arc::default()));
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kafka(_))));
}

#[tokio::test]
async fn paces_resyncs_once_requirements_are_published() {
    let (worker, _) = worker(Vec::new()).await;
    let is_paced = || TopicReconciler::RESYNC.is_paced && !worker.is_resync_urgent();
    assert!(!is_paced());
    worker.publish(Requirements::new(), true);
    assert!(is_paced());
}

#[tokio::test]
async fn ignores_resource_recreated_for_another_cluster() {
    let mut again = topic("a", &json!({}));
    again.metadata.namespace = Some("shop".to_owned());
    let (mut worker, _) = worker(vec![again, topic("b", &json!({}))]).await;
    // Both belonged to this cluster when they were queued.
    let name = |namespace: &str, name: &str| (namespace.to_owned(), name.to_owned());
    let mut dirty = BTreeSet::from([name("shop", "a"), name("kafka", "b")]);
    let names: Vec<String> =
        worker.next_batch(&mut dirty, false).iter().map(|it| it.topic_name().to_owned()).collect();
    assert_eq!(names, ["b"]);
}

#[tokio::test]
async fn admission_checks_the_reconciled_generation() {
    let foreign = |generation: i64| {
        let mut foreign = topic("a", &json!({}));
        foreign.metadata.namespace = Some("shop".to_owned());
        foreign.metadata.generation = Some(generation);
        foreign.spec.cluster_ref.namespace = Some("kafka".to_owned());
        Arc::new(foreign)
    };
    let (worker, _) = worker(vec![(*foreign(2)).clone(), topic("b", &json!({}))]).await;
    let checked = |taken: &[Arc<KafkaTopic>]| -> Vec<Option<i64>> {
        let checked = worker.context.cross_namespace(&worker.key, taken.iter());
        checked.iter().map(|topic| topic.metadata.generation).collect()
    };
    assert_eq!(checked(&[]), [Some(2)]);
    assert_eq!(checked(&[foreign(1)]), [Some(1)]);
}

#[tokio::test(start_paused = true)]
async fn cross_namespace_topic_waits_for_its_grant() {
    let foreign = |name: &str, status: &Value| {
        let mut foreign = topic(name, status);
        foreign.metadata.namespace = Some("shop".to_owned());
        foreign.spec.cluster_ref.namespace = Some("kafka".to_owned());
        foreign
    };
    let both = vec![foreign("new", &json!({})), foreign("old", &in_sync())];
    let (mut worker, written) = worker(both).await;
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    // Succeeds despite unreachable brokers, because no request is sent.
    worker.reconcile(&topics, true).await.unwrap();
    let written = written.lock().unwrap();
    assert_eq!(written.len(), 1, "the old one keeps its status: {written:?}");
    let conditions = &written[0][1]["value"]["conditions"];
    assert_eq!(conditions[1]["reason"], "WaitingForTenant", "{conditions}");
}
