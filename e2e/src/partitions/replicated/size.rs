//! A rolling restart and a controller failover, with costs that can be compared between sizes.

use std::fs;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, Node, Quorum, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::bulk::LEADER_TIMEOUT;
use barnabas_testkit::{ensure, kafka, usage};

use super::Fixture;
use crate::partitions::IDLE;

/// Pause between ISR queries, whose cost counts as the brokers'.
const POLL: Duration = Duration::from_millis(100);

/// Runs the phases, and prints a row of totals over all nodes for each.
pub(super) fn exercise(fixture: &mut Fixture) -> Result<()> {
    println!("  phase                    seconds   CPU, s  RSS, MiB  sockets  metadata records");
    phase(fixture, "create", |fixture| {
        fixture.create(Duration::MAX)?;
        fixture.produce()?;
        await_full_isrs(fixture, 0)
    })?;
    phase(fixture, "produce", Fixture::produce)?;
    phase(fixture, "idle", |_| {
        std::thread::sleep(IDLE);
        Ok(())
    })?;
    phase(fixture, "rolling restart", roll)?;
    phase(fixture, "controller failover", fail_over)?;
    phase(fixture, "verify", verify)
}

fn phase(
    fixture: &mut Fixture,
    name: &str,
    work: impl FnOnce(&mut Fixture) -> Result<()>,
) -> Result<()> {
    let (cpu, records) = (cpu_seconds(&fixture.cluster)?, metadata_end(&fixture.cluster)?);
    let started_at = Instant::now();
    work(fixture).context(name)?;
    let (seconds, cluster) = (started_at.elapsed().as_secs_f64(), &fixture.cluster);
    let (cpu, records) = (cpu_seconds(cluster)? - cpu, metadata_end(cluster)? - records);
    let (memory, sockets) = (cluster.resident_mib()?, count_sockets(cluster)?);
    println!("  {name:<22}{seconds:>10.1}{cpu:>9.1}{memory:>10.0}{sockets:>9}{records:>18}");
    Ok(())
}

/// Restarts every broker. At any size, two of them miss a record in each partition.
fn roll(fixture: &mut Fixture) -> Result<()> {
    let brokers = fixture.cluster.brokers();
    for (nth, &broker) in brokers.iter().enumerate() {
        restart(fixture, broker, nth == 0 || nth == brokers.len() / 2)?;
    }
    Ok(())
}

fn restart(fixture: &mut Fixture, broker: i32, misses_records: bool) -> Result<()> {
    fixture.cluster.node_mut(broker)?.terminate_within(LEADER_TIMEOUT)?;
    if misses_records {
        fixture.produce()?;
    }
    fixture.cluster.node_mut(broker)?.start()?;
    await_full_isrs(fixture, broker)
}

/// Kills the active controller, and has its successor handle the restart of a broker.
fn fail_over(fixture: &mut Fixture) -> Result<()> {
    let killed = await_quorum(&fixture.cluster)?.leader;
    fixture.cluster.node_mut(killed)?.kill();
    until("another controller is active", LEADER_TIMEOUT, || {
        Ok((fixture.cluster.quorum()?.leader == killed).then(|| format!("{killed} leads")))
    })?;
    restart(fixture, 0, true)?;
    fixture.cluster.node_mut(killed)?.start()?;
    let end = metadata_end(&fixture.cluster)?;
    until("all controllers have caught up", LEADER_TIMEOUT, || {
        let voters = fixture.cluster.quorum()?.voters;
        Ok(voters.iter().any(|(_, offset)| *offset < end).then(|| format!("{voters:?}")))
    })?;
    Ok(())
}

/// Queries one broker only: the cost of asking all would grow faster than the cluster.
fn await_full_isrs(fixture: &Fixture, broker: i32) -> Result<()> {
    for (topic, _) in fixture.topics.all() {
        until(&format!("broker {broker} sees full ISRs of {topic}"), LEADER_TIMEOUT, || {
            let state = fixture.connect(broker)?.topic_state(&topic)?;
            let lagging =
                state.iter().find(|it| it.leader < 0 || it.in_sync.len() < it.replicas.len());
            if lagging.is_some() {
                std::thread::sleep(POLL);
            }
            Ok(lagging.map(|partition| format!("{partition:?}")))
        })?;
    }
    Ok(())
}

/// Checks that each partition has every acknowledged record, in order. Retries may duplicate them.
fn verify(fixture: &mut Fixture) -> Result<()> {
    let rounds = fixture.topics.rounds;
    let expected: Vec<Vec<u8>> = (0..rounds).map(|it| it.to_string().into_bytes()).collect();
    for (topic, size) in fixture.topics.all() {
        let all: Vec<i32> = (0..size).collect();
        // Preferred leader elections may interrupt an attempt.
        until(&format!("{topic} returns all records"), LEADER_TIMEOUT, || {
            for (leader, led) in fixture.led(&topic, &all)? {
                let mut connection = fixture.connect(leader)?;
                for index in led {
                    let mut values = kafka::read_values(&mut connection, &topic, index, 0, rounds)?;
                    values.dedup();
                    ensure!(values == expected, "{topic}-{index} has {values:?}");
                }
            }
            Ok(None)
        })?;
    }
    await_full_isrs(fixture, 0)
}

/// Includes the nodes that have exited.
fn cpu_seconds(cluster: &Cluster) -> Result<f64> {
    Ok(cluster.cpu_seconds()? + usage::exited_cpu_seconds()?)
}

/// Retries, because many nodes on few cores can cause a controller election at any time.
fn await_quorum(cluster: &Cluster) -> Result<Quorum> {
    let mut quorum = None;
    until("a controller is active", LEADER_TIMEOUT, || {
        quorum = Some(cluster.quorum()?);
        Ok(None)
    })?;
    quorum.context("no controller is active")
}

fn metadata_end(cluster: &Cluster) -> Result<i64> {
    let ends = await_quorum(cluster)?.voters.into_iter().map(|(_, end)| end);
    ends.max().context("the quorum has no voters")
}

/// Counts listeners, and both ends of each connection between nodes.
fn count_sockets(cluster: &Cluster) -> Result<usize> {
    let mut sockets = 0;
    for pid in cluster.nodes().iter().filter_map(Node::pid) {
        let files = fs::read_dir(format!("/proc/{pid}/fd"))?.flatten();
        let targets = files.filter_map(|file| fs::read_link(file.path()).ok());
        sockets += targets.filter(|it| it.to_string_lossy().starts_with("socket:")).count();
    }
    Ok(sockets)
}
