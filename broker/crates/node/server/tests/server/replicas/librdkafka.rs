//! What the surviving brokers do for librdkafka clients when a leader fails.

use barnabas_metadata::record::{
    BrokerRegistrationChangeRecord, FenceBrokerRecord, MetadataRecord, PartitionChangeRecord,
};
use barnabas_wire::api::{FetchRequest, ListGroupsRequest, MetadataRequest, ProduceRequest};

use super::cluster::{Cluster, TIMEOUT, TOPIC, TOPIC_ID, batch, fetch};
use crate::support::{Client, records, requests};

const CURRENT: (&str, &str) = ("librdkafka", "2.16.0");

async fn connect(cluster: &Cluster, broker: i32, (name, version): (&str, &str)) -> Client {
    let address = ([127, 0, 0, 1], cluster.address(broker).port).into();
    let mut client = Client::connect(address, TIMEOUT).await;
    client.call(3, &requests::api_versions(name, version)).await;
    client.call(12, &MetadataRequest::default()).await;
    client
}

fn fence(id: i32) -> MetadataRecord {
    FenceBrokerRecord { id, epoch: records::epoch_of(id) }.into()
}

/// Fences broker 0 and `others`, and elects broker 1.
async fn fail_leader(cluster: &Cluster, others: &[i32]) {
    let elected = PartitionChangeRecord { isr: Some(vec![1]), ..records::leader(TOPIC_ID, 0, 1) };
    let fenced = [0].iter().chain(others).map(|id| fence(*id));
    cluster.publish(&Vec::from_iter(fenced.chain([elected.into()]))).await;
}

/// Sends a request in whose place a recalled connection closes.
async fn is_open(client: &mut Client) -> bool {
    client.send(15, &FetchRequest { max_wait_ms: 0, ..fetch(-1, 0) }).await;
    client.frame().await.is_ok()
}

/// Asserts that the `spared` stay open until `closed` is closed.
async fn fetch_until_closed(closed: &mut Client, spared: &mut [Client]) {
    let fetches = async {
        while is_open(closed).await {
            for (index, client) in spared.iter_mut().enumerate() {
                assert!(is_open(client).await, "{index}");
            }
        }
    };
    tokio::time::timeout(TIMEOUT, fetches).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closes_only_connections_that_gain_and_lose_nothing() {
    let cluster = Cluster::start(&[]).await;
    let mut closed = connect(&cluster, 1, CURRENT).await;
    let waiting = FetchRequest { max_wait_ms: i32::MAX, ..fetch(-1, 0) };
    let mut last = connect(&cluster, 2, CURRENT).await;
    let mut spared = [
        connect(&cluster, 1, ("apache-kafka-java", "4.4.0")).await,
        connect(&cluster, 1, ("librdkafka", "2.0.2")).await,
        connect(&cluster, 0, CURRENT).await,
        connect(&cluster, 1, CURRENT).await,
        connect(&cluster, 1, CURRENT).await,
    ];
    let mut idle = connect(&cluster, 1, CURRENT).await;
    spared[3].call(4, &ListGroupsRequest::default()).await;
    let produce = requests::produce(TOPIC, TOPIC_ID, 0, batch(b"unacknowledged"));
    spared[4].send(9, &ProduceRequest { acks: 0, topic_data: Vec::new(), ..produce }).await;
    assert!(is_open(&mut spared[4]).await);
    let id = closed.send(15, &waiting).await;
    cluster.until("it waits", |it| it.node(1).replicas.partitions.waiters.len().0 > 0).await;
    fail_leader(&cluster, &[]).await;
    closed.receive::<FetchRequest>(15, id).await;
    tokio::join!(
        fetch_until_closed(&mut closed, &mut []),
        fetch_until_closed(&mut last, &mut spared)
    );
    idle.call(12, &MetadataRequest::default()).await;
}

/// librdkafka would count both this broker and the silent one as down.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connection_stays_open_if_its_last_response_omits_the_silent_broker() {
    let cluster = Cluster::start(&[]).await;
    let mut client = connect(&cluster, 1, CURRENT).await;
    let fetched = client.send(15, &FetchRequest { max_wait_ms: i32::MAX, ..fetch(-1, 0) }).await;
    let refreshed = client.send(12, &MetadataRequest::default()).await;
    cluster.until("it waits", |it| it.node(1).replicas.partitions.waiters.len().0 > 0).await;
    // Broker 1 does not become the leader, so only the recall ends the fetch.
    let elected = PartitionChangeRecord { isr: Some(vec![2]), ..records::leader(TOPIC_ID, 0, 2) };
    cluster.publish(&[fence(0), elected.into()]).await;
    client.receive::<FetchRequest>(15, fetched).await;
    let metadata = client.receive::<MetadataRequest>(12, refreshed).await;
    assert!(metadata.brokers.iter().all(|broker| broker.node_id != 0));
    assert!(is_open(&mut client).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_survivor_controlled_shutdown_and_switch_close_nothing() {
    let (control, sole, planned) =
        (Cluster::start(&[]).await, Cluster::start(&[]).await, Cluster::start(&[]).await);
    let disabled = Cluster::start_with(&[], &[("barnabas.client.failover.enable", "false")]).await;
    let shutdown = BrokerRegistrationChangeRecord {
        broker_id: 0,
        broker_epoch: records::epoch_of(0),
        in_controlled_shutdown: 1,
        ..Default::default()
    };
    planned.publish(&[shutdown.into()]).await;
    let mut clients = Vec::new();
    for (cluster, others) in [(&sole, &[2][..]), (&planned, &[]), (&disabled, &[])] {
        clients.push(connect(cluster, 1, CURRENT).await);
        fail_leader(cluster, others).await;
    }
    // The second survivor of the control has its turn after those.
    let mut last = connect(&control, 2, CURRENT).await;
    fail_leader(&control, &[]).await;
    fetch_until_closed(&mut last, &mut clients).await;
}
