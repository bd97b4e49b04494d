//! A namespace is deleted with its volumes, and its manifests are applied with `restoreFrom`.

use std::collections::BTreeMap;
use std::ops::Range;
use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::{BUCKET, SECRET_KEY};
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use super::context::{Fixture, READY_TIMEOUT, cluster, cluster_with};
use super::store::{Store, apply_credentials, apply_secret, url};
use super::user::User;

const CLUSTER: &str = "events";
const OBJECT: &str = "kafkacluster/events";
const LISTENERS: &str =
    "  - {name: scram, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: mtls, port: 9094, tls: true, authentication: {type: tls}}
";
const POOLS: &str = "  - {name: control, roles: [controller], storage: {size: 1Gi}}
  - {name: brokers, roles: [broker], replicas: 3, firstNodeId: 10, storage: {size: 1Gi}}
  schemaRegistry: {}
  config: {remote.log.manager.task.interval.ms: 2000, offsets.topic.num.partitions: 3}
";
const TOPICS: [&str; 3] = ["orders", "history", "prices"];
const RESTORE_TIMEOUT: Duration = Duration::from_secs(300);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let store = Store::start(fixture)?;
    apply_key(fixture, "right")?;
    apply_manifests(fixture, &store, "first", "")?;
    fixture.await_reconciled(CLUSTER, RESTORE_TIMEOUT)?;
    // The clients keep these files, so they only work later if passwords and CAs are the same.
    let (app, device) = (User::load(fixture, "app")?, User::load(fixture, "device")?);
    let by_password = User::create(fixture, (CLUSTER, "left"), "scram-sha-512", "orders")?;
    let by_certificate = User::create(fixture, (CLUSTER, "lost"), "tls", "orders")?;
    fill(fixture, &app)?;
    ensure!(by_password.can_authenticate()? && by_certificate.topics()? == ["orders"], "no access");
    let expected = content(fixture, &app)?;
    await_backup(fixture)?;
    refuses_shared_prefix(fixture, &store)?;

    delete_namespace(fixture)?;
    let source = objects(&store, "first")?;
    apply_credentials(fixture, SECRET_KEY)?;
    apply_key(fixture, "wrong")?;
    let restore_from = format!("  restoreFrom: {}\n", json!({"url": url("first")}));
    apply_manifests(fixture, &store, "second", &restore_from)?;
    fixture.log(&fixture.until_condition(
        CLUSTER,
        "Stalled",
        "BucketCheckFailed",
        READY_TIMEOUT,
    )?);
    let started_at = Instant::now();
    apply_key(fixture, "right")?;
    await_phase(fixture, &["Copying", "Independent"])?;
    fixture.log(&format!("listeners open after {} s", started_at.elapsed().as_secs()));
    fixture.await_reconciled(CLUSTER, RESTORE_TIMEOUT)?;
    ensure!(by_certificate.topics()?.is_empty(), "a deleted user has ACLs");
    ensure!(!by_password.can_authenticate()?, "a deleted user has a password");
    ensure!(device.receive("orders")?.lines().count() == 100, "the mTLS user misses records");
    compare(&content(fixture, &app)?, &expected)?;
    let next = consume(&app, 1)?;
    ensure!(next.trim() == "40", "the group continued at offset {next}");

    await_phase(fixture, &["Independent"])?;
    ensure!(objects(&store, "first")? == source, "the restore changed its source");
    fixture.patch_spec(CLUSTER, &json!({"restoreFrom": null}))?;
    fixture.await_reconciled(CLUSTER, RESTORE_TIMEOUT)?;
    compare(&content(fixture, &app)?, &expected).context("without the source")?;
    app.send("orders", "after\n")?;
    await_backup(fixture)
}

fn apply_key(fixture: &Fixture<'_>, word: &str) -> Result<()> {
    apply_secret(fixture, "backup-key", &json!({"key": word.repeat(8)}))
}

