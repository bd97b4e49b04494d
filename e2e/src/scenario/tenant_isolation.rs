//! A tenant that far exceeds its KafkaTenant quotas must not slow down others. A neighbour
//! alternates between two identical clusters, only one of which the tenant floods.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection};

use crate::latency::Latencies;
use crate::scenario::brokers::{Broker, Brokers};
use crate::scenario::context::{Fixture, cluster_with};
use crate::scenario::user::User;

/// The flooded and the idle cluster. The tenant has a user on each, named after the cluster.
const CLUSTERS: [&str; 2] = [BUSY, "quiet"];
const BUSY: &str = "busy";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  anonymousAccess: Full
";
/// The CPU limit throttles a broker after 10 ms of each 100 ms period, so a small load saturates it
/// without loading the machine.
const POOLS: &str = "  - name: brokers
    storage: {size: 1Gi}
    resources: {limits: {cpu: 100m}}
";
/// The tenant's quotas per cluster, in bytes/s and percent of a thread.
const PRODUCER_BYTE_RATE: u32 = 10_000;
const REQUEST_PERCENTAGE: u32 = 1;
/// The broker's per-user throttle metric.
const THROTTLED: &str = "kafka_server_request_throttle_time_ms_total";
/// The topic of the neighbour.
const ORDERS: &str = "orders";

/// Connections of the greedy user. Half produce, and half request metadata.
const CONNECTIONS: usize = 16;
/// Pause between requests on each of these connections.
const FLOOD_PAUSE: Duration = Duration::from_millis(1);
/// Maximum flood duration, far more than the neighbour needs.
const LOAD_MAX: Duration = Duration::from_secs(180);
/// The neighbour's sends per cluster and attempt.
const SENDS: usize = 200;
const PAUSE: Duration = Duration::from_millis(10);
/// Maximum slowdown of median and p99 on the busy cluster.
///
/// Without quotas, the greedy user consumes the broker's 10 ms at the start of each period. The
/// neighbour's next send, two pauses later, then waits over 70 ms instead of about 1 ms.
const SLOWER_MAX: f64 = 2.0;
/// Attempts for the p99. Quotas average over 11 s, so a user may burst once per window and delay a
/// few sends. An attempt takes about 5 s, so some contain no burst; without quotas all would. The
/// median must pass in every attempt.
const TRIES: usize = 5;

/// The tenant has its own namespace, and the neighbour uses that of the clusters.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    for cluster in CLUSTERS {
        fixture.apply(&cluster_with(cluster, LISTENERS, POOLS))?;
    }
    fixture.in_sibling("shop", |shop| check_isolation(fixture, shop))
}

/// Measures the neighbour's latency while the tenant floods the busy cluster.
fn check_isolation(fixture: &Fixture<'_>, shop: &Fixture<'_>) -> Result<()> {
    let [busy, quiet] = CLUSTERS.map(|cluster| broker(fixture, cluster));
    let (busy, quiet) = (busy?, quiet?);
    let clicks = format!("{}.clicks", shop.namespace);
    let mut neighbour = [connect(&busy, &clicks)?, connect(&quiet, &clicks)?];
    for cluster in CLUSTERS {
        limit(fixture, shop, cluster, &clicks)?;
    }
    let user = User::load(shop, BUSY)?;
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let (address, access) = (format!("{}:{port}", busy.address), user.files.access()?);

    let order = kafka::batch(kafka::now_ms(), [b"an order".as_slice()]);
    let send = |at: usize| neighbour[at].produce(ORDERS, 0, order.clone()).map(|_| ());
    during_flood(
        || Connection::open_with_server_name(&address, host, &access),
        &clicks,
        || compare(fixture, send),
    )?;
    let metrics =
        format!("/api/v1/namespaces/{}/pods/{}:8080/proxy/metrics", fixture.namespace, busy.pod);
    let scraped = fixture.kubernetes.kubectl(&["get", "--raw", &metrics])?;
    let throttled = format!("{THROTTLED}{{user=\"{}\"}}", user.files.text("sasl.username")?);
    ensure!(scraped.contains(&throttled), "the greedy user was never throttled");
    Ok(())
}

