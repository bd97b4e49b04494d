use barnabas_crds::cluster::KafkaClusterStatus;
use barnabas_crds::{KafkaCluster, KafkaTopic};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::runtime::reflector::store::Writer;
use serde_json::json;

use super::*;
use crate::fake::FakeApi;
use crate::fake::context::{connections, worker_context};

/// Workers driven by simulated watch events.
struct Fixture {
    clusters: Writer<KafkaCluster>,
    topics: Writer<KafkaTopic>,
    workers: Workers<KafkaTopic>,
}

impl Fixture {
    fn new() -> Self {
        let (clusters, cluster_writer) = reflector::store();
        let (members, topic_writer) = reflector::store();
        let connections = connections(String::new());
        let context = worker_context(&FakeApi::default(), members, clusters.into(), connections);
        let count = context.metrics.topics.clone();
        let workers = Workers::new(Arc::new(context), idle, count);
        Self { clusters: cluster_writer, topics: topic_writer, workers }
    }

    fn cluster(&mut self, event: &Event<KafkaCluster>) {
        self.clusters.apply_watcher_event(event);
        self.workers.cluster(event);
    }

    fn topic(&mut self, event: &Event<KafkaTopic>) {
        self.topics.apply_watcher_event(event);
        self.workers.member(event);
    }
}

/// Receives the names of changed resources, and does nothing.
fn idle(
    _: ClusterKey,
    _: Arc<WorkerContext<KafkaTopic>>,
    mut changed: mpsc::UnboundedReceiver<Name>,
) -> BoxFuture<'static, ()> {
    async move { while changed.recv().await.is_some() {} }.boxed()
}

fn topic(name: &str) -> KafkaTopic {
    serde_json::from_value(json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaTopic",
        "metadata": {"namespace": "kafka", "name": name},
        "spec": {"clusterRef": {"name": "events"}},
    }))
    .unwrap()
}

#[tokio::test]
async fn worker_stops_after_cluster_and_last_topic_are_deleted() {
    let mut fixture = Fixture::new();
    let cluster = crate::cluster::fixtures::resource();
    fixture.cluster(&Event::Apply(cluster.clone()));
    fixture.topic(&Event::Apply(topic("a")));
    fixture.topic(&Event::Apply(topic("b")));
    let (_, first) = fixture.workers.running.values().next().unwrap().clone();
    fixture.topic(&Event::Delete(topic("a")));
    fixture.cluster(&Event::Delete(cluster.clone()));
    assert_eq!(fixture.workers.running.len(), 1, "a topic waits for the cluster");
    fixture.topic(&Event::Delete(topic("b")));
    assert!(fixture.workers.running.is_empty());
    tokio::task::yield_now().await;
    assert!(first.is_finished());

    fixture.topic(&Event::Apply(topic("a")));
    assert_eq!(fixture.workers.running.len(), 1, "a new topic gets a new worker");
    fixture.cluster(&Event::Apply(cluster.clone()));
    fixture.topic(&Event::Delete(topic("a")));
    assert_eq!(fixture.workers.running.len(), 1, "the cluster exists");
    fixture.cluster(&Event::Delete(cluster));
    assert!(fixture.workers.running.is_empty());
}

#[tokio::test]
async fn requeues_topics_when_cluster_starts_serving() {
    let mut fixture = Fixture::new();
    let cluster = |brokers: &str| {
        let status = KafkaClusterStatus { brokers: Some(brokers.to_owned()), ..Default::default() };
        Event::Apply(KafkaCluster { status: Some(status), ..crate::cluster::fixtures::resource() })
    };
    fixture.cluster(&cluster("0/3"));
    fixture.topic(&Event::Apply(topic("a")));
    let (sender, mut woken) = mpsc::unbounded_channel();
    for (worker, _) in fixture.workers.running.values_mut() {
        worker.clone_from(&sender);
    }
    for (brokers, requeued) in [("0/3", false), ("1/3", true), ("2/3", false), ("0/3", false)] {
        fixture.cluster(&cluster(brokers));
        assert_eq!(woken.try_recv().is_ok(), requeued, "{brokers}");
    }
}

