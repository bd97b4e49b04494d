//! Runs every command of the `barnabas` CLI against Barnabas and Apache Kafka.

mod authentication;
pub(crate) mod backups;
mod client_config;
mod consume;
mod copy;
mod doc_examples;
mod dry_runs;
mod features;
mod input;
mod members;
mod output_formats;
mod quotas;
mod reassignments;
mod report;
mod schemas;
mod shares;
mod tenants;
mod undo;

use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, ports};
use serde_json::{Value, json};

/// All clients are ANONYMOUS super users. A small offsets topic speeds up the first group.
const PROPERTIES: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "3"),
    ("authorizer.class.name", AUTHORIZER),
    ("super.users", "User:ANONYMOUS"),
];
type Check = fn(&Cli<'_>) -> Result<()>;
/// A check that starts its own brokers. Takes the paths of the CLI and the broker.
type StandaloneCheck = fn(&Path, &Path) -> Result<()>;

const CHECKS: &[(&str, Check)] = &[
    ("version", version),
    ("topic", topics),
    ("status", status),
    ("produce, consume", records),
    ("group", groups),
    ("group reset, with a member", members::rejects_reset),
    ("share group", shares::lags),
    ("config", configs),
    ("acl", acls),
    ("user", users),
    ("--output yaml", output_formats::yaml),
    ("create --yaml", output_formats::manifests),
    ("--watch", output_formats::watch),
    ("user config", output_formats::settings),
    ("completion", output_formats::names),
    ("bench", bench),
    ("forward", forward),
    ("topic copy", copy::copies),
    ("report", report::collects_bundle),
    ("--dry-run", dry_runs::change_nothing),
    ("why, restart, drain, uncordon", for_kubernetes),
    ("CLI guides", doc_examples::examples),
    ("produce, with BOMs and CRLF", input::variants),
    ("produce --json, tombstones and numbers", input::json),
    ("produce, with a bad line", input::bad_line),
    ("produce, with a small max.message.bytes", input::small_batches),
    ("--properties, in other encodings", input::properties),
    ("quota", quotas::check),
    ("feature", features::check),
    ("partition move, rebalance", reassignments::rebalance),
    ("partition move, interrupted", reassignments::interruptions),
    ("partition move, with other throttles", reassignments::foreign_throttles),
    ("undo, of offsets", undo::offsets),
    ("undo, of ACLs", undo::acls),
    ("undo, of replicas, configs and quotas", undo::settings),
    ("consume, console tools", consume::check),
];
const STANDALONE_CHECKS: &[(&str, StandaloneCheck)] = &[
    ("local broker quickstart", doc_examples::run_quickstart),
    ("user config, accepted by clients", client_config::clients_accept),
    ("TLS and SASL errors, new users", authentication::check),
    ("schema, --encode, --decode", schemas::check),
    ("tenant, user owner", tenants::check),
    ("upgrade guide", features::follow_guides),
    ("backup, topic restore", |program, broker| backups::check(program, broker, None)),
];
/// Timeout for a change to become visible, generous for busy machines.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of attempts to start within the limit.
const STARTS_MAX: usize = 500;
/// Number of runs of `true` that establish the machine's baseline.
const BASELINE_STARTS: usize = 40;
/// Startup limit on slow machines, as a multiple of the baseline.
const BASELINE_FACTOR: u32 = 20;

/// Runs the CLI against one cluster.
struct Cli<'a> {
    program: &'a Path,
    bootstrap: String,
}

/// Runs the checks against both systems: all, or those whose names start with one of `only`.
pub fn run(program: &Path, broker: &Path, only: &[String]) -> Tally {
    let is_selected = |name: &str| only.is_empty() || only.iter().any(|it| name.starts_with(it));
    let mut tally = Tally::default();
    for (name, check) in STANDALONE_CHECKS.iter().filter(|(name, _)| is_selected(name)) {
        tally.check(name, || check(program, broker));
    }
    if !CHECKS.iter().any(|it| is_selected(it.0)) {
        tally.check("--only", || {
            STANDALONE_CHECKS.iter().find(|it| is_selected(it.0)).context("no such check")
        });
        return tally;
    }
    for system in [System::Barnabas(broker.to_owned()), System::Apache] {
        let start =
            || Cluster::start(&ClusterOptions::three_nodes(&system).with_properties(PROPERTIES));
        let started = tally.check(&format!("start of {}", system.name()), start);
        let Some(cluster) = started else { continue };
        let cli = Cli { program, bootstrap: cluster.bootstrap().join(",") };
        for (name, check) in CHECKS.iter().filter(|(name, _)| is_selected(name)) {
            tally.check(&format!("{name} against {}", system.name()), || check(&cli));
        }
    }
    tally
}