/// Applies everything at once, as GitOps does. `more` has further lines of the cluster's spec.
fn apply_manifests(fixture: &Fixture<'_>, store: &Store, prefix: &str, more: &str) -> Result<()> {
    apply_secret(fixture, "password", &json!({"password": "kept-in-a-vault"}))?;
    let backup = json!({"intervalSeconds": 5, "encryptionKeySecretName": "backup-key"});
    let (cluster, bucket) = (cluster_with(CLUSTER, LISTENERS, POOLS), store.spec(prefix, &backup));
    let mut all = vec![format!("{cluster}  tieredStorage: {bucket}\n{more}")];
    let tiered = json!({
        "remote.storage.enable": "true", "segment.bytes": 1 << 20, "local.retention.bytes": 1,
    });
    let acls = json!([
        {"topics": TOPICS, "operations": ["All"]}, {"groups": ["billing"], "operations": ["Read"]},
    ]);
    let password = json!({"name": "password", "key": "password"});
    let scram = json!({"type": "scram-sha-512", "passwordFrom": password});
    for (kind, name, mut spec) in [
        ("KafkaTopic", "orders", json!({"partitions": 1})),
        ("KafkaTopic", "history", json!({"partitions": 2, "config": tiered})),
        ("KafkaTopic", "prices", json!({"partitions": 2, "config": {"cleanup.policy": "compact"}})),
        ("KafkaUser", "app", json!({"authentication": scram, "acls": acls})),
        ("KafkaUser", "device", json!({"authentication": {"type": "tls"}, "acls": acls})),
        ("KafkaSchema", "orders-value", json!({"schema": "\"int\""})),
    ] {
        spec["clusterRef"] = json!({"name": CLUSTER});
        let head = format!("apiVersion: kafka.barnabas.dev/v1alpha1\nkind: {kind}");
        all.push(format!("{head}\nmetadata: {{name: {name}}}\nspec: {spec}\n"));
    }
    fixture.apply(&all.join("---\n"))
}

/// Writes records, a group's offset, and a schema version that has no resource.
fn fill(fixture: &Fixture<'_>, app: &User<'_>) -> Result<()> {
    await_resources(fixture)?;
    let produce = |topic: &str, numbers: Range<u32>, width: usize| {
        let lines: Vec<String> = numbers.map(|n| format!("{}:{n:0width$}\n", n % 7)).collect();
        let mut kcat = app.kcat()?;
        process::output_with_input(kcat.args(["-P", "-K:", "-t", topic]), lines.concat().as_bytes())
    };
    produce("orders", 0..100, 3)?;
    produce("history", 0..6000, 1000)?;
    produce("prices", 0..50, 2)?;
    consume(app, 40)?;
    let schema = json!({"schema": "\"long\""}).to_string();
    registry(fixture, app, "/subjects/orders-value/versions", &["--json", &schema]).map(drop)
}

/// Reads `count` records of `orders` in a group, commits, and returns their offsets.
fn consume(app: &User<'_>, count: u32) -> Result<String> {
    let mut kcat = app.kcat()?;
    kcat.args(["-Cqe", "-t", "orders", "-p", "0", "-o", "stored", "-f", "%o\n"]);
    kcat.args(["-X", "group.id=billing", "-X", "topic.auto.offset.reset=earliest"]);
    process::output(kcat.args(["-c", &count.to_string()]))
}

fn registry(fixture: &Fixture<'_>, app: &User<'_>, path: &str, more: &[&str]) -> Result<String> {
    let mut curl = fixture.local_cluster.command_in_namespace("curl");
    curl.arg("-K").arg(app.files.curl()?).args(["--fail", "--max-time", "30"]).args(more);
    process::output(curl.arg(app.files.text("schema.registry.url")? + path))
}

fn await_resources(fixture: &Fixture<'_>) -> Result<()> {
    let kinds = "kafkatopics,kafkausers,kafkaschemas";
    fixture.kubectl(&["wait", kinds, "--all", "--for=condition=Ready", "--timeout=120s"]).map(drop)
}

/// Everything that must survive, as sorted lines by subject.
type Content = BTreeMap<&'static str, Vec<String>>;

