//! Tiered topics on Kubernetes: enabling the bucket, a store that hangs, and a lost volume.

use std::fs;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::seaweedfs::SECRET_KEY;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};
use serde_json::json;

use super::brokers::{Broker, Brokers, ClientTimeout};
use super::context::{Fixture, READY_TIMEOUT, cluster_with_pools, topic_manifest};
use super::store::{Store, apply_credentials};

const CLUSTER: &str = "tiered";
const POOL: &str = "  - {name: brokers, replicas: 3, storage: {size: 4Gi}}\n";
const CONFIG: &str = "  config:
    remote.log.manager.task.interval.ms: 2000
    log.retention.check.interval.ms: 2000
";
/// A tiered topic with one partition.
const HISTORY: &str = "history";
const MB: u64 = 1_000_000;
const SLOW_TIMEOUT: Duration = Duration::from_secs(600);
/// The time within which the status must report stalled uploads.
const WARNING_TIMEOUT: Duration = Duration::from_secs(120);

/// A broker that lost its volume copies less than a tenth of a 2 GB topic.
pub(super) fn volume_loss(fixture: &Fixture<'_>) -> Result<()> {
    const TOPIC_MB: u64 = 2000;
    let store = Store::start(fixture)?;
    let (cluster, bucket) = (cluster_with_pools(CLUSTER, POOL), store.spec(CLUSTER, &json!({})));
    fixture.apply(&format!("{cluster}{CONFIG}  tieredStorage: {bucket}\n"))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    create_history(fixture, 32 * MB, 100 * MB)?;
    produce(brokers, TOPIC_MB)?;
    await_local_size(fixture, &brokers.list()?, 150 * MB)?;

    let (lost, started_at) = (leader(brokers)?, Instant::now());
    brokers.replace_volume(&lost.pod)?;
    fixture.await_ready(&format!("pod/{}", lost.pod))?;
    brokers.until(HISTORY, "is in sync", READY_TIMEOUT, |it| it.in_sync.len() == 3)?;
    let received_mb = received_bytes(fixture, &brokers.by_id(lost.id)?)? / MB;
    let took = started_at.elapsed().as_secs_f64();
    fixture.log(&format!("in sync after {took:.1} s and {received_mb} of {TOPIC_MB} MB"));
    ensure!(received_mb < TOPIC_MB / 10, "the new broker received {received_mb} MB");

    // The new replica must be able to serve what it did not copy.
    fixture.kubectl(&["delete", "kafkatopic", HISTORY, "--timeout=60s"])?;
    brokers.reassign(HISTORY, &[(0, vec![lost.id])])?;
    brokers.until(HISTORY, "has moved", READY_TIMEOUT, |it| it.leader == lost.id)?;
    verify_history(fixture, TOPIC_MB)
}

/// Adds a bucket to a running cluster in a namespace that denies egress. The store then hangs.
pub(super) fn bucket_outage(fixture: &Fixture<'_>) -> Result<()> {
    let store = Store::start(fixture)?;
    let deny_egress = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"},
        "spec": {"podSelector": {}, "policyTypes": ["Egress"]},
    });
    fixture.apply(&deny_egress.to_string())?;
    fixture.local_cluster.with_network_policies(|| {
        fixture.apply(&format!("{}{CONFIG}", cluster_with_pools(CLUSTER, POOL)))?;
        fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        enable_bucket(fixture, &store)?;
        survive_hang(fixture, &store)
    })
}

/// Wrong credentials restart no broker, and correcting the Secret is enough to continue.
fn enable_bucket(fixture: &Fixture<'_>, store: &Store) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    let before = brokers.list()?;
    apply_credentials(fixture, "wrong")?;
    fixture.patch_spec(CLUSTER, &json!({"tieredStorage": store.spec(CLUSTER, &json!({}))}))?;
    fixture.log(&fixture.until_condition(
        CLUSTER,
        "Stalled",
        "BucketCheckFailed",
        READY_TIMEOUT,
    )?);
    ensure!(brokers.list()? == before, "a broker restarted with wrong credentials");
    apply_credentials(fixture, SECRET_KEY)?;
    fixture.await_reconciled(CLUSTER, SLOW_TIMEOUT)?;
    let objects = fixture.kubectl(&["get", "pods,networkpolicies", "-o", "name"])?;
    ensure!(!objects.contains("bucket-check"), "the check left objects behind: {objects}");
    let removal = fixture.patch_spec(CLUSTER, &json!({"tieredStorage": null}));
    ensure!(removal.is_err(), "a bucket in use was removed from the spec");
    Ok(())
}

