//! What people build on Kafka's clients, unmodified: each record has to arrive exactly once, also
//! when a program or a broker is killed.

mod connect;
mod copiers;
mod flink;
mod jvm;
mod mirror_maker;
mod reader;
mod word_count;

use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, Controllers, Plan};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka;
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;

use crate::faults::Setting;

/// How long anything may take that a case waits for: members that were killed are missed after 6 s,
/// their transactions end after 10 s, and a JVM starts slowly.
const PATIENCE: Duration = Duration::from_secs(240);

/// Settings of brokers. Transactions of the dead end soon after their timeout. Threads of Kafka
/// Streams that were killed are missed soon. Tasks with a state have a standby.
const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "5"),
    ("transaction.state.log.num.partitions", "5"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"),
    ("group.streams.min.session.timeout.ms", "6000"),
    ("group.streams.session.timeout.ms", "6000"),
    ("group.streams.min.heartbeat.interval.ms", "1000"),
    ("group.streams.heartbeat.interval.ms", "1000"),
    ("group.streams.num.standby.replicas", "1"),
];
/// What a broker needs besides if it is alone.
const ALONE: &[(&str, &str)] =
    &[("transaction.state.log.replication.factor", "1"), ("transaction.state.log.min.isr", "1")];

/// What is built on the clients.
struct Case {
    name: &'static str,
    run: fn(Setting<'_>) -> Result<()>,
}

const CASES: &[Case] = &[
    Case { name: "streams", run: word_count::run_classic },
    Case { name: "streams-protocol", run: word_count::run_streams },
    Case { name: "copiers", run: copiers::run },
    Case { name: "connect", run: connect::run },
    Case { name: "mirror", run: mirror_maker::run },
    Case { name: "flink", run: flink::run_incrementing },
    Case { name: "flink-pool", run: flink::run_pooling },
];

/// What the cases are called.
pub fn names() -> impl Iterator<Item = &'static str> {
    CASES.iter().map(|case| case.name)
}

/// Runs the cases of these names (all, if there are none), each on a fresh cluster.
///
/// # Errors
/// When there is no case of a name.
pub fn run(setting: Setting<'_>, names: &[String]) -> Result<Tally> {
    let known: Vec<&str> = self::names().collect();
    let unknown = names.iter().find(|name| !known.contains(&name.as_str()));
    ensure!(unknown.is_none(), "no case {unknown:?}: there are {}", known.join(", "));
    let mut tally = Tally::default();
    for case in CASES.iter().filter(|c| names.is_empty() || names.iter().any(|n| n == c.name)) {
        println!("  {} …", case.name);
        tally.check(case.name, || (case.run)(setting));
    }
    Ok(tally)
}

/// A broker that is its own controller.
fn alone(system: &System) -> Result<Cluster> {
    let (controllers, properties) = (Controllers::Combined, [SETTINGS, ALONE].concat());
    Cluster::start(&Plan { system, brokers: 1, controllers, properties: &properties })
}

/// Three brokers: the others go on when one is killed.
fn three(system: &System) -> Result<Cluster> {
    Cluster::start(&Plan::three(system).with(SETTINGS))
}

/// Appends records without keys to a partition, whose leader has to be there.
fn write(cluster: &Cluster, topic: &str, partition: i32, values: &[String]) -> Result<()> {
    let partitions = cluster.topic(topic)?;
    let found = partitions.iter().find(|found| found.index == partition);
    let leader = found.context(format!("there is no {topic}-{partition}"))?.leader;
    let batch = kafka::batch(kafka::now_ms(), values.iter().map(String::as_bytes));
    cluster.connect(leader)?.produce(topic, partition, batch).map(|_| ())
}