fn content(fixture: &Fixture<'_>, app: &User<'_>) -> Result<Content> {
    await_resources(fixture)?;
    let ids = ["get", "kafkatopics", "-o", "jsonpath={.items[*].status.topicId}"];
    let mut all = Content::from([
        ("topic IDs", vec![fixture.kubectl(&ids)?]),
        ("schemas", vec![registry(fixture, app, "/schemas", &[])?]),
    ]);
    for topic in TOPICS {
        let arguments = ["-Cqe", "-t", topic, "-f", "%p %o %T %k %s\n"];
        let records = process::output(app.kcat()?.args(arguments))?;
        let mut records: Vec<String> = records.lines().map(str::to_owned).collect();
        ensure!(!records.is_empty(), "{topic} is empty");
        records.sort_unstable();
        all.insert(topic, records);
    }
    Ok(all)
}

fn compare(found: &Content, expected: &Content) -> Result<()> {
    for ((subject, found), expected) in found.iter().zip(expected.values()) {
        let difference = found.iter().zip(expected).find(|(found, expected)| found != expected);
        let counts = (found.len(), expected.len());
        ensure!(found == expected, "{subject} differs: {counts:?} lines, {difference:?}");
    }
    Ok(())
}

/// Waits for a backup that started after this call.
fn await_backup(fixture: &Fixture<'_>) -> Result<()> {
    let now = process::output(Command::new("date").args(["-u", "+%FT%TZ"]))?;
    await_status(fixture, "a new backup is complete", |status| {
        let last = &status["tieredStorage"]["lastBackup"];
        last["time"].as_str() > Some(now.trim()) && last["includesCredentials"] == true
    })
}

fn await_phase(fixture: &Fixture<'_>, phases: &[&str]) -> Result<()> {
    await_status(fixture, &format!("the restore is {}", phases[0]), |status| {
        phases.iter().any(|phase| status["restore"]["phase"] == *phase)
    })
}

fn await_status(fixture: &Fixture<'_>, what: &str, is_done: impl Fn(&Value) -> bool) -> Result<()> {
    let check = |cluster: &Value| {
        ensure!(is_done(&cluster["status"]), "{}", cluster["status"]["conditions"]);
        Ok(true)
    };
    let Fixture { kubernetes, namespace, .. } = fixture;
    kubernetes.until_object(namespace, OBJECT, what, RESTORE_TIMEOUT, check).map(drop)
}

fn refuses_shared_prefix(fixture: &Fixture<'_>, store: &Store) -> Result<()> {
    let bucket = store.spec("first", &json!({}));
    fixture.apply(&format!("{}  tieredStorage: {bucket}\n", cluster("twin")))?;
    let message = fixture.until_condition("twin", "Stalled", "BucketCheckFailed", READY_TIMEOUT)?;
    fixture.log(&message);
    let owner = fixture.kubectl(&["get", OBJECT, "-o", "jsonpath={.status.clusterId}"])?;
    ensure!(message.contains(&owner), "the message does not name the owner");
    ensure!(fixture.get("statefulset/twin-brokers").is_err(), "the second cluster has nodes");
    Ok(())
}

/// Deletes the cluster first, so that no backup sees the revocation of its users.
fn delete_namespace(fixture: &Fixture<'_>) -> Result<()> {
    fixture.kubectl(&["delete", "kafkaclusters", "--all", "--timeout=120s"])?;
    fixture.kubectl(&["delete", "pods", "--all", "--grace-period=0", "--force"])?;
    fixture.kubectl(&["delete", "namespace", &fixture.namespace, "--timeout=180s"])?;
    let is_stopped = || Ok(fixture.local_cluster.processes("barnabas-broker").is_empty());
    fixture.kubernetes.until("the brokers have stopped", READY_TIMEOUT, is_stopped)?;
    fixture.kubernetes.restricted_namespace(&fixture.namespace)
}

/// The S3 listing of a prefix, with modification times and ETags.
fn objects(store: &Store, prefix: &str) -> Result<String> {
    let listing = process::output(&mut store.server.curl(&format!("{BUCKET}?prefix={prefix}")))?;
    ensure!(listing.contains("catalog.json"), "no backup in {listing}");
    Ok(listing)
}
