//! The CLI, the codecs, lookups by time and the REST proxy, each beside its own peer.

mod cli;
mod codecs;
mod orders;
mod rest;

use std::sync::atomic::{AtomicU32, Ordering};

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

use super::deployment::Resources;
use super::session::{Samples, Session};
use crate::cluster::routes;
use crate::report::{CPU, Metric, PEER, Side};
use orders::Order;

const ROUNDS: u32 = 3;

pub(super) fn run(session: &mut Session) -> Result<()> {
    let is_barnabas = session.candidate()?.is_barnabas();
    if is_barnabas && !session.is_brief {
        session.report.baseline = Some(PEER.to_owned());
    }
    let orders = orders::generate(session.scaled(300_000, 3_000));
    let with_http = |resources| Resources { has_http: true, ..resources };
    let mut brokers = session.deploy(with_http(Resources::ONE_BROKER), |_| Ok(()))?;
    codecs::run(session, &mut brokers, &orders)?;
    if !is_barnabas {
        return Ok(());
    }
    session.systems.retain(|(side, _)| *side != Side::Baseline);
    brokers.retain(|it| it.side != Side::Baseline);
    rest::compare_cpu(session, &brokers, &orders)?;
    brokers.retain(|it| it.side == Side::Candidate);
    if let Some(broker) = brokers.pop() {
        cli::run(session, &broker, &orders)?;
    }
    let clusters = session.deploy(with_http(Resources::THREE_BROKERS), |_| Ok(()))?;
    rest::compare_delay(session, &clusters);
    Ok(())
}

/// Gives each target a turn per round, in alternating order. The candidate's target also serves the
/// peer, for which the second argument of `turn` is true.
fn beside_peer<T: Copy>(
    session: &mut Session,
    workload: &str,
    targets: impl IntoIterator<Item = (Side, T)>,
    turn: impl Fn(T, bool) -> Result<Samples>,
) {
    let mut order = Vec::from_iter(targets);
    let candidate = order.iter().find(|it| it.0 == Side::Candidate && !session.is_brief);
    order.extend(candidate.map(|it| (Side::Baseline, it.1)));
    for round in 1..=session.scaled(ROUNDS, 1) {
        order.retain(|&(side, target)| {
            let outcome = session.attempt(side, &format!("{workload}, turn {round}"), |session| {
                for (metric, value) in turn(target, side == Side::Baseline)? {
                    session.report.record(side, workload, metric, value)?;
                }
                Ok(())
            });
            outcome.is_some()
        });
        order.reverse();
    }
}

/// Runs `work` on a new topic. Fails unless the topic then has received `records` records.
fn on_topic<T>(
    cluster: &Cluster,
    (partitions, configs): (i32, &[(&str, &str)]),
    records: usize,
    work: impl FnOnce(&str) -> Result<T>,
) -> Result<T> {
    let topic = &unique_name();
    cluster.create_topic(topic, partitions, configs)?;
    // Also waits until the leaders have opened their logs.
    count_records(cluster, topic)?;
    let value = work(topic)?;
    let stored = count_records(cluster, topic)?;
    ensure!(stored == records, "the topic has {stored} records instead of {records}");
    cluster.query(|connection| connection.delete_topic(topic))?;
    Ok(value)
}

fn count_records(cluster: &Cluster, topic: &str) -> Result<usize> {
    let mut count = 0;
    for route in routes(cluster, topic)? {
        let mut connection = Connection::open(&route.address)?;
        for partition in route.partitions {
            count += connection.await_end_offset(topic, partition)?;
        }
    }
    Ok(count.try_into()?)
}

fn unique_name() -> String {
    static NAMES: AtomicU32 = AtomicU32::new(0);
    format!("features-{}", NAMES.fetch_add(1, Ordering::Relaxed))
}

/// The topic config with which `acks=all` does not wait for a sync, as in Apache Kafka.
fn without_syncs(cluster: &Cluster) -> Vec<(&'static str, &'static str)> {
    Vec::from_iter(cluster.system().is_barnabas().then_some(("barnabas.durable.acks", "false")))
}

fn cpu_per_record(seconds: f64, orders: &[Order]) -> (Metric, f64) {
    (Metric::cost(CPU, "µs/record"), 1e6 * seconds / orders.len() as f64)
}
