//! States, offsets, restarts and ownership of connectors, with file sinks on a single worker.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use barnabas_crds::connector::ADOPT;
use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, process};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};

use super::manifests::file_sink;
use super::workers::Workers;
use crate::scenario::user::User;

/// The topic of the sinks, with one partition.
pub(super) const TOPIC: &str = "lines";

/// A paused sink builds up lag. A stopped sink starts over after its offsets are reset.
pub(super) fn pause_and_reset(workers: &Workers<'_>, writer: &User<'_>) -> Result<()> {
    let (object, file) = ("kafkaconnector/copy", "/tmp/copy");
    let set_state = |state: &str, reason: &str| {
        workers.patch(object, &json!({"state": state}))?;
        workers.await_reason(object, "Ready", reason)
    };
    let await_lag = |records: u64| {
        let has_lag = |sink: &Value| sink["status"]["lag"]["records"] == records;
        workers.await_object(object, &format!("has a lag of {records}"), has_lag)
    };
    let cli = |arguments: &[&str]| {
        process::output(workers.fixture.barnabas()?.arg("connector").args(arguments))
    };
    writer.send(TOPIC, &"line\n".repeat(100))?;
    workers.apply(&file_sink("copy", TOPIC, file))?;
    workers.await_running(object)?;
    await_lines(workers, file, 100)?;
    await_lag(0)?;

    set_state("paused", "Paused")?;
    writer.send(TOPIC, &"line\n".repeat(50))?;
    await_lag(50)?;
    await_lines(workers, file, 100)?;
    set_state("running", "Running")?;
    await_lag(0)?;
    await_lines(workers, file, 150)?;

    ensure!(cli(&["reset-offsets", "copy"]).is_err(), "a running connector's offsets were reset");
    let stopped = set_state("stopped", "Stopped")?;
    ensure!(stopped["status"]["tasks"].is_null(), "a stopped sink has tasks: {stopped}");
    let offsets: Value = serde_json::from_str(&cli(&["offsets", "copy", "--output", "json"])?)?;
    ensure!(offsets[0]["offset"]["kafka_offset"] == 150, "the offsets are {offsets}");
    // The task leaves its group after the connector has stopped.
    workers.until("the offsets are reset", || cli(&["reset-offsets", "copy"]).map(drop))?;
    set_state("running", "Running")?;
    await_lines(workers, file, 300)?;
    workers.fixture.kubectl(&["delete", object])?;
    await_removal(workers, "copy")
}

/// A task fails until its directory exists. The delay between its restarts grows.
pub(super) fn restart_with_backoff(workers: &Workers<'_>) -> Result<()> {
    let (object, file) = ("kafkaconnector/failing", "/tmp/later/copy");
    let await_restart = |count: u64| -> Result<i64> {
        let has_count = |sink: &Value| sink["status"]["restarts"]["count"] == count;
        let mut sink = workers.await_object(object, &format!("has {count} restarts"), has_count)?;
        let time: Time = serde_json::from_value(sink["status"]["restarts"]["lastTime"].take())?;
        Ok(time.0.as_second())
    };
    workers.apply(&file_sink("failing", TOPIC, file))?;
    let failed = workers.await_reason(object, "Stalled", "TaskFailed")?;
    let task = &failed["status"]["tasks"][0];
    ensure!(task["error"].to_string().contains(file), "the task's status is {task}");
    let (first, second) = (await_restart(1)?, await_restart(2)?);
    workers.until("the second restart has failed", || {
        let failures = workers.logs()?.matches("failing-0} Task threw an uncaught").count();
        ensure!(failures >= 3, "the worker has logged {failures} failures");
        Ok(())
    })?;

    let dir = workers.host_path("/tmp/later")?;
    fs::create_dir(&dir)?;
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o777))?;
    let delays = [second - first, await_restart(3)? - second];
    workers.fixture.log(&format!("seconds between restarts: {delays:?}"));
    // The timestamps are truncated to seconds.
    ensure!(delays[0] >= 9 && delays[1] >= 19, "the restarts have no backoff");
    workers.await_running(object)?;
    let selector = "--field-selector=reason=Restarted,involvedObject.name=failing";
    let events = workers.fixture.kubectl(&["get", "events", selector, "-o", "name"])?;
    ensure!(!events.is_empty(), "no Event reports the restarts");
    workers.fixture.kubectl(&["delete", object])?;
    await_removal(workers, "failing")
}

