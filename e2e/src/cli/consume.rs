//! `barnabas consume` and the console tools: selections, groups and open transactions.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::test_cluster::packages;
use tempfile::TempDir;

use super::{Cli, VISIBLE_TIMEOUT};

pub(super) fn check(cli: &Cli<'_>) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let dir = TempDir::with_prefix("barnabas-consume-")?;
    selects(cli, dir.path())?;
    commits_printed_records(cli)?;
    rebalances(cli, dir.path())?;
    console_tools(cli)?;
    reports_open_transaction(cli)
}

fn selects(cli: &Cli<'_>, dir: &Path) -> Result<()> {
    cli.run("topic create east west --partitions 1 --set retention.ms=-1")?;
    let lines = r#"{"value": "a", "timestamp": 1000, "headers": {"trace": "1"}}
        {"value": "b", "timestamp": 86400000, "headers": [{"key": "trace", "value": "2"}]}"#;
    cli.run_with_input("produce east --json --keep-timestamps", lines)?;
    cli.run_with_input("produce west", "c\n\x08\x07\n")?;
    prints(cli, "east west --until 1", "a c")?;
    prints(cli, "east west --until @1970-01-02", "a")?;
    prints(cli, "east -o +1 --until @9000-01-01", "b")?;
    prints(cli, "east west -e -H trace", "a b")?;
    prints(cli, "east west -e -H trace=2", "b")?;
    let file = dir.join("count.proto");
    fs::write(&file, r#"syntax = "proto3"; message Count { int32 n = 1; }"#)?;
    prints(cli, &format!("west -e -o 1 --proto {}", file.display()), r#"{"n":7}"#)
}

fn commits_printed_records(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create jobs --partitions 1")?;
    cli.run_with_input("produce jobs", "a\nb\nc\n")?;
    prints(cli, "jobs -g workers --max 1", "a")?;
    let (reader, writer) = std::io::pipe()?;
    drop(reader);
    cli.command("consume jobs -g workers -e").stdout(writer).status()?;
    let mut head = Command::new("head");
    let mut head = head.args(["-n", "1"]).stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?;
    let input = head.stdin.take().context("stdin of head")?;
    cli.command("consume jobs -g workers -e").stdout(input).status()?;
    head.wait()?;
    prints(cli, "jobs -g workers -e", "b c")?;
    prints(cli, "jobs -g workers -e", "")
}

/// The CLI leads the group, and hands one of two partitions to librdkafka.
fn rebalances(cli: &Cli<'_>, dir: &Path) -> Result<()> {
    cli.run("topic create split --partitions 2")?;
    let files = [dir.join("first"), dir.join("second")];
    let outputs = [File::create(&files[0])?, File::create(&files[1])?];
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &cli.bootstrap, "-u", "-q", "-G", "pair", "split"]);
    let rounds = [(cli.command("consume split -g pair"), ["1 1", ""]), (kcat, ["1 1 2", "2"])];
    let mut members = Vec::new();
    for ((mut command, expected), output) in rounds.into_iter().zip(outputs) {
        members.push(ChildGuard(command.stdin(Stdio::null()).stdout(output).spawn()?));
        let count = members.len();
        until("the group is stable", VISIBLE_TIMEOUT, || {
            let found = cli.json("group describe pair").unwrap_or_default();
            let group = &found["groups"][0];
            Ok((group["members"] != count || group["state"] != "Stable").then(|| found.to_string()))
        })?;
        for index in 0..2 {
            cli.run_with_input(&format!("produce split -p {index}"), &format!("{count}\n"))?;
        }
        until("each record is printed once", VISIBLE_TIMEOUT, || {
            let found = [fs::read_to_string(&files[0])?, fs::read_to_string(&files[1])?];
            let found = found.map(|text| sorted(&text));
            Ok((found != expected).then(|| format!("{found:?}")))
        })?;
    }
    Ok(())
}

fn console_tools(cli: &Cli<'_>) -> Result<()> {
    let tool = |name: &str, options: &str| {
        let mut command = Command::new(cli.program);
        command.arg0(format!("kafka-console-{name}.sh")).args(options.split(' '));
        command.args(["--bootstrap-server", &cli.bootstrap]);
        if !options.contains("--include") {
            command.args(["--topic", "jobs"]);
        }
        command
    };
    let options = "--request-required-acks -1 --producer-property compression.type=lz4";
    process::output_with_input(&mut tool("producer", options), b"d\n")?;
    let options = "--property parse.headers=true --property parse.key=true";
    process::output_with_input(&mut tool("producer", options), b"a:1,b:2:3\tk\te\n")?;
    for (options, expected) in [
        ("--group workers --consumer-property enable.auto.commit=false", "d\n"),
        ("--group workers --property print.headers=true", "NO_HEADERS\td\n"),
        ("--group workers --include jo.s|eas --property print.headers=true", "a:1,b:2:3\te\n"),
        ("--partition 0 --offset 1", "b\n"),
    ] {
        let options = format!("{options} --max-messages 1 --timeout-ms 60000");
        let found = process::output(&mut tool("consumer", &options))?;
        ensure!(found == expected, "{options} printed {found:?}");
    }
    Ok(())
}

fn reports_open_transaction(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create pending --partitions 1")?;
    cli.run_with_input("produce pending", "first\n")?;
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &cli.bootstrap, "-P", "-t", "pending", "-X", "transactional.id=pending"]);
    // The default of 5 s also limits the wait for the first transaction coordinator.
    kcat.args(["-m", "60"]);
    let mut kcat = ChildGuard(kcat.stdin(Stdio::piped()).spawn()?);
    let mut input = kcat.0.stdin.take().context("stdin of kcat")?;
    // kcat reads whole blocks, and commits at the end of its input.
    input.write_all("open\n".repeat(2000).as_bytes())?;
    until("the export fails", VISIBLE_TIMEOUT, || {
        let code = cli.exit_code("consume pending -e --transaction-wait 0")?;
        Ok((code != Some(1)).then(|| format!("exit code {code:?}")))
    })?;
    prints(cli, "pending --until 1", "first")?;
    let copy = "topic copy pending settled --transaction-wait";
    ensure!(cli.exit_code(&format!("{copy} 0"))? == Some(1), "copied behind an open transaction");
    drop(input);
    let copied = cli.json(&format!("{copy} 60"))?;
    ensure!(copied[0]["records"] == 2001, "copied {copied}");
    Ok(())
}

fn prints(cli: &Cli<'_>, options: &str, expected: &str) -> Result<()> {
    let found = sorted(&cli.run(&format!("consume {options}"))?);
    ensure!(found == expected, "consume {options} printed {found:?}, not {expected:?}");
    Ok(())
}

fn sorted(text: &str) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines.join(" ")
}
