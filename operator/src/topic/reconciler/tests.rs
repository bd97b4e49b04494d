use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use serde_json::{Value, json};

use super::*;
use crate::connections::Connections;
use crate::fake::FakeApi;
use crate::fake::context::{cache, cluster_key, worker_context};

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
fn worker(topics: Vec<KafkaTopic>) -> (TopicReconciler, FakeApi) {
    let (worker, api) = early_worker(topics);
    worker.context.connections.set_trust(&worker.key, Some(Arc::default()));
    (worker, api)
}

fn serving_cluster() -> KafkaCluster {
    let mut cluster = crate::cluster::fixtures::resource();
    cluster.spec.schema_registry = Some(Default::default());
    let status = KafkaClusterStatus { brokers: Some("3/3".to_owned()), ..Default::default() };
    KafkaCluster { status: Some(status), ..cluster }
}

/// Like `worker`, before the cluster's TLS config is loaded.
fn early_worker(topics: Vec<KafkaTopic>) -> (TopicReconciler, FakeApi) {
    let api = FakeApi::default();
    for topic in &topics {
        api.put("kafkatopics", (&topic.namespace().unwrap(), &topic.name_any()), json!(topic));
    }
    let connections = Arc::new(Connections::new(Box::new(|_| "127.0.0.1:1".to_owned())));
    let clusters = cache([serving_cluster()]).into();
    let context = worker_context(&api, cache(topics), clusters, connections);
    (TopicReconciler::new(cluster_key(), Arc::new(context)), api)
}

fn set_cluster(worker: &mut TopicReconciler, cluster: KafkaCluster) {
    Arc::get_mut(&mut worker.context).unwrap().clusters = cache([cluster]).into();
}

/// The `Ready` statuses written by one full resync.
async fn reported(worker: &mut TopicReconciler, api: &FakeApi) -> Vec<Value> {
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kafka(_))));
    let written = api.take_requests();
    written.iter().map(|it| it.body[1]["value"]["conditions"][0]["status"].clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn topics_stay_ready_during_unreachable_grace_period() {
    let (mut worker, api) = worker(vec![topic("a", &in_sync()), topic("new", &json!({}))]);
    assert_eq!(reported(&mut worker, &api).await, ["False"], "the new one only");
    tokio::time::advance(UNOBSERVED_MAX / 2).await;
    assert!(reported(&mut worker, &api).await.is_empty());
    tokio::time::advance(UNOBSERVED_MAX / 2).await;
    assert_eq!(reported(&mut worker, &api).await, ["Unknown"]);
    assert!(reported(&mut worker, &api).await.is_empty(), "written only once");
}

#[tokio::test(start_paused = true)]
async fn thousands_of_topics_are_not_written_at_once() {
    let many = (0..REPORTED_MAX * 2 + 1).map(|number| topic(&format!("t{number}"), &in_sync()));
    let (mut worker, api) = worker(many.collect());
    assert!(reported(&mut worker, &api).await.is_empty());
    tokio::time::advance(UNOBSERVED_MAX).await;
    for expected in [REPORTED_MAX, REPORTED_MAX, 1, 0] {
        assert_eq!(reported(&mut worker, &api).await.len(), expected);
    }
}

#[tokio::test]
async fn reserves_schemas_topic_only_with_registry() {
    let (mut worker, _) = worker(Vec::new());
    let [schemas, other] =
        [SCHEMAS_TOPIC, "_other"].map(|it| validate(&Arc::new(topic(it, &in_sync()))));
    assert_eq!(worker.reserved(&schemas).unwrap().stalled.unwrap(), Reason::InternalTopic);
    assert_eq!(worker.reserved(&other), None);
    set_cluster(&mut worker, crate::cluster::fixtures::resource());
    assert_eq!(worker.reserved(&schemas), None);
}

#[tokio::test]
async fn creates_no_topic_ahead_of_restore() {
    let (mut worker, api) = worker(vec![topic("new", &json!({}))]);
    let mut cluster = serving_cluster();
    cluster.status.as_mut().unwrap().restore = Some(Default::default());
    set_cluster(&mut worker, cluster);
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    // Succeeds despite unreachable brokers, because no request is sent.
    worker.reconcile(&topics, true).await.unwrap();
    assert!(api.take_requests()[0].body.to_string().contains("WaitingForCluster"));
}

#[tokio::test]
async fn keeps_topic_for_last_backup_of_terminating_namespace() {
    let mut deleted = json!(topic("a", &in_sync()));
    deleted["spec"]["deletionPolicy"] = json!("Delete");
    deleted["metadata"]["finalizers"] = json!([crate::topic::FINALIZER]);
    deleted["metadata"]["deletionTimestamp"] = json!("2026-11-21T12:00:00Z");
    let (mut worker, api) = worker(vec![serde_json::from_value(deleted).unwrap()]);
    let mut cluster = serving_cluster();
    crate::cluster::fixtures::with_bucket(&mut cluster);
    set_cluster(&mut worker, cluster);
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
    let (mut worker, api) = early_worker(vec![topic("a", &in_sync())]);
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::TrustNotLoaded)));
    assert!(api.take_requests().is_empty());
    worker.context.connections.set_trust(&worker.key, Some(Arc::default()));
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kafka(_))));
}