/// Returns the binary's shortest startup time, retrying until it is within `limit` to filter out
/// scheduling delays. The limit scales up on slow machines.
///
/// # Errors
///
/// Fails if the binary cannot be run or never starts within the limit.
pub fn start_within(limit: Duration, program: &Path) -> Result<Duration> {
    let baseline = shortest_start(Path::new("true"), BASELINE_STARTS, Duration::ZERO)?;
    let limit = limit.max(baseline * BASELINE_FACTOR);
    let shortest = shortest_start(program, STARTS_MAX, limit)?;
    ensure!(
        shortest <= limit,
        "of {STARTS_MAX} starts, the shortest took {shortest:.1?}: the limit is {limit:.1?}"
    );
    Ok(shortest)
}

/// Returns the shortest of up to `times` starts, stopping at the first within `enough`.
fn shortest_start(program: &Path, times: usize, enough: Duration) -> Result<Duration> {
    let mut shortest = Duration::MAX;
    for _ in 0..times {
        let started_at = Instant::now();
        process::output(Command::new(program).arg("--version"))?;
        shortest = shortest.min(started_at.elapsed());
        if shortest <= enough {
            break;
        }
    }
    Ok(shortest)
}

impl Cli<'_> {
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(self.program);
        command.args(["--bootstrap", &self.bootstrap]).args(line.split(' '));
        command
    }

    fn run(&self, line: &str) -> Result<String> {
        process::output(&mut self.command(line))
    }

    fn run_with_input(&self, line: &str, input: &str) -> Result<String> {
        process::output_with_input(&mut self.command(line), input.as_bytes())
    }

    fn json(&self, line: &str) -> Result<Value> {
        let text = self.run(&format!("{line} --output json"))?;
        serde_json::from_str(&text).context(line)
    }

    fn exit_code(&self, line: &str) -> Result<Option<i32>> {
        let mut command = self.command(line);
        let status = command.stdin(Stdio::null()).output().context(line)?.status;
        Ok(status.code())
    }
}

/// Names in the first column.
fn names(table: &Value) -> Vec<&str> {
    table.as_array().into_iter().flatten().filter_map(|row| row["name"].as_str()).collect()
}

/// Uses a closed port to check that no broker is contacted.
fn version(cli: &Cli<'_>) -> Result<()> {
    let [port] = ports::free()?;
    let offline_cli = Cli { program: cli.program, bootstrap: format!("127.0.0.1:{port}") };
    let text = offline_cli.run("version")?;
    let option = offline_cli.run("--version")?;
    ensure!(text == option, "{text:?} is not what --version prints: {option:?}");
    let found = offline_cli.json("version")?;
    let version = found[0]["version"].as_str().unwrap_or_default();
    ensure!(text == format!("barnabas {version}\n"), "{found} is not in {text:?}");
    Ok(())
}

