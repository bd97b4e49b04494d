//! A cluster of 0.4.0 is upgraded and rolled back under load. First only its operator changes, and
//! is rolled back while a node is drained. Then the brokers follow the chart.

use std::collections::BTreeMap;

use barnabas_testkit::deployment::{self, OPERATOR_NAMESPACE};
use barnabas_testkit::earlier_release::{EarlierRelease, V0_4_0};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, fail, repository};
use serde_json::{Value, json};

use super::round_trip::Rollouts;
use super::{
    CLUSTER, ROLLOUT_TIMEOUT, accepts_manifests_of, create_user_and_produce, install_next,
    load_images, secure_listeners, verify_record,
};
use crate::scenario::brokers::{Brokers, ClientTimeout};
use crate::scenario::context::{Fixture, NO_DNS_WAIT, manifest};
use crate::scenario::operator;

const IMAGE: &str = "localhost/barnabas/broker:0.4.0";

pub(in crate::scenario) fn from_0_4_0(fixture: &Fixture<'_>) -> Result<()> {
    let release = EarlierRelease::build(V0_4_0)?;
    let install_earlier =
        || deployment::install_chart(&fixture.kubernetes, &release.chart(), &[NO_DNS_WAIT]);
    load_images(fixture, "0.4.0", &release)?;
    install_earlier()?;
    let brokers = create_cluster(fixture)?;
    let user = create_user_and_produce(fixture)?;
    let load = brokers.load(ClientTimeout::Default)?;
    let (pods, secrets) = (brokers.list()?, read_secrets(fixture)?);

    upgrade_chart_with_reused_values(fixture)?;
    install_next(fixture)?;
    await_takeover(fixture, 1)?;
    ensure!(brokers.list()? == pods, "the upgrade restarted a broker");
    ensure_secrets(fixture, &secrets).context("the upgrade")?;
    accepts_manifests_of(fixture, &release)?;

    // The earlier operator inherits the PodDisruptionBudget of a drain.
    let [first, second, _] = pods.as_slice() else { fail!("{pods:?}") };
    fixture.while_drained(&first.node, || {
        install_earlier()?;
        operator::await_leader(fixture).map(drop)
    })?;
    await_takeover(fixture, 2)?;
    brokers.await_healthy(3)?;
    ensure!(brokers.list()?[1..] == pods[1..], "the rollback restarted a broker");
    ensure_secrets(fixture, &secrets).context("the rollback")?;

    fixture.while_drained(&second.node, || Ok(())).context("a drain after the rollback")?;
    brokers.await_healthy(3)?;
    ensure!(brokers.by_id(second.id)?.uid != second.uid, "the drain evicted no broker");
    brokers.verify(load)?;

    upgrade_brokers_and_roll_back(fixture)?;
    verify_record(&user)?;
    fixture.in_sibling("new-fields", |it| leaves_new_fields_alone(it, &install_earlier))
}

/// Follows the upgrade guide for a cluster without `spec.image`, under the load of real clients.
fn upgrade_brokers_and_roll_back(fixture: &Fixture<'_>) -> Result<()> {
    let mut rollouts = Rollouts::start(fixture)?;
    fixture.patch_spec(CLUSTER, &json!({"image": null}))?;
    rollouts.upgrade()?;
    rollouts.roll_back(IMAGE)?;
    fixture.patch_spec(CLUSTER, &json!({"image": IMAGE}))?;
    rollouts.verify()
}

