//! Replaces the only pool by one with another StorageClass, drains every Kubernetes node, and
//! rolls and scales the new pool, all under load.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::test_cluster::storage;
use barnabas_testkit::{ensure, process};
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::scenario::brokers::Brokers;
use crate::scenario::client_stalls::compare_producers;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};
use crate::scenario::watch::{PodHistory, Watch};

const CLUSTER: &str = "moving";
const CLASS: &str = "fast";
const OLD_POOL: &str = "  - {name: old, replicas: 3, storage: {size: 1Gi, deleteClaim: true}}\n";
const CHANGE_TIMEOUT: Duration = Duration::from_secs(360);

type Step = fn(&Fixture<'_>, Brokers<'_>) -> Result<()>;

const STEPS: [(&str, Step); 5] = [
    ("replaced the pool", replace_pool),
    ("drained every Kubernetes node", |it, brokers| {
        compare_producers(it, CLUSTER, "drains", || drain_nodes(it, brokers))
    }),
    ("rolled the brokers", |it, _| compare_producers(it, CLUSTER, "a rollout", || roll(it))),
    ("replaced a voter's volume", replace_volume),
    ("scaled to 5, 4 and 5 nodes", scale_onto_retained_claim),
];

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let mut class = storage::class();
    class["metadata"] = json!({"name": CLASS});
    fixture.apply(&class.to_string())?;
    fixture.apply(&cluster_with_pools(CLUSTER, OLD_POOL))?;
    fixture.await_reconciled(CLUSTER, CHANGE_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let mut load = brokers.java_load()?;
    for (what, step) in STEPS {
        step(fixture, brokers)?;
        fixture.log(&format!("{what}: {}", load.mark()?));
    }
    load.verify()
}

fn replace_pool(fixture: &Fixture<'_>, brokers: Brokers<'_>) -> Result<()> {
    let pods: Watch<Pod> = Watch::start(&fixture.kubernetes, &fixture.namespace, &brokers.label())?;
    fixture.apply(&manifest(3))?;
    await_voters(fixture, &[100, 101, 102])?;
    let ended = PodHistory::from_events(&pods.finish()?).replaced;
    let only_old = ended.len() == 3 && ended.iter().all(|(_, pod)| pod.starts_with("moving-old-"));
    ensure!(only_old, "only the old pods may end, once each: {ended:?}");
    fixture.kubernetes.until("the objects of the old pool are gone", READY_TIMEOUT, || {
        let left = fixture.kubectl(&["get", "statefulsets,configmaps,pvc", "-o", "name"])?;
        ensure!(!left.contains("moving-old"), "{left}");
        Ok(true)
    })?;
    let path = "jsonpath={.items[*].spec.storageClassName}";
    let classes = fixture.kubectl(&["get", "pvc", "-o", path])?;
    ensure!(classes.split_whitespace().eq([CLASS; 3]), "the PVCs have the classes {classes}");
    Ok(())
}

fn roll(fixture: &Fixture<'_>) -> Result<()> {
    fixture.patch_spec(CLUSTER, &json!({"config": {"num.partitions": 2}}))?;
    fixture.await_reconciled(CLUSTER, CHANGE_TIMEOUT).map(drop)
}

/// Only the PodDisruptionBudget paces the drains. Volumes are local, so an evicted broker returns
/// when its node is uncordoned.
fn drain_nodes(fixture: &Fixture<'_>, brokers: Brokers<'_>) -> Result<()> {
    for node in fixture.kubectl(&["get", "nodes", "-o", "name"])?.lines() {
        fixture.while_drained(node, || Ok(()))?;
    }
    brokers.await_healthy(3)?;
    let is_open = "--for=jsonpath={.spec.maxUnavailable}=1";
    fixture.kubectl(&["wait", "poddisruptionbudget", CLUSTER, is_open, "--timeout=300s"])?;
    Ok(())
}

/// The new pool has no auto-join, so the operator must replace the voter.
fn replace_volume(fixture: &Fixture<'_>, brokers: Brokers<'_>) -> Result<()> {
    let claim = "persistentvolumeclaim/data-moving-new-101";
    let before = fixture.uid(claim)?;
    fixture.kubectl(&["delete", claim, "pod/moving-new-101", "--wait=false"])?;
    fixture.await_recreated(claim, &before, CHANGE_TIMEOUT)?;
    brokers.await_healthy(3)?;
    await_voters(fixture, &[100, 101, 102])
}

fn scale_onto_retained_claim(fixture: &Fixture<'_>, brokers: Brokers<'_>) -> Result<()> {
    let claim = "persistentvolumeclaim/data-moving-new-104";
    let (before, five) = (brokers.list()?, [100, 101, 102, 103, 104]);
    fixture.apply(&manifest(5))?;
    await_voters(fixture, &five)?;
    let retained = fixture.uid(claim)?;
    fixture.apply(&manifest(4))?;
    // The command succeeds during the removal and after it.
    for _ in 0..2 {
        process::output(fixture.barnabas()?.args(["drain", "104", "--wait", "300"]))?;
        brokers.await_healthy(4)?;
    }
    fixture.apply(&manifest(5))?;
    await_voters(fixture, &five)?;
    ensure!(fixture.uid(claim)? == retained, "the PVC was not retained");
    let wide = super::context::topic_manifest(CLUSTER, "wide", "  partitions: 1\n  replicas: 5\n");
    fixture.apply(&wide)?;
    fixture.await_ready("kafkatopic/wide")?;
    let after = brokers.list()?;
    ensure!(before.iter().all(|it| after.contains(it)), "scaling restarted a node: {after:?}");
    Ok(())
}

fn await_voters(fixture: &Fixture<'_>, voters: &[i32]) -> Result<()> {
    let cluster = fixture.await_reconciled_cluster(CLUSTER, CHANGE_TIMEOUT)?;
    let quorum = &cluster["status"]["quorum"];
    ensure!(quorum["voters"] == json!(voters), "expected the voters {voters:?}: {quorum}");
    Ok(())
}

fn manifest(replicas: usize) -> String {
    let storage = format!("storage: {{size: 1Gi, class: {CLASS}}}");
    let pool = format!("  - {{name: new, replicas: {replicas}, firstNodeId: 100, {storage}}}\n");
    cluster_with_pools(CLUSTER, &pool)
}
