//! Cold reads must not delay producers, and principals must share the disk equally.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use barnabas_testkit::cgroup::{Cgroup, DiskLimits, evict_from_page_cache};
use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, ClientSecurity, Connection};
use barnabas_testkit::loop_volume::LoopVolume;
use barnabas_testkit::security_config::SecurityConfig;
use barnabas_testkit::system::System;

use crate::latency::Latencies;

const DISK_BYTES_PER_SECOND: u64 = 16 << 20;
/// One page takes minutes, so a request that waits for any read times out on any machine.
const STOPPED_BYTES_PER_SECOND: u64 = 16;
const FETCH_BYTES: u64 = 1 << 20;
/// Maximum ratio of the bytes of two principals. Sharing by connection gives 4.
const IMBALANCE_MAX: f64 = 1.5;
const RECORD_BYTES: usize = 60_000;
/// Records per partition of [`OLD`].
const RECORDS: i64 = 800;
const OLD: &str = "old";
const LIVE: &str = "live";
const UNREPLICATED: &str = "unreplicated";
const PASSWORD: &str = "slow-disks";
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) fn run(binary: &Path) -> Result<()> {
    let system = System::Barnabas(binary.to_owned());
    for protocol in ["SASL_PLAINTEXT", "SASL_SSL"] {
        println!("replay over {protocol}");
        replay(&system, protocol)?;
    }
    println!("a new replica catches up");
    catch_up(&system)
}

/// One principal replays with one connection and another with four, beside a producer.
fn replay(system: &System, protocol: &str) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let security = SecurityConfig::create(dir.path(), PASSWORD)?;
    let (configs, admin) = (security.lines(protocol), security.admin(protocol));
    let (loaded, idle) = (launch(system, 1, &configs)?, launch(system, 1, &configs)?);
    let mut producers = [(connect(&loaded, &admin)?, LIVE), (connect(&idle, &admin)?, LIVE)];
    for (connection, topic) in &mut producers {
        connection.create_topic(topic, 1, &[])?;
        produce(connection, topic)?;
    }
    let (setup, scram) = (&mut producers[0].0, ScramMechanism::Sha512);
    setup.add_user(scram, "single", PASSWORD)?;
    setup.create_topic(OLD, 5, &[])?;
    let logs = loaded.node(0)?.data();
    fill_and_evict(&logs, setup, 5)?;
    throttle(&loaded, &logs, DISK_BYTES_PER_SECOND)?;
    let single = security.access(protocol, Mechanism::Scram(scram), "single", PASSWORD);
    let users = [&single, &admin, &admin, &admin, &admin];
    let consumers = users.map(|user| connect(&loaded, user));
    let (is_over, started_at) = (&AtomicBool::new(false), Instant::now());
    let records = thread::scope(|scope| {
        let start = |(partition, connection): (i32, Result<Connection>)| {
            scope.spawn(move || consume(connection?, partition, is_over))
        };
        let threads: Vec<_> = (0..).zip(consumers).map(start).collect();
        check_latency(&mut producers)?;
        let joined =
            threads.into_iter().map(|thread| thread.join().ok().context("a consumer panicked")?);
        joined.collect::<Result<Vec<i64>>>()
    })?;
    let (one, four) = (records[0] as f64, records[1..].iter().sum::<i64>() as f64);
    println!("    records read with one connection: {one}, with four: {four}");
    ensure!(one.max(four) <= IMBALANCE_MAX * one.min(four), "the disk is not shared equally");
    check_throughput(one + four, started_at)
}

/// A follower copies cold partitions while a producer waits for it on another partition.
fn catch_up(system: &System) -> Result<()> {
    // A device of its own, so that stopping it blocks neither page faults nor the host's journal.
    let dir = tempfile::tempdir()?;
    let volume = LoopVolume::mount(dir.path(), super::VOLUME_BYTES)?;
    let logs = volume.path().join("logs");
    let configs = [
        format!("log.dirs={}", logs.display()),
        format!("metadata.log.dir={}", dir.path().join("metadata").display()),
    ];
    let cluster = launch(system, 2, &configs)?;
    cluster.await_brokers(2, TIMEOUT)?;
    let assign = |topic: &str, partitions: i32, replicas: &[i32]| {
        let moves: Vec<_> = (0..partitions).map(|index| (index, replicas.to_vec())).collect();
        cluster.connect(0)?.reassign(topic, &moves)
    };
    let await_replicas = |topic: &str, replicas: &[i32]| {
        until(&format!("{topic} is on {replicas:?}"), TIMEOUT, || {
            let mut partitions = cluster.topic(topic)?.into_iter();
            let moving = partitions
                .find(|found| found.replicas != replicas || found.in_sync.len() != replicas.len());
            Ok(moving.map(|partition| format!("{partition:?}")))
        })
    };
    for (topic, partitions) in [(OLD, 2), (LIVE, 1), (UNREPLICATED, 1)] {
        cluster.create_topic_with_replicas(
            topic,
            partitions,
            1,
            &[("min.insync.replicas", "1")],
        )?;
        assign(topic, partitions, &[0])?;
        await_replicas(topic, &[0])?;
    }
    assign(LIVE, 1, &[0, 1])?;
    await_replicas(LIVE, &[0, 1])?;
    let mut producers = [(cluster.connect(0)?, LIVE), (cluster.connect(0)?, UNREPLICATED)];
    fill_and_evict(&logs, &mut producers[0].0, 2)?;
    let copy = cluster.node(1)?.data().join(format!("{OLD}-0/{:020}.log", 0));
    let await_copied = |bytes: u64| {
        until("the follower copies records", TIMEOUT, || {
            Ok((copy.metadata()?.len() < bytes).then(|| "its log is too short".to_owned()))
        })
    };
    // The disk stops first during the offset lookups, then amid the records.
    with_stopped_disk(&cluster, &logs, || {
        assign(OLD, 2, &[0, 1])?;
        await_copied(0)?;
        check_live_replication(&cluster, &mut producers)
    })?;
    await_copied(1)?;
    with_stopped_disk(&cluster, &logs, || check_live_replication(&cluster, &mut producers))?;
    let started_at = Instant::now();
    await_replicas(OLD, &[0, 1])?;
    println!("    in sync {:.1?} after the limit was raised", started_at.elapsed());
    Ok(())
}

