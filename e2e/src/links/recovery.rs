//! Disaster recovery between Barnabas clusters: failover, fail-back, a restore and schemas.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_testkit::registry::{self, RegistryConnection};
use barnabas_testkit::{ensure, kafka, ports};
use barnabas_wire::ErrorCode;
use serde_json::json;
use tempfile::TempDir;

use super::target::{POLL_INTERVAL, TIMEOUT, Target, bucket};

const RESTORED_CLUSTER_ID: &str = "bGluay1mcm9tLWJhY2t1cA";
/// Each topic has one partition, and a link of the same name.
const ORDERS: &str = "orders";
const PAYMENTS: &str = "payments";
const SCHEMAS_LINK: &str = "schemas";
const GROUP: &str = "billing";
/// The CLI's exit code for a difference or a blocked promotion.
const UNHEALTHY: i32 = 3;
/// In an ordinary topic, a hanging transaction is aborted after three checks, 10 s apart.
const CLEANUP_TIME: Duration = Duration::from_secs(35);

/// Runs all steps with the CLI, on three single brokers.
///
/// # Errors
///
/// Fails if a command or a copy has an unexpected result.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-link-recovery-")?;
    let (backups, own_bucket) = (bucket(&dir, "new")?, bucket(&dir, "restored")?);
    let registries: [u16; 2] = ports::free()?;
    let [old_listener, new_listener] = registries.map(|it| format!("PLAINTEXT://127.0.0.1:{it}"));
    let configs = [("schema.registry.listener", old_listener.as_str())];
    let old = Target::start_as(cli, broker, CLUSTER_ID, &configs)?;
    let configs = [
        ("schema.registry.listener", new_listener.as_str()),
        ("barnabas.bucket.url", backups.as_str()),
        ("barnabas.backup.enable", "true"),
        ("barnabas.backup.interval.ms", "1000"),
        // No generation expires during the restore.
        ("barnabas.backup.generations", "1000"),
    ];
    let new = Target::start(cli, broker, &configs)?;
    back_up_open_transaction(&old, &new).map_err(|error| new.explain(PAYMENTS, &error))?;
    let configs = [
        ("barnabas.bucket.url", own_bucket.as_str()),
        ("barnabas.restore.url", backups.as_str()),
        ("transaction.max.timeout.ms", "1000"),
    ];
    let restored = Target::start_as(cli, broker, RESTORED_CLUSTER_ID, &configs)?;
    restored.await_end(PAYMENTS, 0, 1).map_err(|error| restored.explain(PAYMENTS, &error))?;
    write(&old, PAYMENTS, "after the backup", 1)?;
    let restored_at = Instant::now();

    fail_over(&old, &new).map_err(|error| new.explain(ORDERS, &error))?;
    fail_back(&old, &new).map_err(|error| old.explain(ORDERS, &error))?;
    move_schemas(&old, &new, registries).map_err(|error| new.explain(SCHEMAS_LINK, &error))?;
    thread::sleep(CLEANUP_TIME.saturating_sub(restored_at.elapsed()));
    fail_over_restored(&restored).map_err(|error| restored.explain(PAYMENTS, &error))
}

/// Leaves different records on the two sides, from offset 1.
fn fail_over(old: &Target, new: &Target) -> Result<()> {
    for topic in [ORDERS, "refunds"] {
        old.cluster.create_topic(topic, 1, &[])?;
        write(old, topic, "copied", 0)?;
    }
    new.create(ORDERS, &old.address(), &["--topic", ORDERS])?;
    new.await_end(ORDERS, 0, 1)?;
    new.link(&["update", ORDERS, "--topic", "refunds"])?;
    new.await_end("refunds", 0, 1)?;
    new.link(&["delete", ORDERS])?;
    expect_read_only(new, ORDERS, "Deleted")?;

    new.link(&["failover", ORDERS, "--yes"])?;
    write(new, ORDERS, "after the failover", 1)?;
    write(old, ORDERS, "late", 1)?;
    write(old, ORDERS, "late", 2)?;
    new.await_problem(ORDERS, "LateWrites")?;
    let report = new.report(&["verify", ORDERS], UNHEALTHY)?;
    let late =
        json!([{"topic": ORDERS, "partition": 0, "firstOffset": 1, "lastOffset": 2, "records": 2}]);
    ensure!(report["onlyInSource"] == late, "verify should list the late records: {report}");
    Ok(())
}

