//! Log directory alerts: one of two directories fills up, then becomes unreadable. The broker is
//! killed three times.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION, acknowledged, produce_request};
use barnabas_testkit::prometheus::{CLUSTER_LABEL, Prometheus, ScrapeTarget};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{process, usage};
use barnabas_wire::ErrorCode;

use super::kubelet::{Kubelet, NAMESPACE};

const TOPIC: &str = "orders";
/// Split evenly between the two directories.
const PARTITIONS: i32 = 4;
/// The size of the volume, as `mount` takes it.
const SIZE: &str = "size=64m";
/// Leaves less free space than the broker reserves.
const FILLER_BYTES: usize = 60 << 20;
const MOSTLY_FREE: &str =
    "kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes > 0.5";
/// CPU time to consume before a kill, as a multiple of startup CPU time, which varies widely on a
/// busy machine.
const STARTUP_CPU_FACTOR: f64 = 10.0;
/// How long a broker may take to notice a change.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let volume = Volume::mount(dir.path().join("volume"))?;
    let logs = volume.0.join("logs");
    // The first directory holds the metadata log.
    let dirs = format!("log.dirs={},{}", dir.path().join("data").display(), logs.display());
    let mut broker = Broker::start(binary, dir.path(), &[&dirs])?;
    let target = ScrapeTarget::node(broker.http().to_string(), [NAMESPACE, "alone", "alone-0"]);
    let kubelet = Kubelet::start(&volume.0)?;
    let prometheus = Prometheus::with_chart_alerts(&[target, kubelet.target()])?;

    let mut client = Connection::open(&broker.bootstrap())?;
    client.create_topic(TOPIC, PARTITIONS, &[])?;
    // Prometheus extrapolates even from less than six hours of samples.
    prometheus.until_present(MOSTLY_FREE)?;
    let filler = volume.0.join("filler");
    fs::write(&filler, vec![0_u8; FILLER_BYTES]).context("the filler")?;
    await_storage_errors(&mut client, true)?;
    prometheus.until_raised("KafkaDiskFull")?;
    prometheus.until_raised("KafkaDiskNearlyFull")?;
    prometheus.until_raised("KafkaDiskFillsUp")?;
    fs::remove_file(&filler)?;
    await_storage_errors(&mut client, false)?;
    prometheus.until_resolved("KafkaDiskFull")?;
    prometheus.until_resolved("KafkaDiskNearlyFull")?;
    prometheus.until_resolved("KafkaDiskFillsUp")?;

    let backup = volume.0.join("aside");
    crash(&mut broker, &prometheus, || {
        // A file in its place, as when something else is mounted there.
        fs::rename(&logs, &backup)?;
        Ok(fs::write(&logs, "")?)
    })?;
    prometheus.until_raised("KafkaLogDirOffline")?;
    crash(&mut broker, &prometheus, || {
        fs::remove_file(&logs)?;
        Ok(fs::rename(&backup, &logs)?)
    })?;
    // The alert is also absent while the broker is down.
    prometheus.until_present("kafka_log_logmanager_offlinelogdirectorycount == 0")?;
    prometheus.until_resolved("KafkaLogDirOffline")?;

    crash(&mut broker, &prometheus, || Ok(()))?;
    prometheus.until_raised("KafkaNodeRestarts")
}

/// Waits until some partitions reject records for lack of space, or until none do.
fn await_storage_errors(client: &mut Connection, is_expected: bool) -> Result<()> {
    let what = if is_expected { "some partitions are full" } else { "no partition is full" };
    until(what, DETECTION_TIMEOUT, || {
        let mut full = Vec::new();
        for partition in 0..PARTITIONS {
            let record = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
            let request = produce_request(TOPIC, partition, record);
            let response = client.request(&request, PRODUCE_VERSION)?;
            if acknowledged(&response) == Err(ErrorCode::KAFKA_STORAGE_ERROR) {
                full.push(partition);
            }
        }
        Ok((full.is_empty() == is_expected).then(|| format!("full partitions: {full:?}")))
    })
    .map(|_| ())
}

/// Kills the broker, applies `change` and restarts it. Prometheus detects a restart by a drop in
/// CPU time, so the old process must first use more than the new one will.
fn crash(
    broker: &mut Broker,
    prometheus: &Prometheus,
    change: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let pid = broker.pid().context("the broker is not running")?;
    let cpu_threshold = STARTUP_CPU_FACTOR * usage::cpu_seconds(pid)?;
    let mut client = Connection::open(&broker.bootstrap())?;
    while usage::cpu_seconds(pid)? < cpu_threshold {
        client.brokers()?;
    }
    let used = format!("process_cpu_seconds_total{{{CLUSTER_LABEL}!=\"\"}}");
    prometheus.until_present(&format!("{used} >= {cpu_threshold}"))?;
    broker.kill();
    change()?;
    broker.restart()
}

/// A small tmpfs volume, unmounted on drop.
struct Volume(PathBuf);

impl Volume {
    fn mount(path: PathBuf) -> Result<Self> {
        packages::ensure(&[("mount", "mount")])?;
        fs::create_dir(&path).context(path.display())?;
        let mut mount = Command::new("mount");
        process::output(mount.args(["-t", "tmpfs", "-o", SIZE, "tmpfs"]).arg(&path))?;
        Ok(Self(path))
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // A lazy unmount completes once the volume is unused.
        let _detached = process::output(Command::new("umount").arg("-l").arg(&self.0));
    }
}
