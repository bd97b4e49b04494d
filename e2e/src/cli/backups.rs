//! `barnabas backup` and `barnabas topic restore`, against `dev` brokers.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use barnabas_cloud_stores::CloudStores;
use barnabas_objects::{Bucket, Condition, StoreSettings};
use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::seaweedfs::BUCKET;
use barnabas_testkit::{ensure, ports};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Cli, VISIBLE_TIMEOUT};
use crate::docs::{DocTest, Page, Shell};
use crate::object_store::{self, Store};

const KEY: &str = "3q2+7wAAAAC7u7u7zMzMzN3d3d3u7u7u/////wECAwQ=\n";
const KEY_FILE: &str = "backup.key";
const FIRST_RECORDS: &str = "one\ntwo\nthree\n";
const ALL_RECORDS: &str = "one\ntwo\nthree\nfour\n";

/// A `dev` broker with backups. It is killed on drop.
struct Dev<'a> {
    cli: Cli<'a>,
    bucket: StoreSettings,
    process: Option<ChildGuard>,
}

/// Follows the guides: backs up, restores a topic and then the cluster, and finds damage.
/// Without a `store`, the brokers use their default buckets.
pub(crate) fn check(program: &Path, broker: &Path, store: Option<&Store>) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-backups-")?;
    let (dir, key) = (dir.path(), dir.path().join(KEY_FILE));
    fs::write(&key, KEY)?;
    let mut source = Dev::start(program, broker, store, dir, "source", &[])?;
    source.cli.run("topic create orders --partitions 1 --set retention.ms=7200000")?;
    source.cli.run("user create bob")?;
    source.cli.run_with_input("produce orders", FIRST_RECORDS)?;
    let first = source.await_backup("orders", 3)?;
    source.cli.run_with_input("produce orders", "four\n")?;
    let second = source.await_backup("orders", 4)?;
    list_and_verify(&source, dir, second)?;
    restore_topic(&source, dir, first)?;
    source.await_backup("orders-old", 3)?;
    // Unlike those of restored topics, these records are in a pack.
    source.cli.run("topic create recent --partitions 1")?;
    source.cli.run_with_input("produce recent", FIRST_RECORDS)?;
    let last = source.await_backup("recent", 3)?;
    source.process = None;

    let mut restore = object_store::restore_properties(&source.bucket);
    restore.extend([
        format!("barnabas.restore.key.file={}", key.display()),
        "barnabas.restore.hold.listeners=true".to_owned(),
        format!("authorizer.class.name={AUTHORIZER}"),
        "super.users=User:ANONYMOUS".to_owned(),
    ]);
    release(&Dev::start(program, broker, store, dir, "restored", &restore)?, dir)?;
    find_damage(&source, last)
}

/// Follows the guide for a versioned bucket whose objects were overwritten and deleted.
pub(crate) fn recover_versions(program: &Path, broker: &Path, store: &Store) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-versions-")?;
    let dir = dir.path();
    fs::write(dir.join(KEY_FILE), KEY)?;
    store.enable_versioning()?;
    let mut source = Dev::start(program, broker, Some(store), dir, "versioned", &[])?;
    source.cli.run("topic create orders --partitions 1")?;
    source.cli.run_with_input("produce orders", ALL_RECORDS)?;
    source.await_backup("orders", 4)?;
    let time = process::output(Command::new("date").args(["-u", "+%Y-%m-%dT%H:%M:%S.%NZ"]))?;
    source.cli.run_with_input("produce orders", "five\n")?;
    source.await_backup("orders", 5)?;
    source.process = None;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let bucket = Bucket::open(&CloudStores, &source.bucket)?;
    for object in runtime.block_on(bucket.list(""))? {
        runtime.block_on(bucket.put(&object.key, "garbage".into(), Condition::None))?;
        runtime.block_on(bucket.delete(&object.key))?;
    }
    expect_failure(&source.cli, &format!("backup list {}", source.url()), 3, "check the URL")?;

    let copy = store.settings("recovered")?;
    let access = "s3://kafka/recovered --region eu-west-1 --credentials-dir ./s3";
    let substitutions = vec![
        ("2026-03-14T09:00:00Z", time.trim().to_owned()),
        (access, object_store::cli_arguments(&copy)),
        (":kafka/prod", format!(":{BUCKET}/versioned")),
        (":kafka/recovered", format!(":{BUCKET}/recovered")),
    ];
    let shell = source.shell(dir, substitutions)?;
    shell.install("rclone", &store.rclone()?)?;
    Page::section("docs/reference/object-stores.md", "Recover deleted objects", DocTest::Commands)?
        .run_last(&shell, "rclone copy")?;
    let restore = object_store::restore_properties(&copy);
    let restored = Dev::start(program, broker, Some(store), dir, "from-versions", &restore)?;
    restored.await_backup("orders", 4)?;
    expect_records(&restored.cli, "orders", ALL_RECORDS)
}

