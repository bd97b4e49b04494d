//! Under load, a topic reports its usage, volumes expand, leaders leave a cordoned node, and a
//! broker whose Node is deleted is rebuilt.

use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, batch, now_ms};
use serde_json::json;

use crate::scenario::brokers::{Broker, Brokers, THREE_NODE_POOL, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools, topic_manifest};

const CLUSTER: &str = "healing";
/// A topic whose only replica is on the broker that is lost.
const UNREPLICATED: &str = "scratch";
/// Longer than the operator's grace period for a deleted Node plus its polling interval.
const GRACE_PERIOD: Duration = Duration::from_secs(75);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.patch_spec(CLUSTER, &json!({"selfHealing": {"rebuildLostBrokers": true}}))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let spec = "  partitions: 1\n  replicas: 1\n  deletionPolicy: Delete\n";
    fixture.apply(&topic_manifest(CLUSTER, UNREPLICATED, spec))?;
    fixture.await_ready(&format!("kafkatopic/{UNREPLICATED}"))?;
    let mut load = brokers.java_load()?;
    let victim =
        brokers.by_id(brokers.topic(UNREPLICATED)?.first().context("no partition")?.leader)?;

    expand(fixture, &victim).context("a volume fills")?;
    report_usage(fixture)?;
    load.mark()?;
    cordon(fixture, &victim).context("a node is cordoned")?;
    fixture.log(&format!("cordon and uncordon: {}", load.mark()?));

    fixture.local_cluster.kill_node(&victim.node)?;
    let rebuilt = rebuild(fixture, &victim);
    fixture.local_cluster.start_node(&victim.node)?;
    rebuilt.context("a Node is deleted")?;
    let node = format!("node/{}", victim.node);
    let is_ready = || fixture.kubectl(&["wait", &node, "--for=condition=Ready"]).map(|_| true);
    fixture.kubernetes.until("the node is back", READY_TIMEOUT, is_ready)?;
    load.verify()
}

/// Test volumes report the host's file system, whose usage must not count.
fn expand(fixture: &Fixture<'_>, broker: &Broker) -> Result<()> {
    let mut connection = Connection::open(&format!("{}:9092", broker.address))?;
    let record = vec![7; 512 << 10];
    for _ in 0..128 {
        connection.produce(UNREPLICATED, 0, batch(now_ms(), [record.as_slice()]))?;
    }
    let settings = json!({"maxSize": "1200Mi", "thresholdPercent": 5});
    let path = "/spec/nodePools/0/storage/autoExpand";
    let patch = json!([{"op": "add", "path": path, "value": settings}]).to_string();
    fixture.kubectl(&["patch", "kafkacluster", CLUSTER, "--type", "json", "-p", &patch])?;
    await_message(fixture, "raise storage.autoExpand.maxSize")?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    for other in Brokers::new(fixture, CLUSTER).list()? {
        let claim = fixture.get(&format!("pvc/data-{}", other.pod))?;
        let size = &claim["status"]["capacity"]["storage"];
        let expected = if other.uid == broker.uid { "1200Mi" } else { "1Gi" };
        ensure!(size == expected, "{} has {size} instead of {expected}", other.pod);
    }
    Ok(())
}

fn report_usage(fixture: &Fixture<'_>) -> Result<()> {
    let usage = |topic: &str| {
        fixture.get(&format!("kafkatopic/{topic}")).map(|it| it["status"]["usage"].clone())
    };
    fixture.kubernetes.until("topics report their usage", READY_TIMEOUT, || {
        let (filled, loaded) = (usage(UNREPLICATED)?, usage(TOPIC)?);
        let size = filled["sizeBytes"].as_i64().unwrap_or_default();
        ensure!((53..=64).contains(&(size >> 20)), "64 MiB are reported as {filled}");
        let rate = loaded["recordsInPerSecond"].as_i64().unwrap_or_default();
        ensure!((50..200).contains(&rate), "100 records/s are reported as {loaded}");
        fixture.log(&format!("usage of {TOPIC}: {loaded}"));
        Ok(true)
    })?;
    Ok(())
}

fn cordon(fixture: &Fixture<'_>, broker: &Broker) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    let leads = || Ok(brokers.topic(TOPIC)?.iter().any(|it| it.leader == broker.id));
    fixture.kubernetes.until("the broker leads partitions", READY_TIMEOUT, leads)?;
    fixture.kubectl(&["cordon", &broker.node])?;
    let started_at = Instant::now();
    let moved = brokers.until(TOPIC, "leaders move", READY_TIMEOUT, |it| it.leader != broker.id);
    let took = started_at.elapsed().as_secs_f64();
    fixture.kubectl(&["uncordon", &broker.node])?;
    moved?;
    fixture.log(&format!("leaders left the cordoned node in {took:.1} s"));
    fixture.kubernetes.until("leaders return", READY_TIMEOUT, leads)?;
    ensure!(brokers.by_id(broker.id)?.uid == broker.uid, "the broker was restarted");
    brokers.await_healthy(3)
}

fn rebuild(fixture: &Fixture<'_>, broker: &Broker) -> Result<()> {
    let claim = format!("pvc/data-{}", broker.pod);
    let uid = fixture.uid(&claim)?;
    fixture.kubectl(&["delete", "node", &broker.node])?;
    // Pod garbage collection would do this after a minute. The operator may be among the pods.
    let on_node = format!("--field-selector=spec.nodeName={}", broker.node);
    fixture.kubernetes.kubectl(&["delete", "pods", "-A", &on_node, "--force", "--wait=false"])?;
    await_message(fixture, &format!("{UNREPLICATED}-0 has no other in-sync replica"))?;
    std::thread::sleep(GRACE_PERIOD);
    ensure!(fixture.uid(&claim)? == uid, "the only replica of a partition was deleted");

    let started_at = Instant::now();
    fixture.kubectl(&["delete", "kafkatopic", UNREPLICATED, "--timeout=60s"])?;
    fixture.await_recreated(&claim, &uid, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.await_healthy(3)?;
    fixture.log(&format!("rebuilt and in sync in {:.1} s", started_at.elapsed().as_secs_f64()));
    let quorum = brokers.query(Connection::quorum)?;
    // The leader still lists the lost directory as an observer, behind the one that now votes.
    let voter = quorum.voters.iter().find(|it| it.0 == broker.id).context("it does not vote")?;
    let is_replaced = quorum.observers.iter().all(|it| it.0 == voter.0 && it.1 < voter.1);
    ensure!(quorum.voters.len() == 3 && is_replaced, "the quorum is {quorum:?}");
    Ok(())
}

fn await_message(fixture: &Fixture<'_>, text: &str) -> Result<()> {
    fixture.kubernetes.until(text, READY_TIMEOUT, || {
        let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
        let conditions = cluster["status"]["conditions"].to_string();
        ensure!(conditions.contains(text), "{conditions}");
        Ok(true)
    })?;
    Ok(())
}