fn topics(cli: &Cli<'_>) -> Result<()> {
    let create = "topic create orders --partitions 3 --replicas 3 --set retention.ms=3600000";
    cli.run(&format!("{create} --dry-run"))?;
    ensure!(names(&cli.json("topic list")?).is_empty(), "a dry run created a topic");
    cli.run(create)?;
    ensure!(names(&cli.json("topic list")?) == ["orders"], "the topic is not listed");
    cli.run("topic alter orders --partitions 4 --unset retention.ms --set segment.ms=60000")?;
    until("the change is visible", VISIBLE_TIMEOUT, || {
        let found = cli.json("topic describe orders")?;
        let partitions = found["partitions"].as_array().map(Vec::len);
        let config = json!([{"topic": "orders", "config": "segment.ms", "value": "60000"}]);
        let is_present = partitions == Some(4) && found["configs"] == config;
        Ok((!is_present).then(|| found.to_string()))
    })?;
    ensure!(cli.exit_code("topic create orders")? == Some(1), "a topic was created twice");
    ensure!(cli.exit_code("topic describe missing")? == Some(3), "a missing topic was found");
    ensure!(
        cli.exit_code("topic create a --partitions many")? == Some(2),
        "a non-numeric count was accepted"
    );
    cli.run("status --wait 60")?;
    cli.run("topic create other")?;
    cli.run("topic delete other")?;
    until("the topic is gone", VISIBLE_TIMEOUT, || {
        let left = cli.json("topic list")?;
        Ok((names(&left) != ["orders"]).then(|| left.to_string()))
    })?;
    Ok(())
}

/// Checks that `status` reports disk usage and voters.
fn status(cli: &Cli<'_>) -> Result<()> {
    until("the status is complete", VISIBLE_TIMEOUT, || {
        let found = cli.json("status")?;
        let all = |table: &str| found[table].as_array().cloned().unwrap_or_default();
        let (brokers, voters) = (all("brokers"), all("quorum"));
        let leaders = voters.iter().filter(|voter| voter["role"] == "leader").count();
        let reports_disk = |broker: &Value| {
            broker["freeGib"].is_number() && broker["freePercent"].as_i64() <= Some(100)
        };
        let is_reported = brokers.len() == 3 && brokers.iter().all(reports_disk) && leaders == 1;
        Ok((!is_reported).then(|| found.to_string()))
    })?;
    Ok(())
}

fn records(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create records --partitions 2")?;
    cli.run_with_input("produce records -K : -H source=test -z zstd", "a:one\nb:two\na:three\n")?;
    cli.run_with_input("produce records --json", "{\"key\": \"c\", \"value\": {\"x\": 4}}\n")?;
    let mut found: Vec<String> =
        cli.run("consume records -e -f %k=%s%h\\n")?.lines().map(str::to_owned).collect();
    found.sort();
    let expected = ["a=onesource=test", "a=threesource=test", "b=twosource=test", "c={\"x\":4}"];
    ensure!(found == expected, "read {found:?}");
    let found = cli.run("consume records -e --grep three --output json")?;
    let record: Value = serde_json::from_str(&found).context("one record")?;
    ensure!(record["key"] == "a" && record["headers"][0]["name"] == "source", "read {record}");
    let last = cli.run("consume records -e -o -1 --max 1")?;
    ensure!(last.lines().count() == 1, "read {last:?}");
    ensure!(cli.run("consume records -e -o @-1h")?.lines().count() == 4, "@-1h missed records");
    cli.run("topic trim records --to end --dry-run")?;
    for beyond in ["5", "@2999-01-01"] {
        let code = cli.exit_code(&format!("topic trim records --to {beyond}"))?;
        ensure!(code == Some(1), "trimming to {beyond} exited with {code:?}");
    }
    let one = cli.json("topic trim records --partition 0 --to start")?;
    ensure!(one.as_array().map(Vec::len) == Some(1), "trimmed {one}");
    ensure!(cli.run("consume records -e")?.lines().count() == 4, "records were deleted");
    cli.run("topic trim records --to end")?;
    ensure!(cli.run("consume records -e")?.is_empty(), "deleted records are still there");
    Ok(())
}

