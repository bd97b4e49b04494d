//! Tiered storage on SeaweedFS: replay speed, the cost of uploads, and memory with many readers.

mod backlog;
mod download;
mod uploads;

use std::time::Duration;

use barnabas_testkit::cache;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::SeaweedFs;
use barnabas_testkit::store_proxy::StoreProxy;
use barnabas_testkit::usage::{self, PeakRss};
use tempfile::TempDir;

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use crate::report::Metric;

const ADDED_LATENCY: Duration = Duration::from_millis(30);
/// The broker's limit of concurrent downloads for one principal.
const CONNECTIONS: i32 = 12;
const READERS: i32 = 100;
/// The time for each of the three workloads that read.
const READ_BUDGET: Duration = Duration::from_secs(90);

pub(super) fn run(session: &mut Session) -> Result<()> {
    let dir = store_dir()?;
    let store = SeaweedFs::start(dir.path())?;
    let proxy = StoreProxy::start(store.address(), ADDED_LATENCY)?;
    let (near, far) = (store.endpoint(), proxy.endpoint());
    let mut deployments = session.deploy(Resources::ONE_BROKER, |_| Ok(()))?;
    let segment_bytes = session.scaled(if session.is_brief { 16 << 20 } else { 64 << 20 }, 8 << 20);
    deployments.retain_mut(|deployment| {
        let written = session.attempt(deployment.side, "write the backlog", |_| {
            restart(deployment, &store, &near, false)?;
            backlog::write(deployment, segment_bytes)?;
            // Fills the store's page cache for both sides of the comparison.
            let keys = download::segment_keys(&store, &prefix(deployment))?;
            download::mb_per_second(&near, &keys, CONNECTIONS)
        });
        written.is_some()
    });
    rustix::fs::sync();
    for (workload, endpoint) in [("local store", &near), ("30 ms added", &far)] {
        session.take_turns(&mut deployments, workload, 3, READ_BUDGET, |deployment| {
            restart(deployment, &store, endpoint, false)?;
            let keys = download::segment_keys(&store, &prefix(deployment))?;
            replay(deployment, &store, endpoint, &keys)
        });
    }
    session.take_turns(&mut deployments, "100 readers", 3, READ_BUDGET, |deployment| {
        restart(deployment, &store, &near, false)?;
        let peak = PeakRss::watch(broker_pid(deployment)?);
        let speed = backlog::read_scattered(deployment, READERS)?.mb_per_second();
        let memory = Metric::cost("peak RSS", "MiB");
        Ok(vec![(Metric::rate("replay", "MB/s"), speed), (memory, peak.mib())])
    });
    Ok(())
}

pub(super) fn run_uploads(session: &mut Session) -> Result<()> {
    let dir = store_dir()?;
    let store = SeaweedFs::start(dir.path())?;
    let mut deployments = session.deploy(Resources::ONE_BROKER, |_| Ok(()))?;
    uploads::run(session, &mut deployments, &store);
    Ok(())
}

/// Avoids the temporary directory, which may be in memory.
fn store_dir() -> Result<TempDir> {
    std::fs::create_dir_all(cache::root())?;
    Ok(tempfile::tempdir_in(cache::root())?)
}

fn prefix(deployment: &Deployment) -> String {
    format!("bench{}", deployment.side as usize)
}

/// Points the broker at `endpoint`. The restart also empties its cache.
fn restart(
    deployment: &mut Deployment,
    store: &SeaweedFs,
    endpoint: &str,
    has_backups: bool,
) -> Result<()> {
    let prefix = prefix(deployment);
    let node = deployment.cluster.node_mut(0)?;
    node.terminate()?;
    node.append_configs(&store.properties(&prefix, endpoint))?;
    let configs = [
        &format!("barnabas.backup.enable={has_backups}"),
        "barnabas.backup.interval.ms=2000",
        "log.retention.check.interval.ms=1000",
        "remote.log.manager.task.interval.ms=1000",
    ];
    node.append_configs(&configs.map(str::to_owned))?;
    node.start()?;
    deployment.await_ready()
}

fn replay(
    deployment: &Deployment,
    store: &SeaweedFs,
    endpoint: &str,
    keys: &[String],
) -> Result<Samples> {
    let parallel = download::mb_per_second(endpoint, keys, CONNECTIONS)?;
    let pids = [broker_pid(deployment)?, store.pid(), std::process::id()];
    let before = pids.map(usage::cpu_seconds);
    let replay = backlog::read_all(deployment)?;
    let after = pids.map(usage::cpu_seconds);
    let share = Metric::rate(&format!("replay / download with {CONNECTIONS} connections"), "%");
    let mut samples = vec![
        (Metric::context(&format!("download with {CONNECTIONS} connections"), "MB/s"), parallel),
        (Metric::rate("replay", "MB/s"), replay.mb_per_second()),
        (share, 100.0 * replay.mb_per_second() / parallel),
    ];
    let processes = ["broker", "store", "consumer and proxy"];
    for ((process, before), after) in processes.into_iter().zip(before).zip(after) {
        let metric = Metric::context(&format!("replay CPU of the {process}"), "s/GB");
        samples.push((metric, (after? - before?) / replay.gigabytes));
    }
    Ok(samples)
}

fn broker_pid(deployment: &Deployment) -> Result<u32> {
    deployment.pids().first().copied().context("the broker exited")
}
