//! The ways in which MirrorMaker loses records without an error. All cases share one mirror from
//! Apache Kafka 3.9.

use std::hash::{BuildHasher, RandomState};

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::{ensure, process};
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use serde_json::{Value, json};

use super::apache::{Apache, SERVICE, STRIMZI_ADDRESS};
use super::manifests::resource;
use super::workers::{TIMEOUT, Workers};
use crate::scenario::context::Fixture;
use crate::scenario::examples::example_with;
use crate::scenario::store::apply_secret;

const CLUSTER: &str = "shop";
const MIRROR: &str = "kafkamirror/strimzi";
const HOUR_MS: i64 = 3_600_000;
/// Static broker configs, which MirrorMaker does not copy.
const SOURCE_DEFAULTS: [(&str, &str); 2] =
    [("log.retention.ms", "-1"), ("message.max.bytes", "4194304")];
/// Overrides that Kafka 4 rejects. Each names a compacted topic.
const REJECTED: [(&str, &str); 3] = [
    ("message.format.version", "3.0-IV1"),
    ("message.downconversion.enable", "true"),
    ("segment.bytes", "100000"),
];
const MORE_PARTITIONS: &str = "--allow-more-partitions";

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.cluster(CLUSTER)?;
    let mut source = Apache::start_on(fixture.local_cluster.slot().host(), &SOURCE_DEFAULTS)?;
    fill(&source).map_err(|error| source.cluster.with_log_tails(&error))?;
    let workers = Workers::new(fixture, "migration");
    workers.explain(start(&workers, &source))?;
    let outcome = workers.check_all(&[
        ("topics get the source's effective configs", &|| configs(&workers, &source)),
        ("a target topic that differs is reported", &|| differing_topic(&workers)),
        ("a group needs an offset in an empty partition", &|| idle_partition(&workers)),
        ("deleted records and a recreated topic are found", &|| gaps(&workers, &source)),
        ("a deleted copy is not resumed", &|| deleted_copy(&workers)),
        ("history is kept if only the workers reach the source", &|| unmeasured(&workers, &source)),
    ]);
    outcome.map_err(|error| source.cluster.with_log_tails(&error))?;
    source.cluster.kill_all();
    workers.check_all(&[("a lost source stalls the mirror", &|| lost_source(&workers))])
}

fn fill(source: &Apache) -> Result<()> {
    let (mut client, now) = (connect(source)?, kafka::now_ms());
    let month_ago = now - 30 * 24 * HOUR_MS;
    for config in REJECTED {
        client.create_topic(config.0, 1, &[("cleanup.policy", "compact"), config])?;
        produce(&mut client, config.0, 10, month_ago)?;
    }
    for (topic, time) in [
        ("history", month_ago),
        ("future", now + 9 * HOUR_MS),
        ("differing", now),
        ("idle", now),
        ("expired", now),
        ("recreated", now),
    ] {
        client.create_topic(topic, 1, &[])?;
        produce(&mut client, topic, 10, time)?;
    }
    // 2 MiB that the mirror cannot compress.
    let hasher = RandomState::new();
    let large: Vec<u8> =
        (0..1_u32 << 18).flat_map(|it| hasher.hash_one(it).to_le_bytes()).collect();
    client.create_topic("large", 1, &[])?;
    client.produce("large", 0, kafka::batch(now, [large.as_slice()]))?;
    client.commit("billing", "idle", 0, 10)?;
    trim(&mut client, "idle", 10)
}

fn start(workers: &Workers<'_>, source: &Apache) -> Result<()> {
    let fixture = workers.fixture;
    apply_secret(fixture, "strimzi", &source.credentials()?)?;
    let topic = json!({"clusterRef": {"name": CLUSTER}, "partitions": 3});
    workers.apply(&resource("KafkaTopic", "differing", &topic))?;
    fixture.await_ready("kafkatopic/differing")?;
    let all = "topics: ['*']\n  mirrorMaker: {tasks: 1}";
    let manifest = example_with("strimzi-migration/mirror.yaml", "topics: [orders]", all)?;
    fixture.apply(&manifest.replace(STRIMZI_ADDRESS, &source.address))?;
    workers.await_rolled_out()?;
    // The KafkaTopic inherits a shorter retention than its source has.
    workers.await_reason(MIRROR, "Stalled", "ConfigsNotCopied").map(drop)
}

