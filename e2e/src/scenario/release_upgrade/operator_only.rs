//! The operator of 0.5.0 is upgraded under load, and rolled back while a node is drained. Neither
//! restarts a broker or changes a Secret.

use std::collections::BTreeMap;

use barnabas_testkit::deployment::{self, OPERATOR_NAMESPACE};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, fail, repository};
use serde_json::{Value, json};

use super::{
    CLUSTER, IMAGE, ROLLOUT_TIMEOUT, accepts_manifests_of, create_user_and_produce,
    install_earlier, install_next, verify_record,
};
use crate::scenario::brokers::{Brokers, ClientTimeout};
use crate::scenario::context::{Fixture, NO_DNS_WAIT, READY_TIMEOUT};
use crate::scenario::operator;

const OTHERS: [&str; 2] = ["enabled", "disabled"];
/// The only cluster on which the annotation `plaintext-nodes` has an effect.
const PLAINTEXT: &str = "plaintext";

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let spec = json!({"image": IMAGE, "schemaRegistry": {}, "console": {"listener": "users"}});
    let release = install_earlier(fixture, spec)?;
    let (brokers, user) = (Brokers::new(fixture, CLUSTER), create_user_and_produce(fixture)?);
    create_others(fixture)?;
    let load = brokers.load(ClientTimeout::Default)?;
    let all_pods = || fixture.kubectl(&["get", "pods", "-ojsonpath={.items[*].metadata.uid}"]);
    let (uids, pods, secrets) = (all_pods()?, brokers.list()?, read_secrets(fixture)?);

    upgrade_chart_with_reused_values(fixture)?;
    install_next(fixture)?;
    await_takeover(fixture, &OTHERS, 1)?;
    fixture.until_condition(PLAINTEXT, "Stalled", "PlaintextNodes", READY_TIMEOUT)?;
    ensure!(all_pods()? == uids, "the upgrade restarted a broker");
    ensure_secrets(fixture, &secrets).context("the upgrade")?;
    accepts_manifests_of(fixture, &release)?;

    fixture.patch_spec(PLAINTEXT, &json!({"hibernate": true}))?;
    fixture.await_object(&format!("kafkacluster/{PLAINTEXT}"), "is stopped", |it| {
        it["status"]["conditions"][0]["reason"] == "Hibernated"
    })?;
    fixture.patch_spec(PLAINTEXT, &json!({"hibernate": false}))?;
    fixture.await_reconciled(PLAINTEXT, ROLLOUT_TIMEOUT)?;
    fixture.kubectl(
        &[&["delete", "kafkaclusters", "--cascade=foreground", PLAINTEXT], &OTHERS[..]].concat(),
    )?;
    let secrets = read_secrets(fixture)?;

    // The earlier operator inherits the PodDisruptionBudget of a drain.
    let [first, second, _] = pods.as_slice() else { fail!("{pods:?}") };
    fixture.while_drained(&first.node, || {
        deployment::install_chart(&fixture.kubernetes, &release.chart(), &[NO_DNS_WAIT])?;
        operator::await_leader(fixture).map(drop)
    })?;
    await_takeover(fixture, &[], 2)?;
    brokers.await_healthy(3)?;
    ensure!(brokers.list()?[1..] == pods[1..], "the rollback restarted a broker");
    ensure_secrets(fixture, &secrets).context("the rollback")?;

    fixture.while_drained(&second.node, || Ok(())).context("a drain after the rollback")?;
    brokers.await_healthy(3)?;
    ensure!(brokers.by_id(second.id)?.uid != second.uid, "the drain evicted no broker");
    brokers.verify(load)?;
    verify_record(&user)
}

/// Creates clusters of one node that release 0.5.0 renders differently.
fn create_others(fixture: &Fixture<'_>) -> Result<()> {
    let scram = json!({
        "name": "scram", "port": 9092, "allowPlaintext": true,
        "authentication": {"type": "scram-sha-512"},
    });
    let specs = [json!({"extensions": "Enabled"}), json!({"extensions": "Disabled"})];
    let clusters = OTHERS.into_iter().zip(specs).chain([(PLAINTEXT, json!({}))]);
    for (name, mut spec) in clusters {
        let open = json!({"name": "clients", "port": 9092});
        spec["listeners"] = json!([if name == PLAINTEXT { &open } else { &scram }]);
        spec["nodePools"] = json!([{"name": "all", "storage": {"size": "1Gi"}}]);
        spec["image"] = json!(IMAGE);
        let annotations = json!({"kafka.barnabas.dev/plaintext-nodes": "true"});
        let cluster = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaCluster",
            "metadata": {"name": name, "annotations": annotations}, "spec": spec,
        });
        fixture.apply(&cluster.to_string())?;
        fixture.await_reconciled(name, ROLLOUT_TIMEOUT)?;
    }
    Ok(())
}

/// The new chart must work without its new values, and with the earlier image.
fn upgrade_chart_with_reused_values(fixture: &Fixture<'_>) -> Result<()> {
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let upgrade = ["upgrade", "barnabas-operator", &chart, "--namespace", OPERATOR_NAMESPACE];
    let options = ["--reuse-values", "--set=image.tag=0.5.0", "--wait", "--timeout=120s"];
    fixture.kubernetes.helm(&[&upgrade[..], &options].concat()).map(drop)
}

/// Waits until the operator that was just installed has reconciled the clusters and the user. A new
/// generation shows that, so each `round` makes another harmless edit.
fn await_takeover(fixture: &Fixture<'_>, others: &[&str], round: u32) -> Result<()> {
    operator::await_leader(fixture)?;
    for name in [CLUSTER].iter().chain(others) {
        fixture.patch_spec(name, &json!({"rollout": {"soakSeconds": round}}))?;
        fixture.await_reconciled(name, ROLLOUT_TIMEOUT)?;
    }
    let patch = json!({"spec": {"quotas": {"producerByteRate": round * 1_000_000}}}).to_string();
    fixture.kubectl(&["patch", "kafkauser/app", "--type=merge", "-p", &patch])?;
    fixture.await_object("kafkauser/app", "is reconciled", |_| true)?;
    fixture.await_ready("kafkauser/app")
}

/// The Secrets by name, without the API server's bookkeeping.
fn read_secrets(fixture: &Fixture<'_>) -> Result<BTreeMap<String, Value>> {
    let mut secrets = BTreeMap::new();
    for name in fixture.kubectl(&["get", "secrets", "-o", "name"])?.lines() {
        let mut secret = fixture.get(name)?;
        secret["metadata"]["resourceVersion"].take();
        secret["metadata"]["managedFields"].take();
        secrets.insert(name.to_owned(), secret);
    }
    ensure!(secrets.contains_key("secret/app"), "the Secrets are {:?}", secrets.keys());
    Ok(secrets)
}

fn ensure_secrets(fixture: &Fixture<'_>, before: &BTreeMap<String, Value>) -> Result<()> {
    let after = read_secrets(fixture)?;
    match before.keys().chain(after.keys()).find(|name| before.get(*name) != after.get(*name)) {
        Some(name) => fail!("{name} has changed"),
        None => Ok(()),
    }
}