fn fail_back(old: &Target, new: &Target) -> Result<()> {
    write(new, ORDERS, "unread", 2)?;
    new.connect()?.commit(GROUP, ORDERS, 0, 2)?;
    old.create(ORDERS, &new.address(), &["--topic", ORDERS, "--group", GROUP])?;
    old.await_problem(ORDERS, "TopicConflict")?;
    expect_values(old, ORDERS, 1, &["late", "late"])?;

    old.connect()?.delete_topic(ORDERS)?;
    old.await_end(ORDERS, 0, 3)?;
    old.link(&["verify", ORDERS, "--wait", "2m"])?;
    old.link(&["promote", ORDERS])?;
    expect_values(old, ORDERS, 1, &["after the failover", "unread"])?;
    let offset = old.connect()?.committed(GROUP, ORDERS, 0)?;
    ensure!(offset == 2, "{GROUP} is at {offset} after the fail-back");
    write(old, ORDERS, "after the fail-back", 3)
}

fn back_up_open_transaction(old: &Target, new: &Target) -> Result<()> {
    old.cluster.create_topic(PAYMENTS, 1, &[])?;
    old.connect()?.produce_uncommitted("open", PAYMENTS, b"undecided")?;
    new.create(PAYMENTS, &old.address(), &["--topic", PAYMENTS])?;
    new.await_end(PAYMENTS, 0, 1)?;
    new.cluster.await_backup(TIMEOUT).map(drop)
}

fn fail_over_restored(restored: &Target) -> Result<()> {
    restored.await_problem(PAYMENTS, "Restored")?;
    expect_read_only(restored, PAYMENTS, "Paused")?;
    let end = restored.connect()?.end_offset(PAYMENTS, 0)?;
    ensure!(end == 1, "the restored copy got a marker or a record: it ends at {end}");

    let report = restored.report(&["failover", PAYMENTS, "--yes"], 0)?;
    let partition = &report["partitions"][0];
    let is_aborted = partition["copiedEnd"] == 1 && partition["abortedTransactions"] == 1;
    ensure!(is_aborted, "the failover should abort the transaction: {report}");
    // Follows the abort marker.
    write(restored, PAYMENTS, "after the failover", 2)
}

/// Starts while the link of [`PAYMENTS`] is copying.
fn move_schemas(old: &Target, new: &Target, [old_port, new_port]: [u16; 2]) -> Result<()> {
    let first = register(old_port, "string")?;
    new.create(SCHEMAS_LINK, &old.address(), &["--topic", registry::TOPIC])?;
    until("the schema is copied with its id", TIMEOUT, || {
        let schema = RegistryConnection::open(new_port)?.schema(first)?;
        Ok((schema != "\"string\"").then_some(schema))
    })?;
    let early = register(new_port, "long");
    let is_rejected = early.as_ref().is_err_and(|it| it.to_string().contains("cluster link"));
    ensure!(is_rejected, "a linked registry should reject new schemas: {early:?}");
    until("the schemas wait only for the other link", TIMEOUT, || {
        thread::sleep(POLL_INTERVAL);
        let report = new.report(&["promote", SCHEMAS_LINK, "--dry-run"], UNHEALTHY)?;
        // Blockers are sorted by reason, and this one is the last.
        Ok((report["blockers"][0]["reason"] != "OtherLinksActive").then(|| report.to_string()))
    })?;

    new.link(&["failover", PAYMENTS, "--yes"])?;
    new.link(&["promote", SCHEMAS_LINK])?;
    let next = register(new_port, "long")?;
    ensure!(next == first + 1, "schema id {next} follows {first}");
    Ok(())
}

/// Registers a primitive Avro type under its own name, and returns the id.
fn register(port: u16, name: &str) -> Result<u32> {
    RegistryConnection::open(port)?.register(name, "AVRO", &format!("\"{name}\""))
}

fn write(side: &Target, topic: &str, value: &str, expected_offset: i64) -> Result<()> {
    let batch = kafka::batch(kafka::now_ms(), [value.as_bytes()]);
    let offset = side.connect()?.produce(topic, 0, batch)?;
    ensure!(offset == expected_offset, "{value:?} got offset {offset} in {topic}");
    Ok(())
}

fn expect_values(side: &Target, topic: &str, start: i64, expected: &[&str]) -> Result<()> {
    let end = start + i64::try_from(expected.len())?;
    let values = kafka::read_values(&mut side.connect()?, topic, 0, start, end)?;
    let found = values.iter().take(expected.len()).map(Vec::as_slice);
    let is_equal = found.eq(expected.iter().copied().map(str::as_bytes));
    ensure!(is_equal, "{topic} should have {expected:?} from offset {start}: {values:?}");
    Ok(())
}

fn expect_read_only(side: &Target, topic: &str, link_state: &str) -> Result<()> {
    let report = side.report(&["describe", topic], 0)?;
    ensure!(report["links"][0]["state"] == link_state, "the link is not {link_state}: {report}");
    let batch = kafka::batch(kafka::now_ms(), [b"too early".as_slice()]);
    let request = kafka::produce_request(topic, 0, batch);
    let result = kafka::acknowledged(&side.connect()?.request(&request, kafka::PRODUCE_VERSION)?);
    ensure!(result == Err(ErrorCode::POLICY_VIOLATION), "a write to {topic} returned {result:?}");
    Ok(())
}
