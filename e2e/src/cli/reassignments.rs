//! `barnabas partition` and `barnabas rebalance`.

use std::io::Read;
use std::process::Stdio;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{ChildGuard, signal_process};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::doc_examples::run_guide;
use super::{Cli, VISIBLE_TIMEOUT};
use crate::docs::{DocTest, Page};

const RATE: &str = "follower.replication.throttled.rate";
const LIST: &str = "follower.replication.throttled.replicas";

/// Skews a topic, balances it and drains a broker.
pub(super) fn rebalance(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create skewed --partitions 6 --replicas 2 --set min.insync.replicas=2")?;
    cli.run("bench produce skewed --records 600 --size 100")?;
    let [a, b, c] = brokers(cli)?;
    cli.run(&format!("partition move skewed -p 0,1,2,3,4,5 --to {a},{b}"))?;
    expect_column(cli, "partition list skewed", "leader", &json!([a, a, a, a, a, a]))?;
    for (line, code) in [
        (format!("partition move skewed -p 0 --to {c},{c}"), 2),
        (format!("partition move skewed -p 0 --to {c}"), 2),
        (format!("partition move skewed -p 0 --to {c} --change-replication-factor"), 1),
        (format!("partition move skewed -p 0 --to {c},99"), 3),
        (format!("partition move skewed -p 0,6 --to {c},{a}"), 3),
        (format!("rebalance --topic skewed --drain {a},{b}"), 1),
        ("rebalance --topic skewed --drain 99".to_owned(), 3),
        ("rebalance --topic missing".to_owned(), 3),
        ("rebalance --topic skewed --dry-run".to_owned(), 0),
        ("partition cancel".to_owned(), 2),
        ("partition elect --unclean".to_owned(), 2),
    ] {
        ensure!(cli.exit_code(&line)? == Some(code), "`{line}` should exit with {code}");
    }
    let first = cli.json("rebalance --topic skewed")?;
    ensure!(column(&first["brokers"], "replicas") == json!([6, 6, 0]), "moved early: {first}");
    let second = cli.json("rebalance --topic skewed")?;
    let loads = ["replicas", "leaders"].map(|name| column(&second["brokers"], name));
    ensure!(json!(loads) == json!([[4, 4, 4], [2, 2, 2]]), "not balanced: {second}");
    ensure!(second["moves"] == json!([]), "moved again: {second}");
    expect_column(cli, "partition elect skewed --dry-run", "name", &json!([]))?;

    cli.run(&format!("rebalance --topic skewed --drain {a}"))?;
    expect_column(cli, &format!("partition list skewed --broker {a}"), "partition", &json!([]))?;
    cli.run(&format!("partition move skewed -p 0 --to {a},{b},{c} --change-replication-factor"))?;
    expect_column(cli, "partition list skewed -p 0", "replicas", &json!([[a, b, c]]))?;
    let page = Page::section("docs/cli/recipes.md", "Move partitions", DocTest::Commands)?;
    run_guide(cli, page, "barnabas rebalance")?;
    ensure!(cli.run("consume skewed -e -f %o\\n")?.lines().count() == 600, "records were lost");
    expect_throttled(cli, &json!([]))
}