fn list_and_verify(dev: &Dev<'_>, dir: &Path, generation: u64) -> Result<()> {
    let (cli, url) = (&dev.cli, dev.url());
    let bucket = "s3://kafka/prod --region eu-west-1 --credentials-dir ./s3";
    let page = Page::section("docs/data/backups.md", "List and verify backups", DocTest::Commands)?;
    let printed = page.run_last(&dev.shell(dir, vec![(bucket, url.clone())])?, "backup list")?;
    ensure!(printed.contains("RECOVERY-POINT") && printed.contains("DAMAGED"), "{printed}");

    let listed = cli.json(&format!("backup list {url}"))?;
    let backup = row(&listed["backups"], "generation", &json!(generation))?;
    let is_described = backup["recoveryPoint"].is_string() && backup["keyId"].is_string();
    ensure!(is_described && listed["deletedTopics"] == json!([]), "listed {listed}");
    for options in ["", " --quick", " --topic orders"] {
        let found = cli.json(&format!("backup verify {url} --generation {generation}{options}"))?;
        let totals = row(&found["backups"], "generation", &json!(generation))?;
        let is_intact = totals["damaged"] == 0 && found["problems"] == json!([]);
        ensure!(is_intact && totals["objects"].as_u64() > Some(0), "verify{options}: {found}");
    }

    let other_key = dir.join("other.key");
    fs::write(&other_key, KEY.replace('A', "B"))?;
    let absent = dir.join("absent");
    for (line, code, message) in [
        (format!("list file://{}", absent.display()), 3, "check the URL"),
        (format!("list {url} --generation 999999"), 3, "does not exist"),
        (format!("list {}", dir.display()), 2, "file://"),
        (format!("verify {url} --generation 999999"), 3, "does not exist"),
        (format!("verify {url} --topic missing"), 3, "not in the backup"),
        (format!("verify {url} --key-file {}", other_key.display()), 1, "original key"),
        (format!("verify {url} --key-file {}", absent.display()), 2, "cannot read"),
    ] {
        expect_failure(cli, &format!("backup {line}"), code, message)?;
    }
    Ok(())
}

fn restore_topic(dev: &Dev<'_>, dir: &Path, first: u64) -> Result<()> {
    let cli = &dev.cli;
    expect_failure(cli, "topic restore orders", 1, "--to")?;
    expect_failure(cli, "topic restore missing", 3, "not in the backup")?;
    expect_failure(cli, "topic restore orders --to new --generation 999999", 3, "999999")?;
    let planned = cli.json("topic restore orders --to new --dry-run")?;
    ensure!(planned == json!([{"name": "new", "result": "would be restored"}]), "{planned}");
    ensure!(cli.exit_code("topic describe new")? == Some(3), "a dry run created a topic");

    cli.run("topic delete orders")?;
    let mut id = String::new();
    until("the topic is listed as deleted", VISIBLE_TIMEOUT, || {
        let listed = cli.json(&format!("backup list {}", dev.url()))?;
        let topic = row(&listed["deletedTopics"], "deletedTopic", &json!("orders"))?;
        topic["id"].as_str().context("no id")?.clone_into(&mut id);
        Ok(None)
    })?;
    let shell = dev.shell(dir, vec![("--generation 41", format!("--generation {first}"))])?;
    Page::section(
        "docs/data/backups.md",
        "Restore an earlier state of a topic",
        DocTest::Commands,
    )?
    .run_last(&shell, "topic restore")?;
    expect_failure(cli, &format!("topic restore {id}"), 1, "--to orders")?;
    let restored = cli.json(&format!("topic restore {id} --to by-id"))?;
    ensure!(restored == json!([{"name": "by-id", "result": "restored"}]), "{restored}");
    for (topic, records, retention) in [
        ("orders", ALL_RECORDS, "7200000"),
        ("orders-old", FIRST_RECORDS, "-1"),
        ("by-id", ALL_RECORDS, "7200000"),
    ] {
        expect_records(cli, topic, records)?;
        let described = cli.json(&format!("topic describe {topic}"))?;
        let config = row(&described["configs"], "config", &json!("retention.ms"))?;
        ensure!(config["value"] == retention, "{topic} has {config}");
    }
    Ok(())
}

/// Releases the listeners of a restored cluster, whose first backup shows that it is independent.
fn release(dev: &Dev<'_>, dir: &Path) -> Result<()> {
    until("the user is restored", VISIBLE_TIMEOUT, || {
        row(&dev.cli.json("user list")?, "name", &json!("bob")).map(|_| None)
    })?;
    Page::section("docs/standalone/backups.md", "Review access first", DocTest::Commands)?
        .run_last(&dev.shell(dir, Vec::new())?, "hold.listeners")?;
    dev.await_backup("orders-old", 3)?;
    expect_records(&dev.cli, "orders-old", FIRST_RECORDS)
}

