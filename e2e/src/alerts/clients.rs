//! Alerts for abandoned transactions and for a client far over its quota.

use std::path::Path;
use std::thread;
use std::time::Duration;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};

const TOPIC: &str = "orders";
/// One coordinator for all transactions.
const PROPERTIES: &[&str] =
    &["transaction.state.log.num.partitions=1", "transaction.state.log.min.isr=1"];

const TIMED_OUT: &str = "kafka_server_transaction_coordinator_metrics_transaction_timeout_count";
/// Above the alert threshold.
const TRANSACTIONS: usize = 15;
const TRANSACTION_TIMEOUT_MS: i32 = 500;

const THROTTLED: &str = "kafka_server_request_throttle_time_ms_total";
/// Record sizes in bytes that throttle a client for a few seconds and for 15 minutes.
const RECORDS: [usize; 2] = [20_000, 900_000];
/// Timeout for the quota to take effect and appear in Prometheus.
const THROTTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Does not wait for the alerts to resolve, because their windows are too long.
pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let broker = Broker::start(binary, dir.path(), PROPERTIES)?;
    let target = ScrapeTarget::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::with_chart_alerts(&[target])?;
    let mut client = Connection::open(&broker.bootstrap())?;
    client.create_topic(TOPIC, 1, &[])?;

    // Prometheus sees no increase where a series begins with the fault.
    prometheus.until_present(&format!("{TIMED_OUT} == 0"))?;
    for number in 0..TRANSACTIONS {
        client.begin_transaction(&format!("abandoned-{number}"), TOPIC, TRANSACTION_TIMEOUT_MS)?;
    }
    prometheus.until_raised("KafkaTransactionsTimeOut")?;

    client.set_produce_quotas("client-id", [None], 1_000.0)?;
    let [short, long] = RECORDS;
    until("a client is throttled", THROTTLE_TIMEOUT, || {
        send(&broker, short)?;
        thread::sleep(Duration::from_secs(1));
        Ok(prometheus.query(THROTTLED)?.is_empty().then(|| "no client was throttled".to_owned()))
    })?;
    send(&broker, long)?;
    prometheus.until_raised("KafkaClientsThrottled")
}

/// Sends a record on a new connection, because the broker mutes throttled connections.
fn send(broker: &Broker, bytes: usize) -> Result<()> {
    let record = kafka::batch(kafka::now_ms(), [vec![0; bytes].as_slice()]);
    Connection::open(&broker.bootstrap())?.produce(TOPIC, 0, record).map(|_| ())
}