fn groups(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create read --partitions 1")?;
    let started_at = Instant::now();
    cli.run_with_input("produce read", "a\nb\nc\n")?;
    cli.run("group reset readers --topic read --to 1")?;
    ensure!(names(&cli.json("group list")?).contains(&"readers"), "the group is not listed");
    let moved = cli.json("group reset readers --to end --dry-run")?;
    let expected = json!([{"topic": "read", "partition": 0, "before": 1, "after": 3}]);
    ensure!(moved == expected, "would move {moved}");
    let found = cli.json("group describe readers")?;
    ensure!(found["groups"][0]["lag"] == 2, "the lag is not 2: {found}");
    check_time_lag(cli, started_at)?;
    let first = cli.json("top groups --seconds 1 --max 1")?;
    let expected = json!([{"name": "readers", "state": "Empty", "lag": 2, "perSecond": 0}]);
    ensure!(first == expected, "unexpected top group: {first}");
    let found = cli.json("status --wait 60")?;
    let expected = json!({"group": "readers", "state": "Empty", "lag": 2});
    ensure!(found["groups"][0] == expected, "unexpected top group in status: {found}");
    until("the topic size is reported", VISIBLE_TIMEOUT, || {
        let topics = cli.json("top topics --seconds 1")?;
        let found = topics.as_array().into_iter().flatten().find(|topic| topic["name"] == "read");
        let is_reported = found
            .is_some_and(|topic| topic["bytes"].as_i64() > Some(0) && topic["bytesPerSecond"] == 0);
        Ok((!is_reported).then(|| topics.to_string()))
    })?;
    cli.run("topic trim read --to 2")?;
    check_time_lag(cli, started_at)?;
    cli.run("group reset readers --to end")?;
    let found = cli.json("group describe readers")?;
    ensure!(found["groups"][0]["lagSeconds"] == 0, "expected lagSeconds 0: {found}");
    let code = cli.exit_code("topic delete read __consumer_offsets")?;
    ensure!(code == Some(2), "deleting __consumer_offsets exited with {code:?}");
    cli.run("topic delete read __consumer_offsets --internal --dry-run")?;
    cli.run("group delete readers")?;
    ensure!(cli.exit_code("group describe readers")? == Some(3), "the group is still there");
    Ok(())
}

/// Checks that the time lag grows but never exceeds the topic's age, even if the first unread
/// records were deleted.
fn check_time_lag(cli: &Cli<'_>, started_at: Instant) -> Result<()> {
    until("the records are 2 s old", VISIBLE_TIMEOUT, || {
        let found = cli.json("group describe readers")?;
        let age = found["groups"][0]["lagSeconds"].as_u64();
        let is_old = age.is_some_and(|age| (2..=started_at.elapsed().as_secs()).contains(&age));
        let is_same = found["offsets"][0]["lagSeconds"].as_u64() == age;
        Ok((!is_old || !is_same).then(|| found.to_string()))
    })?;
    Ok(())
}

fn configs(cli: &Cli<'_>) -> Result<()> {
    cli.run("config alter broker default --set log.retention.ms=7200000")?;
    until("the config is applied", VISIBLE_TIMEOUT, || {
        let found = cli.json("config describe broker default")?;
        let is_applied = found.as_array().is_some_and(|all| {
            all.iter().any(|it| it["name"] == "log.retention.ms" && it["value"] == "7200000")
        });
        Ok((!is_applied).then(|| found.to_string()))
    })?;
    let wrong = "config alter broker default --set log.retention.ms=long --dry-run";
    ensure!(cli.exit_code(wrong)? == Some(1), "a retention of `long` was accepted");
    Ok(())
}

fn acls(cli: &Cli<'_>) -> Result<()> {
    let rule = "alice --on topic:orders-* --operation read,write";
    cli.run(&format!("acl create {rule}"))?;
    until("the ACLs exist", VISIBLE_TIMEOUT, || {
        let found = cli.json("acl list alice --on topic:orders-eu")?;
        let resources = found.as_array().into_iter().flatten();
        let count = resources.filter(|it| it["resource"] == "topic:orders-*").count();
        Ok((count != 2).then(|| found.to_string()))
    })?;
    cli.run(&format!("acl delete {rule}"))?;
    let code = cli.exit_code(&format!("acl create {rule} --host 10.0.*"))?;
    ensure!(code == Some(2), "an ACL for a host that never matches exited with {code:?}");
    cli.run(&format!("acl create {rule} --host 10.0.0.0/16"))?;
    cli.run(&format!("acl delete {rule} --host 10.0.0.0/16"))?;
    until("the ACLs are deleted", VISIBLE_TIMEOUT, || {
        let found = cli.json("acl list alice")?;
        Ok((found != json!([])).then(|| found.to_string()))
    })?;
    Ok(())
}