fn configs(workers: &Workers<'_>, source: &Apache) -> Result<()> {
    connect(source)?.create_topic("late", 1, &[])?;
    let mut expected = vec![("history", "retention.ms", "-1"), ("late", "retention.ms", "-1")];
    expected.extend(REJECTED.map(|(topic, _)| (topic, "cleanup.policy", "compact")));
    workers.await_object(MIRROR, "has found the late topic", |it| it["status"]["topics"] == 11)?;
    workers.until("the target topics have their configs", || {
        let mut target = workers.fixture.connect(CLUSTER)?;
        for (topic, name, value) in &expected {
            let found = target.connection.topic_config(topic, name)?;
            ensure!(found.as_deref() == Some(*value), "{name} of {topic} is {found:?}");
        }
        Ok(())
    })?;
    await_copies(workers, "history")?;
    let copied = workers.fixture.connect(CLUSTER)?.connection.end_offset("differing", 0)?;
    ensure!(copied == 0, "a topic with too short a retention has {copied} offsets");
    workers.patch("kafkatopic/differing", &json!({"config": {"retention.ms": -1}}))?;
    await_copies(workers, "differing")?;
    let (report, _) = rejection(workers, &["--wait", "2m"])?;
    let copied = [("history", 10), ("future", 10), ("large", 1)];
    for (topic, count) in copied.into_iter().chain(REJECTED.map(|(topic, _)| (topic, 10))) {
        let row = row(&report, "partitions", topic)?;
        ensure!(row["matched"] == count, "expected {count} copies: {row}");
    }
    Ok(())
}

fn differing_topic(workers: &Workers<'_>) -> Result<()> {
    workers.await_reason(MIRROR, "Warning", "MorePartitions")?;
    workers.await_running(MIRROR)?;
    let (report, _) = rejection(workers, &[])?;
    ensure!(row(&report, "topics", "differing")?["result"] == "too-many-partitions", "{report}");
    accept(workers, "kafka.barnabas.dev/accept=MorePartitions")
}

fn idle_partition(workers: &Workers<'_>) -> Result<()> {
    let fixture = workers.fixture;
    let (_, errors) = rejection(workers, &[MORE_PARTITIONS])?;
    let advice = errors.lines().find_map(|line| line.split_once("on the target: barnabas "));
    let (_, command) = advice.context(format!("no command in: {errors}"))?;
    let words = command.split_whitespace().map(|word| word.replace('\'', ""));
    process::output(fixture.barnabas()?.args(["-c", CLUSTER]).args(words))?;
    let verify = ["mirror", "verify", "strimzi", MORE_PARTITIONS];
    process::output(fixture.barnabas()?.args(verify)).map(drop)
}

fn gaps(workers: &Workers<'_>, source: &Apache) -> Result<()> {
    let has_id = |it: &Value| it["status"]["sourceTopicIds"]["recreated"].is_string();
    workers.await_object(MIRROR, "has recorded the topic IDs", has_id)?;
    set_state(workers, "stopped", "Ready", "Stopped")?;
    let is_idle = |it: &Value| it["status"]["mirrorMaker"]["source"]["tasks"][0].is_null();
    workers.await_object(MIRROR, "has no tasks", is_idle)?;
    let (mut client, now) = (connect(source)?, kafka::now_ms());
    client.delete_topic("recreated")?;
    workers.until("the source topic is deleted", || {
        ensure!(connect(source)?.partitions("recreated")?.is_none(), "it still exists");
        Ok(())
    })?;
    client.create_topic("recreated", 1, &[])?;
    produce(&mut client, "recreated", 15, now)?;
    produce(&mut client, "expired", 50, now)?;
    trim(&mut client, "expired", 50)?;
    set_state(workers, "running", "Stalled", "TopicRecreated")?;

    copy_again(workers, "recreated")?;
    let (report, errors) = rejection(workers, &[MORE_PARTITIONS, "--wait", "2m"])?;
    ensure!(row(&report, "partitions", "recreated")?["matched"] == 15, "{report}");
    ensure!(errors.contains("offsets 10 to 49 of expired-0"), "no gap in: {errors}");
    workers.await_reason(MIRROR, "Warning", "RecordsLost")?;
    let annotation = errors.split_whitespace().find(|word| word.contains("/accept-gaps="));
    accept(workers, annotation.context(format!("no annotation in: {errors}"))?)
}

fn deleted_copy(workers: &Workers<'_>) -> Result<()> {
    set_state(workers, "stopped", "Ready", "Stopped")?;
    workers.fixture.connect(CLUSTER)?.connection.delete_topic("history")?;
    set_state(workers, "running", "Stalled", "TargetRecreated")?;
    copy_again(workers, "history")?;
    await_copies(workers, "history")
}

/// Removes the offset of a topic of which ten records were copied, and resumes the mirror.
fn copy_again(workers: &Workers<'_>, topic: &str) -> Result<()> {
    set_state(workers, "stopped", "Ready", "Stopped")?;
    let path = "/connectors/strimzi_source/offsets";
    let offsets = workers.request("GET", path, None)?;
    let mut all = offsets["offsets"].as_array().into_iter().flatten();
    let stored = all.find(|it| it["partition"]["topic"] == topic).context(&offsets)?;
    ensure!(stored["offset"]["offset"] == 9, "the mirror ran before the check: {stored}");
    let removal = json!({"offsets": [{"partition": stored["partition"], "offset": null}]});
    workers.request("PATCH", path, Some(&removal))?;
    set_state(workers, "running", "Ready", "Running")
}