/// Resumes the disk even if `check` fails, because a process that waits for it may be unkillable.
fn with_stopped_disk(
    cluster: &Cluster,
    logs: &Path,
    check: impl FnOnce() -> Result<()>,
) -> Result<()> {
    throttle(cluster, logs, STOPPED_BYTES_PER_SECOND)?;
    let checked = check();
    throttle(cluster, logs, DISK_BYTES_PER_SECOND).and(checked)
}

fn check_live_replication(
    cluster: &Cluster,
    producers: &mut [(Connection, &str); 2],
) -> Result<()> {
    check_latency(producers)?;
    let is_in_sync = cluster.topic(LIVE)?.iter().all(|partition| partition.in_sync.len() == 2);
    ensure!(is_in_sync, "live replication waited for the disk, and the follower left the ISR");
    let is_copying = cluster.topic(OLD)?.iter().all(|partition| partition.in_sync.len() == 1);
    ensure!(is_copying, "the follower caught up although the disk was stopped");
    Ok(())
}

/// Starts brokers with one CPU each. `configs` apply to broker 0.
fn launch(system: &System, brokers: usize, configs: &[String]) -> Result<Cluster> {
    let options = ClusterOptions { brokers, ..ClusterOptions::three_nodes(system) };
    Cluster::launch(&options, &std::env::temp_dir(), |node| {
        let cgroup = Cgroup::create()?;
        cgroup.limit_cpus(1.0)?;
        node.set_cgroup(cgroup);
        if node.id() == 0 { node.append_configs(configs) } else { Ok(()) }
    })
}

/// Connects to broker 0, waiting for it to start and to know the user.
fn connect(cluster: &Cluster, user: &ClientSecurity) -> Result<Connection> {
    let address = cluster.node(0)?.address().context("node 0 is not a broker")?;
    until("the broker accepts the user", TIMEOUT, || {
        let brokers = Connection::open_with(&address, user)?.brokers()?;
        Ok(brokers.is_empty().then(|| "no broker is registered".to_owned()))
    })?;
    Connection::open_with(&address, user)
}

/// Fills [`OLD`] on broker 0 and evicts it from the page cache.
fn fill_and_evict(logs: &Path, connection: &mut Connection, partitions: i32) -> Result<()> {
    let batch = kafka::batch(kafka::now_ms() - 3_600_000, [vec![7; RECORD_BYTES].as_slice()]);
    for partition in 0..partitions {
        for _ in 0..RECORDS {
            connection.produce(OLD, partition, batch.clone())?;
        }
        evict_from_page_cache(&logs.join(format!("{OLD}-{partition}")))?;
    }
    Ok(())
}

/// Limits the reads of broker 0.
fn throttle(cluster: &Cluster, logs: &Path, bytes_per_second: u64) -> Result<()> {
    let node = cluster.node(0)?;
    let limits = DiskLimits { read_bytes_per_second: Some(bytes_per_second), ..Default::default() };
    node.cgroup().context("the broker has no cgroup")?.limit_disk(logs, limits)
}

/// Reads and verifies records until any consumer is at its end. Returns their number.
fn consume(mut connection: Connection, partition: i32, is_over: &AtomicBool) -> Result<i64> {
    let mut offset = 0;
    while offset < RECORDS && !is_over.load(Ordering::Relaxed) {
        let values = kafka::read_values(&mut connection, OLD, partition, offset, offset + 1)?;
        offset += i64::try_from(values.len())?;
    }
    is_over.store(true, Ordering::Relaxed);
    Ok(offset)
}

fn produce(connection: &mut Connection, topic: &str) -> Result<()> {
    connection.produce(topic, 0, kafka::batch(kafka::now_ms(), [b"live".as_slice()])).map(drop)
}

/// Compares a producer beside the cold reads (0) with an unaffected one (1). The p99 may grow by a
/// quarter of the time that the disk needs for one fetch.
fn check_latency(producers: &mut [(Connection, &str); 2]) -> Result<()> {
    let latencies = Latencies::interleaved("produce", 500, Duration::from_millis(2), |at| {
        let (connection, topic) = &mut producers[at];
        produce(connection, topic)
    })?;
    println!("    {}", latencies.summary());
    let delay = latencies.added_delay(100);
    let limit = Duration::from_millis(1000 * FETCH_BYTES / DISK_BYTES_PER_SECOND / 4);
    ensure!(delay <= limit, "cold reads add {delay:?} to the p99, over {limit:?}");
    Ok(())
}

/// Checks that the records came from the throttled disk, and that scheduling kept it busy.
fn check_throughput(records: f64, started_at: Instant) -> Result<()> {
    let rate = records * RECORD_BYTES as f64 / started_at.elapsed().as_secs_f64();
    let share = rate / DISK_BYTES_PER_SECOND as f64;
    println!("    throughput: {share:.2} times the disk's limit");
    ensure!((0.5..1.5).contains(&share), "read at {share:.2} times the disk's limit");
    Ok(())
}
