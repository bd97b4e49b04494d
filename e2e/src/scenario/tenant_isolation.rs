//! A tenant that wants far more than its KafkaTenant allows does not slow down others. A neighbour
//! sends to two equal clusters by turns, and the tenant is greedy at only one of them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection};

use crate::latency::Waits;
use crate::scenario::brokers::{Broker, Brokers};
use crate::scenario::context::{Stage, cluster_with};
use crate::scenario::user::User;

/// The cluster with the greedy user, and the one without. The tenant has a user of each, with the
/// same name as the cluster.
const CLUSTERS: [&str; 2] = [BUSY, "quiet"];
const BUSY: &str = "busy";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
";
/// The kernel stops a broker that has used its 10 ms of a tenth of a second, until the next one
/// begins. So a small load is enough to slow it down, and takes little from the machine.
const POOLS: &str = "  - name: brokers
    storage: {size: 1Gi}
    resources: {limits: {cpu: 100m}}
";
/// What the tenant may have of each cluster: bytes a second, and percent of a thread.
const PRODUCER_BYTE_RATE: u32 = 10_000;
const REQUEST_PERCENTAGE: u32 = 1;
/// The metric of a broker for a user that had to wait.
const THROTTLED: &str = "kafka_server_request_throttle_time_ms_total";
/// The topic of the neighbour.
const ORDERS: &str = "orders";

/// Connections of the greedy user. Half of them send records, and half only ask.
const CONNECTIONS: usize = 16;
/// Between two requests of such a connection.
const BREATH: Duration = Duration::from_millis(1);
/// How long they go on at most. The neighbour needs a fraction of it.
const LOAD_MAX: Duration = Duration::from_secs(180);
/// How often the neighbour sends to each cluster in one try, and its pause before each time.
const SENDS: usize = 200;
const PAUSE: Duration = Duration::from_millis(10);
/// How many times as long as at the quiet cluster a send may take at the busy one, by the median
/// and by the 99th percentile, as [`Waits::growth`] compares them.
///
/// Without limits, the greedy user takes the 10 ms of the broker as soon as they begin. The next
/// send of the neighbour comes two pauses later, and waits for the rest of the tenth of a second.
/// That is more than 70 ms, and a send alone takes about one: both would be dozens of times as
/// long.
const SLOWER_MAX: f64 = 2.0;
/// How many tries the 99th percentile has. Quotas are averages over 11 s: in each 11 s, a user may
/// take its share at once, and a few sends wait for that. A try takes about 5 s, so that some have
/// no such burst. Without limits, each has. The median has to hold in all of them.
const TRIES: usize = 5;

/// The tenant has a namespace of its own, and the neighbour is beside the clusters.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    for cluster in CLUSTERS {
        stage.apply(&cluster_with(cluster, LISTENERS, POOLS))?;
    }
    stage.in_another("shop", |shop| beside_tenant(stage, shop))
}

/// The neighbour sends while the tenant does what it can.
fn beside_tenant(stage: &Stage<'_>, shop: &Stage<'_>) -> Result<()> {
    let [busy, quiet] = CLUSTERS.map(|cluster| broker(stage, cluster));
    let (busy, quiet) = (busy?, quiet?);
    let clicks = format!("{}.clicks", shop.namespace);
    let mut neighbour = [connect(&busy, &clicks)?, connect(&quiet, &clicks)?];
    for cluster in CLUSTERS {
        limit(stage, shop, cluster, &clicks)?;
    }
    let user = User::of(shop, BUSY)?;
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let (address, access) = (format!("{}:{port}", busy.address), user.files.access()?);

    let order = kafka::batch(kafka::now_ms(), [b"an order".as_slice()]);
    let send = |at: usize| neighbour[at].produce(ORDERS, 0, order.clone()).map(|_| ());
    beside_greed(
        || Connection::open_to(&address, host, &access),
        &clicks,
        || compare(stage, send),
    )?;
    let metrics =
        format!("/api/v1/namespaces/{}/pods/{}:8080/proxy/metrics", stage.namespace, busy.pod);
    let scraped = stage.kubernetes.kubectl(&["get", "--raw", &metrics])?;
    let throttled = format!("{THROTTLED}{{user=\"{}\"}}", user.files.text("sasl.username")?);
    ensure!(scraped.contains(&throttled), "the greedy user never had to wait");
    Ok(())
}

/// The only broker of a cluster.
fn broker(stage: &Stage<'_>, cluster: &'static str) -> Result<Broker> {
    stage.ready(&format!("kafkacluster/{cluster}"))?;
    Brokers::new(stage, cluster).list()?.pop().context("no pod has an address")
}

/// Connects the neighbour, and makes its topic and that of the tenant.
fn connect(broker: &Broker, clicks: &str) -> Result<Connection> {
    let mut connection = Connection::open(&format!("{}:9092", broker.address))?;
    for topic in [ORDERS, clicks] {
        connection.create_topic(topic, 1, &[])?;
    }
    Ok(connection)
}

/// Limits what the tenant may have of a cluster. Its user gets no more than that, and then all of
/// it.
fn limit(stage: &Stage<'_>, shop: &Stage<'_>, cluster: &str, clicks: &str) -> Result<()> {
    stage.apply(&format!(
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
    let ask_for = |percentage: u32| {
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
            stage.namespace
        ))
    };
    let user = format!("kafkauser/{cluster}");
    ask_for(REQUEST_PERCENTAGE + 1)?;
    shop.refused(&user, "RequestLimit")?;
    ask_for(REQUEST_PERCENTAGE)?;
    shop.ready(&user)
}

/// Compares how long the neighbour waits at the busy cluster and at the quiet one.
fn compare(stage: &Stage<'_>, mut send: impl FnMut(usize) -> Result<()>) -> Result<()> {
    let mut slowest = Vec::new();
    for _ in 0..TRIES {
        let waits = Waits::by_turns("a send", SENDS, PAUSE, &mut send)?;
        stage.say(&waits.figures());
        let [median, p99] = [2, 100].map(|part| waits.growth(part));
        ensure!(median <= SLOWER_MAX, "the neighbour waits {median:.1} times as long as alone");
        if p99 <= SLOWER_MAX {
            return Ok(());
        }
        slowest.push(format!("{p99:.1}"));
    }
    let times = slowest.join(", ");
    Err(Failure::new(format!("one send in 100 takes {times} times as long as alone")))
}

/// Does some work while the greedy user sends to its topic and asks as often as it can.
fn beside_greed<T>(
    open: impl Fn() -> Result<Connection> + Sync,
    topic: &str,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let is_over = AtomicBool::new(false);
    let clicks = kafka::batch(kafka::now_ms(), [[0; 1_000].as_slice()]);
    let want = |number: usize| -> Result<()> {
        let begun = Instant::now();
        let mut connection = open()?;
        while !is_over.load(Ordering::Relaxed) {
            // Without the greedy user, the neighbour would prove nothing.
            ensure!(begun.elapsed() < LOAD_MAX, "the neighbour is not done after {LOAD_MAX:?}");
            if number.is_multiple_of(2) {
                connection.produce(topic, 0, clicks.clone())?;
            } else {
                connection.brokers()?;
            }
            thread::sleep(BREATH);
        }
        Ok(())
    };
    thread::scope(|scope| {
        let want = &want;
        let threads: Vec<_> =
            (0..CONNECTIONS).map(|number| scope.spawn(move || want(number))).collect();
        let worked = work();
        is_over.store(true, Ordering::Relaxed);
        for thread in threads {
            thread.join().map_err(|_| Failure::new("the greedy user has panicked"))??;
        }
        worked
    })
}