/// The only broker of a cluster.
fn broker(fixture: &Fixture<'_>, cluster: &'static str) -> Result<Broker> {
    fixture.await_ready(&format!("kafkacluster/{cluster}"))?;
    Brokers::new(fixture, cluster).list()?.pop().context("no pod has an address")
}

/// Connects the neighbour and creates its topic and the tenant's.
fn connect(broker: &Broker, clicks: &str) -> Result<Connection> {
    let mut connection = Connection::open(&format!("{}:9092", broker.address))?;
    for topic in [ORDERS, clicks] {
        connection.create_topic(topic, 1, &[])?;
    }
    Ok(connection)
}

/// Sets the tenant's limits. A user above them must be rejected, and a user at them accepted.
fn limit(fixture: &Fixture<'_>, shop: &Fixture<'_>, cluster: &str, clicks: &str) -> Result<()> {
    fixture.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {{name: {cluster}}}
spec:
  clusterRef: {{name: {cluster}}}
  namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {}}}}}
  topicPrefixes: ['{{namespace}}.']
  limits: {{producerByteRate: {PRODUCER_BYTE_RATE}, requestPercentage: {REQUEST_PERCENTAGE}}}
",
        shop.namespace
    ))?;
    let apply_user = |percentage: u32| {
        shop.apply(&format!(
            "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: {cluster}}}
spec:
  clusterRef: {{name: {cluster}, namespace: {}}}
  authentication: {{type: scram-sha-512}}
  acls: [{{topics: [{clicks}], operations: [Write]}}]
  quotas: {{producerByteRate: {PRODUCER_BYTE_RATE}, requestPercentage: {percentage}}}
",
            fixture.namespace
        ))
    };
    let user = format!("kafkauser/{cluster}");
    apply_user(REQUEST_PERCENTAGE + 1)?;
    shop.await_rejected(&user, "RequestLimit")?;
    apply_user(REQUEST_PERCENTAGE)?;
    shop.await_ready(&user)
}

/// Compares how long the neighbour waits at the busy cluster and at the quiet one.
fn compare(fixture: &Fixture<'_>, mut send: impl FnMut(usize) -> Result<()>) -> Result<()> {
    let mut slowest = Vec::new();
    for _ in 0..TRIES {
        let waits = Latencies::interleaved("a send", SENDS, PAUSE, &mut send)?;
        fixture.log(&waits.summary());
        let [median, p99] = [2, 100].map(|part| waits.slowdown(part));
        ensure!(median <= SLOWER_MAX, "the neighbour waits {median:.1} times as long as alone");
        if p99 <= SLOWER_MAX {
            return Ok(());
        }
        slowest.push(format!("{p99:.1}"));
    }
    let times = slowest.join(", ");
    Err(Failure::new(format!("p99 slowdowns: {times}")))
}

/// Runs `work` while the greedy user floods the broker with Produce and Metadata requests.
fn during_flood<T>(
    open: impl Fn() -> Result<Connection> + Sync,
    topic: &str,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let is_done = AtomicBool::new(false);
    let clicks = kafka::batch(kafka::now_ms(), [[0; 1_000].as_slice()]);
    let flood = |number: usize| -> Result<()> {
        let started_at = Instant::now();
        let mut connection = open()?;
        while !is_done.load(Ordering::Relaxed) {
            // The measurement is valid only during the flood.
            ensure!(
                started_at.elapsed() < LOAD_MAX,
                "the neighbour is not done after {LOAD_MAX:?}"
            );
            if number.is_multiple_of(2) {
                connection.produce(topic, 0, clicks.clone())?;
            } else {
                connection.brokers()?;
            }
            thread::sleep(FLOOD_PAUSE);
        }
        Ok(())
    };
    thread::scope(|scope| {
        let flood = &flood;
        let threads: Vec<_> =
            (0..CONNECTIONS).map(|number| scope.spawn(move || flood(number))).collect();
        let worked = work();
        is_done.store(true, Ordering::Relaxed);
        for thread in threads {
            thread.join().map_err(|_| Failure::new("the greedy user has panicked"))??;
        }
        worked
    })
}
