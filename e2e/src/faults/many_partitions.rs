//! Idle cost and restart time with 1,000 partitions of three replicas.

use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka;

use super::{Measurement, RunOptions};

const TOPICS: i32 = 10;
const PARTITIONS_EACH: i32 = 100;
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);
/// Time for the work after topic creation to finish, except one-time work on idle logs.
const SETTLED: Duration = Duration::from_secs(5);
/// Time for the work on idle logs to finish as well.
const AT_REST: Duration = Duration::from_secs(95);
/// Percent of one core that an idle cluster may use.
const IDLE_GOAL: f64 = 3.0;
/// A machine-independent idle limit. A spinning thread would use 100.
const RESTING_GOAL: f64 = 20.0;
/// Maximum ratio of idle CPU with partitions to idle CPU without.
const GROWTH_GOAL: f64 = 5.0;
/// Minimum baseline in percent of one core. Kernel accounting is too coarse below this.
const COMPARABLE: f64 = 0.5;

/// Idle, then a kill -9 of one broker and its restart.
pub(super) fn run(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let mut cluster = Cluster::start(&ClusterOptions::three_nodes(options.system))?;
    let measurements = measure(&mut cluster, options);
    measurements.map_err(|error| cluster.with_log_tails(&error))
}

fn measure(cluster: &mut Cluster, options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let empty = idle(cluster, options, "idle CPU of an empty cluster", SETTLED)?;
    for topic in 0..TOPICS {
        cluster.create_topic(&name(topic), PARTITIONS_EACH, &[])?;
        fill(cluster, &name(topic))?;
    }
    let settled = if options.is_short { SETTLED } else { AT_REST };
    let full = idle(cluster, options, "idle CPU with 1,000 partitions", settled)?;
    let growth = full.value / empty.value.max(COMPARABLE);
    let growth =
        Measurement::new("the same, times that of an empty one", growth, "", Some(GROWTH_GOAL));
    let mut measurements = vec![empty, full, growth];
    let resident = cluster.resident_mib()? / 3.0;
    measurements.push(Measurement::new("resident memory of a broker", resident, "MiB", None));
    let rounds = if options.is_short { 1 } else { 5 };
    let (mut killed, mut ended) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        cluster.node_mut(1)?.kill();
        killed.push(time_catch_up(cluster)?);
        cluster.node_mut(2)?.terminate()?;
        ended.push(time_catch_up(cluster)?);
    }
    measurements.extend(Measurement::spread("start after kill -9 to caught up", &killed, 10.0));
    measurements.extend(Measurement::spread("start after SIGTERM to caught up", &ended, 10.0));
    Ok(measurements)
}

/// Starts stopped nodes and waits until all brokers report all replicas in sync.
fn time_catch_up(cluster: &mut Cluster) -> Result<Duration> {
    // The broker's replicas must leave the ISR before their return can be timed.
    cluster.await_partitions(
        &name(TOPICS - 1),
        "a broker leaves the ISR",
        RECOVERY_TIMEOUT,
        |partition| partition.in_sync.len() < 3,
    )?;
    let started_at = std::time::Instant::now();
    cluster.start_all()?;
    cluster.await_brokers(3, RECOVERY_TIMEOUT)?;
    for topic in 0..TOPICS {
        cluster.await_in_sync(&name(topic), RECOVERY_TIMEOUT)?;
    }
    Ok(started_at.elapsed())
}

/// Measures the idle cluster's CPU usage in percent of one core.
fn idle(
    cluster: &Cluster,
    options: RunOptions<'_>,
    what: &str,
    settled: Duration,
) -> Result<Measurement> {
    let watched = Duration::from_secs(if options.is_short { 5 } else { 30 });
    std::thread::sleep(settled);
    let before = cluster.cpu_seconds()?;
    std::thread::sleep(watched);
    let used = cluster.cpu_seconds()? - before;
    let goal = if options.is_short { RESTING_GOAL } else { IDLE_GOAL };
    Ok(Measurement::new(what, 100.0 * used / watched.as_secs_f64(), "%", Some(goal)))
}

/// Writes a record to every partition.
fn fill(cluster: &Cluster, topic: &str) -> Result<()> {
    let mut connections = Vec::new();
    for broker in cluster.brokers() {
        connections.push((broker, cluster.connect(broker)?));
    }
    for partition in cluster.topic(topic)? {
        let leader = connections.iter_mut().find(|(id, _)| *id == partition.leader);
        if let Some((_, connection)) = leader {
            let batch = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
            connection.produce(topic, partition.index, batch)?;
        }
    }
    Ok(())
}

fn name(topic: i32) -> String {
    format!("many-{topic}")
}