/// Ends a slow move in each possible way.
pub(super) fn interruptions(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create slow --partitions 1 --replicas 1 --set min.insync.replicas=1")?;
    let [a, b, c] = brokers(cli)?;
    cli.run(&format!("partition move slow -p 0 --to {a}"))?;
    cli.run("bench produce slow --records 30000 --size 1000")?;
    let line = format!("partition move slow -p 0 --to {b},{a} --change-replication-factor");
    let start = |options: &str| {
        let mut command = cli.command(&format!("{line} {options}"));
        command.stdout(Stdio::piped()).stderr(Stdio::null());
        let child = ChildGuard(command.spawn().context("partition move")?);
        expect_column(cli, "partition moves", "adding", &json!([[b]])).map(|()| child)
    };
    let expect_undone = || {
        expect_column(cli, "partition list slow", "replicas", &json!([[a]]))?;
        expect_throttled(cli, &json!([]))
    };
    let throttled = json!(["topic slow", format!("broker {a}"), format!("broker {b}")]);

    for signal in [Signal::INT, Signal::TERM] {
        let child = start("--throttle 1k")?;
        ensure!(cli.exit_code("rebalance")? == Some(1), "rebalanced during a move");
        signal_process(child.0.id(), signal);
        expect_failure(child, "cancelled")?;
        expect_undone()?;
    }
    let code = cli.exit_code(&format!("{line} --throttle 1k --timeout 1"))?;
    ensure!(code == Some(1), "a timeout exited with {code:?}");
    expect_undone()?;

    let child = start("--throttle 1k")?;
    cli.run("partition cancel slow --dry-run")?;
    let cancelled = cli.json("partition cancel --all")?;
    ensure!(column(&cancelled, "name") == json!(["slow-0"]), "cancelled {cancelled}");
    expect_failure(child, "unfinished")?;
    expect_undone()?;

    // A killed CLI leaves the move running. It completes once its throttle is lifted.
    start("--throttle 1k")?.0.kill()?;
    for id in [a, b] {
        let leader = RATE.replace("follower", "leader");
        cli.run(&format!("config alter broker {id} --set {RATE}=999999999 --unset {leader}"))?;
    }
    expect_column(cli, "partition moves", "topic", &json!([]))?;
    expect_throttled(cli, &throttled)?;
    cli.run("partition unthrottle")?;
    expect_throttled(cli, &json!([]))?;
    cli.run("partition elect slow")?;
    expect_column(cli, "partition list slow", "leader", &json!([b]))?;

    // Cancelling alone would make `a` the preferred leader.
    cli.exit_code(&format!("partition move slow -p 0 --to {c},{a} --throttle 1k --timeout 2"))?;
    expect_column(cli, "partition list slow", "replicas", &json!([[b, a]]))
}

/// Checks that a move leaves the throttles of the operator and of other tools in place.
pub(super) fn foreign_throttles(cli: &Cli<'_>) -> Result<()> {
    cli.run(&format!("topic create shared-throttle --partitions 1 --replicas 1 --set {LIST}=7:1"))?;
    let [a, b, _] = brokers(cli)?;
    cli.run(&format!("config alter broker default --set {RATE}=88888888"))?;
    cli.run(&format!("config alter broker {b} --set {RATE}=77777777"))?;
    let throttled = json!(["topic shared-throttle", format!("broker {b}")]);
    expect_throttled(cli, &throttled)?;
    let line = "partition move shared-throttle -p 0 --to";
    cli.run(&format!("{line} {a}"))?;
    let code = cli.exit_code(&format!("{line} {b} --throttle 1M"))?;
    ensure!(code == Some(1), "a conflicting --throttle exited with {code:?}");
    cli.run(&format!("{line} {b}"))?;
    expect_throttled(cli, &throttled)?;
    for (resource, value) in [
        ("broker default", "88888888"),
        (&format!("broker {b}"), "77777777"),
        ("topic shared-throttle", "7:1"),
    ] {
        let found = cli.json(&format!("config describe {resource}"))?.to_string();
        ensure!(found.contains(&format!("\"{value}\"")), "{resource} lost {value}: {found}");
    }
    cli.run(&format!("config alter broker default --unset {RATE}"))?;
    cli.run("partition unthrottle")?;
    expect_throttled(cli, &json!([]))
}

fn brokers(cli: &Cli<'_>) -> Result<[i32; 3]> {
    let ids = column(&cli.json("rebalance --dry-run")?["brokers"], "broker");
    serde_json::from_value(ids).context("three broker IDs")
}

fn column(table: &Value, name: &str) -> Value {
    table.as_array().into_iter().flatten().map(|row| row[name].clone()).collect()
}

fn expect_column(cli: &Cli<'_>, line: &str, name: &str, expected: &Value) -> Result<()> {
    until(&format!("`{line}` shows {name} {expected}"), VISIBLE_TIMEOUT, || {
        let found = cli.json(line)?;
        Ok((column(&found, name) != *expected).then(|| found.to_string()))
    })?;
    Ok(())
}

fn expect_throttled(cli: &Cli<'_>, resources: &Value) -> Result<()> {
    expect_column(cli, "partition unthrottle --dry-run", "name", resources)
}

fn expect_failure(mut child: ChildGuard, result: &str) -> Result<()> {
    until("the command exits", VISIBLE_TIMEOUT, || {
        Ok(child.0.try_wait()?.is_none().then(|| "still running".to_owned()))
    })?;
    let mut output = String::new();
    child.0.stdout.take().context("stdout should be piped")?.read_to_string(&mut output)?;
    let status = child.0.wait()?;
    ensure!(status.code() == Some(1) && output.contains(result), "{status}: {output}");
    Ok(())
}
