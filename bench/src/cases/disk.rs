//! What acknowledged writes cost a disk: the peak rate on a limited one, and device counters.

use std::time::{Duration, Instant};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use bytes::Bytes;

use super::deployment::{Deployment, Resources};
use super::production::{self, TOPIC};
use super::session::{Samples, Session};
use super::traffic::{Outcome, Traffic};
use super::volume::{self, Usage};
use super::watchdog;
use crate::cluster;
use crate::load::{self, BatchShape};
use crate::measure::SINGLE;
use crate::measurements::as_f64;
use crate::report::Metric;

const PARTITIONS: i32 = 100;
const SPREAD: &str = "1 KiB for each of 100 partitions";
/// A workload, its partitions and their batch, and the most requests in a turn.
const REQUESTS: [(&str, i32, BatchShape, u64); 2] = [
    (SPREAD, PARTITIONS, SINGLE, 1_000),
    ("256 KiB for each of 4 partitions", 4, BatchShape { batch_records: 256, ..SINGLE }, 100),
];

/// The baseline of an AWS gp3 volume.
const DISK_IOPS: u64 = 3_000;
const DISK_BYTES_PER_SECOND: u64 = 125_000_000;
/// The kernel's throttle allows short bursts.
const LIMIT_TOLERANCE: f64 = 1.15;
/// More than the disk can write.
const OFFERED_REQUESTS_PER_SECOND: f64 = 1_400.0;
const CONNECTIONS: i32 = 6;
/// Without these flushes, the page cache would absorb a whole turn.
const FLUSH_PERIOD: Duration = Duration::from_millis(200);
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const WARM_UP: Duration = Duration::from_secs(90);

/// The peak throughput of one broker on a limited disk.
pub(super) fn run_limited(session: &mut Session) -> Result<()> {
    volume::ensure_limits_are_supported()?;
    let resources = Resources { volume_gib: 10, ..Resources::ONE_BROKER };
    let mut deployments = session.deploy(resources, |it| {
        it.cluster.create_topic(TOPIC, PARTITIONS, &[])?;
        await_leaders(it)?;
        it.volume.limit_writes(&it.pids(), DISK_IOPS, DISK_BYTES_PER_SECOND)
    })?;
    let time = session.window(4);
    session.warm_up_all(&deployments, SPREAD, WARM_UP, |deployment| {
        // The JIT compiler counts invocations. Small records keep the volume from filling.
        let record_bytes = if deployment.has_jvm() { 64 } else { SINGLE.record_bytes };
        Ok(saturate(deployment, record_bytes, time)?.cpu_seconds_per_gb)
    });
    session.add_synced_kafka();
    session.take_turns(&mut deployments, SPREAD, 3, session.time_share(1), |it| peak(it, time));
    Ok(())
}

/// The device counters of three brokers, with one request in flight.
pub(super) fn run_counted(session: &mut Session) -> Result<()> {
    let resources = Resources { has_own_volumes: true, volume_gib: 4, ..Resources::THREE_BROKERS };
    let mut deployments = session.deploy(resources, |it| {
        cluster::create_led_by_first(&it.cluster, TOPIC, PARTITIONS)?;
        await_leaders(it)
    })?;
    session.add_synced_kafka();
    let time = session.window(4);
    for (workload, partitions, batch, count) in REQUESTS {
        let frame = production::request(&Vec::from_iter(0..partitions), batch)?;
        // Leaves out one-time writes, such as those that create a journal.
        session.attempt_all(&deployments, &format!("{workload}, warm-up"), |it| {
            send_in_turn(it, &frame, count, time).map(drop)
        });
        session.take_turns(&mut deployments, workload, 3, session.time_share(2), |it| {
            let (requests, usages) = it.count_writes(|| send_in_turn(it, &frame, count, time))?;
            let followers = usages[1..].iter().copied().fold(Usage::default(), Usage::max);
            let [requests, bytes] = [requests, frame.len() as u64].map(as_f64);
            let mut samples = usages[0].per_request("leader", requests, bytes);
            samples.extend(followers.per_request("follower", requests, bytes));
            samples.push((Metric::context("requests", "count"), requests));
            Ok(samples)
        });
    }
    Ok(())
}

/// Kafka lists the leaders of a new topic before they accept records.
fn await_leaders(deployment: &Deployment) -> Result<()> {
    let frame = production::request(&Vec::from_iter(0..PARTITIONS), SINGLE)?;
    let produce = || send_in_turn(deployment, &frame, 1, READY_TIMEOUT).map(|_| None);
    until("every partition accepts a record", READY_TIMEOUT, produce).map(drop)
}

fn peak(deployment: &Deployment, time: Duration) -> Result<Samples> {
    let started_at = Instant::now();
    let (outcome, usages) = deployment.count_writes(|| {
        let load = || saturate(deployment, SINGLE.record_bytes, time);
        watchdog::with_periodic(FLUSH_PERIOD, || deployment.volume.flush(), load)
    })?;
    let seconds = started_at.elapsed().as_secs_f64();
    let (writes, bytes) = (usages[0].writes / seconds, usages[0].bytes / seconds);
    ensure!(
        writes < LIMIT_TOLERANCE * as_f64(DISK_IOPS)
            && bytes < LIMIT_TOLERANCE * as_f64(DISK_BYTES_PER_SECOND),
        "the disk took {writes:.0} writes/s and {:.0} MB/s: check that the kernel throttles I/O",
        bytes / 1e6
    );
    let megabytes = SINGLE.bytes(outcome.requests) * f64::from(PARTITIONS) / 1e6;
    Ok(vec![
        (Metric::rate("peak", "MB/s"), megabytes / seconds),
        (Metric::context("device writes", "1/s"), writes),
        (Metric::context("device flushes", "1/s"), usages[0].flushes / seconds),
        (Metric::context("device throughput", "MB/s"), bytes / 1e6),
    ])
}

/// Offers requests with one record for every partition.
fn saturate(deployment: &Deployment, record_bytes: usize, time: Duration) -> Result<Outcome> {
    let partitions = Vec::from_iter(0..PARTITIONS);
    let frame = production::request(&partitions, BatchShape { record_bytes, ..SINGLE })?;
    let producer = |index| Ok((index, Connection::open(&deployment.address()?)?, frame.clone()));
    let producers = (0..CONNECTIONS).map(producer).collect::<Result<_>>()?;
    let shape = BatchShape { record_bytes, batch_records: partitions.len() };
    let traffic = Traffic { shape, requests_per_second: OFFERED_REQUESTS_PER_SECOND, time };
    traffic.run_with(deployment, producers, &mut [])
}

/// Sends `frame` to the first broker after each response, `count` times or for `time`. Returns the
/// number of requests.
fn send_in_turn(deployment: &Deployment, frame: &Bytes, count: u64, time: Duration) -> Result<u64> {
    let mut connection = Connection::open(&deployment.address()?)?;
    let (end, mut sent) = (Instant::now() + time, 0);
    deployment.supervise(|| {
        while sent < count && Instant::now() < end {
            connection.send(frame)?;
            load::expect_acknowledged(&mut connection)?;
            sent += 1;
        }
        Ok(sent)
    })
}
