//! Destructive commands, and the undo commands that they print.

use std::os::unix::process::CommandExt;
use std::process::Command;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use super::{Cli, VISIBLE_TIMEOUT};

pub(super) fn offsets(cli: &Cli<'_>) -> Result<()> {
    for _ in 0..2 {
        cli.run("topic create seek --partitions 2 --if-not-exists")?;
    }
    for partition in 0..2 {
        cli.run_with_input(&format!("produce seek -p {partition}"), &"x\n".repeat(9))?;
    }
    let original = "seek,0,2\nseek,1,5\n";
    cli.run_with_input("group reset it's --file -", original)?;
    cli.run("group reset seeker --topic seek:1 --to 7")?;
    let state = |group: &str| cli.run(&format!("group reset {group} --shift 0 --dry-run --csv"));
    for (line, expected) in [
        ("group reset it's -p 0 --shift 1", "seek,0,3\nseek,1,5\n"),
        ("group reset it's --shift -3", "seek,0,0\nseek,1,2\n"),
        ("group reset it's --topic seek:1 --to end", "seek,0,2\nseek,1,9\n"),
        ("group reset it's --to-group seeker", "seek,0,2\nseek,1,7\n"),
        ("group delete-offsets it's --topic seek:0", "seek,1,5\n"),
        ("group delete it's", ""),
    ] {
        let undo = change(&mut cli.command(line))?;
        let found = state("it's").unwrap_or_default();
        ensure!(found == expected, "`{line}` left {found:?}");
        revert(cli, &undo)?;
        ensure!(state("it's")? == original, "`{undo}` did not undo `{line}`");
    }
    for (target, code) in [("--to +1", 2), ("--to @20261230", 2), ("--to 1 -p 2", 3)] {
        let found = cli.exit_code(&format!("group reset it's {target}"))?;
        ensure!(found == Some(code), "`{target}` exited with {found:?}");
    }
    let reset = "--reset-offsets --group seeker --topic seek --to-earliest";
    process::output(&mut tool(cli, "consumer-groups", reset))?;
    revert(cli, &change(tool(cli, "consumer-groups", reset).arg("--execute"))?)?;
    ensure!(state("seeker")? == "seek,1,7\n", "the preview or the undo changed the offsets");
    let ends = process::output(&mut tool(cli, "get-offsets", "--topic seek --time -1"))?;
    ensure!(ends == "seek:0:9\nseek:1:9\n", "the end offsets are {ends:?}");
    cli.run("group delete it's seeker").map(drop)
}

pub(super) fn acls(cli: &Cli<'_>) -> Result<()> {
    let add = "--add --allow-principal User:erin --consumer --topic star* --group g";
    let added = process::output(&mut tool(cli, "acls", add))?;
    let line = "\t(principal=User:erin, host=*, operation=DESCRIBE, permissionType=ALLOW)\n";
    ensure!(added.contains(line), "kafka-acls.sh printed {added:?}");
    let deny = change(&mut cli.command("acl create erin --on group:g --operation read --deny"))?;
    let all = ["allow", "allow", "allow", "deny"];
    expect(cli, "acl list erin", "permission", &json!(all))?;
    cli.run("acl delete erin --all --dry-run")?;
    let undo = change(&mut cli.command("acl delete erin --all"))?;
    expect(cli, "acl list erin", "permission", &json!(["deny"]))?;
    revert(cli, &undo)?;
    expect(cli, "acl list erin", "permission", &json!(all))?;
    expect(cli, "acl list erin --on topic:stars", "permission", &json!([]))?;
    revert(cli, &deny)?;
    expect(cli, "acl list erin --on group:g", "permission", &json!(["allow"]))?;
    cli.run("acl delete erin --all").map(drop)
}

pub(super) fn settings(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create undone --partitions 2 --replicas 2 --set retention.ms=3600000")?;
    cli.run("topic alter undone --set min.insync.replicas=3")?;
    cli.run("quota set user:erin --quota request_percentage=12.5")?;
    expect(cli, "quota list user:erin", "value", &json!([12.5]))?;
    for (line, query) in [
        ("topic alter undone --replicas 3", "partition list undone --reassignment-json"),
        ("topic alter undone --unset retention.ms", "config describe topic undone"),
        ("config alter topic undone --set segment.ms=60000", "config describe topic undone"),
        ("quota delete user:erin", "quota list user:erin"),
    ] {
        // The removal of a move's throttle may not be visible yet.
        until("no throttle is left", VISIBLE_TIMEOUT, || {
            Ok(Some(cli.run(query)?).filter(|now| now.contains("throttled")))
        })?;
        let before = cli.run(query)?;
        let undo = change(&mut cli.command(line))?;
        until(line, VISIBLE_TIMEOUT, || Ok(Some(cli.run(query)?).filter(|now| *now == before)))?;
        revert(cli, &undo)?;
        until(&undo, VISIBLE_TIMEOUT, || Ok(Some(cli.run(query)?).filter(|now| *now != before)))?;
    }
    ensure!(cli.exit_code("topic alter undone --replicas 4")? == Some(1), "3 brokers sufficed");
    cli.run("quota delete user:erin").map(drop)
}

fn tool(cli: &Cli<'_>, name: &str, line: &str) -> Command {
    let mut command = Command::new(cli.program);
    command.arg0(format!("kafka-{name}.sh"));
    command.args(["--bootstrap-server", &cli.bootstrap]).args(line.split(' '));
    command
}

/// Runs a command and returns the undo script that it prints.
pub(super) fn change(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    let notes = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {notes}");
    let found = notes.split_once("to undo, run:\n");
    Ok(found.context(format!("{command:?} printed no undo command"))?.1.to_owned())
}

/// Runs the script as printed, so it must select the cluster itself.
pub(super) fn revert(cli: &Cli<'_>, script: &str) -> Result<()> {
    ensure!(script.lines().all(|it| it.contains(&cli.bootstrap)), "no cluster in {script}");
    let script = format!("barnabas() {{ \"$0\" \"$@\"; }}\n{script}");
    process::output(Command::new("sh").args(["-ec", &script]).arg(cli.program)).map(drop)
}

/// Waits until the sorted values of a column are `expected`.
fn expect(cli: &Cli<'_>, query: &str, column: &str, expected: &Value) -> Result<()> {
    until(query, VISIBLE_TIMEOUT, || {
        let table = cli.json(query)?;
        let rows = table.as_array().into_iter().flatten();
        let mut found: Vec<Value> = rows.map(|row| row[column].clone()).collect();
        found.sort_by_key(Value::to_string);
        Ok((expected.as_array() != Some(&found)).then(|| table.to_string()))
    })?;
    Ok(())
}