/// Changes through the REST API are reverted. A connector that was created there is left alone
/// until a resource adopts it.
pub(super) fn ownership(workers: &Workers<'_>) -> Result<()> {
    let mut foreign = file_sink("foreign", TOPIC, "/tmp/foreign");
    let mut config = foreign["spec"]["config"].clone();
    config["connector.class"] = foreign["spec"]["class"].clone();
    let path = "/connectors/foreign/config";
    let created = workers.request("PUT", path, Some(&config))?;
    revert_drift(workers)?;

    foreign["spec"]["config"]["file"] = json!("/tmp/adopted");
    workers.apply(&foreign)?;
    workers.await_reason("kafkaconnector/foreign", "Stalled", "ConnectorExists")?;
    // The removal of `owned` shows that the operator has seen both deletions.
    workers.fixture.kubectl(&["delete", "kafkaconnector/foreign", "kafkaconnector/owned"])?;
    await_removal(workers, "owned")?;
    let found = workers.request("GET", path, None)?;
    ensure!(found == created["config"], "the foreign connector changed to {found}");

    foreign["metadata"]["annotations"] = json!({ADOPT: "true"});
    workers.apply(&foreign)?;
    // The operator's default group would make the sink start over.
    workers.await_reason("kafkaconnector/foreign", "Stalled", "InvalidConfig")?;
    foreign["spec"]["config"]["consumer.override.group.id"] = json!("connect-foreign");
    workers.apply(&foreign)?;
    workers.await_running("kafkaconnector/foreign")?;
    let found = workers.request("GET", path, None)?;
    ensure!(found["file"] == "/tmp/adopted", "the adopted connector has {found}");
    workers.fixture.kubectl(&["delete", "kafkaconnector/foreign"])?;
    await_removal(workers, "foreign")
}

/// Waits until Connect no longer has the connector.
pub(super) fn await_removal(workers: &Workers<'_>, name: &str) -> Result<()> {
    let is_removed = || {
        let names = workers.request("GET", "/connectors", None)?;
        ensure!(names.as_array().is_some_and(|it| !it.contains(&json!(name))), "{names}");
        Ok(())
    };
    workers.until(&format!("the connector {name} is removed"), is_removed).map(drop)
}

fn revert_drift(workers: &Workers<'_>) -> Result<()> {
    let path = "/connectors/owned/config";
    workers.apply(&file_sink("owned", TOPIC, "/tmp/owned"))?;
    workers.await_running("kafkaconnector/owned")?;
    let desired = workers.request("GET", path, None)?;
    let is_reverted = || {
        let found = workers.request("GET", path, None)?;
        ensure!(found == desired, "the config is {found}");
        Ok(())
    };
    let mut changed = desired.clone();
    changed["file"] = json!("/tmp/changed");
    workers.request("PUT", path, Some(&changed))?;
    let config = workers.until("the config is reverted", is_reverted)?;
    workers.request("DELETE", "/connectors/owned", None)?;
    let deletion = workers.until("the connector is recreated", is_reverted)?;
    workers
        .fixture
        .log(&format!("reverted a config in {config:.1?}, a deletion in {deletion:.1?}"));
    Ok(())
}

fn await_lines(workers: &Workers<'_>, file: &str, count: usize) -> Result<()> {
    let path = workers.host_path(file)?;
    let has_lines = || {
        let found = fs::read_to_string(&path)?.lines().count();
        ensure!(found == count, "it has {found}");
        Ok(())
    };
    workers.until(&format!("{file} has {count} lines"), has_lines).map(drop)
}
