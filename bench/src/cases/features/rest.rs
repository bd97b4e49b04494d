//! The REST proxy beside the Kafka protocol, on the same brokers.

use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::registry::RegistryConnection;

use super::orders::{self, Compression, Order};
use super::{beside_peer, cpu_per_record, on_topic, unique_name, without_syncs};
use crate::cases::deployment::Deployment;
use crate::cases::session::{Samples, Session};
use crate::cluster::routes;
use crate::measurements::median;
use crate::report::{Metric, Side};

const CONTROL: &str = "application/vnd.kafka.v2+json";
const RECORDS: &str = "application/vnd.kafka.json.v2+json";
const REQUEST_RECORDS: usize = 100;
const LEADERS: usize = 3;
const WAIT: Duration = Duration::from_secs(20);

pub(super) fn compare_cpu(
    session: &mut Session,
    brokers: &[Deployment],
    orders: &[Order],
) -> Result<()> {
    let batches = orders::batches(orders, REQUEST_RECORDS, Compression::None, kafka::now_ms())?;
    let body = |orders: &[Order]| {
        let record = |it: &Order| format!(r#"{{"key":"{}","value":{}}}"#, it.key, it.value);
        format!(r#"{{"records":[{}]}}"#, Vec::from_iter(orders.iter().map(record)).join(","))
    };
    let bodies = Vec::from_iter(orders.chunks(REQUEST_RECORDS).map(body));
    let produce = |broker: &Deployment, topic: &str, is_peer: bool| {
        let (mut connection, mut http) = (broker.cluster.connect(0)?, connect(broker)?);
        if is_peer {
            return batches
                .iter()
                .try_for_each(|it| connection.produce(topic, 0, it.clone()).map(drop));
        }
        let path = format!("/topics/{topic}");
        bodies.iter().try_for_each(|body| http.exchange("POST", &path, RECORDS, body).map(drop))
    };
    for (name, is_read) in [("produce, 100 JSON records", false), ("read, JSON", true)] {
        let workload = format!("REST {name} (Kafka protocol)");
        beside_peer(session, &workload, targets(brokers), |broker, is_peer| {
            on_topic(&broker.cluster, (1, &without_syncs(&broker.cluster)), orders.len(), |topic| {
                let mut before = broker.cpu_seconds()?;
                produce(broker, topic, is_peer)?;
                if is_read {
                    before = broker.cpu_seconds()?;
                    let read = read(broker, topic, orders.len(), is_peer)?;
                    ensure!(read == orders.len(), "read {read} records");
                }
                Ok(vec![cpu_per_record(broker.cpu_seconds()? - before, orders)])
            })
        });
    }
    Ok(())
}

pub(super) fn compare_delay(session: &mut Session, clusters: &[Deployment]) {
    let (workload, records) = ("REST read, three leaders (Kafka protocol)", session.scaled(30, 9));
    beside_peer(session, workload, targets(clusters), |brokers, is_peer| {
        let configs = without_syncs(&brokers.cluster);
        on_topic(&brokers.cluster, (LEADERS.try_into()?, &configs), records, |topic| {
            measure_delay(brokers, topic, records, is_peer)
        })
    });
}

fn targets(deployments: &[Deployment]) -> impl Iterator<Item = (Side, &Deployment)> {
    deployments.iter().map(|it| (it.side, it))
}

/// Returns the number of records read.
fn read(broker: &Deployment, topic: &str, records: usize, is_peer: bool) -> Result<usize> {
    if is_peer {
        let end = records.try_into()?;
        return Ok(kafka::read_values(&mut broker.cluster.connect(0)?, topic, 0, 0, end)?.len());
    }
    let (mut consumer, mut read) = (Consumer::subscribe(broker, topic)?, 0);
    while read < records {
        read += consumer.poll()?.matches("Main Street").count();
    }
    Ok(read)
}

/// The median time from sending a record to its arrival at a waiting consumer.
fn measure_delay(
    brokers: &Deployment,
    topic: &str,
    records: usize,
    is_peer: bool,
) -> Result<Samples> {
    let routes = routes(&brokers.cluster, topic)?;
    ensure!(routes.len() == LEADERS, "the topic has {} leaders", routes.len());
    let mut consumer = (!is_peer).then(|| Consumer::subscribe(brokers, topic)).transpose()?;
    let mut delays = Vec::new();
    for (number, route) in routes.iter().cycle().take(records).enumerate() {
        let (partition, value) = (route.partitions[0], format!("\"record-{number}\""));
        let (mut producer, mut reader) =
            (Connection::open(&route.address)?, Connection::open(&route.address)?);
        let mut fetch = kafka::fetch_request(topic, &[(partition, (number / LEADERS).try_into()?)]);
        fetch.max_wait_ms = WAIT.as_millis().try_into()?;
        let batch = kafka::batch(kafka::now_ms(), [value.as_bytes()]);
        let wait = || -> Result<(String, Instant)> {
            let received = match &mut consumer {
                Some(consumer) => consumer.poll()?,
                None => {
                    reader.send(&kafka::frame(&fetch, kafka::FETCH_VERSION)?)?;
                    String::from_utf8_lossy(&reader.receive_bytes()?).into_owned()
                }
            };
            Ok((received, Instant::now()))
        };
        let delay = thread::scope(|scope| {
            let waiter = scope.spawn(wait);
            // The pauses vary, so that they cover all phases of a consumer that polls.
            thread::sleep(Duration::from_millis(30 + u64::try_from(number * 37 % 100)?));
            let sent_at = Instant::now();
            producer.produce(topic, partition, batch)?;
            let (received, at) = waiter.join().map_err(|_| Failure::new("a reader panicked"))??;
            ensure!(received.contains(&value), "received {received:?} instead of {value}");
            Ok(at.duration_since(sent_at))
        })?;
        delays.push(1e3 * delay.as_secs_f64());
    }
    // The first records also wait for the group's assignment and for connections.
    Ok(vec![(Metric::cost("delay p50", "ms"), median(&delays[LEADERS..]))])
}

fn connect(broker: &Deployment) -> Result<RegistryConnection> {
    let [_, proxy] = broker.http_ports()?;
    RegistryConnection::open(proxy)
}

/// The only member of a new group, deleted on drop.
struct Consumer {
    http: RegistryConnection,
    path: String,
}

impl Consumer {
    fn subscribe(broker: &Deployment, topic: &str) -> Result<Self> {
        let (mut http, group) = (connect(broker)?, format!("/consumers/{}", unique_name()));
        let instance = r#"{"name": "only", "format": "json", "auto.offset.reset": "earliest"}"#;
        http.exchange("POST", &group, CONTROL, instance)?;
        let (path, topics) = (group + "/instances/only", format!(r#"{{"topics": ["{topic}"]}}"#));
        http.exchange("POST", &format!("{path}/subscription"), CONTROL, &topics)?;
        Ok(Self { http, path })
    }

    /// Returns the first response that has records.
    fn poll(&mut self) -> Result<String> {
        let path = format!("{}/records?timeout={}", self.path, WAIT.as_millis());
        let deadline = Instant::now() + WAIT;
        loop {
            let records = self.http.exchange("GET", &path, RECORDS, "")?;
            if records.contains('{') {
                return Ok(records);
            }
            ensure!(Instant::now() < deadline, "no record within {WAIT:?}");
        }
    }
}

impl Drop for Consumer {
    fn drop(&mut self) {
        // The instance also expires by itself.
        let _ignored = self.http.exchange("DELETE", &self.path, CONTROL, "");
    }
}
