//! Leaders that are killed or stopped, and followers that are stopped.

use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::load::{Load, Timeouts};

use super::{
    Measurement, PARTITIONS, RECOVERY_TIMEOUT, RESUME_TIMEOUT, RunOptions, TOPIC,
    load_measurements, under_load,
};

/// Kills each partition's leader in turn, and measures the time until all partitions it led
/// acknowledge a default client again.
pub(super) fn kill(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let kills = if options.is_short { 6 } else { 36 };
    let plan = ClusterOptions::three_nodes(options.system);
    let (times, outcome) = under_load(&plan, Timeouts::DEFAULT, |cluster, load| {
        (0..kills).map(|number| kill_once(cluster, load, number)).collect::<Result<Vec<_>>>()
    })?;
    let mut measurements = spread("kill -9 of a leader to the next acked send", &times, 2.5);
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

/// The unavailability caused by losing a leader.
struct Failover {
    took: Duration,
    was_controller: bool,
}

fn spread(what: &str, failovers: &[Failover], goal: f64) -> Vec<Measurement> {
    let all: Vec<Duration> = failovers.iter().map(|failover| failover.took).collect();
    let mut measurements = Measurement::spread(what, &all, goal);
    for (role, controller) in [("a broker", false), ("the active controller too", true)] {
        let matching = failovers.iter().filter(|failover| failover.was_controller == controller);
        let times: Vec<Duration> = matching.map(|failover| failover.took).collect();
        if let Some(longest) = times.iter().max() {
            let name = format!("of these {role} ({} times), longest", times.len());
            measurements.push(Measurement::seconds(&name, *longest, None));
        }
    }
    measurements
}

fn kill_once(cluster: &mut Cluster, load: &Load, number: i32) -> Result<Failover> {
    let (leader, led) = leader_of(cluster, number % PARTITIONS)?;
    let was_controller = cluster.quorum()?.leader == leader;
    let started_at = Instant::now();
    cluster.node_mut(leader)?.kill();
    let took = load.await_resumed(&led, started_at, RESUME_TIMEOUT)?;
    cluster.node_mut(leader)?.start()?;
    await_recovery(cluster, load)?;
    Ok(Failover { took, was_controller })
}

/// Sends SIGSTOP to a leader, which leaves its connections open but silent.
pub(super) fn stop(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let stops = if options.is_short { 3 } else { 12 };
    let plan = ClusterOptions::three_nodes(options.system);
    let (times, outcome) = under_load(&plan, Timeouts::SHORT, |cluster, load| {
        (0..stops).map(|number| stop_once(cluster, load, number)).collect::<Result<Vec<_>>>()
    })?;
    let what = "SIGSTOP of a leader to the next acked send (client waits 1 s)";
    let mut measurements = spread(what, &times, 4.0);
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

fn stop_once(cluster: &mut Cluster, load: &Load, number: i32) -> Result<Failover> {
    let (leader, led) = leader_of(cluster, number % PARTITIONS)?;
    let was_controller = cluster.quorum()?.leader == leader;
    cluster.node_mut(leader)?.suspend()?;
    // The leader may have acknowledged records up to this point.
    let started_at = Instant::now();
    let took = load.await_resumed(&led, started_at, RESUME_TIMEOUT);
    // The resumed broker must not act as leader: records it acknowledged now would be lost.
    cluster.node_mut(leader)?.resume();
    let took = took?;
    await_recovery(cluster, load)?;
    Ok(Failover { took, was_controller })
}

/// Sends SIGSTOP to a broker and measures how long the partitions it follows stall.
pub(super) fn stop_follower(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let stops = if options.is_short { 2 } else { 9 };
    let plan = ClusterOptions::three_nodes(options.system);
    let (times, outcome) = under_load(&plan, Timeouts::DEFAULT, |cluster, load| {
        (0..stops).map(|number| stall_once(cluster, load, number)).collect::<Result<Vec<_>>>()
    })?;
    let mut measurements = Measurement::spread("a stopped follower stalls acks=all", &times, 2.0);
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

fn stall_once(cluster: &mut Cluster, load: &Load, number: i32) -> Result<Duration> {
    let (broker, led) = leader_of(cluster, number % PARTITIONS)?;
    let followed: Vec<i32> =
        load.partitions().iter().filter(|partition| !led.contains(partition)).copied().collect();
    let started_at = Instant::now();
    cluster.node_mut(broker)?.suspend()?;
    // In-flight sends may still be acknowledged, but slightly later ones cannot.
    let stopped = Instant::now() + Duration::from_millis(100);
    let resumed = load.await_resumed(&followed, stopped, RESUME_TIMEOUT);
    let stall = load.longest_wait(&followed, started_at, Instant::now());
    cluster.node_mut(broker)?.resume();
    resumed?;
    await_recovery(cluster, load)?;
    Ok(stall)
}

/// The leader of a partition, and all partitions of the load that it leads.
fn leader_of(cluster: &Cluster, partition: i32) -> Result<(i32, Vec<i32>)> {
    let state = cluster.topic(TOPIC)?;
    let leader = state.iter().find(|p| p.index == partition).context("no such partition")?.leader;
    let led = state.iter().filter(|p| p.leader == leader).map(|p| p.index).collect();
    Ok((leader, led))
}

/// Waits until all brokers are back, all replicas are in sync, all partitions acknowledge sends and
/// all voters follow the quorum leader.
fn await_recovery(cluster: &Cluster, load: &Load) -> Result<()> {
    let brokers = cluster.brokers().len();
    cluster.await_brokers(brokers, RECOVERY_TIMEOUT)?;
    cluster.await_in_sync(TOPIC, RECOVERY_TIMEOUT)?;
    until("every voter follows the log", RECOVERY_TIMEOUT, || {
        let quorum = cluster.quorum()?;
        let end = quorum.voters.iter().map(|(_, end)| *end).max().unwrap_or_default();
        // The log keeps growing, so tolerate a lag of a few records.
        let follows = quorum.voters.iter().all(|(_, voter_end)| end - voter_end < 20);
        Ok((!follows).then(|| format!("{quorum:?}")))
    })?;
    load.await_resumed(load.partitions(), Instant::now(), RESUME_TIMEOUT)?;
    Ok(())
}
