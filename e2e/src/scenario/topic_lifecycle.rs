//! Topic creation, partition and config changes, drift correction, adoption and deletion policies.

use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kubernetes::condition;

use crate::scenario::context::{Fixture, ForwardedConnection, READY_TIMEOUT, topic_manifest};

/// Goal for reverting drift, in seconds. As with other operator goals, three times this fails.
const DRIFT_GOAL: u32 = 5;
const DRIFT_MAX: Duration = Duration::from_secs(15);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.cluster("topics")?;
    let mut link = fixture.connect("topics")?;
    let config = |partitions: i32, retention: i64| {
        topic_manifest(
            "topics",
            "orders",
            &format!("  partitions: {partitions}\n  config: {{retention.ms: {retention}}}\n"),
        )
    };
    fixture.apply(&config(3, 3_600_000))?;
    fixture.await_ready("kafkatopic/orders")?;
    ensure!(link.connection.partitions("orders")? == Some(3), "expected 3 partitions");
    let set = link.connection.topic_config("orders", "retention.ms")?;
    ensure!(set.as_deref() == Some("3600000"), "retention.ms is {set:?}");

    fixture.apply(&config(6, 7_200_000))?;
    until(fixture, "the topic has 6 partitions and the new retention", READY_TIMEOUT, || {
        let set = link.connection.topic_config("orders", "retention.ms")?;
        let grown = link.connection.partitions("orders")? == Some(6);
        Ok(grown && set.as_deref() == Some("7200000"))
    })?;
    drift(fixture, &mut link)?;
    adoption(fixture, &mut link)?;
    deletion(fixture, &mut link)
}

fn drift(fixture: &Fixture<'_>, link: &mut ForwardedConnection) -> Result<()> {
    link.connection.set_topic_config("orders", "retention.ms", "1000")?;
    let took = until(fixture, "the retention is reverted", DRIFT_MAX, || {
        let set = link.connection.topic_config("orders", "retention.ms")?;
        Ok(set.as_deref() == Some("7200000"))
    })?;
    let seconds = took.as_secs_f64();
    fixture.log(&format!("drift reverted after {seconds:.1} s, goal {DRIFT_GOAL}"));
    link.connection.delete_topic("orders")?;
    until(fixture, "the topic is recreated", DRIFT_MAX, || {
        Ok(link.connection.partitions("orders")? == Some(6))
    })?;
    Ok(())
}

/// Checks that an existing topic is adopted with its records.
fn adoption(fixture: &Fixture<'_>, link: &mut ForwardedConnection) -> Result<()> {
    link.connection.create_topic("older", 2, &[])?;
    let batch =
        barnabas_testkit::kafka::batch(barnabas_testkit::kafka::now_ms(), [b"kept".as_slice()]);
    link.connection.produce("older", 0, batch)?;
    fixture.apply(&topic_manifest("topics", "older", "  partitions: 2\n"))?;
    fixture.await_ready("kafkatopic/older")?;
    ensure!(link.connection.end_offset("older", 0)? == 1, "adoption lost a record");

    check_configs_preserved(fixture, link)?;

    // The partition count cannot decrease, which the status must report.
    link.connection.create_topic("wide", 4, &[])?;
    fixture.apply(&topic_manifest("topics", "wide", "  partitions: 2\n"))?;
    until(fixture, "the status rejects fewer partitions", READY_TIMEOUT, || {
        let object = fixture.kubernetes.get(&fixture.namespace, "kafkatopic/wide")?;
        let object = object.unwrap_or_default();
        Ok(condition(&object, "Stalled")?["status"] == "True")
    })?;
    Ok(())
}

/// Checks that a topic with infinite retention is not adopted by a spec that omits the config.
fn check_configs_preserved(fixture: &Fixture<'_>, link: &mut ForwardedConnection) -> Result<()> {
    link.connection.create_topic("forever", 1, &[("retention.ms", "-1")])?;
    fixture.apply(&topic_manifest("topics", "forever", "  partitions: 1\n"))?;
    until(fixture, "status names the config that the spec lacks", READY_TIMEOUT, || {
        let object = fixture.kubernetes.get(&fixture.namespace, "kafkatopic/forever")?;
        let object = object.unwrap_or_default();
        let Ok(stalled) = condition(&object, "Stalled") else { return Ok(false) };
        let names_config =
            stalled["message"].as_str().is_some_and(|text| text.contains("retention.ms=-1"));
        Ok(stalled["reason"] == "ConfigsNotInSpec" && names_config)
    })?;
    let retention = link.connection.topic_config("forever", "retention.ms")?;
    ensure!(retention.as_deref() == Some("-1"), "adoption has set retention.ms to {retention:?}");
    let spec = "  partitions: 1\n  config: {retention.ms: -1}\n";
    fixture.apply(&topic_manifest("topics", "forever", spec))?;
    fixture.await_ready("kafkatopic/forever")
}

/// Checks that `Retain`, the default, keeps the topic and `Delete` deletes it.
fn deletion(fixture: &Fixture<'_>, link: &mut ForwardedConnection) -> Result<()> {
    fixture.kubectl(&["delete", "kafkatopic", "orders", "--timeout=30s"])?;
    ensure!(link.connection.partitions("orders")? == Some(6), "Retain has deleted the topic");
    fixture.apply(&topic_manifest(
        "topics",
        "scratch",
        "  partitions: 1\n  deletionPolicy: Delete\n",
    ))?;
    fixture.await_ready("kafkatopic/scratch")?;
    fixture.kubectl(&["delete", "kafkatopic", "scratch", "--timeout=30s"])?;
    until(fixture, "Delete has deleted the topic", READY_TIMEOUT, || {
        Ok(link.connection.partitions("scratch")?.is_none())
    })?;
    Ok(())
}

fn until(
    fixture: &Fixture<'_>,
    what: &str,
    limit: Duration,
    predicate: impl FnMut() -> Result<bool>,
) -> Result<Duration> {
    fixture.kubernetes.until(what, limit, predicate)
}