fn users(cli: &Cli<'_>) -> Result<()> {
    let settings = cli.run("user create bob --mechanism scram-sha-256")?;
    ensure!(settings.contains("sasl.mechanism=SCRAM-SHA-256"), "printed {settings:?}");
    let brokers = format!("bootstrap.servers={}\n", cli.bootstrap);
    ensure!(settings.contains(&brokers), "printed {settings:?}");
    until("the user exists", VISIBLE_TIMEOUT, || {
        let found = cli.json("user list")?;
        let expected = json!([{"name": "bob", "mechanisms": ["SCRAM-SHA-256"]}]);
        Ok((found != expected).then(|| found.to_string()))
    })?;
    cli.run("user password bob --mechanism scram-sha-512")?;
    until("the old password is gone", VISIBLE_TIMEOUT, || {
        let found = cli.json("user list")?;
        let expected = json!([{"name": "bob", "mechanisms": ["SCRAM-SHA-512"]}]);
        Ok((found != expected).then(|| found.to_string()))
    })?;
    cli.run("user delete bob")?;
    until("the user is gone", VISIBLE_TIMEOUT, || {
        let found = cli.json("user list")?;
        Ok((found != json!([])).then(|| found.to_string()))
    })?;
    Ok(())
}

/// Checks that each benchmark reports its record count and deletes its temporary topics.
fn bench(cli: &Cli<'_>) -> Result<()> {
    let run = |line: &str| cli.json(&format!("bench {line}")).map(|mut all| all[0].take());
    cli.run("topic create measured --partitions 3")?;
    let found = run("produce measured --records 2000 --size 100")?;
    ensure!(found["records"] == 2000 && found["p50Ms"].is_number(), "produce: {found}");
    let found = run("consume measured")?;
    ensure!(found["records"] == 2000 && found["p50Ms"].is_null(), "consume: {found}");
    let found = run("e2e --records 300 --partitions 2 --acks 1")?;
    ensure!(found["records"] == 300 && found["maxMs"].is_number(), "e2e: {found}");
    let found = run("consume --records 500")?;
    ensure!(found["records"] == 500, "consume without a topic: {found}");
    ensure!(cli.exit_code("bench produce missing")? == Some(3), "a missing topic was found");
    until("the benchmark topics are deleted", VISIBLE_TIMEOUT, || {
        let topics = cli.json("topic list")?.to_string();
        Ok(topics.contains("barnabas-bench").then_some(topics))
    })?;
    Ok(())
}

/// Checks that forwarded ports reach every partition leader and the coordinator.
fn forward(cli: &Cli<'_>) -> Result<()> {
    let [port] = ports::free()?;
    let mut command = cli.command(&format!("forward --port {port}"));
    let _forward = ChildGuard(command.stdout(Stdio::null()).spawn().context("forward")?);
    until("the port is open", VISIBLE_TIMEOUT, || {
        Ok(TcpStream::connect(("127.0.0.1", port)).err().map(|error| error.to_string()))
    })?;
    let client = Cli { program: cli.program, bootstrap: format!("127.0.0.1:{port}") };
    client.run("topic create forwarded --partitions 6")?;
    let lines = "a:1\nb:2\nc:3\nd:4\ne:5\nf:6\ng:7\n";
    client.run_with_input("produce forwarded -K :", lines)?;
    let read = client.run("consume forwarded -e")?;
    ensure!(read.lines().count() == 7, "read {read:?}");
    client.run("group reset forwarded --topic forwarded --to start")?;
    Ok(())
}

/// These commands require Kubernetes. The `cli-restart-drain` scenario covers them.
fn for_kubernetes(cli: &Cli<'_>) -> Result<()> {
    for line in ["why", "why topic", "restart 1", "restart", "drain 1", "uncordon 1"] {
        ensure!(cli.exit_code(line)? == Some(2), "`{line}` must require Kubernetes");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn startup_limit_scales_with_machine_speed() {
        assert!(start_within(Duration::ZERO, Path::new("true")).is_ok());
    }
}