fn await_copies(workers: &Workers<'_>, topic: &str) -> Result<()> {
    workers.until(&format!("the records of {topic} are copied"), || {
        let mut target = workers.fixture.connect(CLUSTER)?;
        ensure!(target.connection.end_offset(topic, 0)? >= 10, "the copy is incomplete");
        Ok(())
    })?;
    Ok(())
}

/// The operator cannot resolve a Service name without a namespace.
fn unmeasured(workers: &Workers<'_>, source: &Apache) -> Result<()> {
    let (ip, port) = source.address.split_once(':').context("no port")?;
    let ports = json!([{"port": port.parse::<u16>()?}]);
    let metadata = json!({"name": SERVICE, "labels": {"kubernetes.io/service-name": SERVICE}});
    workers.apply(&json!({
        "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": ports},
    }))?;
    workers.apply(&json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata,
        "addressType": "IPv4", "ports": ports, "endpoints": [{"addresses": [ip]}],
    }))?;
    set_state(workers, "stopped", "Ready", "Stopped")?;
    let set_address =
        |it: &str| workers.patch(MIRROR, &json!({"source": {"bootstrapServers": it}}));
    set_address(&format!("{SERVICE}:{port}"))?;
    let mut client = connect(source)?;
    client.create_topic("unmeasured", 1, &[])?;
    produce(&mut client, "unmeasured", 10, kafka::now_ms() - 30 * 24 * HOUR_MS)?;
    set_state(workers, "running", "Reconciling", "CheckingSource")?;
    let set_accepted = |reasons: &str| {
        let annotation = format!("kafka.barnabas.dev/accept={reasons}");
        workers.fixture.kubectl(&["annotate", "--overwrite", MIRROR, &annotation])
    };
    set_accepted("MorePartitions,SourceUnreachable")?;
    await_copies(workers, "unmeasured")?;
    let mut target = workers.fixture.connect(CLUSTER)?;
    let retention = target.connection.topic_config("unmeasured", "retention.ms")?;
    ensure!(retention.as_deref() == Some("-1"), "the copy had retention.ms {retention:?}");
    set_address(&source.address)?;
    set_accepted("MorePartitions")?;
    workers.await_running(MIRROR).map(drop)
}

fn lost_source(workers: &Workers<'_>) -> Result<()> {
    workers
        .await_object(MIRROR, "is unchecked", |it| it["status"]["uncheckedSince"].is_string())?;
    workers.await_reason(MIRROR, "Stalled", "SourceUnreachable").map(drop)
}

fn set_state(workers: &Workers<'_>, state: &str, kind: &str, reason: &str) -> Result<()> {
    workers.patch(MIRROR, &json!({"state": state}))?;
    workers.await_reason(MIRROR, kind, reason).map(drop)
}

fn accept(workers: &Workers<'_>, annotation: &str) -> Result<()> {
    workers.fixture.kubectl(&["annotate", MIRROR, annotation])?;
    workers.await_object(MIRROR, "has no warning", |it| condition(it, "Warning").is_err()).map(drop)
}

/// Runs a verification that must fail, and returns its report and its stderr.
fn rejection(workers: &Workers<'_>, flags: &[&str]) -> Result<(Value, String)> {
    let verify = ["mirror", "verify", "strimzi", "--output", "json"];
    let output = workers.fixture.barnabas()?.args(verify).args(flags).output()?;
    let report = String::from_utf8_lossy(&output.stdout);
    let (status, errors) = (output.status, String::from_utf8_lossy(&output.stderr).into_owned());
    ensure!(status.code() == Some(3), "mirror verify ended with {status}: {report}{errors}");
    Ok((serde_json::from_str(&report).context(&errors)?, errors))
}

fn row<'a>(report: &'a Value, table: &str, topic: &str) -> Result<&'a Value> {
    let found = report[table].as_array().into_iter().flatten().find(|it| it["topic"] == topic);
    found.context(format!("{topic} is not among the {table} of {report}"))
}

fn connect(source: &Apache) -> Result<Connection> {
    let connection = source.cluster.connect(0)?;
    connection.set_read_timeout(TIMEOUT)?;
    Ok(connection)
}

fn produce(client: &mut Connection, topic: &str, count: u8, timestamp_ms: i64) -> Result<()> {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for key in 0..count {
        batch.append(timestamp_ms, Some(&[key]), Some(topic.as_bytes()));
    }
    client.produce(topic, 0, batch.build().to_bytes()).map(drop)
}

fn trim(client: &mut Connection, topic: &str, offset: i64) -> Result<()> {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
    let topics = vec![DeleteRecordsTopic { name: topic.to_owned(), partitions }];
    let response = client.request(&DeleteRecordsRequest { topics, timeout_ms: 30_000 }, 2)?;
    let mut results = response.topics.iter().flat_map(|it| &it.partitions);
    ensure!(results.all(|it| it.error_code.is_none()), "failed to trim {topic}: {response:?}");
    Ok(())
}