#[tokio::test]
async fn paces_resyncs_once_requirements_are_published() {
    let (worker, _) = worker(Vec::new());
    let is_paced = || TopicReconciler::RESYNC.is_paced && !worker.is_resync_urgent();
    assert!(!is_paced());
    worker.publish(Requirements::new(), true);
    assert!(is_paced());
}

#[tokio::test]
async fn ignores_resource_recreated_for_another_cluster() {
    let mut again = topic("a", &json!({}));
    again.metadata.namespace = Some("shop".to_owned());
    let (mut worker, _) = worker(vec![again, topic("b", &json!({}))]);
    // Both belonged to this cluster when they were queued.
    let name = |namespace: &str, name: &str| (namespace.to_owned(), name.to_owned());
    let mut dirty = BTreeSet::from([name("shop", "a"), name("kafka", "b")]);
    let names: Vec<String> =
        worker.next_batch(&mut dirty, false).iter().map(|it| it.topic_name().to_owned()).collect();
    assert_eq!(names, ["b"]);
}

#[tokio::test]
async fn tenancy_check_uses_reconciled_generation() {
    let foreign = |generation: i64| {
        let mut foreign = topic("a", &json!({}));
        foreign.metadata.namespace = Some("shop".to_owned());
        foreign.metadata.generation = Some(generation);
        foreign.spec.cluster_ref.namespace = Some("kafka".to_owned());
        Arc::new(foreign)
    };
    let (worker, _) = worker(vec![(*foreign(2)).clone(), topic("b", &json!({}))]);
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
    let (mut worker, api) = worker(both);
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    // Succeeds despite unreachable brokers, because no request is sent.
    worker.reconcile(&topics, true).await.unwrap();
    let written = api.take_requests();
    assert_eq!(written.len(), 1, "the old one keeps its status: {written:?}");
    let conditions = &written[0].body[1]["value"]["conditions"];
    assert_eq!(conditions[1]["reason"], "WaitingForTenant", "{conditions}");
}

#[tokio::test]
async fn old_cluster_does_not_overwrite_status_of_moved_topic() {
    let (mut worker, api) = worker(vec![topic("a", &json!({}))]);
    let mut moved = api.get("kafkatopics", ("kafka", "a")).unwrap();
    moved["spec"]["clusterRef"]["name"] = json!("restored");
    api.put("kafkatopics", ("kafka", "a"), moved.clone());
    set_cluster(&mut worker, crate::cluster::fixtures::resource());
    let topics = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&topics, true).await, Err(ReconcileError::Kube(_))));
    assert_eq!(api.get("kafkatopics", ("kafka", "a")).unwrap()["status"], moved["status"]);
}

#[tokio::test]
async fn recounts_once_after_paused_topic_is_edited() {
    let (mut worker, _) = worker(Vec::new());
    let mut edited = topic("a", &in_sync());
    edited.metadata.generation = Some(2);
    assert!(!worker.needs_recount(&edited), "the spec is applied");
    edited.annotations_mut().insert(barnabas_crds::labels::PAUSED.to_owned(), "true".to_owned());
    assert!(worker.needs_recount(&edited));
    let written = KafkaTopicStatus { observed_generation: Some(2), ..Default::default() };
    worker.written.insert("a".to_owned(), written);
    assert!(!worker.needs_recount(&edited));
}
