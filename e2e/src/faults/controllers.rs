//! Kills the active controller in a cluster with dedicated controllers.

use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers, until};
use barnabas_testkit::error::Result;
use barnabas_testkit::load::{Load, Timeouts};

use super::{Measurement, RECOVERY_TIMEOUT, RunOptions, load_measurements, under_load};

/// How long the load is watched after a kill.
const OBSERVATION_TIME: Duration = Duration::from_secs(3);

/// Checks that topic creation recovers quickly and producers are unaffected.
pub(super) fn kill(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    let kills = if options.is_short { 3 } else { 12 };
    let plan = ClusterOptions {
        controllers: Controllers::Separate(3),
        ..ClusterOptions::three_nodes(options.system)
    };
    let (times, outcome) = under_load(&plan, Timeouts::DEFAULT, |cluster, load| {
        (0..kills).map(|number| kill_once(cluster, load, number)).collect::<Result<Vec<_>>>()
    })?;
    let created: Vec<Duration> = times.iter().map(|(created, _)| *created).collect();
    let waits: Vec<Duration> = times.iter().map(|(_, wait)| *wait).collect();
    let mut measurements =
        Measurement::spread("kill -9 of the active controller to a new topic", &created, 2.0);
    // A delay shorter than a retry backoff is invisible to clients.
    measurements.extend(Measurement::spread("meanwhile the longest wait of a send", &waits, 0.5));
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

fn kill_once(cluster: &mut Cluster, load: &Load, number: i32) -> Result<(Duration, Duration)> {
    let active = cluster.quorum()?.leader;
    let started_at = Instant::now();
    cluster.node_mut(active)?.kill();
    let name = format!("created-{number}");
    let created = until("a topic is created", RECOVERY_TIMEOUT, || {
        cluster.query(|connection| connection.create_replicated(&name, 1, 3, &[]))?;
        Ok(None)
    })?;
    std::thread::sleep(OBSERVATION_TIME.saturating_sub(started_at.elapsed()));
    let wait = load.longest_wait(load.partitions(), started_at, started_at + OBSERVATION_TIME);
    cluster.node_mut(active)?.start()?;
    await_follower(cluster, active)?;
    Ok((created, wait))
}

/// Waits until a restarted voter or observer has caught up with the metadata log.
pub(super) fn await_follower(cluster: &Cluster, node: i32) -> Result<()> {
    until("the node follows the metadata", RECOVERY_TIMEOUT, || {
        let quorum = cluster.quorum()?;
        let end = quorum.voters.iter().map(|(_, end)| *end).max().unwrap_or_default();
        let replica = quorum.voters.iter().chain(&quorum.observers).find(|(id, _)| *id == node);
        let follows = replica.is_some_and(|(_, replica_end)| end - replica_end < 20);
        Ok((!follows).then(|| format!("{quorum:?}")))
    })?;
    Ok(())
}
