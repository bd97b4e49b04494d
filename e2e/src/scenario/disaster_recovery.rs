//! A namespace is deleted with its volumes. Its manifests are applied with `restoreFrom` in another
//! namespace, under another cluster name.

pub(super) mod teams;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::seaweedfs::{BUCKET, SECRET_KEY};
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use super::context::{Fixture, READY_TIMEOUT, cluster, cluster_with};
use super::revocation::REVOKE;
use super::store::{Store, apply_credentials, apply_secret, url};
use super::user::User;

const SOURCE: &str = "events";
const RESTORED: &str = "restored";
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

/// Clients with the source's credentials, which only work later if passwords and CAs are restored.
struct Clients<'a> {
    app: User<'a>,
    device: User<'a>,
    /// The revoked certificate of `device`.
    leaked: User<'a>,
    /// The users whose KafkaUsers are not applied again.
    by_password: User<'a>,
    by_certificate: User<'a>,
}

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let mut store = Store::start(fixture)?;
    let source = fixture.sibling("source");
    source.kubernetes.restricted_namespace(&source.namespace)?;
    let backed_up = back_up(&source, &store);
    // A later backup would lack the users that the namespace deletion revokes.
    let moved = store.change_endpoint();
    let deleted = delete_namespace(&source);
    let (clients, expected) = backed_up?;
    moved.and(deleted)?;

    let source_objects = objects(&store, "first")?;
    restore(fixture, &store)?;
    let what = "the users' Secrets have the new addresses";
    fixture.kubernetes.until(what, READY_TIMEOUT, || redirect(fixture, &clients).map(|()| true))?;
    let Clients { app, device, leaked, by_password, by_certificate } = &clients;
    let selector = "--field-selector=reason=RestoredUsersRevoked";
    let revoked = fixture.kubectl(&["get", "events", selector])?;
    ensure!(revoked.contains("left") && revoked.contains("lost"), "not revoked: {revoked}");
    ensure!(by_certificate.topics()?.is_empty(), "a deleted user has ACLs");
    ensure!(!by_password.can_authenticate()?, "a deleted user has a password");
    ensure!(device.receive("orders")?.lines().count() == 100, "the mTLS user misses records");
    ensure!(!leaked.can_authenticate()?, "a revoked certificate works again");
    compare(&content(fixture, app)?, &expected)?;
    let next = consume(app, 1)?;
    ensure!(next.trim() == "40", "the group continued at offset {next}");

    await_phase(fixture, RESTORED, &["Independent"])?;
    ensure!(objects(&store, "first")? == source_objects, "the restore changed its source");
    fixture.patch_spec(RESTORED, &json!({"restoreFrom": null}))?;
    fixture.await_reconciled(RESTORED, RESTORE_TIMEOUT)?;
    compare(&content(fixture, app)?, &expected).context("without the source")?;
    app.send("orders", "after\n")?;
    await_backup(fixture, RESTORED)
}

/// Creates and fills the source cluster, and waits for its backup.
fn back_up<'a>(fixture: &'a Fixture<'a>, store: &Store) -> Result<(Clients<'a>, Content)> {
    apply_credentials(fixture, SECRET_KEY)?;
    apply_key(fixture, "right")?;
    apply_manifests(fixture, store, SOURCE, "first", "")?;
    fixture.await_reconciled(SOURCE, RESTORE_TIMEOUT)?;
    let leaked = User::load(fixture, "device")?;
    fixture.kubectl(&["patch", "kafkauser/device", "--type=merge", "-p", REVOKE])?;
    let (app, device) = (User::load(fixture, "app")?, User::load(fixture, "device")?);
    let by_password = User::create(fixture, SOURCE, "left", "scram-sha-512", "orders")?;
    let by_certificate = User::create(fixture, SOURCE, "lost", "tls", "orders")?;
    fill(fixture, &app)?;
    ensure!(by_password.can_authenticate()? && by_certificate.topics()? == ["orders"], "no access");
    let expected = content(fixture, &app)?;
    await_backup(fixture, SOURCE)?;
    refuses_shared_prefix(fixture, store)?;
    Ok((Clients { app, device, leaked, by_password, by_certificate }, expected))
}

/// Applies the manifests with a wrong key, corrects it, and waits until the cluster serves.
fn restore(fixture: &Fixture<'_>, store: &Store) -> Result<()> {
    apply_key(fixture, "wrong")?;
    let restore_from = format!("  restoreFrom: {}\n", json!({"url": url("first")}));
    apply_manifests(fixture, store, RESTORED, "second", &restore_from)?;
    let cause = fixture.until_condition(RESTORED, "Stalled", "BucketCheckFailed", READY_TIMEOUT)?;
    fixture.log(&cause);
    let started_at = Instant::now();
    apply_key(fixture, "right")?;
    await_phase(fixture, RESTORED, &["Copying", "Independent"])?;
    fixture.log(&format!("listeners open after {} s", started_at.elapsed().as_secs()));
    fixture.await_reconciled(RESTORED, RESTORE_TIMEOUT).map(drop)
}

