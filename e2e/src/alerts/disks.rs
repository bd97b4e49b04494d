//! A broker with two log directories: the volume of one gets full, then that directory cannot be
//! read. The broker is killed before and after that, and then once more.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION, acknowledged, produce_request};
use barnabas_testkit::prometheus::{CLUSTER_LABEL, Prometheus, Target};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{process, usage};
use barnabas_wire::ErrorCode;

use super::kubelet::{Kubelet, NAMESPACE};

const TOPIC: &str = "orders";
/// Half of them are in each directory.
const PARTITIONS: i32 = 4;
/// The size of the volume, as `mount` takes it.
const SIZE: &str = "size=64m";
/// Leaves less of it than a broker keeps for itself.
const FILLER_BYTES: usize = 60 << 20;
const MOSTLY_FREE: &str =
    "kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes > 0.5";
/// How many times the processor time of a start a process uses before it is killed: on a busy
/// machine, one start takes several times as much as another.
const OF_A_START: f64 = 10.0;
/// How long a broker may take to notice a change.
const NOTICED_MAX: Duration = Duration::from_secs(30);

pub(super) fn run(binary: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let volume = Volume::mount(folder.path().join("volume"))?;
    let logs = volume.0.join("logs");
    // The metadata is in the first one.
    let dirs = format!("log.dirs={},{}", folder.path().join("data").display(), logs.display());
    let mut broker = Broker::start(binary, folder.path(), &[&dirs])?;
    let target = Target::node(broker.http().to_string(), [NAMESPACE, "alone", "alone-0"]);
    let kubelet = Kubelet::start(&volume.0)?;
    let prometheus = Prometheus::of_alerts(&[target, kubelet.target()])?;

    let mut client = Connection::open(&broker.bootstrap())?;
    client.create_topic(TOPIC, PARTITIONS, &[])?;
    // Prometheus predicts from what it has seen, also if that is less than six hours.
    prometheus.until_shown(MOSTLY_FREE)?;
    let filler = volume.0.join("filler");
    fs::write(&filler, vec![0_u8; FILLER_BYTES]).context("the filler")?;
    refuses_records(&mut client, true)?;
    prometheus.until_raised("KafkaDiskFull")?;
    prometheus.until_raised("KafkaDiskFillsUp")?;
    fs::remove_file(&filler)?;
    refuses_records(&mut client, false)?;
    prometheus.until_ended("KafkaDiskFull")?;
    prometheus.until_ended("KafkaDiskFillsUp")?;

    let aside = volume.0.join("aside");
    crash(&mut broker, &prometheus, || {
        // A file in its place, as when something else is mounted there.
        fs::rename(&logs, &aside)?;
        Ok(fs::write(&logs, "")?)
    })?;
    prometheus.until_raised("KafkaLogDirOffline")?;
    crash(&mut broker, &prometheus, || {
        fs::remove_file(&logs)?;
        Ok(fs::rename(&aside, &logs)?)
    })?;
    // While the broker is away, there is no alert either.
    prometheus.until_shown("kafka_log_logmanager_offlinelogdirectorycount == 0")?;
    prometheus.until_ended("KafkaLogDirOffline")?;

    crash(&mut broker, &prometheus, || Ok(()))?;
    prometheus.until_raised("KafkaNodeRestarts")
}

/// Waits until some partitions refuse records for want of space, or none.
fn refuses_records(client: &mut Connection, is_expected: bool) -> Result<()> {
    let what = if is_expected { "some partitions are full" } else { "no partition is full" };
    until(what, NOTICED_MAX, || {
        let mut full = Vec::new();
        for partition in 0..PARTITIONS {
            let record = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
            let request = produce_request(TOPIC, partition, record);
            let answer = client.request(&request, PRODUCE_VERSION)?;
            if acknowledged(&answer) == Err(ErrorCode::KAFKA_STORAGE_ERROR) {
                full.push(partition);
            }
        }
        Ok((full.is_empty() == is_expected).then(|| format!("full are {full:?}")))
    })
    .map(|_| ())
}

/// Kills the broker, changes something, and starts it again. Prometheus notices that only if the
/// processor time falls: before its end, the old process has to use more than a new one does.
fn crash(
    broker: &mut Broker,
    prometheus: &Prometheus,
    change: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let pid = broker.pid().context("the broker does not run")?;
    let enough = OF_A_START * usage::cpu_seconds(pid)?;
    let mut client = Connection::open(&broker.bootstrap())?;
    while usage::cpu_seconds(pid)? < enough {
        client.brokers()?;
    }
    let used = format!("process_cpu_seconds_total{{{CLUSTER_LABEL}!=\"\"}}");
    prometheus.until_shown(&format!("{used} >= {enough}"))?;
    broker.kill();
    change()?;
    broker.restart()
}

/// A small volume in memory, until this is dropped.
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
        // It goes when nobody uses it any more.
        let _detached = process::output(Command::new("umount").arg("-l").arg(&self.0));
    }
}