fn survive_hang(fixture: &Fixture<'_>, store: &Store) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("  config: {remote.storage.enable: 'true', segment.ms: 20000}\n")?;
    create_history(fixture, 2 * MB, MB)?;
    produce(brokers, 10)?;
    let pods = brokers.list()?;
    await_local_size(fixture, &pods, 5 * MB)?;
    let pids = || pods.iter().map(|broker| pid(fixture, broker)).collect::<Result<Vec<_>>>();
    let (before, mut load) = (pids()?, brokers.load(ClientTimeout::Default)?);
    load.mark()?;

    store.proxy.hang();
    let started_at = Instant::now();
    produce(brokers, 20)?;
    let limit = WARNING_TIMEOUT.saturating_sub(started_at.elapsed());
    let object = format!("kafkacluster/{CLUSTER}");
    fixture.kubernetes.until("the warning names the partition", limit, || {
        let cluster = fixture.get(&object)?;
        let warning = condition(&cluster, "Warning")?;
        ensure!(warning["message"].to_string().contains("history-0"), "{warning}");
        Ok(warning["reason"] == "UploadsStalled"
            && condition(&cluster, "Ready")?["status"] == "True")
    })?;
    let (took, wait) = (started_at.elapsed().as_secs(), load.mark()?.as_secs_f64());
    fixture.log(&format!("warning after {took} s; longest wait of a send {wait:.2} s"));
    ensure!(wait < 5.0, "a producer waited {wait:.1} s");
    ensure!(local_bytes(fixture, &pods[0])? >= 20 * MB, "records were deleted before their upload");

    store.proxy.resume();
    await_local_size(fixture, &pods, 5 * MB)?;
    let is_cleared = || Ok(condition(&fixture.get(&object)?, "Warning").is_err());
    fixture.kubernetes.until("the warning is gone", READY_TIMEOUT, is_cleared)?;
    ensure!(pids()? == before, "a broker restarted");
    brokers.verify(load)?;
    verify_history(fixture, 30)
}

fn create_history(fixture: &Fixture<'_>, segment_bytes: u64, local_bytes: u64) -> Result<()> {
    let config = json!({
        "remote.storage.enable": "true", "segment.bytes": segment_bytes,
        "local.retention.bytes": local_bytes, "file.delete.delay.ms": 0,
    });
    let spec = format!("  partitions: 1\n  replicas: 3\n  config: {config}\n");
    fixture.apply(&topic_manifest(CLUSTER, HISTORY, &spec))?;
    fixture.await_ready(&format!("kafkatopic/{HISTORY}"))
}

fn leader(brokers: Brokers<'_>) -> Result<Broker> {
    brokers.by_id(brokers.topic(HISTORY)?.first().context("no partition")?.leader)
}

/// Appends `count` records of 1 MB.
fn produce(brokers: Brokers<'_>, count: u64) -> Result<()> {
    let mut connection = Connection::open(&format!("{}:9092", leader(brokers)?.address))?;
    let value: Vec<u8> = (0..MB).map(|position| position.to_le_bytes()[0]).collect();
    let batch = kafka::batch(kafka::now_ms(), [value.as_slice()]);
    (0..count).try_for_each(|_| connection.produce(HISTORY, 0, batch.clone()).map(drop))
}

/// Reads the whole topic, and checks offsets, sizes and CRCs.
fn verify_history(fixture: &Fixture<'_>, count: u64) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let bootstrap = format!("{CLUSTER}-bootstrap.{}:9092", fixture.namespace);
    let mut kcat = fixture.local_cluster.command_in_namespace("timeout");
    kcat.args([&SLOW_TIMEOUT.as_secs().to_string(), "kcat", "-b", &bootstrap, "-t", HISTORY]);
    let read = process::output(kcat.args(["-Cqe", "-X", "check.crcs=true", "-f", "%o %S\n"]))?;
    let is_complete = (0..count).map(|offset| format!("{offset} {MB}")).eq(read.lines());
    ensure!(
        is_complete,
        "read {} records, which differ from the {count} sent",
        read.lines().count()
    );
    Ok(())
}

fn await_local_size(fixture: &Fixture<'_>, brokers: &[Broker], bytes_max: u64) -> Result<()> {
    let is_small = || {
        for broker in brokers {
            let bytes = local_bytes(fixture, broker)?;
            ensure!(bytes <= bytes_max, "broker {} has {bytes} bytes", broker.id);
        }
        Ok(true)
    };
    fixture.kubernetes.until("local segments are deleted", SLOW_TIMEOUT, is_small).map(drop)
}

/// The size of the segments of [`HISTORY`] on a broker's volume.
fn local_bytes(fixture: &Fixture<'_>, broker: &Broker) -> Result<u64> {
    let dir = format!("/proc/{}/root/var/lib/barnabas/data/{HISTORY}-0", pid(fixture, broker)?);
    let mut bytes = 0;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|extension| extension == "log") {
            bytes += entry.metadata()?.len();
        }
    }
    Ok(bytes)
}

/// All bytes that a pod has received, from other brokers and from the store.
fn received_bytes(fixture: &Fixture<'_>, broker: &Broker) -> Result<u64> {
    let table = fs::read_to_string(format!("/proc/{}/net/dev", pid(fixture, broker)?))?;
    let counters = table.lines().find_map(|line| line.trim().strip_prefix("eth0:"));
    counters.and_then(|it| it.split_whitespace().next()?.parse().ok()).context("no eth0")
}

fn pid(fixture: &Fixture<'_>, broker: &Broker) -> Result<u32> {
    let uids = [broker.uid.clone()];
    fixture.local_cluster.processes_in_pods("barnabas-broker", &uids)?.pop().context("no process")
}
