//! The README's cluster, whose segments are as large as its volumes, stays writable under a load
//! that its retention fits.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_checks::manual::blocks;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::loop_volume::LoopVolume;
use barnabas_testkit::{ensure, repository};
use serde_json::json;

use crate::scenario::application::Application;
use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::user::User;

const VOLUME_BYTES: u64 = 1 << 30;
/// The size of the records of `workloads.py`.
const RECORD_BYTES: u64 = 1_000;
const RECORDS_PER_SECOND: u64 = 4_000;
const RECORDS: u64 = (3 * VOLUME_BYTES).div_ceil(RECORD_BYTES);
const LOAD_TIMEOUT: Duration = Duration::from_secs(2 * RECORDS / RECORDS_PER_SECOND);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    with_volumes(fixture, VOLUME_BYTES, |volumes| write(fixture, volumes))
}

/// Runs `work` with volumes of `bytes` for three brokers of `events`, and then deletes the cluster.
pub(super) fn with_volumes(
    fixture: &Fixture<'_>,
    bytes: u64,
    work: impl FnOnce(&[LoopVolume]) -> Result<()>,
) -> Result<()> {
    let root = tempfile::tempdir_in(fixture.local_cluster.private_dir("loop-volumes")?)?;
    let volumes = (0..3).map(|broker| provide_volume(fixture, root.path(), broker, bytes));
    let volumes = volumes.collect::<Result<Vec<_>>>()?;
    let outcome = work(&volumes);
    fixture.kubectl(&["delete", "kafkatopics,kafkausers", "--all", "--timeout=120s"])?;
    fixture.kubectl(&["delete", "kafkaclusters,pvc", "--all", "--timeout=120s"])?;
    fixture.kubectl(&["delete", "pv", "-l", &format!("scenario={}", fixture.namespace)])?;
    outcome
}

/// Reserves a file system for a broker's PVC, because the StorageClass does not enforce sizes.
fn provide_volume(
    fixture: &Fixture<'_>,
    root: &Path,
    broker: u8,
    bytes: u64,
) -> Result<LoopVolume> {
    let (namespace, claim) = (&fixture.namespace, format!("data-events-brokers-{broker}"));
    fs::create_dir(root.join(&claim))?;
    let volume = LoopVolume::mount(&root.join(&claim), bytes)?;
    fs::set_permissions(volume.path(), Permissions::from_mode(0o777))?;
    let manifest = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": format!("{namespace}-{broker}"), "labels": {"scenario": namespace}},
        "spec": {
            "capacity": {"storage": bytes.to_string()},
            "accessModes": ["ReadWriteOnce"],
            "storageClassName": "standard",
            "claimRef": {"namespace": namespace, "name": claim},
            "hostPath": {"path": volume.path()},
        },
    });
    fixture.apply(&manifest.to_string())?;
    Ok(volume)
}

fn write(fixture: &Fixture<'_>, volumes: &[LoopVolume]) -> Result<()> {
    let readme = blocks(&fs::read_to_string(repository().join("README.md"))?);
    let manifests = readme.iter().find(|block| block.text.contains("kind: KafkaCluster"));
    fixture.apply(&manifests.context("the README has no KafkaCluster")?.text)?;
    let retention = json!({"spec": {"config": {"retention.ms": 60_000}}}).to_string();
    fixture.kubectl(&["patch", "kafkatopic/orders", "--type=merge", "-p", &retention])?;
    fixture.await_reconciled("events", READY_TIMEOUT)?;
    fixture.await_topic_reconciled("orders", READY_TIMEOUT)?;
    let user = User::load(fixture, "orders-app")?;
    user.send("orders", "first\n")?;

    // Retries would hide a volume that is full for a while.
    let arguments = format!("orders ship 1 {RECORDS_PER_SECOND} {RECORDS}");
    let mut producer = Application::workload(fixture, &user, "retries=0", &arguments)?;
    let (started_at, mut peaks) = (Instant::now(), vec![0; volumes.len()]);
    while producer.is_running().context(format!("at peaks of {peaks:?} % of the volumes"))? {
        ensure!(started_at.elapsed() < LOAD_TIMEOUT, "the load takes more than {LOAD_TIMEOUT:?}");
        for (volume, peak) in volumes.iter().zip(&mut peaks) {
            let space = rustix::fs::statvfs(volume.path())?;
            let used = space.f_blocks - space.f_bfree;
            *peak = (100 * used / (used + space.f_bavail)).max(*peak);
        }
        thread::sleep(Duration::from_secs(1));
    }
    let (megabytes, seconds) = (RECORDS * RECORD_BYTES / 1_000_000, started_at.elapsed().as_secs());
    fixture.log(&format!("{megabytes} MB in {seconds} s; the volumes peaked at {peaks:?} %"));
    ensure!(peaks.iter().all(|peak| *peak >= 10), "a broker did not use its bounded volume");
    Ok(())
}