#[tokio::test]
async fn starts_worker_for_ready_cluster_without_resources() {
    let mut fixture = Fixture::new();
    let status = KafkaClusterStatus { brokers: Some("1/1".to_owned()), ..Default::default() };
    let cluster = KafkaCluster { status: Some(status), ..crate::cluster::fixtures::resource() };
    fixture.cluster(&Event::Apply(cluster.clone()));
    assert!(fixture.workers.running.is_empty(), "its resources are not listed yet");
    fixture.topic(&Event::InitDone);
    assert_eq!(fixture.workers.running.len(), 1);
    fixture.cluster(&Event::Delete(cluster.clone()));
    assert!(fixture.workers.running.is_empty());
    fixture.cluster(&Event::Apply(cluster));
    assert_eq!(fixture.workers.running.len(), 1);
}

#[tokio::test]
async fn requeues_topic_on_spec_change_but_not_status_change() {
    let mut fixture = Fixture::new();
    let at = |generation: i64, partitions: i32| {
        let mut topic = topic("a");
        topic.metadata.generation = Some(generation);
        let status = json!({"partitions": partitions, "conditions": []});
        topic.status = Some(serde_json::from_value(status).unwrap());
        Event::Apply(topic)
    };
    fixture.topic(&at(1, 3));
    let (sender, mut woken) = mpsc::unbounded_channel();
    for (worker, _) in fixture.workers.running.values_mut() {
        worker.clone_from(&sender);
    }
    for (generation, partitions, requeued) in [(1, 6, false), (2, 6, true), (2, 9, false)] {
        fixture.topic(&at(generation, partitions));
        assert_eq!(woken.try_recv().is_ok(), requeued, "{generation} {partitions}");
    }
}

#[test]
fn ignores_own_writes() {
    let seen = |generation, deleted: bool, finalizers: &[&str]| {
        let mut topic = topic("a");
        topic.metadata.generation = Some(generation);
        topic.metadata.deletion_timestamp = deleted.then_some(Time(Timestamp::UNIX_EPOCH));
        topic.metadata.finalizers = Some(finalizers.iter().map(|&name| name.into()).collect());
        Revision::from_resource(&topic)
    };
    let new = seen(1, false, &[]);
    let taken_over = seen(1, false, &["kafka.barnabas.dev/topic"]);
    assert!(new.has_changed_since(None));
    assert!(!taken_over.has_changed_since(Some(new)));
    assert!(!taken_over.has_changed_since(Some(taken_over)));
    assert!(new.has_changed_since(Some(taken_over)), "the finalizer was removed");
    assert!(seen(2, false, &["a"]).has_changed_since(Some(new)), "the spec changed too");
    assert!(seen(1, true, &["a"]).has_changed_since(Some(new)));
}

#[test]
fn annotation_change_triggers_reconciliation() {
    let mut annotated = topic("a");
    annotated.annotations_mut().insert("example.com/refresh".to_owned(), "1".to_owned());
    assert!(
        Revision::from_resource(&annotated)
            .has_changed_since(Some(Revision::from_resource(&topic("a"))))
    );
}

#[tokio::test]
async fn tenant_resource_waits_until_its_cluster_namespace_is_listed() {
    let mut fixture = Fixture::new();
    fixture.workers.unlisted_namespaces.extend(["kafka", "shop"].map(str::to_owned));
    fixture.workers.clusters_listed(Some("shop"));
    let mut topic = topic("a");
    topic.spec.cluster_ref.namespace = topic.metadata.namespace.replace("shop".to_owned());
    fixture.topic(&Event::Apply(topic));
    assert!(fixture.workers.running.is_empty(), "a worker would take the cluster for deleted");
    fixture.workers.clusters_listed(Some("kafka"));
    assert_eq!(fixture.workers.running.len(), 1);
}

#[tokio::test]
async fn worker_of_missing_cluster_stops_when_last_topic_moves() {
    let mut fixture = Fixture::new();
    for cluster in ["evnets", "event", "events"] {
        let mut moved = topic("a");
        moved.spec.cluster_ref.name = cluster.to_owned();
        fixture.topic(&Event::Apply(moved));
        let running: Vec<&str> = fixture.workers.running.keys().map(|it| &*it.cluster).collect();
        assert_eq!(running, [cluster]);
    }
}
