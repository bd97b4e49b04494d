//! CPU time of three brokers when producers hardly batch.

use std::time::Duration;

use barnabas_testkit::error::Result;

use super::deployment::{Deployment, Resources};
use super::java_client::JavaClient;
use super::session::{Samples, Session};
use super::traffic::{LIVE, Traffic};
use crate::cluster::ready_topic;
use crate::load::PARTITIONS;
use crate::measure::{Durations, SINGLE};
use crate::report::{Goal, Metric};

/// A load in the style of `kafka-producer-perf-test.sh`.
struct JavaLoad {
    name: &'static str,
    topic: &'static str,
    partitions: i32,
    properties: &'static [&'static str],
    records_per_second: f64,
    goal: f64,
}

const JAVA_LOADS: [JavaLoad; 2] = [
    JavaLoad {
        name: "Java, batch.size=0, 4,000 records/s",
        topic: "unbatched",
        partitions: PARTITIONS,
        properties: &["-Dproducer.only=true", "-Dlinger.ms=0", "-Dbatch.size=0"],
        records_per_second: 4_000.0,
        goal: 0.13,
    },
    JavaLoad {
        name: "Java, linger.ms=0, 10,000 records/s",
        topic: "no-linger",
        partitions: 1,
        properties: &["-Dproducer.only=true", "-Dlinger.ms=0", "-Dbatch.size=16384"],
        records_per_second: 10_000.0,
        goal: 0.15,
    },
];

pub(super) fn run(session: &mut Session) -> Result<()> {
    let mut deployments = session.deploy(Resources::THREE_BROKERS, |deployment| {
        ready_topic(&deployment.cluster, LIVE).map(drop)
    })?;
    // First, because cold JVMs would take minutes to drain the buffer of a Java producer.
    native(session, &mut deployments);
    let mut previous = LIVE;
    for (index, load) in JAVA_LOADS.iter().enumerate() {
        for Deployment { side, cluster, .. } in &deployments {
            // The data of a longer warm-up must not push one system to its memory limit.
            session.attempt(*side, "replace the topic", |_| {
                cluster.create_topic(load.topic, load.partitions, &[])?;
                cluster.query(|connection| connection.delete_topic(previous))
            });
        }
        previous = load.topic;
        let budget = session.time_share(JAVA_LOADS.len() - index);
        java(session, &mut deployments, load, budget);
    }
    Ok(())
}

fn native(session: &mut Session, deployments: &mut [Deployment]) {
    let name = "one record per request, 4,000/s";
    let traffic = Traffic { shape: SINGLE, requests_per_second: 4_000.0, time: session.window(6) };
    session.warm_up_all(deployments, name, Duration::from_secs(240), |deployment| {
        Ok(traffic.run(deployment, &mut [])?.cpu_seconds_per_gb)
    });
    session.take_turns(deployments, name, 5, session.time_share(5), |deployment| {
        let outcome = traffic.run(deployment, &mut [])?;
        Ok(samples(0.13, outcome.cpu_seconds_per_gb, outcome.p99_ms, outcome.requests_per_second))
    });
}

fn java(session: &mut Session, deployments: &mut [Deployment], load: &JavaLoad, budget: Duration) {
    let durations = Durations { warm_up: session.window(1), measure: session.window(7) };
    let mut client = JavaClient::new(load.properties);
    let mut turn =
        |on: &Deployment| client.run(on, load.topic, 1_024, load.records_per_second, durations);
    let limit = budget.mul_f64(0.4).min(Duration::from_secs(120));
    session.warm_up_all(deployments, load.name, limit, |deployment| Ok(turn(deployment)?.1));
    session.take_turns(deployments, load.name, 5, budget.mul_f64(0.5), |deployment| {
        let (report, cpu) = turn(deployment)?;
        let mut samples = samples(load.goal, cpu, report.publish_ms[1], report.records_per_second);
        samples.push((Metric::context("request size", "records"), report.records_per_request));
        Ok(samples)
    });
}

fn samples(goal: f64, cpu_seconds_per_gb: f64, p99_ms: f64, records_per_second: f64) -> Samples {
    let cpu = Metric::cost("CPU", "s/GB").with_goal(Goal::RatioAtMost(goal)).charted();
    vec![
        (cpu, cpu_seconds_per_gb),
        (Metric::cost("produce p99", "ms"), p99_ms),
        (Metric::check("achieved rate", "records/s"), records_per_second),
    ]
}