/// The earlier CRD drops `layout` and `allowPlaintext`. Its operator must not act on the rest.
fn leaves_new_fields_alone(
    fixture: &Fixture<'_>,
    roll_back: &dyn Fn() -> Result<()>,
) -> Result<()> {
    install_next(fixture)?;
    let pools = json!([{"name": "all", "storage": {"size": "1Gi"}}]);
    let scram = json!({
        "name": "scram", "port": 9092, "allowPlaintext": true,
        "authentication": {"type": "scram-sha-512"},
    });
    let clusters = [
        (
            "layout",
            json!({"layout": "Strimzi", "listeners": secure_listeners(), "nodePools": pools}),
        ),
        ("plaintext", json!({"listeners": [scram], "nodePools": pools})),
    ];
    let apply = || -> Result<()> {
        for (name, spec) in &clusters {
            fixture.apply(&manifest("KafkaCluster", name, spec))?;
            fixture.await_reconciled(name, ROLLOUT_TIMEOUT)?;
        }
        Ok(())
    };
    apply()?;
    let objects = || -> Result<String> {
        let fields = r#"-ojsonpath={range .items[*]}{.metadata.uid} {.spec} {.data}{"\n"}{end}"#;
        let all = fixture.kubectl(&["get", "statefulsets,pods,pvc,services,configmaps", fields])?;
        // The earlier operator records the rollout of its default image, but cannot start it.
        Ok(all.split_inclusive('\n').filter(|it| !it.contains("state.json")).collect())
    };
    let before = objects()?;
    roll_back()?;
    for (name, _) in &clusters {
        fixture.await_condition(&format!("kafkacluster/{name}"), "Stalled", "NameTaken")?;
    }
    ensure!(objects()? == before, "0.4.0 changed an object:\n{before}\n{}", objects()?);
    rejects_new_fields(fixture, &clusters[1].1)?;
    install_next(fixture)?;
    // The fields are accepted again once this operator has written the status.
    let restored = || apply().map(|()| true);
    fixture.kubernetes.until("the manifests are restored", ROLLOUT_TIMEOUT, restored)?;
    ensure!(objects()? == before, "the upgrade changed an object:\n{before}\n{}", objects()?);
    Ok(())
}

/// With the new CRDs, the earlier operator starts no cluster with the new fields either.
fn rejects_new_fields(fixture: &Fixture<'_>, spec: &Value) -> Result<()> {
    let crd = repository().join("manifests/crds/kafkaclusters.yaml").display().to_string();
    let replace =
        ["apply", "--server-side", "--force-conflicts", "--field-manager=helm", "-f", &crd];
    fixture.kubectl(&replace)?;
    fixture.kubernetes.until("the new CRD is served", ROLLOUT_TIMEOUT, || {
        fixture.apply(&manifest("KafkaCluster", "early", spec)).map(|()| true)
    })?;
    let log = ["logs", "-n", OPERATOR_NAMESPACE, "deployment/barnabas-operator"];
    fixture.kubernetes.until("the earlier operator is rejected", ROLLOUT_TIMEOUT, || {
        let log = fixture.kubernetes.kubectl(&log)?;
        Ok(log.lines().any(|it| it.contains("early") && it.contains("upgrade it first")))
    })?;
    let objects = fixture.kubectl(&["get", "statefulsets,services,configmaps", "-oname"])?;
    ensure!(!objects.contains("early"), "0.4.0 created {objects}");
    fixture.kubectl(&["delete", "kafkacluster", "early"]).map(drop)
}

fn create_cluster<'a>(fixture: &'a Fixture<'a>) -> Result<Brokers<'a>> {
    let pool = json!({"name": "brokers", "replicas": 3, "storage": {"size": "1Gi"}});
    let spec = json!({
        "image": IMAGE, "listeners": secure_listeners(), "nodePools": [pool],
        "extensions": "Enabled", "schemaRegistry": {}, "console": {"listener": "users"},
    });
    fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    Ok(brokers)
}

/// The new chart must work without its new values, and with the earlier image.
fn upgrade_chart_with_reused_values(fixture: &Fixture<'_>) -> Result<()> {
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let upgrade = ["upgrade", "barnabas-operator", &chart, "--namespace", OPERATOR_NAMESPACE];
    let options = ["--reuse-values", "--set=image.tag=0.4.0", "--wait", "--timeout=120s"];
    fixture.kubernetes.helm(&[&upgrade[..], &options].concat()).map(drop)
}

/// Waits until the operator that was just installed has reconciled the cluster and the user. A new
/// generation shows that, so each `round` makes another harmless edit.
fn await_takeover(fixture: &Fixture<'_>, round: u32) -> Result<()> {
    operator::await_leader(fixture)?;
    fixture.patch_spec(CLUSTER, &json!({"rollout": {"soakSeconds": round}}))?;
    let patch = json!({"spec": {"quotas": {"producerByteRate": round * 1_000_000}}}).to_string();
    fixture.kubectl(&["patch", "kafkauser/app", "--type=merge", "-p", &patch])?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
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
