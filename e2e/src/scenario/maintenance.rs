//! Previews an edit, then takes it through approval, a pause and a maintenance window.

use std::fs;
use std::process::Output;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::{Value, json};

use crate::scenario::brokers::Brokers;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};

const CLUSTER: &str = "held";
const CLIENTS: &str = "  - {name: clients, port: 9092}\n";
const BOTH: &str = "  - {name: clients, port: 9092}\n  - {name: legacy, port: 9093}\n";
const POOL: &str = "  - {name: brokers, replicas: 3, storage: {size: 1Gi}}\n";
const SETTINGS: &str = "  maintenance: {approval: Manual}\n  rollout: {soakSeconds: 1}\n";
const EDIT: &str = "  config: {num.partitions: 2}\n";

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    ensure!(predict(fixture, &manifest(BOTH, ""))?[0]["type"] == "AddNodes", "expected AddNodes");
    fixture.apply(&manifest(BOTH, ""))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    brokers.create_topic("")?;
    let before = brokers.list()?;

    preview_moves(fixture)?;
    let predicted = preview(fixture)?;
    fixture.apply(&manifest(BOTH, EDIT))?;
    await_hold(fixture, "AwaitingApproval")?;
    let planned = parse(&cli(fixture, &["plan"])?)?;
    for key in ["type", "nodes"] {
        ensure!(planned["actions"][0][key] == predicted[0][key], "{planned} is not {predicted}");
    }
    ensure!(!cli(fixture, &["approve", "other"])?.status.success(), "approved an unknown plan");

    set(fixture, &json!({"paused": true}))?;
    await_hold(fixture, "Paused")?;
    parse(&cli(fixture, &["approve", planned["plans"][0]["id"].as_str().unwrap_or_default()])?)?;
    let all_day = |zone: &str| json!([{"start": "0:00", "end": "0:00", "timeZone": zone}]);
    set(fixture, &json!({"paused": false, "windows": all_day("Europe/Nowhere")}))?;
    fixture.until_condition(CLUSTER, "Stalled", "InvalidMaintenanceWindow", READY_TIMEOUT)?;
    ensure!(brokers.list()? == before, "a broker restarted while the plan was on hold");

    set(fixture, &json!({"windows": all_day("Europe/Berlin")}))?;
    await_roll(fixture, before.iter().map(|it| (it.id, &it.uid)))?;

    let before = brokers.list()?;
    parse(&cli(fixture, &["restart", "0"])?)?;
    await_hold(fixture, "AwaitingApproval")?;
    ensure!(brokers.list()? == before, "the previous approval covered a new restart");

    // Removing a listener revokes access, so nothing holds it.
    set(fixture, &json!({"paused": true}))?;
    fixture.apply(&manifest(CLIENTS, EDIT))?;
    await_roll(fixture, before.iter().map(|it| (it.id, &it.uid)))
}

fn manifest(listeners: &str, edit: &str) -> String {
    format!("{}{SETTINGS}{edit}", cluster_with(CLUSTER, listeners, POOL))
}

/// Checks `plan -f` with saved, invalid and edited manifests. Returns the prediction for [`EDIT`].
fn preview(fixture: &Fixture<'_>) -> Result<Value> {
    let saved = fixture.kubectl(&["get", "kafkaclusters", "-o", "yaml"])?;
    let unchanged = predict(fixture, &format!("\u{feff}{}", saved.replace('\n', "\r\n")))?;
    ensure!(unchanged == json!([]), "an unchanged manifest causes {unchanged}");
    let typo = predict(fixture, &manifest(BOTH, "  imgae: x\n"));
    ensure!(typo.is_err_and(|it| it.to_string().contains("imgae")), "a typo was not reported");
    let predicted = predict(fixture, &manifest(BOTH, EDIT))?;
    ensure!(predicted[0]["reason"] == "num.partitions changed", "{predicted}");
    let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
    ensure!(cluster["metadata"]["generation"] == 1, "`plan -f` changed the spec");
    Ok(predicted)
}

/// Checks that `plan -f` sizes moves and rejects infeasible ones.
fn preview_moves(fixture: &Fixture<'_>) -> Result<()> {
    let topic = |replicas: u8| {
        topic_manifest(CLUSTER, "previewed", &format!("  partitions: 2\n  replicas: {replicas}\n"))
    };
    fixture.apply(&topic(3))?;
    fixture.await_ready("kafkatopic/previewed")?;
    let lowered = predict(fixture, &topic(2))?;
    ensure!(lowered[0]["partitions"] == 2 && lowered[0]["bytes"] == 0, "{lowered}");
    let grown = predict(fixture, &topic(3).replace("partitions: 2", "partitions: 20"))?;
    ensure!(grown[0]["irreversible"] == true && grown[0]["to"] == "20", "{grown}");
    for infeasible in [topic(4), manifest(BOTH, "").replace("replicas: 3", "replicas: 2")] {
        let outcome = predict(fixture, &infeasible).map_err(|error| error.to_string());
        ensure!(outcome.as_ref().is_err_and(|it| it.contains("would stall")), "{outcome:?}");
    }
    Ok(())
}

fn predict(fixture: &Fixture<'_>, manifest: &str) -> Result<Value> {
    let file = tempfile::NamedTempFile::new().context("create a manifest")?;
    fs::write(file.path(), manifest).context("write a manifest")?;
    parse(&cli(fixture, &["plan", "-f", &file.path().to_string_lossy()])?)
}

fn cli(fixture: &Fixture<'_>, arguments: &[&str]) -> Result<Output> {
    fixture.barnabas()?.arg("--output=json").args(arguments).output().context("run the CLI")
}

fn parse(output: &Output) -> Result<Value> {
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).context("parse the CLI's output")
}

fn set(fixture: &Fixture<'_>, maintenance: &Value) -> Result<()> {
    fixture.patch_spec(CLUSTER, &json!({"maintenance": maintenance}))
}

fn await_hold(fixture: &Fixture<'_>, reason: &str) -> Result<()> {
    fixture.log(&fixture.until_condition(CLUSTER, "Reconciling", reason, READY_TIMEOUT)?);
    Ok(())
}

/// Waits until the pods with these node IDs and UIDs are replaced and no plan is left.
fn await_roll<'a>(
    fixture: &Fixture<'_>,
    pods: impl Iterator<Item = (i32, &'a String)>,
) -> Result<()> {
    for (id, uid) in pods {
        fixture.await_recreated(&format!("pod/{CLUSTER}-brokers-{id}"), uid, READY_TIMEOUT)?;
    }
    let cluster = fixture.await_reconciled_cluster(CLUSTER, READY_TIMEOUT)?;
    ensure!(cluster["status"]["plan"].is_null(), "a plan is left: {}", cluster["status"]["plan"]);
    Ok(())
}
