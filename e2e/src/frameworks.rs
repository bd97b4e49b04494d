//! Unmodified frameworks built on Kafka's clients. Each record must arrive exactly once, even if an
//! application or a broker is killed.

mod connect;
mod copiers;
pub(crate) mod example;
pub(crate) mod flink;
pub(crate) mod jvm;
mod mirror_maker;
pub(crate) mod reader;
mod spark_example;
pub(crate) mod streams_example;
pub(crate) mod word_count;

use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka;
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;

use crate::faults::RunOptions;

/// Timeout for every wait. Allows for 6 s sessions, 10 s transactions and JVM startup.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(240);

/// Broker configs that quickly abort timed-out transactions and expire killed Kafka Streams
/// members, and give stateful tasks a standby.
pub(crate) const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "5"),
    ("transaction.state.log.num.partitions", "5"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"),
    ("group.streams.min.session.timeout.ms", "6000"),
    ("group.streams.session.timeout.ms", "6000"),
    ("group.streams.min.heartbeat.interval.ms", "1000"),
    ("group.streams.heartbeat.interval.ms", "1000"),
    ("group.streams.num.standby.replicas", "1"),
];
/// Additional configs for a single broker.
pub(crate) const SINGLE_BROKER_SETTINGS: &[(&str, &str)] =
    &[("transaction.state.log.replication.factor", "1"), ("transaction.state.log.min.isr", "1")];

/// A framework test.
struct Case {
    name: &'static str,
    run: fn(RunOptions<'_>) -> Result<()>,
}

const CASES: &[Case] = &[
    Case { name: "streams", run: word_count::run_classic },
    Case { name: "streams-protocol", run: word_count::run_streams },
    Case { name: "copiers", run: copiers::run },
    Case { name: "connect", run: connect::run },
    Case { name: "mirror", run: mirror_maker::run },
    Case { name: "flink", run: flink::run_incrementing },
    Case { name: "flink-pool", run: flink::run_pooling },
    Case { name: "streams-example", run: streams_example::run },
    Case { name: "streams-tenant", run: streams_example::run_in_tenant },
    Case { name: "spark-example", run: spark_example::run },
];

/// Returns the case names.
pub fn names() -> impl Iterator<Item = &'static str> {
    CASES.iter().map(|case| case.name)
}

/// Runs the named cases (all if empty), each on a fresh cluster.
///
/// # Errors
///
/// Fails if a name is unknown.
pub fn run(options: RunOptions<'_>, names: &[String]) -> Result<Tally> {
    let valid_names: Vec<&str> = self::names().collect();
    let unknown = names.iter().find(|name| !valid_names.contains(&name.as_str()));
    ensure!(
        unknown.is_none(),
        "unknown case {unknown:?}; expected one of {}",
        valid_names.join(", ")
    );
    let mut tally = Tally::default();
    for case in CASES.iter().filter(|c| names.is_empty() || names.iter().any(|n| n == c.name)) {
        println!("  {} …", case.name);
        tally.check(case.name, || (case.run)(options));
    }
    Ok(tally)
}

/// A broker that is its own controller.
pub(crate) fn start_single_broker(system: &System) -> Result<Cluster> {
    let (controllers, properties) =
        (Controllers::Combined, [SETTINGS, SINGLE_BROKER_SETTINGS].concat());
    Cluster::start(&ClusterOptions { system, brokers: 1, controllers, properties: &properties })
}

/// A three-broker cluster, which tolerates one failure.
fn start_three_brokers(system: &System) -> Result<Cluster> {
    Cluster::start(&ClusterOptions::three_nodes(system).with_properties(SETTINGS))
}

/// Appends records without keys to a partition. Its leader must be available.
pub(crate) fn write(
    cluster: &Cluster,
    topic: &str,
    partition: i32,
    values: &[String],
) -> Result<()> {
    let partitions = cluster.topic(topic)?;
    let found = partitions.iter().find(|found| found.index == partition);
    let leader = found.context(format!("there is no {topic}-{partition}"))?.leader;
    let batch = kafka::batch(kafka::now_ms(), values.iter().map(String::as_bytes));
    cluster.connect(leader)?.produce(topic, partition, batch).map(|_| ())
}
