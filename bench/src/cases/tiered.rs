//! Tiered storage on SeaweedFS: replay speed, the cost of uploads, and memory with many readers.

mod backlog;
mod download;

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::seaweedfs::SeaweedFs;
use barnabas_testkit::store_proxy::StoreProxy;
use barnabas_testkit::usage::PeakRss;
use barnabas_testkit::{cache, ensure};

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use super::traffic::{LIVE, Traffic};
use crate::load::PARTITIONS;
use crate::measure::PACED;
use crate::report::{Goal, Metric};

const PREFIX: &str = "bench";
const ADDED_LATENCY: Duration = Duration::from_millis(30);
const READERS: i32 = 100;
const PRODUCED_BYTES_PER_SECOND: f64 = 20e6;

pub(super) fn run(session: &mut Session) -> Result<()> {
    // The temporary directory may be in memory.
    std::fs::create_dir_all(cache::root())?;
    let dir = tempfile::tempdir_in(cache::root())?;
    let store = SeaweedFs::start(dir.path())?;
    let proxy = StoreProxy::start(store.address(), ADDED_LATENCY)?;
    let (near, far) = (store.endpoint(), proxy.endpoint());
    let mut deployments = session.deploy(Resources::ONE_BROKER, |_| Ok(()))?;
    let deployment = deployments.first_mut().context("the broker did not start")?;
    restart(deployment, &store, &near)?;
    backlog::write(deployment, session.scaled(64 << 20, 8 << 20))?;
    let keys = download::segment_keys(&store, PREFIX)?;

    let budget = session.time_share(4);
    for (workload, endpoint) in [("local store", &near), ("30 ms added", &far)] {
        session.take_turns(&mut deployments, workload, 3, budget, |deployment| {
            restart(deployment, &store, endpoint)?;
            replay(deployment, endpoint, &keys)
        });
    }
    session.take_turns(&mut deployments, "100 readers", 3, budget, |deployment| {
        restart(deployment, &store, &near)?;
        let peak = PeakRss::watch(*deployment.pids().first().context("the broker exited")?);
        let speed = backlog::read_scattered(deployment, READERS)?;
        let memory = Metric::cost("peak RSS", "MiB").with_goal(Goal::AtMost(256.0));
        Ok(vec![(Metric::rate("replay", "MB/s"), speed), (memory, peak.mib())])
    });
    let requests_per_second = PRODUCED_BYTES_PER_SECOND / PACED.bytes(1);
    let traffic = Traffic { shape: PACED, requests_per_second, time: session.window(10) };
    let segment_bytes = session.scaled("4194304", "1048576");
    session.take_turns(&mut deployments, "producing 20 MB/s", 5, budget, |deployment| {
        let without = produce_p99_ms(deployment, traffic, segment_bytes, false)?;
        let with = produce_p99_ms(deployment, traffic, segment_bytes, true)?;
        let ratio = Metric::cost("p99 with / without uploads", "×").with_goal(Goal::AtMost(1.1));
        Ok(vec![
            (Metric::context("p99 without uploads", "ms"), without),
            (Metric::cost("p99 with uploads", "ms"), with),
            (ratio, with / without),
        ])
    });
    Ok(())
}

/// Points the broker at `endpoint`. The restart also empties its cache.
fn restart(deployment: &mut Deployment, store: &SeaweedFs, endpoint: &str) -> Result<()> {
    let node = deployment.cluster.node_mut(0)?;
    node.terminate()?;
    node.append_configs(&store.properties(PREFIX, endpoint))?;
    let configs = [
        "barnabas.backup.enable=false",
        "log.retention.check.interval.ms=1000",
        "remote.log.manager.task.interval.ms=1000",
    ];
    node.append_configs(&configs.map(str::to_owned))?;
    node.start()?;
    deployment.await_ready()
}

fn replay(deployment: &Deployment, endpoint: &str, keys: &[String]) -> Result<Samples> {
    let parallel = download::mb_per_second(endpoint, keys, PARTITIONS)?;
    let plain = download::mb_per_second(endpoint, keys, 1)?;
    let replay = backlog::read_all(deployment)?;
    let share = Metric::rate("replay / download", "%").with_goal(Goal::AtLeast(70.0));
    Ok(vec![
        (Metric::context("download", "MB/s"), plain),
        (Metric::context("12 parallel downloads", "MB/s"), parallel),
        (Metric::rate("replay", "MB/s"), replay),
        (share, 100.0 * replay / plain),
    ])
}

/// Produces to a new topic, and deletes it afterwards.
fn produce_p99_ms(
    deployment: &Deployment,
    traffic: Traffic,
    segment_bytes: &str,
    is_tiered: bool,
) -> Result<f64> {
    let enable = is_tiered.to_string();
    let configs = [("segment.bytes", segment_bytes), ("remote.storage.enable", enable.as_str())];
    deployment.cluster.create_topic(LIVE, PARTITIONS, &configs)?;
    let mut admin = Connection::open(&deployment.address()?)?;
    (0..PARTITIONS).try_for_each(|partition| admin.await_end_offset(LIVE, partition).map(drop))?;
    deployment.volume.flush()?;
    let outcome = traffic.run(deployment, &mut [])?;
    if is_tiered {
        until("the load has caused uploads", Duration::from_secs(30), || {
            let tiered = backlog::offsets(&mut admin, LIVE, backlog::LATEST_TIERED)?;
            ensure!(tiered.iter().any(|offset| *offset > 0), "nothing is uploaded");
            Ok(None)
        })?;
    }
    admin.delete_topic(LIVE)?;
    Ok(outcome.p99_ms)
}
