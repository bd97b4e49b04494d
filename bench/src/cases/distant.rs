//! Replication throughput between two brokers with a round trip of 30 ms. Producers and the
//! controller quorum use loopback.

use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::ports;
use barnabas_testkit::slow_link::{self, LOCAL, REMOTE};
use barnabas_testkit::system::System;

use super::session::Session;
use crate::cluster::routes;
use crate::load::{self, BatchShape};
use crate::report::{Metric, Side};

const WORKLOAD: &str = "16 partitions, two replicas, 30 ms round trip";
const TOPIC: &str = "distant";
const PARTITIONS: i32 = 16;
const ROUND_TRIP: Duration = Duration::from_millis(30);
const SHAPE: BatchShape = BatchShape { record_bytes: 1024, batch_records: 256 };
/// Keeps 10 MiB in flight per broker, the size of a full replica fetch.
const CONNECTIONS: usize = 8;

pub(super) fn run(session: &mut Session) -> Result<()> {
    for (side, system) in session.systems.clone() {
        session.attempt(side, WORKLOAD, |session| {
            slow_link::run(ROUND_TRIP, || measure(session, side, &system))
        });
    }
    Ok(())
}

fn measure(session: &mut Session, side: Side, system: &System) -> Result<()> {
    // Both replicas must acknowledge, so an ISR shrink cannot inflate the result.
    let plan = ClusterOptions { brokers: 2, ..ClusterOptions::three_nodes(system) };
    let cluster = Cluster::start_with(&plan, |node| {
        add_link_listener(node)?;
        node.append_configs(&["inter.broker.listener.name=LINK".to_owned()])
    })?;
    cluster.create_topic(TOPIC, PARTITIONS, &[("min.insync.replicas", "2")])?;
    let routes = routes(&cluster, TOPIC)?;
    // Metadata can name a leader before it has opened its log, and the load does not retry.
    for route in &routes {
        let mut connection = Connection::open(&route.address)?;
        for partition in &route.partitions {
            connection.await_end_offset(TOPIC, *partition)?;
        }
    }
    let frames = routes.iter().map(|route| SHAPE.frames(TOPIC, &route.partitions));
    let frames = frames.collect::<Result<Vec<_>>>()?;
    let produce = |time| load::send_unthrottled(&routes, &frames, CONNECTIONS, time);
    // Opens the TCP windows.
    produce(session.window(3))?;
    for _ in 0..session.scaled(3, 1) {
        let started_at = Instant::now();
        let bytes = SHAPE.bytes(produce(session.window(2))?);
        let rate = bytes / 1e6 / started_at.elapsed().as_secs_f64();
        let metric = Metric::rate("throughput", "MB/s");
        session.report.record(side, WORKLOAD, metric, rate)?;
    }
    Ok(())
}

/// Adds the listener `LINK`. Returns its address behind the slow link.
pub(super) fn add_link_listener(node: &Node) -> Result<String> {
    let (client, controller) =
        node.address().zip(node.controller()).context("not a combined node")?;
    let [port] = ports::free()?;
    node.append_configs(&[
        format!("listeners=PLAINTEXT://{client},CONTROLLER://{controller},LINK://{LOCAL}:{port}"),
        format!("advertised.listeners=PLAINTEXT://{client},LINK://{REMOTE}:{port}"),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LINK:PLAINTEXT"
            .to_owned(),
    ])?;
    Ok(format!("{REMOTE}:{port}"))
}