/// Gives the clients the addresses of the restored cluster, and nothing else from the new Secrets.
fn redirect(fixture: &Fixture<'_>, clients: &Clients<'_>) -> Result<()> {
    let (scram, mtls) = (User::load(fixture, "app")?, User::load(fixture, "device")?);
    for (client, current, key) in [
        (&clients.app, &scram, "schema.registry.url"),
        (&clients.app, &scram, "bootstrap.servers"),
        (&clients.by_password, &scram, "bootstrap.servers"),
        (&clients.device, &mtls, "bootstrap.servers"),
        (&clients.leaked, &mtls, "bootstrap.servers"),
        (&clients.by_certificate, &mtls, "bootstrap.servers"),
    ] {
        fs::write(client.files.path(key), current.files.text(key)?).context(key)?;
    }
    Ok(())
}

pub(super) fn apply_key(fixture: &Fixture<'_>, word: &str) -> Result<()> {
    apply_secret(fixture, "backup-key", &json!({"key": word.repeat(8)}))
}

/// Frequent backups, with the key of [`apply_key`].
pub(super) fn backup_spec() -> Value {
    json!({"intervalSeconds": 5, "encryptionKeySecretName": "backup-key"})
}

/// Applies everything at once, as GitOps does. `more` has further lines of the cluster's spec.
fn apply_manifests(
    fixture: &Fixture<'_>,
    store: &Store,
    cluster: &str,
    prefix: &str,
    more: &str,
) -> Result<()> {
    apply_secret(fixture, "password", &json!({"password": "kept-in-a-vault"}))?;
    let backup = backup_spec();
    let (manifest, bucket) = (cluster_with(cluster, LISTENERS, POOLS), store.spec(prefix, &backup));
    let mut all = vec![format!("{manifest}  tieredStorage: {bucket}\n{more}")];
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
        spec["clusterRef"] = json!({"name": cluster});
        if kind != "KafkaUser" {
            // These finalizers must not block the namespace deletion.
            spec["deletionPolicy"] = json!("Delete");
        }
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
pub(super) fn await_backup(fixture: &Fixture<'_>, cluster: &str) -> Result<()> {
    let now = process::output(Command::new("date").args(["-u", "+%FT%TZ"]))?;
    await_status(fixture, cluster, "a new backup is complete", |status| {
        let last = &status["tieredStorage"]["lastBackup"];
        last["time"].as_str() > Some(now.trim()) && last["includesCredentials"] == true
    })
}

pub(super) fn await_phase(fixture: &Fixture<'_>, cluster: &str, phases: &[&str]) -> Result<()> {
    await_status(fixture, cluster, &format!("the restore is {}", phases[0]), |status| {
        phases.iter().any(|phase| status["restore"]["phase"] == *phase)
    })
}

fn await_status(
    fixture: &Fixture<'_>,
    cluster: &str,
    what: &str,
    is_done: impl Fn(&Value) -> bool,
) -> Result<()> {
    let object = format!("kafkacluster/{cluster}");
    let check = |cluster: &Value| {
        ensure!(is_done(&cluster["status"]), "{}", cluster["status"]["conditions"]);
        Ok(true)
    };
    let Fixture { kubernetes, namespace, .. } = fixture;
    kubernetes.until_object(namespace, &object, what, RESTORE_TIMEOUT, check).map(drop)
}

fn refuses_shared_prefix(fixture: &Fixture<'_>, store: &Store) -> Result<()> {
    let bucket = store.spec("first", &json!({}));
    fixture.apply(&format!("{}  tieredStorage: {bucket}\n", cluster("twin")))?;
    let message = fixture.until_condition("twin", "Stalled", "BucketCheckFailed", READY_TIMEOUT)?;
    fixture.log(&message);
    let owner =
        fixture.kubectl(&["get", "kafkacluster", SOURCE, "-o", "jsonpath={.status.clusterId}"])?;
    ensure!(message.contains(&owner), "the message does not name the owner");
    ensure!(fixture.get("statefulset/twin-brokers").is_err(), "the second cluster has nodes");
    Ok(())
}

/// Deletes the namespace of the running cluster. Kubernetes rechecks it every half grace period.
pub(super) fn delete_namespace(fixture: &Fixture<'_>) -> Result<()> {
    let Fixture { kubernetes, namespace, .. } = fixture;
    let object = format!("namespace/{namespace}");
    kubernetes.kubectl(&["delete", &object, "--wait=false"])?;
    let is_gone = || match kubernetes.get(namespace, &object)? {
        Some(found) => Err(Failure::new(found["status"].to_string())),
        None => Ok(true),
    };
    let took = kubernetes.until("the namespace is gone", RESTORE_TIMEOUT, is_gone)?;
    fixture.log(&format!("the namespace is gone after {} s", took.as_secs()));
    let is_stopped = || Ok(fixture.local_cluster.processes("barnabas-broker").is_empty());
    kubernetes.until("the brokers have stopped", READY_TIMEOUT, is_stopped).map(drop)
}

/// The S3 listing of a prefix, with modification times and ETags.
fn objects(store: &Store, prefix: &str) -> Result<String> {
    let listing = process::output(&mut store.server.curl(&format!("{BUCKET}?prefix={prefix}")))?;
    ensure!(listing.contains("catalog.json"), "no backup in {listing}");
    Ok(listing)
}
