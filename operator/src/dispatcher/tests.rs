use barnabas_crds::{KafkaCluster, KafkaTopic};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::Config;
use kube::runtime::reflector::store::Writer;
use serde_json::json;

use super::*;

/// A watch of each kind, played by a test, and the workers that it wakes.
struct Played {
    clusters: Writer<KafkaCluster>,
    topics: Writer<KafkaTopic>,
    workers: Workers<KafkaTopic>,
}

impl Played {
    fn new() -> Self {
        let client = Client::try_from(Config::new("http://127.0.0.1:1".parse().unwrap())).unwrap();
        let (clusters, cluster_writer) = reflector::store();
        let (members, topic_writer) = reflector::store();
        let metrics = Metrics::new().unwrap();
        let count = metrics.topics.clone();
        let context = Arc::new(Context {
            events: Events::new(client.clone(), "test"),
            metrics,
            reach: Arc::new(Reach::new(Box::new(|_| "127.0.0.1:1".to_owned()))),
            tenants: Tenants::new().0,
            client,
            members,
            clusters,
        });
        let workers = Workers::new(context, idle, count);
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
    _: Key,
    _: Arc<Context<KafkaTopic>>,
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
async fn a_worker_ends_with_its_cluster_and_the_last_topic_that_names_it() {
    let mut played = Played::new();
    let cluster = crate::cluster::fixtures::resource();
    played.cluster(&Event::Apply(cluster.clone()));
    played.topic(&Event::Apply(topic("a")));
    played.topic(&Event::Apply(topic("b")));
    let (_, first) = played.workers.running.values().next().unwrap().clone();
    played.topic(&Event::Delete(topic("a")));
    played.cluster(&Event::Delete(cluster.clone()));
    assert_eq!(played.workers.running.len(), 1, "a topic waits for the cluster");
    played.topic(&Event::Delete(topic("b")));
    assert!(played.workers.running.is_empty());
    tokio::task::yield_now().await;
    assert!(first.is_finished());

    played.topic(&Event::Apply(topic("a")));
    assert_eq!(played.workers.running.len(), 1, "a new topic gets a new worker");
    played.cluster(&Event::Apply(cluster.clone()));
    played.topic(&Event::Delete(topic("a")));
    assert_eq!(played.workers.running.len(), 1, "the cluster is there");
    played.cluster(&Event::Delete(cluster));
    assert!(played.workers.running.is_empty());
}

#[tokio::test]
async fn topics_are_looked_at_when_their_cluster_begins_to_serve() {
    let mut played = Played::new();
    let cluster = |brokers: &str| {
        let status = KafkaClusterStatus { brokers: Some(brokers.to_owned()), ..Default::default() };
        Event::Apply(KafkaCluster { status: Some(status), ..crate::cluster::fixtures::resource() })
    };
    played.cluster(&cluster("0/3"));
    played.topic(&Event::Apply(topic("a")));
    let (sender, mut woken) = mpsc::unbounded_channel();
    for (worker, _) in played.workers.running.values_mut() {
        worker.clone_from(&sender);
    }
    for (brokers, news) in [("0/3", false), ("1/3", true), ("2/3", false), ("0/3", false)] {
        played.cluster(&cluster(brokers));
        assert_eq!(woken.try_recv().is_ok(), news, "{brokers}");
    }
}

#[tokio::test]
async fn a_cluster_that_serves_has_a_worker_even_without_resources() {
    let mut played = Played::new();
    let status = KafkaClusterStatus { brokers: Some("1/1".to_owned()), ..Default::default() };
    let cluster = KafkaCluster { status: Some(status), ..crate::cluster::fixtures::resource() };
    played.cluster(&Event::Apply(cluster.clone()));
    assert!(played.workers.running.is_empty(), "its resources are not listed yet");
    played.topic(&Event::InitDone);
    assert_eq!(played.workers.running.len(), 1);
    played.cluster(&Event::Delete(cluster.clone()));
    assert!(played.workers.running.is_empty());
    played.cluster(&Event::Apply(cluster));
    assert_eq!(played.workers.running.len(), 1);
}

#[tokio::test]
async fn a_topic_is_looked_at_for_its_spec_and_not_for_its_own_status() {
    let mut played = Played::new();
    let at = |generation: i64, partitions: i32| {
        let mut topic = topic("a");
        topic.metadata.generation = Some(generation);
        let status = json!({"partitions": partitions, "conditions": []});
        topic.status = Some(serde_json::from_value(status).unwrap());
        Event::Apply(topic)
    };
    played.topic(&at(1, 3));
    let (sender, mut woken) = mpsc::unbounded_channel();
    for (worker, _) in played.workers.running.values_mut() {
        worker.clone_from(&sender);
    }
    for (generation, partitions, news) in [(1, 6, false), (2, 6, true), (2, 9, false)] {
        played.topic(&at(generation, partitions));
        assert_eq!(woken.try_recv().is_ok(), news, "{generation} {partitions}");
    }
}

#[test]
fn what_the_operator_writes_itself_is_no_news() {
    let seen = |generation, deleted: bool, finalizers: &[&str]| {
        let mut topic = topic("a");
        topic.metadata.generation = Some(generation);
        topic.metadata.deletion_timestamp = deleted.then_some(Time(Timestamp::UNIX_EPOCH));
        topic.metadata.finalizers = Some(finalizers.iter().map(|&name| name.into()).collect());
        Seen::of(&topic)
    };
    let new = seen(1, false, &[]);
    let adopted = seen(1, false, &["kafka.barnabas.dev/topic"]);
    assert!(new.is_news_after(None));
    assert!(!adopted.is_news_after(Some(new)));
    assert!(!adopted.is_news_after(Some(adopted)));
    assert!(new.is_news_after(Some(adopted)), "somebody took the finalizer away");
    assert!(seen(2, false, &["a"]).is_news_after(Some(new)), "it came with another spec");
    assert!(seen(1, true, &["a"]).is_news_after(Some(new)));
}

#[test]
fn a_changed_annotation_requests_a_reconciliation() {
    let mut annotated = topic("a");
    annotated.annotations_mut().insert("example.com/refresh".to_owned(), "1".to_owned());
    assert!(Seen::of(&annotated).is_news_after(Some(Seen::of(&topic("a")))));
}