/// Corrupts and then deletes the segments in the bucket of a stopped broker.
fn find_damage(dev: &Dev<'_>, generation: u64) -> Result<()> {
    let verify = format!("backup verify {} --generation {generation}", dev.url());
    let expect_damage = |options: &str, partitions: &[&str]| -> Result<()> {
        let line = format!("{verify}{options} --output json");
        let found: Value = serde_json::from_str(&expect_failure(&dev.cli, &line, 3, "damaged")?)?;
        ensure!(found["backups"][0]["damaged"].as_u64() > Some(0), "{line}: {found}");
        for partition in partitions {
            row(&found["problems"], "content", &json!(partition))?;
        }
        Ok(())
    };
    dev.cli.run(&verify)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let bucket = Bucket::open(&CloudStores, &dev.bucket)?;
    let mut segments = runtime.block_on(bucket.list(""))?;
    segments.retain(|it| it.key.ends_with(".log") || it.key.ends_with(".pack"));
    for segment in &segments {
        let mut bytes = runtime.block_on(bucket.get(&segment.key))?.bytes.to_vec();
        if let Some(byte) = bytes.last_mut() {
            *byte ^= 1;
        }
        runtime.block_on(bucket.put(&segment.key, bytes.into(), Condition::None))?;
    }
    expect_damage("", &["orders-old-0", "recent-0"])?;
    expect_damage(" --topic orders-old", &["orders-old-0"])?;
    dev.cli.run(&format!("{verify} --quick")).context("the sizes are unchanged")?;
    for segment in &segments {
        runtime.block_on(bucket.delete(&segment.key))?;
    }
    expect_damage(" --quick", &["orders-old-0", "recent-0"])
}

impl<'a> Dev<'a> {
    fn start(
        program: &'a Path,
        broker: &Path,
        store: Option<&Store>,
        parent: &Path,
        name: &str,
        overrides: &[String],
    ) -> Result<Self> {
        let [port] = ports::free()?;
        let (dir, key) = (parent.join(name), parent.join(KEY_FILE));
        let mut backups = vec![
            "barnabas.backup.enable=true".to_owned(),
            "barnabas.backup.interval.ms=500".to_owned(),
            // No generation expires during the check.
            "barnabas.backup.generations=1000".to_owned(),
            format!("barnabas.backup.key.file={}", key.display()),
        ];
        let bucket = if let Some(store) = store {
            let bucket = store.settings(name)?;
            backups.extend(object_store::bucket_properties(&bucket));
            bucket
        } else {
            object_store::directory(&dir.join("__cluster_metadata-0/bucket"))?
        };
        let mut dev = Command::new(broker);
        dev.args(["dev", "--page-port", "0", "--port", &port.to_string(), "--dir"]).arg(dir);
        dev.args(backups.iter().chain(overrides).map(|it| format!("--override={it}")));
        dev.env("BARNABAS_LOG", "warn").stdout(Stdio::null());
        let process = Some(ChildGuard(dev.spawn().context("dev")?));
        let cli = Cli { program, bootstrap: format!("127.0.0.1:{port}") };
        until("the broker serves", VISIBLE_TIMEOUT, || cli.run("topic list").map(|_| None))?;
        Ok(Self { cli, bucket, process })
    }

    /// The URL of the bucket, followed by the options to access it.
    fn url(&self) -> String {
        object_store::cli_arguments(&self.bucket)
    }

    fn shell(&self, dir: &Path, substitutions: Vec<(&'static str, String)>) -> Result<Shell> {
        let shell = Shell::new(dir, substitutions);
        let mut barnabas = Command::new(std::path::absolute(self.cli.program)?);
        shell.install("barnabas", barnabas.args(["--bootstrap", &self.cli.bootstrap]))?;
        Ok(shell)
    }

    /// Returns the latest generation, once it has `topic` up to `end_offset`.
    fn await_backup(&self, topic: &str, end_offset: i64) -> Result<u64> {
        let (list, mut latest) = (format!("backup list {}", self.url()), 0);
        until(&format!("{topic} is backed up"), VISIBLE_TIMEOUT, || {
            let listed = self.cli.json(&list)?;
            let backups = listed["backups"].as_array().into_iter().flatten();
            latest = backups.filter_map(|it| it["generation"].as_u64()).max().context(&listed)?;
            let partitions = self.cli.json(&format!("{list} --generation {latest}"))?;
            let found = row(&partitions, "topic", &json!(topic))?;
            Ok((found["endOffset"] != end_offset).then(|| found.to_string()))
        })?;
        Ok(latest)
    }
}

/// The first row of a JSON table with `value` in `column`.
fn row<'a>(table: &'a Value, column: &str, value: &Value) -> Result<&'a Value> {
    let mut rows = table.as_array().into_iter().flatten();
    rows.find(|row| row[column] == *value).context(format!("no {column} {value} in {table}"))
}

fn expect_records(cli: &Cli<'_>, topic: &str, expected: &str) -> Result<()> {
    let records = cli.run(&format!("consume {topic} --exit"))?;
    ensure!(records == expected, "{topic} has {records:?}");
    Ok(())
}

/// Checks the exit code and the error message, and returns the standard output.
fn expect_failure(cli: &Cli<'_>, line: &str, code: i32, message: &str) -> Result<String> {
    let output = cli.command(line).stdin(Stdio::null()).output().context(line)?;
    let (status, errors) = (output.status, String::from_utf8_lossy(&output.stderr));
    ensure!(status.code() == Some(code) && errors.contains(message), "{line}: {status}: {errors}");
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
