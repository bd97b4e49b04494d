//! Produce latency without uploads, with tiering, and with tiering and backups.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::seaweedfs::SeaweedFs;
use barnabas_testkit::usage;

use super::{backlog, restart};
use crate::cases::deployment::Deployment;
use crate::cases::session::Session;
use crate::cases::traffic::{LIVE, Traffic};
use crate::load::PARTITIONS;
use crate::measure::PACED;
use crate::measurements::GB;
use crate::report::Metric;

const BYTES_PER_SECOND: f64 = 20e6;
const BUDGET: Duration = Duration::from_secs(170);
const WARM_UP: Duration = Duration::from_secs(1);
/// The time for uploads to show after a window.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Uploads {
    Off,
    Tiering,
    TieringAndBackups,
}

/// The measurements of one window.
#[derive(Clone, Copy, Default)]
struct Window {
    p99_ms: f64,
    broker_cpu_seconds_per_gb: f64,
    store_cpu_seconds_per_gb: f64,
}

pub(super) fn run(session: &mut Session, deployments: &mut [Deployment], store: &SeaweedFs) {
    let requests_per_second = BYTES_PER_SECOND / PACED.bytes(1);
    let traffic = Traffic { shape: PACED, requests_per_second, time: session.window(8) };
    let segment_bytes = session.scaled("4194304", "1048576");
    let mut order = [Uploads::Off, Uploads::Tiering, Uploads::TieringAndBackups];
    session.take_turns(deployments, "producing 20 MB/s", 5, BUDGET, |deployment| {
        let mut windows = [Window::default(); 3];
        for uploads in order {
            restart(deployment, store, &store.endpoint(), uploads == Uploads::TieringAndBackups)?;
            windows[uploads as usize] =
                produce(deployment, store, traffic, segment_bytes, uploads)?;
        }
        order.rotate_left(1);
        let [off, tiering, backups] = windows;
        let cpu = |name: &str| Metric::context(name, "s/GB");
        let mut samples = vec![
            (Metric::context("p99 without uploads", "ms"), off.p99_ms),
            (cpu("broker CPU without uploads"), off.broker_cpu_seconds_per_gb),
        ];
        for (name, window) in [("tiering", tiering), ("tiering and backups", backups)] {
            let ratio = Metric::cost(&format!("p99 with {name} / without uploads"), "×");
            samples.extend([
                (Metric::cost(&format!("p99 with {name}"), "ms"), window.p99_ms),
                (ratio, window.p99_ms / off.p99_ms),
                (cpu(&format!("broker CPU with {name}")), window.broker_cpu_seconds_per_gb),
                (cpu(&format!("store CPU with {name}")), window.store_cpu_seconds_per_gb),
            ]);
        }
        Ok(samples)
    });
}

/// Produces to a new topic, and deletes it afterwards.
fn produce(
    deployment: &Deployment,
    store: &SeaweedFs,
    traffic: Traffic,
    segment_bytes: &str,
    uploads: Uploads,
) -> Result<Window> {
    let enable = (uploads != Uploads::Off).to_string();
    let configs = [("segment.bytes", segment_bytes), ("remote.storage.enable", enable.as_str())];
    deployment.cluster.create_topic(LIVE, PARTITIONS, &configs)?;
    let mut admin = Connection::open(&deployment.address()?)?;
    (0..PARTITIONS).try_for_each(|partition| admin.await_end_offset(LIVE, partition).map(drop))?;
    // Keeps the writeback of the previous window out of this one.
    rustix::fs::sync();
    let started_ms = kafka::now_ms();
    Traffic { time: WARM_UP, ..traffic }.run(deployment, &mut [])?;
    let store_cpu_before = usage::cpu_seconds(store.pid())?;
    let outcome = traffic.run(deployment, &mut [])?;
    let store_cpu = usage::cpu_seconds(store.pid())? - store_cpu_before;
    if uploads != Uploads::Off {
        until("the load has caused uploads", UPLOAD_TIMEOUT, || {
            let tiered = backlog::offsets(&mut admin, LIVE, backlog::LATEST_TIERED)?;
            ensure!(tiered.iter().any(|offset| *offset > 0), "nothing is uploaded");
            Ok(None)
        })?;
    }
    if uploads == Uploads::TieringAndBackups {
        await_backup(deployment, started_ms)?;
    }
    admin.delete_topic(LIVE)?;
    Ok(Window {
        p99_ms: outcome.p99_ms,
        broker_cpu_seconds_per_gb: outcome.cpu_seconds_per_gb,
        store_cpu_seconds_per_gb: store_cpu * GB / (BYTES_PER_SECOND * traffic.time.as_secs_f64()),
    })
}

/// Waits for a complete backup that started at `since_ms` or later.
fn await_backup(deployment: &Deployment, since_ms: i64) -> Result<Duration> {
    until("the load is backed up", UPLOAD_TIMEOUT, || {
        let status = deployment.cluster.node(0)?.status("/backup")?;
        let is_new = status["lastComplete"]["startedMs"].as_i64() >= Some(since_ms);
        Ok((!is_new).then(|| status.to_string()))
    })
}
