//! Latency of small producers while consumers replay old data from a slow disk.

use std::time::Duration;

use barnabas_testkit::cgroup::{self, DiskLimits};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;

use super::deployment::{Deployment, Resources};
use super::librdkafka;
use super::session::{Samples, Session};
use super::traffic::{Consumer, LIVE, Outcome, Traffic};
use crate::cluster::ready_topic;
use crate::load::{self, PARTITIONS};
use crate::measure::{LARGE, SINGLE};
use crate::measurements::as_f64;
use crate::report::Metric;

const BACKLOG: &str = "backlog";
const DISK_BYTES_PER_SECOND: u64 = 40_000_000;
const WORKLOADS: [(&str, usize); 3] =
    [("no replay", 0), ("one replaying consumer", 1), ("four replaying consumers", 4)];

pub(super) fn run(session: &mut Session) -> Result<()> {
    let traffic = Traffic { shape: SINGLE, requests_per_second: 300.0, time: session.window(10) };
    let resources = Resources { cpus: 1.0, ..Resources::ONE_BROKER };
    let mut deployments = session.deploy(resources, |it| prepare(it, traffic.time))?;
    // The JIT compiler counts invocations, so a higher rate warms it up sooner.
    let faster = Traffic { requests_per_second: session.scaled(3_000.0, 300.0), ..traffic };
    session.warm_up_all(&deployments, "replay", Duration::from_secs(180), |deployment| {
        Ok(replay(deployment, faster, 1)?.0.cpu_seconds_per_gb)
    });
    for (index, (workload, consumers)) in WORKLOADS.into_iter().enumerate() {
        let budget = session.time_share(WORKLOADS.len() - index);
        let rounds = if consumers == 0 { 3 } else { 5 };
        session.take_turns(&mut deployments, workload, rounds, budget, |deployment| {
            turn(deployment, traffic, consumers)
        });
    }
    Ok(())
}

fn turn(deployment: &Deployment, traffic: Traffic, consumers: usize) -> Result<Samples> {
    let (outcome, librdkafka_ms) = replay(deployment, traffic, consumers)?;
    let mut samples = vec![
        (Metric::cost("librdkafka produce p99", "ms"), librdkafka_ms),
        (Metric::cost("open-loop produce p99", "ms"), outcome.p99_ms),
        (Metric::cost("open-loop produce p50", "ms"), outcome.p50_ms),
    ];
    if consumers > 0 {
        samples.push((Metric::check("open-loop rate", "records/s"), outcome.requests_per_second));
        samples.push((Metric::rate("replay", "MB/s"), outcome.consumed_mb_per_second));
    }
    Ok(samples)
}

/// Writes three times as much as the limited disk can read in `window`, and limits the disk.
fn prepare(deployment: &Deployment, window: Duration) -> Result<()> {
    ready_topic(&deployment.cluster, LIVE)?;
    let routes = ready_topic(&deployment.cluster, BACKLOG)?;
    let rate = 3.0 * as_f64(DISK_BYTES_PER_SECOND) / LARGE.bytes(1);
    load::produce_at_rate(&routes, BACKLOG, LARGE, rate, Duration::ZERO, window)?;
    deployment.volume.flush()?;
    let limit = Some(DISK_BYTES_PER_SECOND);
    let limits = DiskLimits { read_bytes_per_second: limit, write_bytes_per_second: limit };
    deployment.cgroup()?.limit_disk(deployment.volume.path(), limits)
}

/// Also returns the p99 of the librdkafka producer, in milliseconds.
fn replay(deployment: &Deployment, traffic: Traffic, consumers: usize) -> Result<(Outcome, f64)> {
    let data = deployment.cluster.node(0)?.data();
    for partition in 0..PARTITIONS {
        cgroup::evict_from_page_cache(&data.join(format!("{BACKLOG}-{partition}")))?;
    }
    let address = deployment.address()?;
    let mut consumers = Consumer::group(&address, BACKLOG, consumers)?;
    let (outcome, librdkafka_ms) =
        librdkafka::produce_during(&address, LIVE, || traffic.run(deployment, &mut consumers))?;
    let speed = outcome.consumed_mb_per_second;
    ensure!(
        speed * 1e6 < 1.5 * as_f64(DISK_BYTES_PER_SECOND),
        "the replay ran at {speed:.0} MB/s: check that the kernel supports I/O throttling"
    );
    Ok((outcome, librdkafka_ms))
}
