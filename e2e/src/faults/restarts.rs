//! Rolling restart and simultaneous crash of all brokers.

use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::load::{Load, Timeouts};

use super::{
    Measurement, RECOVERY_TIMEOUT, RESUME_TIMEOUT, RunOptions, TOPIC, load_measurements, under_load,
};

/// Restarts each broker once the previous one is back in sync. No send of a default client may
/// fail.
pub(super) fn rolling(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let rounds = if options.is_short { 1 } else { 4 };
    let plan = ClusterOptions::three_nodes(options.system);
    let (ends, outcome) = under_load(&plan, Timeouts::DEFAULT, |cluster, load| {
        let mut ends = Vec::new();
        for _ in 0..rounds {
            for broker in cluster.brokers() {
                ends.push(restart(cluster, load, broker)?);
            }
        }
        Ok(ends)
    })?;
    outcome.ensure_all_delivered()?;
    let mut measurements = Measurement::spread("SIGTERM to the end of the process", &ends, 5.0);
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

/// Restarts a broker with SIGTERM and returns its shutdown time.
pub(super) fn restart(cluster: &mut Cluster, load: &Load, broker: i32) -> Result<Duration> {
    let end = cluster.node_mut(broker)?.terminate()?;
    let state = cluster.topic(TOPIC)?;
    let still_leads = state.iter().any(|partition| partition.leader == broker);
    ensure!(!still_leads, "broker {broker} stopped without transferring leadership: {state:?}");
    cluster.node_mut(broker)?.start()?;
    cluster.await_brokers(3, RECOVERY_TIMEOUT)?;
    cluster.await_in_sync(TOPIC, RECOVERY_TIMEOUT)?;
    load.await_resumed(load.partitions(), Instant::now(), RESUME_TIMEOUT)?;
    Ok(end)
}

/// All brokers killed at the same moment, with every append flushed before it is acknowledged.
pub(super) fn kill_all(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let rounds = if options.is_short { 2 } else { 10 };
    let plan = ClusterOptions::three_nodes(options.system)
        .with_properties(&[("log.flush.interval.messages", "1")]);
    let (times, outcome) = under_load(&plan, Timeouts::DEFAULT, |cluster, load| {
        let mut times = Vec::new();
        for _ in 0..rounds {
            cluster.kill_all();
            let started_at = Instant::now();
            cluster.start_all()?;
            times.push(load.await_resumed(load.partitions(), started_at, 2 * RESUME_TIMEOUT)?);
            cluster.await_in_sync(TOPIC, RECOVERY_TIMEOUT)?;
        }
        Ok(times)
    })?;
    let mut measurements =
        Measurement::spread("start of all after kill -9 of all, to acked sends", &times, 10.0);
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}
