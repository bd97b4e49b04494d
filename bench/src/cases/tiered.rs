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

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use crate::report::{Goal, Metric};

const PREFIX: &str = "bench";
const ADDED_LATENCY: Duration = Duration::from_millis(30);
/// The broker's limit of concurrent downloads for one principal.
const CONNECTIONS: i32 = 12;
const READERS: i32 = 100;
/// The time for each of the three workloads that read.
const READ_BUDGET: Duration = Duration::from_secs(45);

pub(super) fn run(session: &mut Session) -> Result<()> {
    // The temporary directory may be in memory.
    std::fs::create_dir_all(cache::root())?;
    let dir = tempfile::tempdir_in(cache::root())?;
    let store = SeaweedFs::start(dir.path())?;
    let proxy = StoreProxy::start(store.address(), ADDED_LATENCY)?;
    let (near, far) = (store.endpoint(), proxy.endpoint());
    let mut deployments = session.deploy(Resources::ONE_BROKER, |_| Ok(()))?;
    let deployment = deployments.first_mut().context("the broker did not start")?;
    restart(deployment, &store, &near, false)?;
    backlog::write(deployment, session.scaled(64 << 20, 8 << 20))?;
    let keys = download::segment_keys(&store, PREFIX)?;

    for (workload, endpoint) in [("local store", &near), ("30 ms added", &far)] {
        session.take_turns(&mut deployments, workload, 3, READ_BUDGET, |deployment| {
            restart(deployment, &store, endpoint, false)?;
            replay(deployment, &store, endpoint, &keys)
        });
    }
    session.take_turns(&mut deployments, "100 readers", 3, READ_BUDGET, |deployment| {
        restart(deployment, &store, &near, false)?;
        let peak = PeakRss::watch(broker_pid(deployment)?);
        let speed = backlog::read_scattered(deployment, READERS)?.mb_per_second();
        let memory = Metric::cost("peak RSS", "MiB").with_goal(Goal::AtMost(256.0));
        Ok(vec![(Metric::rate("replay", "MB/s"), speed), (memory, peak.mib())])
    });
    uploads::run(session, &mut deployments, &store);
    Ok(())
}

/// Points the broker at `endpoint`. The restart also empties its cache.
fn restart(
    deployment: &mut Deployment,
    store: &SeaweedFs,
    endpoint: &str,
    has_backups: bool,
) -> Result<()> {
    let node = deployment.cluster.node_mut(0)?;
    node.terminate()?;
    node.append_configs(&store.properties(PREFIX, endpoint))?;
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
    // Also fills the store's page cache for both sides of the comparison.
    let single = download::mb_per_second(endpoint, keys, 1)?;
    let parallel = download::mb_per_second(endpoint, keys, CONNECTIONS)?;
    let pids = [broker_pid(deployment)?, store.pid(), std::process::id()];
    let before = pids.map(usage::cpu_seconds);
    let replay = backlog::read_all(deployment)?;
    let after = pids.map(usage::cpu_seconds);
    let share = Metric::rate(&format!("replay / download with {CONNECTIONS} connections"), "%");
    let mut samples = vec![
        (Metric::context("download with 1 connection", "MB/s"), single),
        (Metric::context(&format!("download with {CONNECTIONS} connections"), "MB/s"), parallel),
        (Metric::rate("replay", "MB/s"), replay.mb_per_second()),
        (share.with_goal(Goal::AtLeast(70.0)), 100.0 * replay.mb_per_second() / parallel),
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
