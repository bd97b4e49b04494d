//! Topic creation, partition and config changes, drift correction, adoption and deletion policies.

use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kubernetes::condition;

use crate::scenario::context::{Link, READY_TIMEOUT, Stage, topic_of};

/// Goal for reverting drift, in seconds. As with other operator goals, three times this fails.
const DRIFT_GOAL: u32 = 5;
const DRIFT_MAX: Duration = Duration::from_secs(15);

pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.cluster("topics")?;
    let mut link = stage.connect("topics")?;
    let config = |partitions: i32, retention: i64| {
        topic_of(
            "topics",
            "orders",
            &format!("  partitions: {partitions}\n  config: {{retention.ms: {retention}}}\n"),
        )
    };
    stage.apply(&config(3, 3_600_000))?;
    stage.ready("kafkatopic/orders")?;
    ensure!(link.connection.partitions("orders")? == Some(3), "expected 3 partitions");
    let set = link.connection.topic_config("orders", "retention.ms")?;
    ensure!(set.as_deref() == Some("3600000"), "retention.ms is {set:?}");

    stage.apply(&config(6, 7_200_000))?;
    until(stage, "it has 6 partitions and the new retention", READY_TIMEOUT, || {
        let set = link.connection.topic_config("orders", "retention.ms")?;
        let grown = link.connection.partitions("orders")? == Some(6);
        Ok(grown && set.as_deref() == Some("7200000"))
    })?;
    drift(stage, &mut link)?;
    adoption(stage, &mut link)?;
    deletion(stage, &mut link)
}

fn drift(stage: &Stage<'_>, link: &mut Link) -> Result<()> {
    link.connection.set_topic_config("orders", "retention.ms", "1000")?;
    let took = until(stage, "the retention is reverted", DRIFT_MAX, || {
        let set = link.connection.topic_config("orders", "retention.ms")?;
        Ok(set.as_deref() == Some("7200000"))
    })?;
    let seconds = took.as_secs_f64();
    stage.say(&format!("drift reverted after {seconds:.1} s, goal {DRIFT_GOAL}"));
    link.connection.delete_topic("orders")?;
    until(stage, "the topic is recreated", DRIFT_MAX, || {
        Ok(link.connection.partitions("orders")? == Some(6))
    })?;
    Ok(())
}

/// Checks that an existing topic is adopted with its records.
fn adoption(stage: &Stage<'_>, link: &mut Link) -> Result<()> {
    link.connection.create_topic("older", 2, &[])?;
    let batch =
        barnabas_testkit::kafka::batch(barnabas_testkit::kafka::now_ms(), [b"kept".as_slice()]);
    link.connection.produce("older", 0, batch)?;
    stage.apply(&topic_of("topics", "older", "  partitions: 2\n"))?;
    stage.ready("kafkatopic/older")?;
    ensure!(link.connection.end_offset("older", 0)? == 1, "adoption lost a record");

    keeps_its_configs(stage, link)?;

    // The partition count cannot decrease, which the status must report.
    link.connection.create_topic("wide", 4, &[])?;
    stage.apply(&topic_of("topics", "wide", "  partitions: 2\n"))?;
    until(stage, "the status rejects fewer partitions", READY_TIMEOUT, || {
        let object = stage.kubernetes.get(&stage.namespace, "kafkatopic/wide")?;
        let object = object.unwrap_or_default();
        Ok(condition(&object, "Stalled")?["status"] == "True")
    })?;
    Ok(())
}

/// Checks that a topic with infinite retention is not adopted by a spec that omits the config.
fn keeps_its_configs(stage: &Stage<'_>, link: &mut Link) -> Result<()> {
    link.connection.create_topic("forever", 1, &[("retention.ms", "-1")])?;
    stage.apply(&topic_of("topics", "forever", "  partitions: 1\n"))?;
    until(stage, "status names the config that the spec lacks", READY_TIMEOUT, || {
        let object = stage.kubernetes.get(&stage.namespace, "kafkatopic/forever")?;
        let object = object.unwrap_or_default();
        let Ok(stalled) = condition(&object, "Stalled") else { return Ok(false) };
        let named =
            stalled["message"].as_str().is_some_and(|text| text.contains("retention.ms=-1"));
        Ok(stalled["reason"] == "ConfigsNotInSpec" && named)
    })?;
    let retention = link.connection.topic_config("forever", "retention.ms")?;
    ensure!(retention.as_deref() == Some("-1"), "adoption has set retention.ms to {retention:?}");
    let named = "  partitions: 1\n  config: {retention.ms: -1}\n";
    stage.apply(&topic_of("topics", "forever", named))?;
    stage.ready("kafkatopic/forever")
}

/// Checks that `Retain`, the default, keeps the topic and `Delete` deletes it.
fn deletion(stage: &Stage<'_>, link: &mut Link) -> Result<()> {
    stage.kubectl(&["delete", "kafkatopic", "orders", "--timeout=30s"])?;
    ensure!(link.connection.partitions("orders")? == Some(6), "Retain has deleted the topic");
    stage.apply(&topic_of("topics", "scratch", "  partitions: 1\n  deletionPolicy: Delete\n"))?;
    stage.ready("kafkatopic/scratch")?;
    stage.kubectl(&["delete", "kafkatopic", "scratch", "--timeout=30s"])?;
    until(stage, "Delete has deleted the topic", READY_TIMEOUT, || {
        Ok(link.connection.partitions("scratch")?.is_none())
    })?;
    Ok(())
}

fn until(
    stage: &Stage<'_>,
    what: &str,
    limit: Duration,
    holds: impl FnMut() -> Result<bool>,
) -> Result<Duration> {
    stage.kubernetes.until(what, limit, holds)
}
